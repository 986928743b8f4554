//! The queue of NOTIFY: a row for each transaction that has notified, under ascending numbers. A
//! row commits together with its transaction, and every process that has listeners reads it
//! afterwards.
//!
//! **Numbers follow the order of commits, without gaps.** A transaction that appends locks the end of the queue
//! and keeps that lock until its commit.
//!
//! Rows are deleted after [`KEPT_MILLIS`]. A reader that was away for longer finds that the next
//! number is missing.

use crate::CatalogError;
use base::api::lock::{LockStrength, LockWait};
use base::codec::{Direction, KeyReader, put_i64, put_present};
use base::{Key, KvError, Span, layout};
use schema::Malformed;
use schema::descriptor::Oid;
use schema::layout::NOTIFICATION_TABLE;
use schema::record::{get_field, plain_record};
use schema::wire::Wire;
use txn::{Isolation, Txn, TxnClient, TxnLocked, TxnScan, ViewScope};

/// How long rows stay at least.
const KEPT_MILLIS: u64 = 10 * 60 * 1000;
/// Old rows are deleted after so many new ones.
const TRIM_EVERY: u64 = 256;
/// Number of the first row. Number 0 is the row that holds the next number.
const FIRST: u64 = 1;

/// What a session has sent.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Notification {
    /// The process id of the session.
    pub process: i32,
    pub channel: String,
    pub payload: String,
}
plain_record!(Notification { 1: process, 2: channel, 3: payload });

/// All notifications of one transaction.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Batch {
    /// Only sessions in this database hear of it.
    pub database: Oid,
    /// When it was sent, milliseconds since 1970.
    pub sent: u64,
    pub notifications: Vec<Notification>,
}
plain_record!(Batch { 1: database, 2: sent, 3: notifications });

/// Adds a batch to the queue with the transaction's commit; its number.
pub async fn append(txn: &mut Txn, batch: &Batch) -> Result<u64, CatalogError> {
    let number = lock_end(txn).await?;
    txn.put(number_key(0), encoded(&(number + 1)));

    // No other transaction has this number: the end of the queue is locked until the commit.
    txn.put_unconditional(number_key(number), encoded(batch));
    Ok(number)
}

/// Locks the end of the queue and reads the next number.
async fn lock_end(txn: &mut Txn) -> Result<u64, CatalogError> {
    loop {
        // The queue's end is no part of the transaction's snapshot.
        let mut latest = ViewScope::latest(&mut *txn).await?;
        let locked =
            latest.lock(vec![number_key(0)], LockStrength::Exclusive, LockWait::Block).await;
        match locked.as_deref() {
            Ok([TxnLocked::Held { value: Some(value), .. }]) => return Ok(get_field(value)?),
            Ok(_) => return Ok(FIRST),
            // Another transaction has appended while this one waited for the lock, which it has
            // now.
            Err(KvError::WriteConflict { .. }) => {}
            Err(error) => return Err(error.clone().into()),
        }
    }
}

/// The number that the next batch will get.
pub async fn next_number(client: &TxnClient) -> Result<u64, CatalogError> {
    let mut txn = client.begin(Isolation::ReadCommitted, true);
    match txn.get(&[number_key(0)]).await?.pop().flatten() {
        Some(value) => Ok(get_field(&value)?),
        // No session has sent a notification yet.
        None => Ok(FIRST),
    }
}

/// All batches from a number on.
pub async fn read(client: &TxnClient, first: u64) -> Result<Vec<(u64, Batch)>, CatalogError> {
    let mut txn = client.begin(Isolation::RepeatableRead, true);
    let whole = layout::index_span(NOTIFICATION_TABLE, layout::PRIMARY_INDEX);
    let mut out = Vec::new();
    let mut next = Some(Span { start: number_key(first.max(FIRST)), end: whole.end });
    while let Some(span) = next {
        let page = txn.scan(TxnScan::forward(span)).await?;
        for (key, value) in &page.rows {
            out.push((
                number_of(key).ok_or(Malformed("key of a notification"))?,
                get_field(value)?,
            ));
        }
        next = page.resume;
    }
    Ok(out)
}

/// Deletes old batches once in a while. Called with the number of each batch that was appended.
pub async fn trim(client: &TxnClient, number: u64, now: u64) -> Result<(), CatalogError> {
    if !number.is_multiple_of(TRIM_EVERY) {
        return Ok(());
    }
    let is_old = |batch: &Batch| batch.sent.saturating_add(KEPT_MILLIS) < now;

    // Only the beginning of the queue goes: readers take a gap for something that they have missed. The rest may be large.
    let whole = layout::index_span(NOTIFICATION_TABLE, layout::PRIMARY_INDEX);
    let mut next = Some(Span { start: number_key(FIRST), end: whole.end });
    while let Some(span) = next {
        let mut txn = client.begin(Isolation::ReadCommitted, false);
        let page =
            txn.scan(TxnScan { limit_rows: 2 * TRIM_EVERY, ..TxnScan::forward(span) }).await?;
        next = page.resume;
        for (key, value) in page.rows {
            if !is_old(&get_field(&value)?) {
                next = None;
                break;
            }
            txn.delete_unconditional(key);
        }
        txn.commit().await?;
    }
    Ok(())
}

fn number_key(number: u64) -> Key {
    let mut out = layout::index_prefix(NOTIFICATION_TABLE, layout::PRIMARY_INDEX);
    put_present(&mut out, Direction::Asc, |out| put_i64(out, number as i64));
    out.into()
}

fn number_of(key: &Key) -> Option<u64> {
    let (_, _, columns) = layout::split_key(key)?;
    let mut reader = KeyReader::new(columns);
    reader.present(Direction::Asc).ok()?;
    u64::try_from(reader.i64().ok()?).ok()
}

fn encoded(value: &impl Wire) -> bytes::Bytes {
    let mut out = Vec::new();
    value.put(&mut out);
    out.into()
}
