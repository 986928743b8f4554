//! Spilling: writes of a large transaction leave it before COMMIT and become intents, while its caller goes on. So
//! they need no memory until the end, and neither do their locks (`docs/decisions/0038-transactions-spill.md`).
//!
//! **A request waits for the spills under way whose keys it may touch.** So the transaction reads and locks what it has
//! written last, and ranges get the writes of a key in their order. **What has left is never taken back**: only the
//! whole transaction is.

mod batch;
mod cover;
mod listed;

use super::cleanup::{Record, Verdict, finish_later};
use super::heartbeats::{HeartbeatFailure, spawn_heartbeats};
use super::load::in_order;
use crate::client::Core;
use crate::meta_client::mismatch;
use crate::sender::SendOptions;
use crate::snapshots::PinnedSnapshot;
use crate::spawned::Spawned;
use crate::txn::Txn;
use crate::watch::TxnWatch;
use base::api::push::{PushRequest, PushResponse};
use base::api::{RangeOp, RangeResponse, TxnAnchor, Write};
use base::zoo::Bug;
use base::{BoxFuture, Key, KvError, KvResult, Span, Timestamp, Version};
use batch::{AT_ONCE_MAX, Batch};
use cover::Cover;
use listed::ListedKeys;
use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

/// Once a transaction has spilled, it does so again at this size at the latest.
const PORTION_BYTES: usize = 4 << 20;

/// What has left a transaction.
pub(crate) struct Spilled {
    anchor: TxnAnchor,
    /// No intent is older. Garbage collection must not pass it.
    begun: PinnedSnapshot,
    /// Covers every key that has an intent, or may have one.
    cover: Cover,
    /// The keys themselves, if the cluster's version had no [`RangeOp::Spill`] when this began.
    listed: Option<ListedKeys>,
    under_way: VecDeque<(Cover, Spawned<()>)>,
    /// How many batches may be under way.
    at_once: Arc<AtomicUsize>,
    /// A batch has failed, or nobody waits for it any more.
    is_broken: bool,
    watch: Option<Arc<TxnWatch>>,
    /// The heartbeats end when this is dropped.
    _heartbeats: HeartbeatFailure,
}

impl Txn {
    /// From so many bytes on [`Txn::is_spill_due`] says yes. The default is never.
    pub fn set_spill_bytes(&mut self, bytes: usize) {
        self.spill_bytes = bytes;
    }

    /// True if so many bytes are worth a spill, and the transaction can do one.
    pub fn is_spill_due(&self, bytes: usize) -> bool {
        let least = self.spilled.as_ref().map_or(usize::MAX, |_| PORTION_BYTES);
        bytes >= self.spill_bytes.min(least) && self.can_spill()
    }

    /// What the buffer has gained since the last spill.
    pub fn unspilled_bytes(&self) -> usize {
        self.buffer.bytes().saturating_sub(self.unspillable_bytes)
    }

    /// So many bytes of the buffer do not count against the transaction's limit, until the next spill.
    pub fn exempt(&mut self, bytes: usize) {
        self.exempt_bytes = bytes;
    }

    /// What counts against that limit.
    pub fn limited_bytes(&self) -> usize {
        self.buffer.bytes().saturating_sub(self.exempt_bytes)
    }

    /// Readers would see the writes, or miss them.
    fn can_spill(&self) -> bool {
        let is_known = match &self.spilled {
            Some(spilled) => spilled.listed.is_none(),
            None => self.core.env.transport.active_version() >= Version::SPILL,
        };
        let has_readers = self.readers.as_ref().is_some_and(|own| Arc::strong_count(own) > 1);
        is_known && !has_readers && !self.is_read_only
    }

