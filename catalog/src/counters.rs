//! Numbers handed out in blocks: hidden row ids and sequence values. A block is fetched from its
//! counter once and then used up in memory by all sessions of the process; what is left of it when
//! the process ends is skipped for ever. Index numbers are drawn one by one.
//!
//! Sequences without CACHE take another way, [`OrderedSequences`], unless the session has turned
//! `sharddb.strict_sequences` off.
//!
//! A sequence that is in steady use fetches its next block in the background, when a quarter of the last one is left.
//!
//! A block of a busy sequence holds what the process takes in about a second. The rest goes back when the rate falls, and
//! after a large statement. **Values go back only if the counter was not written since they were fetched**, which the
//! commit checks, and only after the process has forgotten them. So none is handed out twice.

use crate::OrderedSequences;
use crate::fair_mutex::FairMutex;
use base::Striped;
use base::api::increment::{Counter, IncrementOp};
use base::{BoxFuture, KvError, KvResult, MonoTime, Timestamp};
use bytes::Bytes;
use futures::future::{FutureExt, Shared, ready};
use parking_lot::Mutex;
use rustc_hash::FxHashMap;
use schema::descriptor::{Sequence, Table};
use schema::layout::{index_number_key, row_id_key, sequence_key};
use std::sync::Arc;
use std::time::Duration;
use txn::{Isolation, TxnClient};

/// Row ids fetched at once, unless the sessions that wait need more.
const ROW_ID_BLOCK: i64 = 1024;
/// Sequence values fetched at once, as many as PostgreSQL logs ahead.
const SEQUENCE_BLOCK: i64 = 32;
/// From so many values in quick succession on, blocks grow. Below it, giving back would cost more than is saved.
pub const BULK_VALUES: i64 = 128;
/// A block is then meant to last so long.
const BLOCK_TIME: Duration = Duration::from_secs(1);
/// What is left of it after this time goes back.
const BLOCK_TIME_MAX: Duration = Duration::from_secs(3);
/// A block that lasts less belongs to a burst, whose end must not leave another one unused.
const STEADY_TIME: Duration = Duration::from_millis(500);
/// A block has at most so many times the values that were taken in succession, up to a limit.
const GROWTH: i64 = 8;
const BLOCK_MAX: i64 = 65_536;
/// It takes no more than this part of what the sequence has left: other nodes must not find it used up.
const BLOCK_PART: i128 = 16;

#[derive(Clone, Copy)]
struct Block {
    next: i64,
    left: i64,
    by: i64,
}

/// Blocks in use by this process.
#[derive(Default)]
pub struct Counters {
    row_ids: Striped<Mutex<FxHashMap<u32, RowIds>>>,
    sequences: Striped<Mutex<FxHashMap<u32, Arc<SequenceSlot>>>>,
    pub ordered: OrderedSequences,
}

/// Those of one table. Each fetch is a sync, so one session fetches for all that find the block empty.
#[derive(Default)]
struct RowIds {
    block: Option<Block>,
    /// What sessions have asked for in vain since the last fetch began.
    demand: i64,
    /// Locked during a fetch. It holds the last failure, and its time.
    turn: Arc<FairMutex<Option<(MonoTime, KvError)>>>,
}

/// A sequence's block. Locked while it is fetched or the sequence is set: what was fetched before a
/// setval, or before another session's refill, must not be handed out after it.
type SequenceSlot = futures::lock::Mutex<SequenceBlocks>;

#[derive(Default)]
struct SequenceBlocks {
    current: Option<SequenceBlock>,
    /// The next one, of the same generation. Whatever else writes the counter waits for it.
    ahead: Option<Shared<BoxFuture<'static, Option<SequenceBlock>>>>,
    /// The process has needed more than one block.
    is_refilled: bool,
}

impl SequenceBlocks {
    async fn take_ahead(&mut self) -> Option<SequenceBlock> {
        // If the caller is cancelled, the next one still has to wait.
        let block = self.ahead.clone()?.await;
        self.ahead = None;
        block
    }

