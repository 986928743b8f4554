//! The list of prepared transactions (`docs/decisions/0044-prepared-transactions.md`).
//!
//! **A transaction is listed before it is prepared, and until it has ended.** Its record decides about it, so an entry
//! counts only while that says "pending". Whoever finds another entry removes it.

use crate::state::engine::Engine;
use crate::state::errors::{from_job, from_kv};
use base::api::{TxnAnchor, TxnStatus};
use base::codec::{Direction, put_bytes, put_present};
use base::meta_api::LeaseEpoch;
use base::{Key, KvError, Span, Timestamp, TxnId, layout};
use bytes::Bytes;
use catalog::layout::PREPARED_TABLE;
use catalog::record::UnknownFields;
use catalog::wire::Wire;
use catalog::{Oid, TableLock, record};
use jobs::rows;
use std::time::Duration;
use txn::PreparedTxn;
use types::{SqlError, SqlResult, sqlstate};

/// How often DDL looks whether a transaction has ended.
const POLL: Duration = Duration::from_millis(50);

/// A prepared transaction.
#[derive(Clone, Debug, Default)]
pub(crate) struct Entry {
    pub identifier: String,
    pub owner: Oid,
    pub database: Oid,
    /// Microseconds since 2000.
    pub prepared: i64,
    /// What `txid_current` has said in it, or would have.
    pub number: u64,
    /// The tables that it has used, with the numbers of their locks.
    pub tables: Vec<(Oid, u32)>,
    /// The halves of its id.
    pub txn: (u64, u64),
    pub anchor: Bytes,
    pub begun: u64,
    pub spans: Vec<(Bytes, Bytes)>,
    pub unknown: UnknownFields,
}

record!(Entry {
    1: identifier,
    2: owner,
    3: database,
    4: prepared,
    5: number,
    6: tables,
    7: txn,
    8: anchor,
    9: begun,
    10: spans,
});

impl Entry {
    /// One with no more than what ends the transaction.
    pub(crate) fn of(txn: &PreparedTxn) -> Entry {
        let bytes = |key: &Key| Bytes::copy_from_slice(key);
        Entry {
            txn: ((txn.anchor.txn.0 >> 64) as u64, txn.anchor.txn.0 as u64),
            anchor: bytes(&txn.anchor.anchor),
            begun: txn.begun.0,
            spans: txn.spans.iter().map(|span| (bytes(&span.start), bytes(&span.end))).collect(),
            ..Entry::default()
        }
    }

    pub(crate) fn txn(&self) -> PreparedTxn {
        let span =
            |(start, end): &(Bytes, Bytes)| Span::new(Key::copy_from(start), Key::copy_from(end));
        PreparedTxn {
            anchor: TxnAnchor {
                txn: TxnId(u128::from(self.txn.0) << 64 | u128::from(self.txn.1)),
                anchor: Key::copy_from(&self.anchor),
            },
            begun: Timestamp(self.begun),
            spans: self.spans.iter().map(span).collect(),
        }
    }

    fn is_in_the_way(&self, table: Oid, lock: TableLock) -> bool {
        let locks = self.tables.iter().filter(|(used, _)| *used == table);
        locks
            .filter_map(|(_, number)| TableLock::of_number(*number as u8))
            .any(|own| own.conflicts(lock))
    }
}

pub(crate) fn key(identifier: &str) -> Key {
    let mut out = layout::index_prefix(PREPARED_TABLE, layout::PRIMARY_INDEX);
    put_present(&mut out, Direction::Asc, |out| put_bytes(out, identifier.as_bytes()));
    out.into()
}

fn kv(engine: &Engine, error: KvError) -> SqlError {
    from_kv(error, &engine.catalog().current())
}

/// All that have not ended.
pub(crate) async fn all(engine: &Engine) -> SqlResult<Vec<Entry>> {
    pending_in(engine, layout::table_span(PREPARED_TABLE), |_| true).await
}

/// The one with this identifier, unless it has ended.
pub(crate) async fn find(engine: &Engine, identifier: &str) -> SqlResult<Option<Entry>> {
    Ok(pending_in(engine, Span::prefix(key(identifier)), |_| true).await?.pop())
}

async fn pending_in(
    engine: &Engine,
    span: Span,
    is_meant: impl Fn(&Entry) -> bool,
) -> SqlResult<Vec<Entry>> {
    let listed: Vec<Entry> = rows::scan(engine.client(), span).await.map_err(from_job)?;
    let mut pending = Vec::new();
    for entry in listed {
        if is_meant(&entry) && !has_ended(engine, &entry).await? {
            pending.push(entry);
        }
    }
    Ok(pending)
}

async fn has_ended(engine: &Engine, entry: &Entry) -> SqlResult<bool> {
    let has_ended =
        engine.client().has_ended(&entry.txn()).await.map_err(|error| kv(engine, error))?;
    if has_ended {
        remove(engine, entry).await?;
    }
    Ok(has_ended)
}

/// Lists a transaction while its node has this lease: so DDL finds either its pins or its entry.
pub(crate) async fn add(engine: &Engine, entry: &Entry, lease: LeaseEpoch) -> SqlResult<()> {
    let mut value = Vec::new();
    entry.put(&mut value);
    loop {
        let mut txn = rows::begin(engine.client());
        txn.require_lease(lease);
        txn.insert(key(&entry.identifier), value.clone().into());
        match txn.commit().await {
            Ok(_) => return Ok(()),
            Err(KvError::KeyExists { .. }) if find(engine, &entry.identifier).await?.is_none() => {}
            Err(KvError::KeyExists { .. }) => {
                let message =
                    format!("transaction identifier \"{}\" is already in use", entry.identifier);
                return Err(SqlError::new(sqlstate::DUPLICATE_OBJECT, message));
            }
            Err(error) => return Err(kv(engine, error)),
        }
    }
}

/// Removes the entry of a transaction that has ended. Another one may have its identifier by now.
async fn remove(engine: &Engine, entry: &Entry) -> SqlResult<()> {
    let mut txn = rows::begin(engine.client());
    txn.begin_statement(false);
    let listed: Option<Entry> =
        rows::lock_key(&mut txn, key(&entry.identifier)).await.map_err(from_job)?;
    if listed.is_some_and(|listed| listed.txn == entry.txn) {
        txn.delete(key(&entry.identifier));
    }
    txn.commit().await.map(drop).map_err(|error| kv(engine, error))
}

/// Commits or aborts a transaction; see [`txn::TxnClient::end_prepared`].
pub(crate) async fn end(
    engine: &Engine,
    entry: &Entry,
    commits: bool,
) -> SqlResult<Option<TxnStatus>> {
    let txn = entry.txn();
    let status =
        engine.client().end_prepared(&txn, commits).await.map_err(|error| kv(engine, error))?;

    // The record stays as long as the entry. The outcome holds whether or not they go.
    if let Some(ended @ (TxnStatus::Committed(_) | TxnStatus::Aborted)) = status
        && remove(engine, entry).await.is_ok()
    {
        engine.client().forget_prepared(&txn, ended);
    }
    Ok(status)
}

/// Waits for those that have used a table so far in a way that a lock does not allow.
pub(crate) async fn wait_for(engine: &Engine, table: Oid, lock: TableLock) -> SqlResult<()> {
    let is_meant = |entry: &Entry| entry.is_in_the_way(table, lock);
    for entry in pending_in(engine, layout::table_span(PREPARED_TABLE), is_meant).await? {
        while find(engine, &entry.identifier).await?.is_some_and(|found| found.txn == entry.txn) {
            engine.clock().sleep(POLL).await;
        }
    }
    Ok(())
}
