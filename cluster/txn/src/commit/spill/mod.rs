//! Spilling: writes of a large transaction leave it before COMMIT and become intents, while its caller goes on. So
//! they need no memory until the end, and neither do their locks (`docs/design/transactions.md#spilling`).
//!
//! **A request waits for the spills under way whose keys it may touch.** So the transaction reads and locks what it has
//! written last, and ranges get the writes of a key in their order. **A write is in the buffer, in a pending batch or
//! in an intent** wherever a caller may stop waiting, so a return to a savepoint loses none
//! (`docs/design/transactions.md#savepoints`).

mod batch;
mod cover;
mod entry;
mod large;
mod own_reads;
mod rollback;
mod write_scan;

pub use write_scan::{WriteProgress, WriteScan};

use super::cleanup::{Record, Verdict, finish_later};
use super::heartbeats::{HeartbeatFailure, spawn_heartbeats};
use super::large_values::is_chunk;
use super::load::in_order;
use crate::client::Core;
use crate::locks::HeldLock;
use crate::meta_client::mismatch;
use crate::scatter::Routed;
use crate::sender::SendOptions;
use crate::snapshots::PinnedSnapshot;
use crate::spawned::Spawned;
use crate::txn::{Txn, TxnMemory};
use crate::watch::TxnWatch;
use base::api::lock::LockStrength;
use base::api::push::{PushRequest, PushResponse};
use base::api::spill::{Boundaries, Sequencing, WriteStamp};
use base::api::{RangeOp, RangeResponse, ReadAt, TxnAnchor, Write};
use base::zoo::Bug;
use base::{BoxFuture, Key, KvError, KvResult, Span, Timestamp};
use batch::{AT_ONCE_MAX, Batch};
use cover::Cover;
use entry::Entry;
use large::LargeIntents;
use rollback::Rollback;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

/// Once a transaction has spilled, it does so again at this size at the latest.
const PORTION_BYTES: usize = 4 << 20;

/// While the process is short of memory, a transaction spills from this size on. Many writers, each far below its own limit,
/// would otherwise use up the budget together.
const SHORT_BYTES: usize = 256 << 10;

/// What a lock counts towards a spill. It takes more memory, but as an intent it has to pass the log.
const LOCK_BYTES: usize = 96;

/// What has left a transaction.
pub(crate) struct Spilled {
    core: Arc<Core>,
    anchor: TxnAnchor,
    /// No intent is older. Garbage collection must not pass it.
    begun: PinnedSnapshot,
    /// Covers every key that has an intent, or may have one.
    cover: Cover,
    /// No spilled write has a higher sequence number.
    newest: u64,
    /// By the sequence number of a savepoint: what was written or locked between it and the next one.
    undoable: BTreeMap<u64, Cover>,
    large: LargeIntents,
    /// The size of the large values among its writes.
    pub(super) chunk_bytes: usize,
    pending: VecDeque<Pending>,
    rollbacks: Vec<Rollback>,
    /// A batch has failed, or nobody waits for it any more.
    is_broken: bool,
    watch: Option<Arc<TxnWatch>>,
    /// The heartbeats end when this is dropped.
    _heartbeats: HeartbeatFailure,
}

/// A batch that its ranges have not answered.
struct Pending {
    cover: Cover,
    batch: Arc<Batch>,
    /// `None` while it is not under way.
    task: Option<Spawned<()>>,
}

/// What ranges need to write intents of a transaction by themselves.
#[derive(Clone, Debug)]
pub struct DirectWrites {
    pub anchor: TxnAnchor,
    /// Above all its intents so far.
    pub ts: Timestamp,
    pub sequencing: Sequencing,
    /// What the statement sees, which is none of these writes.
    pub read_at: ReadAt,
}

impl Txn {
    /// From so many bytes on [`Txn::is_spill_due`] says yes, or earlier if memory is short. The default is never.
    pub fn set_spill_bytes(&mut self, bytes: usize) {
        self.spill_bytes = bytes;
    }