    /// Begins to fetch the next block, if it is due.
    fn fetch_ahead(&mut self, client: &TxnClient, sequence: &Sequence) {
        let Some(current) =
            self.current.as_ref().filter(|own| (1..=own.size / 4).contains(&own.block.left))
        else {
            return;
        };
        let now = client.clock().now();
        let is_steady = self.is_refilled && now.since(current.fetched) >= STEADY_TIME;
        if self.ahead.is_some() || !is_steady || share(sequence, current) < usual_size(sequence) {
            return;
        }

        let (own, size) =
            ((client.clone(), sequence.clone()), block_size(sequence, Some(current), now));
        // After a failure the session that needs the block tries again, and gets the error.
        let next = async move { fetch(&own.0, &own.1, size).await.ok().flatten() }.boxed().shared();
        client.clock().spawn(Box::pin(next.clone().map(drop)));
        self.ahead = Some(next);
    }

    /// Gives back the unused values of both.
    async fn give_back(&mut self, client: &TxnClient, sequence: &Sequence) {
        if let Some(ahead) = self.take_ahead().await {
            let Some(both) = self.current.and_then(|current| current.followed_by(ahead)) else {
                let mut rest = Some(ahead);
                give_back(client, sequence, &mut rest).await;
                self.ahead = Some(ready(rest).boxed().shared());
                return;
            };
            self.current = Some(both);
        }
        give_back(client, sequence, &mut self.current).await;
    }
}

#[derive(Clone, Copy)]
struct SequenceBlock {
    block: Block,
    /// Of the sequence when the block was fetched.
    generation: u64,
    cache: i64,
    /// The values that it had at first.
    size: i64,
    /// If the counter has no version above this, it still stands at the end of the block.
    written: Timestamp,
    /// The counter's value then.
    end: i64,
    fetched: MonoTime,
    /// The values of the blocks before it, back to the last time that the sequence was slow.
    streak: i64,
}

impl SequenceBlock {
    /// Both as one, if no value lies between them.
    fn followed_by(self, later: SequenceBlock) -> Option<SequenceBlock> {
        let next = if self.block.left > 0 { self.block.next } else { later.block.next };
        let block = Block { next, left: self.block.left + later.block.left, ..self.block };
        let both =
            SequenceBlock { block, size: self.size + later.size, fetched: self.fetched, ..later };
        (self.end.checked_add(block.by) == Some(later.block.next)).then_some(both)
    }
}

impl Counters {
    /// The first of `count` fresh, consecutive row ids.
    pub async fn row_ids(&self, client: &TxnClient, storage_id: u32, count: u64) -> KvResult<i64> {
        let wanted = i64::try_from(count).unwrap_or(i64::MAX);
        match self.with_row_ids(storage_id, |own| take(own.block.as_mut(), wanted)) {
            Some(first) => Ok(first),
            None => self.await_row_ids(client, storage_id, wanted).await,
        }
    }

    async fn await_row_ids(
        &self,
        client: &TxnClient,
        storage_id: u32,
        wanted: i64,
    ) -> KvResult<i64> {
        let begun = client.clock().now();
        let turn = self.with_row_ids(storage_id, |own| {
            own.demand = own.demand.saturating_add(wanted);
            own.turn.clone()
        });
        let mut failure = turn.lock().await;
        if let Some(first) = self.with_row_ids(storage_id, |own| take(own.block.as_mut(), wanted)) {
            return Ok(first);
        }

        // Otherwise the waiters would sit through an outage one after the other.
        if let Some((at, error)) = &*failure
            && *at >= begun + client.config().outage
        {
            return Err(error.clone());
        }

        let demand = self.with_row_ids(storage_id, |own| std::mem::take(&mut own.demand));
        let count = demand.max(wanted).max(ROW_ID_BLOCK);
        let fetched = fetch_row_ids(client, storage_id, count).await;
        *failure = fetched.as_ref().err().map(|error| (client.clock().now(), error.clone()));

        // What is left of the old block is skipped.
        let mut block = fetched?;
        let first = take(Some(&mut block), wanted).ok_or_else(row_ids_used_up)?;
        self.with_row_ids(storage_id, |own| own.block = Some(block));
        Ok(first)
    }

