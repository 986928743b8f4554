//! The log of catalog changes: a row for each transaction that has changed the catalog, with the
//! OIDs of the objects that it made, changed or dropped, and of the tables whose fences it took or released.
//! The row commits together with the change.
//!
//! A process that has loaded the catalog once reads the log afterwards, and then only the
//! descriptors of rows that it has not seen yet: a change costs what it changes.
//!
//! **At any snapshot the log holds every change since the time `trimmed`.** Old rows are deleted by a
//! process that has seen them, and `trimmed` is set to the snapshot at which it did. A process
//! that has loaded the catalog before that snapshot cannot tell what is missing, and loads all of
//! it again.
//!
//! **A change is committed soon after its row's key was drawn ([`LATE_MILLIS`]), or all are told to read the
//! whole log.** Deleted rows cost a scan time until garbage collection has removed them, so a process reads
//! the log only from where rows can be that it has not seen.

mod trim;

pub(crate) use trim::trim;

use crate::CatalogError;
use crate::pending::CatalogChanges;
use base::api::lock::{LockStrength, LockWait};
use base::codec::{Blob, Direction, put_i64, put_present};
use base::{Key, KvResult, Span, Timestamp, layout};
use bincode::{Decode, Encode};
use bytes::Bytes;
use futures::future::{join, try_join};
use rustc_hash::FxHashSet;
use schema::Malformed;
use schema::descriptor::Oid;
use schema::layout::{CHANGE_TABLE, STATE_TABLE, counter_key};
use schema::wire::{Input, Wire};
use std::collections::BTreeSet;
use trim::OldRows;
use txn::{Isolation, Txn, TxnClient, TxnLocked, TxnScan, TxnScanPage};

/// So long after its draw a row may be committed.
const LATE_MILLIS: u64 = 250;

const VERSION: u8 = 1;

/// Notes what a transaction has changed: its last write before COMMIT. `fenced`: tables whose fences it takes
/// or releases.
/// `draw` is a fresh timestamp of the oracle, which no other change has. What is committed then is made known
/// with [`crate::Catalog::publish`].
pub fn note(txn: &mut Txn, changes: &CatalogChanges, fenced: &[Oid], draw: Timestamp) {
    let key = row_key(draw);
    let mut value = vec![VERSION];
    changes.changed().put(&mut value);
    changes.analysed().put(&mut value);
    value.push(u8::from(!fenced.is_empty()));
    fenced.to_vec().put(&mut value);

    // The fresh timestamp makes the key unique, so this write conflicts with no other.
    txn.put_unconditional(key, value.into());
}

/// Does the last work before [`note`], and draws for it in the same round trip.
pub async fn draw_beside<T>(
    client: &TxnClient,
    work: impl Future<Output = T>,
) -> KvResult<(T, Timestamp)> {
    let draw = async { (client.now().await, client.clock().now()) };
    let (done, (draw, drawn)) = join(work, draw).await;

    // After a wait for a lock the change would come late.
    match client.clock().now().since(drawn).as_millis() > u128::from(LATE_MILLIS / 10) {
        true => Ok((done, client.now().await?)),
        false => Ok((done, draw?)),
    }
}

/// Makes all processes read the whole log if a change was committed too long after its draw. Answers the time
/// from which on they find it.
pub(crate) async fn find_late(
    client: &TxnClient,
    draw: Timestamp,
    at: Timestamp,
) -> Result<Timestamp, CatalogError> {
    if draw >= earliest(at) {
        return Ok(at);
    }
    let mut txn = client.begin(Isolation::ReadCommitted, false);
    let state = State { late: at, ..lock_state(&mut txn).await? };
    txn.put(state_key(), state.encode());
    Ok(txn.commit().await?.unwrap_or(at))
}

/// The earliest draw of a row that was committed at this time or later, unless it came late.
fn earliest(at: Timestamp) -> Timestamp {
    Timestamp(at.0.saturating_sub(Timestamp::new(LATE_MILLIS, 0).0))
}