    /// True if so many bytes are worth a spill, and the transaction can do one.
    pub fn is_spill_due(&self, bytes: usize) -> bool {
        let least = self.spilled.as_ref().map_or(usize::MAX, |_| PORTION_BYTES);
        (bytes >= least || self.is_too_much(bytes)) && !self.is_read_only
    }

    /// True if so many bytes of one kind should not stay in memory.
    #[inline]
    pub(crate) fn is_too_much(&self, bytes: usize) -> bool {
        bytes >= self.spill_bytes
            || bytes >= SHORT_BYTES && self.spill_bytes != usize::MAX && base::memory::is_short()
    }

    /// Begins to spill the rows of users' tables. Other transactions of the session use the system's tables, and would
    /// wait for intents there.
    pub fn spill_user_rows(&mut self) -> BoxFuture<'_, KvResult<()>> {
        let from = base::layout::table_span(base::layout::FIRST_USER_OID).start;
        Box::pin(async move { self.spill_buffer(&from).await })
    }

    /// Begins to spill if its writes or locks are too many to keep. Answers whether it has.
    #[inline]
    pub async fn make_room(&mut self) -> KvResult<bool> {
        let is_full = self.has_many_locks() || self.is_spill_due(self.unspilled_bytes());
        if is_full {
            self.spill_user_rows().await?;
        }
        Ok(is_full)
    }

    /// What it keeps in memory.
    #[inline]
    pub fn memory(&self) -> TxnMemory {
        TxnMemory {
            buffered_bytes: self.buffer.bytes(),
            unspilled_bytes: self.unspilled_bytes(),
            has_many_locks: self.has_many_locks(),
        }
    }

    /// What the buffer has gained since the last spill.
    pub fn unspilled_bytes(&self) -> usize {
        self.buffer.bytes_with_history().saturating_sub(self.unspillable_bytes)
    }

    /// True if its row locks are worth a spill.
    pub fn has_many_locks(&self) -> bool {
        let locks = self.locks.len().saturating_sub(self.unspillable_locks);
        let bytes = locks.max(self.buffer.noted_stamps()) * LOCK_BYTES;
        bytes > 0 && self.is_too_much(bytes)
    }

    /// Begins to spill what is buffered from a key on, if the transaction can, and the locks there if they are many. An
    /// error may come from earlier writes.
    #[inline(never)]
    pub fn spill_buffer<'a>(&'a mut self, from: &'a Key) -> BoxFuture<'a, KvResult<()>> {
        Box::pin(async move {
            self.check_duplicates()?;
            if self.is_read_only {
                return Ok(());
            }
            self.spill_from(from, self.has_many_locks()).await?;
            self.spill_log().await
        })
    }

    fn check_duplicates(&self) -> KvResult<()> {
        self.buffer.duplicate().map_or(Ok(()), |key| Err(KvError::KeyExists { key: key.clone() }))
    }

    /// `with_locks`: also those of keys that are not written.
    async fn spill_from(&mut self, from: &Key, with_locks: bool) -> KvResult<()> {
        // Only their locks tell whether inserts hide rows of the snapshot.
        if self.isolation != crate::Isolation::ReadCommitted && !self.is_alone {
            self.check_inserts().await?;
        }

        let mut locked = if with_locks { self.locks.keys() } else { Vec::new() };
        locked.retain(|key| key >= from && self.locks.get(key).is_some() && self.leave_copy(key));
        if let Some(first) = self.buffer.first_from(from).or(locked.first()).cloned() {
            let leased = self.enter_buffered_tables();
            self.revoke_leases(leased).await?;
            self.begin_spilling(&first).await?;

            let boundaries = self.boundaries_of_spill();
            self.take_buffer(from, &locked, boundaries);
        } else {
            self.buffer.forget_stamps();
        }

        self.unspillable_bytes = self.buffer.bytes_with_history();
        if with_locks {
            self.unspillable_locks = self.locks.len();
        }
        self.send_pending().await
    }

    /// What the next spill has to preserve.
    fn boundaries_of_spill(&mut self) -> Boundaries {
        self.buffer.forget_stamps();
        self.buffer.boundaries()
    }

    /// Makes a batch of the writes from a key on, of their locks, and of those on the sorted keys `locked`.
    fn take_buffer(&mut self, from: &Key, locked: &[Key], boundaries: Boundaries) {
        let Some(spilled) = &mut self.spilled else { return };
        let mut entries = Vec::new();
        self.buffer.take_from(from, |key, mut slot| {
            boundaries.prune(&mut slot.earlier, slot.stamp.sequence, |own| own.stamp.sequence);
            if !spilled.large.admit(&key, &slot, &boundaries) {
                return Some((key, slot));
            }
            entries.push(Entry::of_slot(&key, slot));
            None
        });

        let locks = self.locks.hand_over(0, |key| {
            entries.binary_search_by(|entry| entry.key.cmp(key)).is_ok()
                || locked.binary_search(key).is_ok()
        });
        self.enqueue(entries, locks, boundaries);
    }

    /// See [`crate::LockMark::spill`].
    pub(crate) async fn spill_locks(&mut self, keys: Vec<Key>, mark: usize) -> KvResult<()> {
        if self.is_read_only {
            return Ok(());
        }
        let keys: BTreeSet<Key> = keys
            .into_iter()
            .filter(|key| !self.buffer.contains(key) && self.leave_copy(key))
            .collect();
        let mut keys: Vec<Key> =
            self.locks.new_since(mark).filter(|key| keys.contains(*key)).cloned().collect();
        keys.sort();
        let Some(first) = keys.first() else { return Ok(()) };
        self.begin_spilling(first).await?;

        // A row that is going to get a version needs no lock mark.
        let mut locks = self.locks.hand_over(mark, |key| keys.binary_search(key).is_ok());
        locks
            .iter_mut()
            .for_each(|(.., lock)| lock.is_live &= lock.strength < LockStrength::NoKeyExclusive);
        self.enqueue(Vec::new(), locks, Boundaries::default());
        self.send_pending().await
    }

    /// Begins to write these, under keys that the buffer does not have. An error may come from earlier writes, and the
    /// caller has to roll back after it.
    #[inline(never)]
    pub fn spill(&mut self, writes: Vec<Write>) -> BoxFuture<'_, KvResult<()>> {
        Box::pin(async move {
            let writes = in_order(writes)?;
            let Some(first) = writes.first() else { return Ok(()) };
            let leased = self.enter_written_tables(&writes);
            self.revoke_leases(leased).await?;

            let stamp = self.buffer.stamp();
            let large = &mut self.begin_spilling(&first.key).await?.large;
            writes
                .iter()
                .for_each(|write| large.note(&write.key, stamp.sequence, write.op.value_len()));

            let boundaries = self.boundaries_of_spill();
            let locks = self
                .locks
                .hand_over(0, |key| writes.binary_search_by(|write| write.key.cmp(key)).is_ok());
            let entries = writes.into_iter().map(|write| Entry::of_write(write, stamp)).collect();
            self.enqueue(entries, locks, boundaries);
            self.send_pending().await
        })
    }

    /// The same for sorted writes that no savepoint takes back, after [`Txn::begin_spilling`].
    pub(crate) async fn spill_for_good(&mut self, writes: Vec<Write>) -> KvResult<()> {
        let entries = writes.into_iter().map(|write| Entry::of_write(write, WriteStamp::default()));
        self.enqueue(entries.collect(), Vec::new(), Boundaries::default());
        self.send_pending().await
    }

    /// Lets ranges write intents in these spans, each of which lies in one index. All writes and locks from the key `from`
    /// on become intents first. `None` if that is not possible.
    async fn begin_direct_writes(
        &mut self,
        from: &Key,
        spans: &[Span],
    ) -> KvResult<Option<DirectWrites>> {
        let Some(first) = spans.first().filter(|_| !self.is_read_only) else {
            return Ok(None);
        };
        self.check_duplicates()?;
        let leased = self.enter_tables(spans.iter().map(|span| &span.start));
        self.revoke_leases(leased).await?;
        self.spill_from(from, true).await?;
        self.settle_spilled().await?;
        if self.buffer.first_from(from).is_some()
            || !self.begin_spilling(&first.start).await?.large.is_empty()
        {
            return Ok(None);
        }

        let (snapshot, ts) = (self.snapshot().await?, self.core.oracle.now().await?);
        let (sequence, stamp) = (self.buffer.advance(), self.buffer.stamp());
        let mut boundaries = self.boundaries_of_spill();
        boundaries.0.push(sequence);
        let horizon = self.buffer.horizon().filter(|_| !self.reads_newest()).unwrap_or(sequence);

        let Some(spilled) = &mut self.spilled else { return Ok(None) };
        let mut cover = Cover::default();
        spans.iter().for_each(|span| cover.add_span(span));
        spilled.cover.add(&cover);
        spilled.newest = sequence;
        spilled.merge_released(self.buffer.savepoints());
        self.buffer
            .savepoints()
            .last()
            .into_iter()
            .for_each(|last| spilled.note_undoable(*last, &cover));
        Ok(Some(DirectWrites {
            anchor: spilled.anchor.clone(),
            ts,
            sequencing: Sequencing { sent: ts, stamp, boundaries, histories: Vec::new() },
            read_at: ReadAt::Before { ts: snapshot, sequence: horizon },
        }))
    }

    /// Adds a pending batch of sorted writes and sorted locks.
    fn enqueue(
        &mut self,
        written: Vec<Entry>,
        locks: Vec<(Key, usize, HeldLock)>,
        boundaries: Boundaries,
    ) {
        let mut entries = Vec::with_capacity(written.len().max(locks.len()));
        let mut written = written.into_iter().peekable();
        for (key, place, lock) in locks {
            entries.extend(std::iter::from_fn(|| written.next_if(|entry| entry.key <= key)));
            let sequence = self.lock_sequence(place);
            match entries.last_mut().filter(|last| last.key == key) {
                Some(last) => last.locks.push((sequence, lock)),
                None => entries.push(Entry::of_lock(key, sequence, lock)),
            }
        }
        entries.extend(written);

        let limit = self.lock_wait();
        let spilled = self.spilled.as_mut().expect("spilling has begun");
        if !entries.is_empty() {
            spilled.note_sequences(&entries, self.buffer.savepoints());
            spilled.enqueue(entries, boundaries, limit);
        }
    }

    async fn send_pending(&mut self) -> KvResult<()> {
        match &mut self.spilled {
            Some(spilled) => spilled.send().await,
            None => Ok(()),
        }
    }

    /// Prepares the first spill. The record will lie at the key `first`.
    pub(crate) async fn begin_spilling(&mut self, first: &Key) -> KvResult<&mut Spilled> {
        let spilled = match self.spilled.take() {
            Some(spilled) => spilled,
            None => Box::pin(self.first_spill(first)).await?,
        };
        Ok(&mut **self.spilled.insert(spilled))
    }

    async fn first_spill(&mut self, first: &Key) -> KvResult<Box<Spilled>> {
        let txn = self.ensure_id().await?;
        self.count_as_running(txn);

        let core = &self.core;
        let begun = core.snapshots.pin(core.oracle.now().await?, self.database);
        let first = self.receipt.as_ref().map_or(first, |receipt| &receipt.ticket.key);
        let anchor = TxnAnchor { txn, anchor: Key::copy_from(first) };
        let record = Record { anchor: anchor.clone(), begun: begun.ts, spans: Vec::new() };

        Ok(Box::new(Spilled {
            core: core.clone(),
            anchor,
            begun,
            cover: Cover::default(),
            newest: 0,
            undoable: BTreeMap::new(),
            large: LargeIntents::default(),
            chunk_bytes: 0,
            pending: VecDeque::new(),
            rollbacks: Vec::new(),
            is_broken: false,
            watch: self.watch.clone(),
            _heartbeats: spawn_heartbeats(core, &record),
        }))
    }

    /// Waits until all that was spilled is written.
    pub async fn settle_spilled(&mut self) -> KvResult<()> {
        self.settle_within(&Span::all()).await
    }

    /// Waits until what was spilled in a span is written.
    pub(crate) async fn settle_within(&mut self, span: &Span) -> KvResult<()> {
        match &mut self.spilled {
            Some(spilled) => spilled.settle(|cover| cover.overlaps(span)).await,
            None => Ok(()),
        }
    }

    /// Fails if others have aborted the transaction: its reads may have missed its own writes then.
    pub async fn confirm_spilled(&mut self) -> KvResult<()> {
        // A rollback alone may go on beside the next statements.
        if self
            .spilled
            .as_ref()
            .is_some_and(|own| !own.pending.is_empty() || own.rollbacks.is_empty())
        {
            self.settle_spilled().await?;
        }
        let Some(spilled) = &self.spilled else { return Ok(()) };

        // Without a time, this push finds nobody silent and only asks.
        let (anchor, intent_ts) = (&spilled.anchor, spilled.begun.ts);
        let make = |_: &[Key], _| {
            let (anchor, zero) = (anchor.clone(), Timestamp::ZERO);
            RangeOp::Push(PushRequest { anchor, push_above: zero, now: zero, intent_ts })
        };
        let sending = SendOptions::new(None, self.core.env.config.outage);
        let answer = self.core.scatter(vec![anchor.anchor.clone()], sending, make).await;
        match answer.complete()?.pop().map(|(_, sent)| sent.response) {
            Some(RangeResponse::Push(PushResponse::Alive)) => Ok(()),
            Some(RangeResponse::Push(_)) => Err(KvError::TxnAborted { txn: anchor.txn }),
            _ => Err(mismatch("a push")),
        }
    }

    /// Before COMMIT: the rest goes the same way, since a prewrite knows nothing of earlier intents.
    #[inline(never)]
    pub(super) fn spill_rest(&mut self) -> BoxFuture<'_, KvResult<()>> {
        Box::pin(async move {
            if self.spilled.is_some() {
                let leased = self.enter_buffered_tables();
                self.revoke_leases(leased).await?;
                self.move_cached_locks().await;
                self.forget_savepoints();
                self.take_buffer(&Key::MIN, &self.locks.keys(), Boundaries::default());
                self.send_pending().await?;
            }

            // Intents have to be there before the record says that they count.
            match Bug::SpillNotAwaited.is_planted() {
                true => Ok(()),
                false => self.settle_spilled().await,
            }
        })
    }

    /// Turns all writes and locks into intents. `anchor`: where the record lies if there are none.
    pub(super) async fn spill_all(&mut self, anchor: &Key) -> KvResult<Record> {
        self.check_duplicates()?;
        self.begin_spilling(anchor).await?;
        self.spill_rest().await?;
        Ok(self.spilled.as_ref().expect("spilling has begun").record())
    }

    /// Removes what was spilled. Does not wait for that.
    pub(crate) fn abandon_spilled(&mut self) {
        if let Some(spilled) = self.spilled.take() {
            finish_later(&self.core, spilled.record(), Vec::new(), Verdict::Abort, None);
        }
    }
}

