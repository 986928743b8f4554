//! The committed value of each key: its newest version, or the intent of a committed transaction.
//!
//! ```text
//! Data    key ++ !ts (u64 BE)                 01, flags, [a timestamp], value
//! Locks   01 ++ key                           Intent
//!         02 ++ anchor key ++ txn (u128 BE)   TxnRecord
//! ```

use crate::error::malformed;
use crate::input::Input;
use crate::message::{self, Intent, Span, TxnRecord, TxnStatus, WriteOp};
use crate::{Cluster, Keyspace, Pairs, Result};
use std::collections::HashMap;

pub(crate) const INTENT: &[u8] = &[1];
pub(crate) const RECORD: &[u8] = &[2];
const FLAG_DELETE: u8 = 1;
const FLAG_REQUESTED: u8 = 2;

/// What a committed transaction has written.
struct Write {
    key: Vec<u8>,
    ts: u64,
    /// `None` deletes.
    value: Option<Vec<u8>>,
}

/// The keys of a span that have a value, ascending.
pub(crate) struct Values<'a> {
    cluster: &'a Cluster,
    versions: Pairs<'a>,
    intents: Pairs<'a>,
    next_version: Option<Write>,
    next_intent: Option<Write>,
    /// The commit timestamps of the transactions that were met; `None` if one has not committed.
    commits: HashMap<u128, Option<u64>>,
}

impl<'a> Values<'a> {
    pub(crate) fn new(cluster: &'a Cluster, span: Span) -> Result<Values<'a>> {
        let mut values = Values {
            cluster,
            versions: cluster.scan(Keyspace::Data, &[], span.clone()),
            intents: cluster.scan(Keyspace::Locks, INTENT, span),
            next_version: None,
            next_intent: None,
            commits: HashMap::new(),
        };
        values.take_version()?;
        values.take_intent()?;
        Ok(values)
    }

    /// The next key with its value.
    pub(crate) fn next(&mut self) -> Result<Option<(Vec<u8>, Vec<u8>)>> {
        loop {
            let heads = [&self.next_version, &self.next_intent];
            let least = heads.iter().filter_map(|head| Some(&head.as_ref()?.key)).min();
            let [has_version, has_intent] =
                heads.map(|head| head.as_ref().is_some_and(|write| Some(&write.key) == least));
            let version = if has_version { self.take_version()? } else { None };
            let intent = if has_intent { self.take_intent()? } else { None };

            // A late copy of a prewrite may have left its intent on top of newer versions.
            match version.into_iter().chain(intent).max_by_key(|write| write.ts) {
                Some(Write { key, value: Some(value), .. }) => return Ok(Some((key, value))),
                Some(_) => {}
                None => return Ok(None),
            }
        }
    }

    /// Takes the newest version of a key, and passes its older ones.
    fn take_version(&mut self) -> Result<Option<Write>> {
        let taken = self.next_version.take();
        for pair in &mut self.versions {
            let (key, value) = pair?;
            let (key, ts) = key.split_last_chunk().ok_or_else(|| malformed("key of a version"))?;
            if taken.as_ref().is_none_or(|taken| taken.key != key) {
                let (ts, value) = (!u64::from_be_bytes(*ts), version_value(&value)?);
                self.next_version = Some(Write { key: key.to_vec(), ts, value });
                break;
            }
        }
        Ok(taken)
    }

    /// Takes an intent, and passes those behind it that write nothing.
    fn take_intent(&mut self) -> Result<Option<Write>> {
        let taken = self.next_intent.take();
        while let Some((key, intent)) = self.intents.next().transpose()? {
            let Intent { txn, anchor, op, .. } = message::decode(&intent, "intent")?;
            let value = match op {
                WriteOp::Put(value) => Some(value),
                WriteOp::Delete => None,
                WriteOp::Check => continue,
            };

            if !self.commits.contains_key(&txn) {
                self.commits.insert(txn, commit_of(self.cluster, txn, &anchor)?);
            }
            if let Some(ts) = self.commits[&txn] {
                self.next_intent = Some(Write { key: key[INTENT.len()..].to_vec(), ts, value });
                break;
            }
        }
        Ok(taken)
    }
}

fn version_value(bytes: &[u8]) -> Result<Option<Vec<u8>>> {
    let mut input = Input::new(bytes, "version");
    input.expect(1)?;
    let flags = input.byte()?;
    if flags & FLAG_REQUESTED != 0 {
        input.take(8)?;
    }
    match flags & !FLAG_REQUESTED {
        0 => Ok(Some(input.rest().to_vec())),
        FLAG_DELETE => input.end(None),
        _ => Err(input.malformed()),
    }
}

/// When a transaction has committed, if it has. No coordinator is left to go on with it.
fn commit_of(cluster: &Cluster, txn: u128, anchor: &[u8]) -> Result<Option<u64>> {
    let key = [RECORD, anchor, &txn.to_be_bytes()].concat();
    let Some(record) = cluster.range_of(anchor).get(Keyspace::Locks, &key)? else {
        return Ok(None);
    };
    let (record, _): (TxnRecord, _) = message::decode_start(&record, "transaction record")?;

    match record.status {
        TxnStatus::Committed(ts) => Ok(Some(ts)),
        TxnStatus::Pending | TxnStatus::Aborted => Ok(None),
        // A parallel commit has happened when all of its writes stand.
        TxnStatus::Staging(ts) => {
            for key in &record.keys {
                if !has_written(cluster, txn, ts, key)? {
                    return Ok(None);
                }
            }
            Ok(Some(ts))
        }
    }
}

fn has_written(cluster: &Cluster, txn: u128, ts: u64, key: &[u8]) -> Result<bool> {
    let range = cluster.range_of(key);
    if let Some(intent) = range.get(Keyspace::Locks, &[INTENT, key].concat())? {
        let intent: Intent = message::decode(&intent, "intent")?;
        if intent.txn == txn {
            return Ok(intent.ts <= ts);
        }
    }

    // Timestamps are unique: a version at this one is the transaction's resolved intent.
    Ok(range.get(Keyspace::Data, &[key, &(!ts).to_be_bytes()].concat())?.is_some())
}