    fn with_row_ids<T>(&self, storage_id: u32, change: impl FnOnce(&mut RowIds) -> T) -> T {
        change(self.row_ids.get(storage_id as usize).lock().entry(storage_id).or_default())
    }

    /// The next value of a sequence, `None` at its end. Blocks of an older generation of the sequence
    /// are not used: setval or ALTER SEQUENCE has happened in between. A new name keeps them.
    ///
    /// A statement that takes more than [`BULK_VALUES`] calls [`Counters::end_bulk`] at its end.
    pub async fn next_value(
        &self,
        client: &TxnClient,
        sequence: &Sequence,
    ) -> KvResult<Option<i64>> {
        // The slot stays locked until a block is there: other sessions wait for it and fetch none
        // of their own.
        let shared = self.slot(sequence);
        let mut slot = shared.lock().await;
        let is_current = slot.current.is_some_and(|entry| entry.generation == sequence.generation);
        if is_current {
            slot.fetch_ahead(client, sequence);
        }
        if is_current
            && let Some(value) = take(slot.current.as_mut().map(|entry| &mut entry.block), 1)
        {
            return Ok(Some(value));
        }

        let ahead = if is_current { slot.take_ahead().await } else { None };
        let mut next = ahead.filter(|entry| entry.block.left > 0);
        if next.is_none() {
            // After an ALTER SEQUENCE on another node the values follow those that were handed out here.
            let size = block_size(sequence, slot.current.as_ref(), client.clock().now());
            Box::pin(slot.give_back(client, sequence)).await;
            slot.ahead = None;
            next = fetch(client, sequence, size).await?;
        }

        // The caller reports "nextval: reached maximum value of sequence".
        let Some(mut entry) = next else { return Ok(None) };
        let value = take(Some(&mut entry.block), 1);
        slot.current = Some(SequenceBlock { fetched: client.clock().now(), ..entry });
        slot.is_refilled = is_current;

        if entry.size > usual_size(sequence) {
            let expiry = expire(client.clone(), sequence.clone(), shared.clone(), entry.written);
            client.clock().spawn(Box::pin(expiry));
        }
        Ok(value)
    }

    /// Hands out values again that the caller has taken and not used, unless a later one was taken since.
    pub fn put_back(&self, sequence: &Sequence, values: &[i64]) {
        let slot = self.slot(sequence);
        let Some(mut slot) = slot.try_lock() else { return };
        let Some(entry) = slot.current.as_mut().filter(|own| own.generation == sequence.generation)
        else {
            return;
        };

        for value in values.iter().rev() {
            let Block { left, by, .. } = entry.block;
            if i128::from(entry.end) - i128::from(by) * i128::from(left) != i128::from(*value) {
                break;
            }
            entry.block = Block { next: *value, left: left + 1, by };
            entry.size = entry.size.max(left + 1);
        }
    }

    /// The same for consecutive row ids.
    pub fn put_back_row_ids(&self, storage_id: u32, ids: &[i64]) {
        if let Some(own) = self.row_ids.get(storage_id as usize).lock().get_mut(&storage_id)
            && let Some(block) = &mut own.block
            && block.left > 0
            && ids.last() == Some(&(block.next - 1))
        {
            (block.next, block.left) = (ids[0], block.left + ids.len() as i64);
        }
    }

    /// Gives back what is left of a block, so that the sequence goes on behind the last value that was handed out.
    /// Nothing happens if another node has used the sequence since.
    pub async fn give_back(&self, client: &TxnClient, sequence: &Sequence) {
        self.slot(sequence).lock().await.give_back(client, sequence).await;
        if OrderedSequences::covers(sequence) {
            self.ordered.release(client, sequence).await;
        }
    }

    /// The same after a statement that has `taken` many values, unless others are using the block too.
    pub async fn end_bulk(&self, client: &TxnClient, sequence: &Sequence, taken: i64) {
        self.ordered.end_statement(client, sequence).await;
        let slot = self.slot(sequence);
        let mut slot = slot.lock().await;
        if slot.current.is_some_and(|entry| entry.size - entry.block.left <= taken) {
            slot.give_back(client, sequence).await;
        }
    }

