//! Jobs as rows.
//!
//! ```text
//! index 1   id | part   -> Job     those that have not ended, which every node reads each second
//! index 2   id | 0      -> Job     those that have
//! index 3   Note                    what outlasts all jobs; since cluster version 9
//! ```

use crate::{Job, JobResult};
use base::api::lock::{LockStrength, LockWait};
use base::codec::{Direction, put_i64, put_present};
use base::{Key, Span, Timestamp, layout};
use catalog::layout::JOB_TABLE;
use catalog::record::get_field;
use catalog::wire::Wire;
use std::time::Duration;
use txn::{Isolation, Txn, TxnClient, TxnLocked, TxnScan};

const ACTIVE: u16 = 1;
const ENDED: u16 = 2;
const NOTES: u16 = 3;

/// Most ended jobs that are kept.
const ENDED_MAX: usize = 1_000;

/// How long the lock of a row is waited for. Its holder may be dead.
const LOCK_WAIT: Duration = Duration::from_secs(10);

fn key(index: u16, columns: &[u64]) -> Key {
    let mut out = layout::index_prefix(JOB_TABLE, index);
    for column in columns {
        put_present(&mut out, Direction::Asc, |out| put_i64(out, *column as i64));
    }
    out.into()
}

/// A record that belongs to no job.
#[derive(Clone, Copy, Debug)]
pub enum Note {
    /// The timelines of the cluster's backups.
    Timelines,
    /// The promotion of a standby that no longer counts for this cluster, by its id.
    Dismissed(u64),
}

impl Note {
    pub fn key(self) -> Key {
        match self {
            Note::Timelines => key(NOTES, &[1, 0]),
            Note::Dismissed(id) => key(NOTES, &[2, id]),
        }
    }
}

/// Reads it without a lock.
pub async fn read_note<T: Wire>(client: &TxnClient, note: Note) -> JobResult<Option<T>> {
    Ok(scan(client, Span::prefix(note.key())).await?.pop())
}

/// Begins a short transaction on rows of the system.
pub fn begin(client: &TxnClient) -> Txn {
    let mut txn = client.begin(Isolation::ReadCommitted, false);
    txn.set_lock_timeout(Some(LOCK_WAIT));
    txn
}

/// Reads all records in a span, at one snapshot.
pub async fn scan<T: Wire>(client: &TxnClient, span: Span) -> JobResult<Vec<T>> {
    let mut txn = client.begin(Isolation::ReadCommitted, true);
    txn.begin_statement(false);
    scan_in(txn, span).await
}

/// The same at a snapshot that the caller has pinned.
pub async fn scan_at<T: Wire>(client: &TxnClient, span: Span, at: Timestamp) -> JobResult<Vec<T>> {
    let mut txn = client.begin(Isolation::RepeatableRead, true);
    txn.set_snapshot(at);
    scan_in(txn, span).await
}

async fn scan_in<T: Wire>(mut txn: Txn, span: Span) -> JobResult<Vec<T>> {
    let (mut out, mut next) = (Vec::new(), Some(span));
    while let Some(span) = next {
        let page = txn.scan(TxnScan::forward(span)).await?;
        for (_, value) in &page.rows {
            out.push(get_field(value)?);
        }
        next = page.resume;
    }
    Ok(out)
}

/// Locks a key, and reads its newest record.
pub async fn lock_key<T: Wire>(txn: &mut Txn, key: Key) -> JobResult<Option<T>> {
    match txn.lock(vec![key], LockStrength::Exclusive, LockWait::Block).await?.pop() {
        Some(TxnLocked::Held { value: Some(value), .. }) => Ok(Some(get_field(&value)?)),
        _ => Ok(None),
    }
}

/// The jobs that have not ended, each followed by its parts.
pub async fn active(client: &TxnClient) -> JobResult<Vec<Job>> {
    scan(client, Span::prefix(key(ACTIVE, &[]))).await
}

/// All jobs without their parts, by id.
pub async fn all(client: &TxnClient) -> JobResult<Vec<Job>> {
    let mut jobs: Vec<Job> = scan(client, Span::new(key(ACTIVE, &[]), key(NOTES, &[]))).await?;
    jobs.retain(|job| job.part == 0);
    jobs.sort_by_key(|job| job.id);
    Ok(jobs)
}

/// A job, also one that has ended.
pub async fn find(client: &TxnClient, id: u64) -> JobResult<Option<Job>> {
    let mut txn = client.begin(Isolation::RepeatableRead, true);
    let found = txn.get(&[key(ACTIVE, &[id, 0]), key(ENDED, &[id, 0])]).await?;
    Ok(found.into_iter().flatten().next().map(|value| get_field(&value)).transpose()?)
}

/// A job that has not ended, followed by its parts.
pub(crate) async fn with_parts(client: &TxnClient, id: u64) -> JobResult<Vec<Job>> {
    scan(client, Span::prefix(key(ACTIVE, &[id]))).await
}

/// Locks a job that has not ended, or a part of one.
pub async fn lock(txn: &mut Txn, id: u64, part: u32) -> JobResult<Option<Job>> {
    lock_key(txn, key(ACTIVE, &[id, part.into()])).await
}

/// The same, even if the row is newer than the transaction's snapshot.
pub(crate) async fn lock_past_snapshot(txn: &mut Txn, job: &Job) -> JobResult<Option<Job>> {
    let value = txn.lock_past_snapshot(key(ACTIVE, &[job.id, job.part.into()])).await?;
    Ok(value.map(|value| get_field(&value)).transpose()?)
}

/// Makes transactions take turns that add a job unless it exists. No job has the id 0, and the write fails the commit of
/// one that has lost the lock.
pub async fn take_turn(txn: &mut Txn) -> JobResult<()> {
    lock(txn, 0, 0).await?;
    txn.delete(key(ACTIVE, &[0, 0]));
    Ok(())
}

/// Locks the parts of a locked job. They are numbered without gaps.
pub(crate) async fn lock_parts(txn: &mut Txn, id: u64) -> JobResult<Vec<Job>> {
    let mut parts = Vec::new();
    while let Some(part) = lock(txn, id, parts.len() as u32 + 1).await? {
        parts.push(part);
    }
    Ok(parts)
}

/// Writes a row that is new or locked. A part stays among the active rows until its job removes it.
pub fn put(txn: &mut Txn, job: &Job) {
    if job.part == 0 && job.state.is_final() {
        remove(txn, job);
        let ended =
            Job { argument: Default::default(), checkpoint: Default::default(), ..job.clone() };
        txn.put_unconditional(key(ENDED, &[job.id, 0]), ended.to_bytes());
    } else {
        txn.put(key(ACTIVE, &[job.id, job.part.into()]), job.to_bytes());
    }
}

/// Removes a locked row.
pub(crate) fn remove(txn: &mut Txn, job: &Job) {
    txn.delete(key(ACTIVE, &[job.id, job.part.into()]));
}

/// Forgets the jobs that have ended first, if there are too many.
pub(crate) async fn trim(client: &TxnClient) -> JobResult<()> {
    let mut ended: Vec<Job> = scan(client, Span::prefix(key(ENDED, &[]))).await?;
    ended.sort_by_key(|job| std::cmp::Reverse(job.finished));
    let mut txn = begin(client);
    ended.iter().skip(ENDED_MAX).for_each(|job| txn.delete_unconditional(key(ENDED, &[job.id, 0])));
    txn.commit().await?;
    Ok(())
}