impl Spilled {
    /// The transaction's record, which covers the intents.
    pub(super) fn record(&self) -> Record {
        Record { anchor: self.anchor.clone(), begun: self.begun.ts, spans: self.spans() }
    }

    /// Cover its keys.
    pub(super) fn spans(&self) -> Vec<Span> {
        self.cover.spans()
    }

    /// False if no key of the span has an intent.
    pub(crate) fn may_be_in(&self, span: &Span) -> bool {
        self.cover.overlaps(span)
    }

    /// Notes for each savepoint which of these keys a return to it concerns.
    fn note_sequences(&mut self, entries: &[Entry], savepoints: &[u64]) {
        self.merge_released(savepoints);

        let mut keys: BTreeMap<u64, Vec<&Key>> = BTreeMap::new();
        for entry in entries {
            for sequence in entry.sequences() {
                self.newest = self.newest.max(sequence);
                if let Some(last) =
                    savepoints[..savepoints.partition_point(|own| *own <= sequence)].last()
                {
                    keys.entry(*last).or_default().push(&entry.key);
                }
            }
        }
        keys.into_iter()
            .for_each(|(savepoint, keys)| self.note_undoable(savepoint, &Cover::of(&keys)));
    }

    /// A batch is copied several times on its way into the log. So when memory is short, and all writers spill at once, it
    /// leaves in pieces.
    fn enqueue(&mut self, entries: Vec<Entry>, boundaries: Boundaries, limit: std::time::Duration) {
        if !base::memory::is_short() {
            return self.enqueue_batch(entries, boundaries, limit);
        }

        let (mut piece, mut bytes) = (Vec::new(), 0);
        for entry in entries {
            if bytes >= 2 * SHORT_BYTES {
                self.enqueue_batch(std::mem::take(&mut piece), boundaries.clone(), limit);
                bytes = 0;
            }
            bytes += Routed::size(&&entry);
            piece.push(entry);
        }
        self.enqueue_batch(piece, boundaries, limit);
    }