    /// How many values of a sequence are fetched but not yet handed out: the counter runs ahead
    /// of `last_value` by as much, unless another node has moved it to `counter` since.
    pub async fn unused_values(&self, sequence: &Sequence, counter: i64) -> i64 {
        // Nothing is left while it is being refilled.
        let blocks = self.slot(sequence).try_lock().map(|slot| (slot.current, slot.ahead.clone()));
        let Some((Some(mut entry), ahead)) = blocks else { return 0 };
        if let Some(ahead) = ahead.filter(|_| entry.end != counter)
            && let Some(ahead) = ahead.await
        {
            entry = entry.followed_by(ahead).unwrap_or(ahead);
        }
        if entry.generation == sequence.generation && entry.end == counter {
            entry.block.left
        } else {
            0
        }
    }

    /// Sets a sequence. The caller gives it a new generation afterwards.
    pub async fn set_value(
        &self,
        client: &TxnClient,
        sequence: &Sequence,
        value: i64,
        is_called: bool,
    ) -> KvResult<()> {
        let op = IncrementOp::Set { value, is_called };
        let slot = self.slot(sequence);
        let mut slot = slot.lock().await;
        slot.take_ahead().await;
        // The sequence may be set even if no answer arrives, so the old values go first.
        slot.current = None;
        self.ordered
            .overwrite(sequence, client.increment(sequence_key(sequence), op))
            .await
            .map(drop)
    }

    /// Drops the blocks of storage that is gone.
    pub fn forget(&self, storage_id: u32) {
        self.row_ids.get(storage_id as usize).lock().remove(&storage_id);
        self.sequences.get(storage_id as usize).lock().remove(&storage_id);
        self.ordered.forget(storage_id);
    }

    fn slot(&self, sequence: &Sequence) -> Arc<SequenceSlot> {
        self.sequences
            .get(sequence.storage_id as usize)
            .lock()
            .entry(sequence.storage_id)
            .or_default()
            .clone()
    }
}

async fn fetch_row_ids(client: &TxnClient, storage_id: u32, count: i64) -> KvResult<Block> {
    // Two rows must never get the same id, so this counter does not cycle.
    let op = IncrementOp::Next { by: 1, count, min: 1, max: i64::MAX, start: 1, cycle: false };
    let got = client.increment(row_id_key(storage_id), op).await?;
    Ok(Block { next: got.first.ok_or_else(row_ids_used_up)?, left: got.count, by: 1 })
}

fn row_ids_used_up() -> KvError {
    KvError::Fatal("row ids are used up".into())
}

/// Takes the next block from the counter; `None` at the end of the sequence.
async fn fetch(
    client: &TxnClient,
    sequence: &Sequence,
    (count, streak): (i64, i64),
) -> KvResult<Option<SequenceBlock>> {
    let Sequence { generation, cache, increment: by, min, max, cycle, .. } = *sequence;
    let op = IncrementOp::Next { by, count, min, max, start: sequence.first_value(), cycle };
    let written = client.now().await?;
    let got = client.increment_at(sequence_key(sequence), op, written).await?;

    let Some(first) = got.first else { return Ok(None) };
    let (size, fetched) = (got.count, client.clock().now());
    // The end lies within the bounds, though its distance may not fit.
    let end = first.wrapping_add(by.wrapping_mul(size - 1));
    let block = Block { next: first, left: size, by };
    Ok(Some(SequenceBlock { block, generation, cache, size, written, end, fetched, streak }))
}

/// Most values that a block may take in advance, after the `last` one.
fn share(sequence: &Sequence, last: &SequenceBlock) -> i64 {
    let bound = if sequence.increment > 0 { sequence.max } else { sequence.min };
    let left = (i128::from(bound) - i128::from(last.end)) / i128::from(sequence.increment);
    (left / BLOCK_PART).clamp(0, BLOCK_MAX.into()) as i64
}