    /// Begins to spill what is buffered from a key on, if the transaction can. Reads of the statement see these writes
    /// from now on, even hidden ones, and all savepoints are gone. An error may come from earlier writes.
    pub async fn spill_buffer(&mut self, from: &Key) -> KvResult<()> {
        if let Some(key) = self.buffer.duplicate() {
            return Err(KvError::KeyExists { key: key.clone() });
        }
        if !self.can_spill() {
            return Ok(());
        }

        let mut writes = self.buffer.take_from(from);
        (self.unspillable_bytes, self.exempt_bytes) = (self.buffer.bytes(), 0);
        if !writes.is_empty() {
            self.locks.hand_over(&mut writes);
        }
        self.spill(writes).await?;
        self.spill_log().await
    }

    /// The place among the transaction's locks, for [`Txn::spill_locks`].
    pub fn lock_mark(&self) -> usize {
        self.locks.mark()
    }

    /// Begins to turn the locks on these keys into intents, as far as they were taken since the mark. They must be for
    /// rows that the statement goes on to write. They last to the end of the transaction.
    pub async fn spill_locks(&mut self, keys: Vec<Key>, mark: usize) -> KvResult<()> {
        if !self.can_spill() {
            return Ok(());
        }
        let unwritten = keys.into_iter().filter(|key| !self.buffer.contains(key)).collect();
        let checks = self.locks.take_as_checks(&unwritten, mark);
        self.send_spill(checks).await
    }

    /// Begins to write these, under keys that the buffer does not have. All savepoints are gone then. An error may come
    /// from earlier writes.
    pub async fn spill(&mut self, writes: Vec<Write>) -> KvResult<()> {
        if !writes.is_empty() {
            self.forget_savepoints();
        }
        self.send_spill(writes).await
    }

    #[inline(never)]
    pub(crate) fn send_spill(&mut self, writes: Vec<Write>) -> BoxFuture<'_, KvResult<()>> {
        Box::pin(async move {
            // The writes are nowhere else any more. If the caller stops waiting, the transaction must not commit.
            let was_losing = std::mem::replace(&mut self.is_losing_writes, true);
            let writes = in_order(writes)?;
            let leased = self.enter_written_tables(&writes);
            self.revoke_leases(leased).await?;

            if let Some(first) = writes.first() {
                if self.spilled.is_none() {
                    self.spilled = Some(self.begin_spilling(&first.key).await?);
                }
                let (core, limit) = (self.core.clone(), self.lock_wait());
                if let Some(spilled) = &mut self.spilled {
                    spilled.send(core, writes, limit).await?;
                }
            }
            self.is_losing_writes = was_losing;
            Ok(())
        })
    }

    async fn begin_spilling(&mut self, first: &Key) -> KvResult<Box<Spilled>> {
        let txn = self.ensure_id().await?;
        self.count_as_running(txn);

        let core = &self.core;
        let begun = core.snapshots.pin(core.oracle.now().await?);
        let first = self.receipt.as_ref().map_or(first, |receipt| &receipt.ticket.key);
        let anchor = TxnAnchor { txn, anchor: Key::copy_from(first) };
        let record = Record { anchor: anchor.clone(), begun: begun.ts, spans: Vec::new() };
        let is_old = core.env.transport.active_version() < Version::SPILL;
        Ok(Box::new(Spilled {
            anchor,
            begun,
            cover: Cover::default(),
            listed: is_old.then(ListedKeys::default),
            under_way: VecDeque::new(),
            at_once: Arc::new(AtomicUsize::new(AT_ONCE_MAX)),
            is_broken: false,
            watch: self.watch.clone(),
            _heartbeats: spawn_heartbeats(core, &record),
        }))
    }

    /// Waits until all that was spilled is written.
    pub async fn settle_spilled(&mut self) -> KvResult<()> {
        self.settle_within(&Span::all()).await?;
        let listed = self.spilled.as_mut().and_then(|spilled| spilled.listed.as_mut());
        listed.map_or(Ok(()), ListedKeys::check_distinct)
    }

    /// Waits until what was spilled in a span is written.
    pub(crate) async fn settle_within(&mut self, span: &Span) -> KvResult<()> {
        if self.is_losing_writes {
            return Err(KvError::TxnAborted { txn: self.ensure_id().await? });
        }
        match &mut self.spilled {
            Some(spilled) => spilled.settle(|cover| cover.overlaps(span)).await,
            None => Ok(()),
        }
    }

    /// Fails if others have aborted the transaction: its reads may have missed its own writes then.
    pub async fn confirm_spilled(&mut self) -> KvResult<()> {
        self.settle_spilled().await?;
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
            if self.spilled.as_ref().is_some_and(|spilled| spilled.listed.is_none()) {
                let writes = self.buffer.take_from(&Key::MIN);
                let mut writes = self.locks.add_checks(writes);
                self.locks.hand_over(&mut writes);
                self.spill(writes).await?;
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
        if let Some(key) = self.buffer.duplicate() {
            return Err(KvError::KeyExists { key: key.clone() });
        }
        if self.spilled.is_none() {
            self.spilled = Some(self.begin_spilling(anchor).await?);
        }
        self.spill_rest().await?;
        match self.spilled.as_ref().filter(|spilled| spilled.listed.is_none()) {
            Some(spilled) => Ok(spilled.record()),
            // It began before the cluster's upgrade.
            None => Err(KvError::TxnAborted { txn: self.ensure_id().await? }),
        }
    }

    /// Removes what was spilled. Does not wait for that.
    pub(crate) fn abandon_spilled(&mut self) {
        if let Some(spilled) = self.spilled.take() {
            finish_later(&self.core, spilled.record(), spilled.keys(), Verdict::Abort);
        }
    }
}