    /// `limit`: how long the entries wait for locks.
    fn enqueue_batch(
        &mut self,
        entries: Vec<Entry>,
        boundaries: Boundaries,
        limit: std::time::Duration,
    ) {
        // Before any wait: the cleanup releases the locks in the cover.
        let cover = Cover::of(&entries.iter().map(|entry| &entry.key).collect::<Vec<_>>());
        self.cover.add(&cover);
        let chunks = entries.iter().filter(|entry| is_chunk(&entry.key));
        self.chunk_bytes += chunks.map(|entry| entry.size()).sum::<usize>();

        let batch = Arc::new(Batch {
            core: self.core.clone(),
            anchor: self.anchor.clone(),
            entries,
            boundaries,
            ts: Arc::default(),
            is_abandoned: false.into(),
            limit,
        });
        self.pending.push_back(Pending { cover, batch, task: None });
    }

    /// Returns when all pending batches are under way. So the caller does not get far ahead.
    #[inline(never)]
    fn send(&mut self) -> BoxFuture<'_, KvResult<()>> {
        Box::pin(async move {
            if self.is_broken {
                return Err(KvError::TxnAborted { txn: self.anchor.txn });
            }
            while let Some(at) = self.pending.iter().position(|pending| pending.task.is_none()) {
                self.await_rollbacks(|_| true).await?;

                // The log is the bottleneck of many writers, so each would have all its batches in memory.
                let at_once = if base::memory::is_short() { 1 } else { AT_ONCE_MAX };
                let next = &self.pending[at];
                if at >= at_once
                    || self.pending.range(..at).any(|earlier| earlier.cover.meets(&next.cover))
                {
                    self.settle_oldest().await?;
                } else {
                    let written = Box::pin(next.batch.clone().write());
                    self.pending[at].task = Some(Spawned::begin(&*self.core.env.clock, written));
                }
            }
            Ok(())
        })
    }

    /// Waits until none of these batches and rollbacks is under way.
    async fn settle(&mut self, is_meant: impl Fn(&Cover) -> bool) -> KvResult<()> {
        self.send().await?;
        while self.pending.iter().any(|pending| is_meant(&pending.cover)) {
            self.settle_oldest().await?;
        }
        self.await_rollbacks(is_meant).await
    }

    /// The oldest batch must be under way. It stays pending unless it succeeds.
    async fn settle_oldest(&mut self) -> KvResult<()> {
        let oldest = &mut self.pending[0];
        let task = oldest.task.take().expect("the batch is under way");
        let _waiting = self.watch.as_ref().map(|watch| watch.await_spill(oldest.cover.spans()));
        self.is_broken = true;
        task.answer().await?;
        self.is_broken = false;
        self.pending.pop_front();
        Ok(())
    }
}