/// Values that are left in a block are lost at a restart, as in PostgreSQL after a crash.
fn usual_size(sequence: &Sequence) -> i64 {
    sequence.cache.max(SEQUENCE_BLOCK)
}

/// How many values to fetch after the `last` block, and how many were taken in quick succession.
fn block_size(sequence: &Sequence, last: Option<&SequenceBlock>, now: MonoTime) -> (i64, i64) {
    let usual = usual_size(sequence);
    let Some(last) = last.filter(|last| last.generation == sequence.generation) else {
        return (usual, 0);
    };
    let lasted = now.since(last.fetched).max(Duration::from_micros(1));
    let by_rate =
        ((last.size - last.block.left) as f64 * BLOCK_TIME.div_duration_f64(lasted)) as i64;
    let streak = if by_rate > usual { last.streak.saturating_add(last.size) } else { 0 };
    if streak < BULK_VALUES {
        return (usual, streak);
    }

    let size = by_rate.min(streak.saturating_mul(GROWTH)).min(share(sequence, last));

    // Whole multiples of CACHE, so that the counter goes back to where PostgreSQL's would be.
    ((size - size % sequence.cache).max(usual), streak)
}

/// Gives back the rest of the block that was `written` then, if it lasts much longer than it was meant to.
async fn expire(
    client: TxnClient,
    sequence: Sequence,
    slot: Arc<SequenceSlot>,
    written: Timestamp,
) {
    client.clock().sleep(BLOCK_TIME_MAX).await;
    let mut slot = slot.lock().await;
    if slot.current.is_some_and(|entry| entry.written == written) {
        slot.give_back(&client, &sequence).await;
    }
}

/// Sets the counter back over the unused values of the block in a slot. A failure leaves a gap at worst.
async fn give_back(client: &TxnClient, sequence: &Sequence, slot: &mut Option<SequenceBlock>) {
    let Some(entry) = *slot else { return };
    let Block { next, left, by } = entry.block;

    // With CACHE, PostgreSQL's counter is ahead too: by the rest of what the session has cached.
    let kept = (left - entry.size).rem_euclid(entry.cache);
    let last = i64::try_from(i128::from(next) + i128::from(by) * i128::from(kept - 1));
    let Some(value) = last.ok().filter(|_| kept < left) else { return };
    let counter = Bytes::copy_from_slice(&Counter { value, is_called: true }.encode());

    // The counter may be set even if no answer arrives, so the values go first.
    *slot = None;
    let mut txn = client.begin(Isolation::ReadCommitted, false);
    txn.put_unless_newer(sequence_key(sequence), counter, entry.written);
    match txn.commit().await {
        Ok(written) => {
            let (block, size) = (Block { next, left: kept, by }, entry.size - left + kept);
            *slot =
                written.map(|written| SequenceBlock { block, size, written, end: value, ..entry });
        }
        // Another node has come in between, so the values stay with this one.
        Err(KvError::WriteConflict { .. }) => *slot = Some(entry),
        Err(error) => tracing::debug!(%error, sequence = sequence.name, "values are skipped"),
    }
}

/// A number for a new index of an existing table, `None` when all are used up. It is drawn outside
/// of the transaction that makes the index: entries are written outside of it too, and whatever
/// becomes of it, no other index may ever find them.
pub async fn next_index_number(client: &TxnClient, table: &Table) -> KvResult<Option<u16>> {
    let op = IncrementOp::Next {
        by: 1,
        count: 1,
        min: 1,
        max: i64::from(u16::MAX),
        // Lower numbers belong to the indexes that the table was made with.
        start: i64::from(table.next_index),
        cycle: false,
    };
    let got = client.increment(index_number_key(table.oid), op).await?;
    Ok(got.first.and_then(|number| u16::try_from(number).ok()))
}

fn take(block: Option<&mut Block>, count: i64) -> Option<i64> {
    let block = block.filter(|block| block.left >= count)?;
    let first = block.next;
    block.left -= count;
    if block.left > 0 {
        block.next = first.saturating_add(block.by.saturating_mul(count));
    }
    Some(first)
}