impl Spilled {
    /// The transaction's record, which covers the intents unless their keys are listed.
    pub(super) fn record(&self) -> Record {
        let spans = if self.listed.is_some() { Vec::new() } else { self.cover.spans() };
        Record { anchor: self.anchor.clone(), begun: self.begun.ts, spans }
    }

    /// Cover its keys.
    pub(super) fn spans(&self) -> Vec<Span> {
        self.cover.spans()
    }

    /// The keys that are listed, sorted.
    pub(super) fn keys(&self) -> Vec<Key> {
        self.listed.as_ref().map(ListedKeys::sorted).unwrap_or_default()
    }

    /// False if no key of the span has an intent.
    pub(crate) fn may_be_in(&self, span: &Span) -> bool {
        self.cover.overlaps(span)
    }

    /// Begins to write sorted writes. `limit`: how long they wait for locks.
    async fn send(
        &mut self,
        core: Arc<Core>,
        writes: Vec<Write>,
        limit: std::time::Duration,
    ) -> KvResult<()> {
        // Before any wait: the cleanup releases the locks in the cover.
        let cover = Cover::of(&writes);
        self.cover.add(&cover);
        self.settle(|earlier| earlier.meets(&cover)).await?;

        // The caller must not get far ahead.
        while self.under_way.len() >= self.at_once.load(Ordering::Relaxed) {
            self.settle_oldest().await?;
        }

        self.listed.iter_mut().for_each(|listed| listed.note(&writes));
        let clock = core.env.clock.clone();
        let (anchor, begun, is_listed) =
            (self.anchor.clone(), self.begun.ts, self.listed.is_some());
        let batch = Batch { core, anchor, begun, writes, limit, is_listed };
        let written = Box::pin(batch.write(self.at_once.clone()));
        self.under_way.push_back((cover, Spawned::begin(&*clock, written)));
        Ok(())
    }

    /// Waits until none of these batches is under way.
    async fn settle(&mut self, is_meant: impl Fn(&Cover) -> bool) -> KvResult<()> {
        if self.is_broken {
            return Err(KvError::TxnAborted { txn: self.anchor.txn });
        }
        while self.under_way.iter().any(|(cover, _)| is_meant(cover)) {
            self.settle_oldest().await?;
        }
        Ok(())
    }

    async fn settle_oldest(&mut self) -> KvResult<()> {
        if let Some((cover, oldest)) = self.under_way.pop_front() {
            let _waiting = self.watch.as_ref().map(|watch| watch.await_spill(cover.spans()));
            self.is_broken = true;
            oldest.answer().await?;
            self.is_broken = false;
        }
        Ok(())
    }
}