fn row_key(draw: Timestamp) -> Key {
    let mut key = layout::index_prefix(CHANGE_TABLE, layout::PRIMARY_INDEX);
    put_present(&mut key, Direction::Asc, |out| put_i64(out, draw.0 as i64));
    key.into()
}

/// True once the first objects of the cluster are there.
pub(crate) async fn is_set_up(txn: &mut Txn) -> Result<bool, CatalogError> {
    Ok(txn.get(&[state_key()]).await?.into_iter().flatten().next().is_some())
}

/// Marks the catalog as set up.
pub(crate) fn set_up(txn: &mut Txn) {
    txn.put_unconditional(state_key(), State::default().encode());
}

/// What has changed since a process has loaded the catalog.
#[derive(Default)]
pub(crate) struct News {
    /// Objects that were made, changed or dropped.
    pub(crate) objects: BTreeSet<Oid>,
    /// Tables with new statistics.
    pub(crate) analysed: BTreeSet<Oid>,
    /// Tables whose fences were taken or released.
    pub(crate) fenced: BTreeSet<Oid>,
    /// The same happened to tables that the log does not name.
    pub(crate) has_unnamed_fences: bool,
}

impl News {
    fn note(&mut self, row: &[u8]) -> Result<(), Malformed> {
        let mut row = versioned(row)?;
        self.objects.extend(Vec::<Oid>::get(&mut row)?);
        self.analysed.extend(Vec::<Oid>::get(&mut row)?);
        self.note_fences(row)
    }

    /// The last part of a row: a mark that there are fences, then their tables. Older versions have written the
    /// mark alone, or nothing.
    fn note_fences(&mut self, row: Input<'_>) -> Result<(), Malformed> {
        match row.0.split_first() {
            Some((0, _)) => {}
            Some((_, tables)) if !tables.is_empty() => {
                self.fenced.extend(Vec::<Oid>::get(&mut Input(tables))?);
            }
            _ => self.has_unnamed_fences = true,
        }
        Ok(())
    }
}

/// What a process has read of the log.
#[derive(Default)]
pub(crate) struct Log {
    /// Rows that were there at the last load of the whole log, and newer ones.
    seen: FxHashSet<Key>,
    /// The state as it was then. With another one the whole log is read.
    state: Option<Bytes>,
    /// The rows of an earlier load, and its snapshot: the next ones to go.
    old: Option<OldRows>,
}

/// The log as a load has found it.
pub(crate) struct Page {
    rows: FxHashSet<Key>,
    state: Option<Bytes>,
    is_whole: bool,
    news: Option<News>,
}

impl Page {
    /// What has changed since the last load; `None` when everything has to be loaded.
    pub(crate) fn news(&self) -> Option<&News> {
        self.news.as_ref()
    }
}

impl Log {
    /// Reads what has changed between the last load, at `loaded`, and the transaction's snapshot.
    pub(crate) async fn read(
        &self,
        txn: &mut Txn,
        loaded: Timestamp,
        sent: Option<&LogTail>,
    ) -> Result<Page, CatalogError> {
        let all = layout::index_span(CHANGE_TABLE, layout::PRIMARY_INDEX);
        let (state, mut page) = match sent.filter(|tail| tail.since <= loaded) {
            Some(tail) => tail.since(loaded),
            None => read_since(txn, loaded).await?,
        };

        // The state says up to which time rows of the log were deleted.
        let trimmed = state.as_deref().map(State::decode).transpose()?.unwrap_or_default().trimmed;
        let is_whole = loaded == Timestamp::ZERO || state != self.state;
        if is_whole {
            page = txn.scan(TxnScan::forward(all)).await?;
        }

        let mut news = News::default();
        let mut rows = FxHashSet::default();
        loop {
            for (key, value) in page.rows {
                // Keys cannot tell what is new: a timestamp is drawn before the commit, so a row
                // may appear after one with a later timestamp.
                if !self.seen.contains(&key) {
                    news.note(&value)?;
                }
                rows.insert(key);
            }
            let Some(rest) = page.resume else { break };
            page = txn.scan(TxnScan::forward(rest)).await?;
        }

        // Rows that were trimmed since the last load may be missing here.
        let is_complete = loaded != Timestamp::ZERO && loaded >= trimmed;
        Ok(Page { rows, state, is_whole, news: is_complete.then_some(news) })
    }

