//! Key checks: what a commit sends for the rows that it has locked FOR KEY SHARE, as foreign keys do
//! (`docs/design/transactions.md#key-checks`).
//!
//! **Under a shared latch a command changes nothing of the row but its own transaction's check intent**, and for that
//! it also latches the transaction's [`intent_slot`]. That slot alone is enough to remove a check intent: a writer
//! finds either the intent, or its commit in the timestamp cache.

use super::latched::{Guards, Latched};
use super::write::Newest;
use crate::call::{Call, View};
use crate::replica::check_index::CheckId;
use crate::replica::intent_slot;
use base::api::Write;
use base::zoo::Bug;
use base::{Key, KvResult, Span, Timestamp, TxnId};
use std::collections::BTreeSet;
use std::time::Duration;
use storage::Snapshot;
use storage::mvcc::{self, Intent};

/// Pause between looks at a list of check intents that is not complete.
const LIST_POLL: Duration = Duration::from_millis(20);

pub(super) fn is_key_check(write: &Write) -> bool {
    write.is_key_check() && !Bug::ChecksNotShared.is_planted()
}

/// The timestamp above which a commit at `wanted` or later must lie, so that no snapshot shows it without a checked row.
/// Updates of the row do not raise it: the children of a hot parent would draw again and again.
pub(super) fn floor(
    view: &View,
    writes: &[Write],
    newest: &[Option<Newest>],
    wanted: Timestamp,
) -> KvResult<Timestamp> {
    let mut floor = Timestamp::ZERO;
    for (write, newest) in writes.iter().zip(newest) {
        if let Some(newest) = newest
            && newest.ts > wanted.max(floor)
            && is_key_check(write)
            && !exists_since(&view.snapshot, &write.key, wanted)?
        {
            floor = newest.ts;
        }
    }
    Ok(floor)
}

fn exists_since(snapshot: &Snapshot, key: &Key, ts: Timestamp) -> KvResult<bool> {
    let is_row = |version: mvcc::Version| version.value.is_some();
    Ok(mvcc::get(snapshot, key, ts)?.is_some_and(is_row)
        && mvcc::versions(snapshot, key, ts)?.into_iter().all(is_row))
}

/// The check intents of other transactions on rows that the request needs exclusively.
pub(super) fn foreign<'a>(
    call: &Call,
    snapshot: &Snapshot,
    keys: impl IntoIterator<Item = &'a Key>,
) -> KvResult<Vec<(Key, Intent)>> {
    let mut listed = Vec::new();
    if call.replica.checks.is_complete() || Bug::UnlistedChecksIgnored.is_planted() {
        listed = call.replica.checks.of_rows(keys);
    } else {
        for key in keys {
            listed.extend(mvcc::check_intents(snapshot, &Span::point(key.clone()))?);
        }
    }
    listed.retain(|(_, txn)| call.txn != Some(*txn));

    // A committed check is no obstacle, but the row must not be deleted below its commit.
    listed.retain(|(key, txn)| {
        let commit = call.replica.env.announced.get(*txn);
        commit.inspect(|ts| call.replica.sequencer.record([key], *ts)).is_none()
    });
    read(snapshot, listed)
}

/// Those of the listed check intents that are stored.
pub(super) fn read(snapshot: &Snapshot, listed: Vec<CheckId>) -> KvResult<Vec<(Key, Intent)>> {
    let mut found = Vec::new();
    for (key, txn) in listed {
        found.extend(mvcc::check_intent(snapshot, &key, txn)?.map(|intent| (key, intent)));
    }
    Ok(found)
}

/// A transaction's check intent on a row.
pub(super) fn own(
    call: &Call,
    snapshot: &Snapshot,
    key: &Key,
    txn: TxnId,
) -> KvResult<Option<Intent>> {
    match !call.replica.checks.is_complete() || call.replica.checks.contains(key, txn) {
        true => Ok(mvcc::check_intent(snapshot, key, txn)?),
        false => Ok(None),
    }
}

/// True if a transaction has a check intent on a row, or a command with one is under way.
pub(super) fn exists(call: &Call, snapshot: &Snapshot, key: &Key, txn: TxnId) -> KvResult<bool> {
    let is_complete = call.replica.checks.is_complete();
    Ok(call.replica.checks.contains(key, txn)
        || !is_complete && mvcc::check_intent(snapshot, key, txn)?.is_some())
}

/// The check intents in a span, sorted. Waits until the leader has read them.
pub(super) async fn within(call: &Call, span: &Span) -> KvResult<Vec<CheckId>> {
    while !call.replica.checks.is_complete() {
        call.replica.env.clock.sleep(LIST_POLL).await;
        call.leading().await?;
    }
    Ok(call.replica.checks.within(span))
}

/// Latches what a command needs to resolve the intents of some transactions under their sorted keys, and to change
/// these records, and pins the data. Rows that only have check intents of theirs stay open to others.
pub(super) async fn latch_to_resolve(
    call: &Call,
    term: u64,
    resolved: &[(TxnId, &[Key])],
    records: &[Key],
) -> KvResult<(Guards, View)> {
    let mut open = match call.replica.checks.is_empty() {
        true => BTreeSet::new(),
        false => only_checked(call, &call.replica.env.engine.snapshot(), resolved)?,
    };
    loop {
        let mut latched = Latched::default();
        for &(txn, keys) in resolved {
            let is_open = |key: &Key| !open.is_empty() && open.contains(&(key.clone(), txn));
            latched.written.add(keys.iter().filter(|key| !is_open(key)));
            latched.written.keys.extend(keys.iter().any(is_open).then(|| intent_slot(txn)));
        }
        latched.written.keys.extend_from_slice(records);
        latched.dedup();

        // The writer that it has waited for may have replaced an intent. Then the next one need not wait in turn.
        let guards = latched.acquire(call, Timestamp::MAX).await;
        let view = call.pin(term).await?;
        let found = only_checked(call, &view.snapshot, resolved)?;
        if found == open {
            return Ok((guards, view));
        }
        open = found;
    }
}

/// Where the transactions have a check intent, and no part in the row's ordinary intent.
fn only_checked(
    call: &Call,
    snapshot: &Snapshot,
    resolved: &[(TxnId, &[Key])],
) -> KvResult<BTreeSet<CheckId>> {
    let mut found = BTreeSet::new();
    if call.replica.checks.is_empty() {
        return Ok(found);
    }

    for &(txn, keys) in resolved {
        for key in keys {
            if exists(call, snapshot, key, txn)?
                && mvcc::intent(snapshot, key)?.is_none_or(|intent| intent.part_of(txn).is_none())
            {
                found.insert((key.clone(), txn));
            }
        }
    }
    Ok(found)
}