    /// What the page tells is loaded.
    pub(crate) fn has_seen(&mut self, page: Page) {
        match page.is_whole {
            true => self.seen = page.rows,
            false => self.seen.extend(page.rows),
        }
        self.state = page.state;
    }
}

/// The state, and the rows that a process can lack which has loaded the catalog at this time.
async fn read_since(txn: &mut Txn, loaded: Timestamp) -> KvResult<(Option<Bytes>, TxnScanPage)> {
    // What was committed since then was drawn shortly before it at the earliest.
    let end = layout::index_span(CHANGE_TABLE, layout::PRIMARY_INDEX).end;
    let recent = Span::new(row_key(earliest(loaded)), end);
    let (mut reader, keys) = (txn.reader().await?, [state_key()]);
    let (mut state, page) = try_join(reader.get(&keys), txn.scan(TxnScan::forward(recent))).await?;
    Ok((state.pop().flatten(), page))
}

/// What [`read_since`] has found, for other processes.
#[derive(Clone, Debug, Encode, Decode)]
pub(crate) struct LogTail {
    since: Timestamp,
    state: Option<Blob>,
    rows: Vec<(Key, Blob)>,
}

impl LogTail {
    /// `None` if it is longer than a page.
    pub(crate) async fn read(txn: &mut Txn, since: Timestamp) -> KvResult<Option<LogTail>> {
        let (state, page) = read_since(txn, since).await?;
        let rows = page.rows.into_iter().map(|(key, value)| (key, Blob(value))).collect();
        Ok(page.resume.is_none().then(|| LogTail { since, state: state.map(Blob), rows }))
    }

    pub(crate) fn news(&self) -> Result<News, Malformed> {
        let mut news = News::default();
        self.rows.iter().try_for_each(|(_, row)| news.note(row)).map(|()| news)
    }

    fn since(&self, loaded: Timestamp) -> (Option<Bytes>, TxnScanPage) {
        let first = row_key(earliest(loaded));
        let rows = self.rows.iter().filter(|(key, _)| *key >= first);
        let rows = rows.map(|(key, value)| (key.clone(), value.0.clone())).collect();
        (self.state.clone().map(|state| state.0), TxnScanPage { rows, ..TxnScanPage::default() })
    }
}

fn state_key() -> Key {
    counter_key(STATE_TABLE, 1)
}

/// What is said of the whole log.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
struct State {
    trimmed: Timestamp,
    /// The commit of the last change that came late.
    late: Timestamp,
}

impl State {
    fn encode(self) -> Bytes {
        let mut out = vec![VERSION];
        self.trimmed.0.put(&mut out);
        self.late.0.put(&mut out);
        out.into()
    }

    fn decode(state: &[u8]) -> Result<State, Malformed> {
        let mut fields = versioned(state)?;
        let trimmed = Timestamp(u64::get(&mut fields)?);

        // Older versions have written no more than that.
        let late = if fields.0.is_empty() { 0 } else { u64::get(&mut fields)? };
        Ok(State { trimmed, late: Timestamp(late) })
    }
}

async fn lock_state(txn: &mut Txn) -> Result<State, CatalogError> {
    let locked = txn.lock(vec![state_key()], LockStrength::Exclusive, LockWait::Block).await?;
    match locked.first() {
        Some(TxnLocked::Held { value: Some(value), .. }) => Ok(State::decode(value)?),
        _ => Ok(State::default()),
    }
}

fn versioned(value: &[u8]) -> Result<Input<'_>, Malformed> {
    match value.split_first() {
        Some((&VERSION, rest)) => Ok(Input(rest)),
        _ => Err(Malformed("unknown version of a change")),
    }
}

#[cfg(test)]
mod tests;
