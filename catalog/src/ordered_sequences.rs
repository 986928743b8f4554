//! A node's side of the sequences without CACHE, whose leaders hand out the values (`docs/design/catalog.md#sequences`).
//!
//! **A caller gets values that were requested after it came, or those of a block that has not expired.** The leader grants
//! a block only for a time in which the sequence is busy. One request for a sequence is under way at a time, and the callers
//! that come meanwhile share the next. So the values of a node always ascend.

use base::api::increment::Counter;
use base::api::sequence::{
    GrantId, NextValues, SequenceOp, SequenceRequest, SequenceResponse, UnusedValues,
};
use base::codec::Needs;
use base::zoo::Bug;
use base::{BoxFuture, KvError, KvResult, MonoTime, Striped, Version};
use futures::channel::oneshot;
use futures::future::{Either, select};
use parking_lot::Mutex;
use rustc_hash::FxHashMap;
use schema::descriptor::Sequence;
use schema::layout::sequence_key;
use std::sync::Arc;
use std::time::Duration;
use txn::TxnClient;

/// Most values for one caller.
const VALUES_MAX: u32 = 65_536;

/// A rate is taken over at least this time, which bounds the growth of blocks.
const RATE_TIME_MIN: Duration = Duration::from_millis(50);

/// After so long without a request, unused values go back.
const IDLE_TIME: Duration = Duration::from_secs(1);

/// Consecutive values of a sequence.
#[derive(Clone, Copy, Debug, Default)]
pub struct SequenceValues {
    /// It may have wrapped if none is left.
    next: i64,
    left: u32,
    by: i64,
}

impl SequenceValues {
    pub fn single(sequence: &Sequence, value: i64) -> SequenceValues {
        SequenceValues { next: value, left: 1, by: sequence.increment }
    }

    pub fn is_empty(&self) -> bool {
        self.left == 0
    }

    /// Removes the first one.
    pub fn pop(&mut self) -> Option<i64> {
        (!self.is_empty()).then(|| self.split_off(1).next)
    }

    /// Removes up to so many from the front.
    fn split_off(&mut self, count: u32) -> SequenceValues {
        let front = SequenceValues { left: count.min(self.left), ..*self };
        (self.next, self.left) = (front.end(), self.left - front.left);
        front
    }

    /// The one behind the last.
    fn end(&self) -> i64 {
        self.next.wrapping_add(self.by.wrapping_mul(self.left.into()))
    }
}

/// What a caller asks for.
#[derive(Clone, Copy, Debug)]
pub struct ValueDemand {
    pub count: u32,
    /// It takes so many instead if they cost a round trip.
    pub prefetch: u32,
    /// It takes none from a block.
    pub is_strict: bool,
}

/// Those that this process uses.
#[derive(Default)]
pub struct OrderedSequences(Striped<Mutex<FxHashMap<u32, Arc<Slot>>>>);

#[derive(Default)]
struct Slot {
    state: Mutex<SlotState>,
    /// Held during a request.
    turn: futures::lock::Mutex<()>,
}

#[derive(Default)]
struct SlotState {
    block: Option<Block>,
    waiters: Vec<Waiter>,
    /// When the leader last called the sequence busy, and whether that was its latest answer.
    busy_at: Option<MonoTime>,
    is_busy: bool,
    has_timer: bool,
}

struct Waiter {
    demand: ValueDemand,
    generation: u64,
    reply: oneshot::Sender<SequenceValues>,
}

/// What is left of the latest grant.
#[derive(Clone, Copy)]
struct Block {
    rest: SequenceValues,
    size: u32,
    grant: GrantId,
    generation: u64,
    requested: MonoTime,
    expires: MonoTime,
    /// Those that the leader does not know of.
    uses: u32,
}

impl Block {
    fn taken(&self) -> u32 {
        self.size.saturating_sub(self.rest.left)
    }

    fn unused(&self) -> Option<UnusedValues> {
        let (last, has_wrapped) = self.rest.next.overflowing_sub(self.rest.by);
        (!has_wrapped).then_some(UnusedValues { grant: self.grant, last })
    }
}

impl SlotState {
    fn take(
        &mut self,
        generation: u64,
        demand: ValueDemand,
        now: MonoTime,
    ) -> Option<SequenceValues> {
        let block = self.block.as_mut().filter(|own| own.generation == generation)?;
        let is_live = now < block.expires || Bug::ExpiredBlockUsed.is_planted();
        (is_live && !demand.is_strict && !block.rest.is_empty()).then(|| {
            block.uses += 1;
            block.rest.split_off(demand.count)
        })
    }

    /// Removes the waiters of a generation, and returns those that the block cannot serve.
    fn next_batch(&mut self, generation: u64, now: MonoTime) -> Vec<Waiter> {
        self.waiters.retain(|waiter| !waiter.reply.is_canceled());
        let mut batch = Vec::new();
        for waiter in std::mem::take(&mut self.waiters) {
            if waiter.generation != generation {
                self.waiters.push(waiter);
            } else if let Some(values) = self.take(generation, waiter.demand, now) {
                let _ = waiter.reply.send(values);
            } else {
                batch.push(waiter);
            }
        }
        batch
    }
}

impl OrderedSequences {
    /// False for a sequence that [`crate::Counters::next_value`] serves.
    pub fn covers(client: &TxnClient, sequence: &Sequence) -> bool {
        sequence.cache == 1 && client.active_version() >= Version::ORDERED_SEQUENCES
    }

    /// Values of the node's block, if it may be used.
    pub fn try_take(
        &self,
        sequence: &Sequence,
        demand: ValueDemand,
        now: MonoTime,
    ) -> Option<SequenceValues> {
        let slots = self.0.get(sequence.storage_id as usize).lock();
        slots.get(&sequence.storage_id)?.state.lock().take(sequence.generation, demand, now)
    }

    /// At least one value, unless the sequence is at its end.
    #[inline(never)]
    pub fn take<'a>(
        &'a self,
        client: &'a TxnClient,
        sequence: &'a Sequence,
        demand: ValueDemand,
    ) -> BoxFuture<'a, KvResult<SequenceValues>> {
        Box::pin(async move {
            let slot = self.slot(sequence);
            loop {
                let (reply, answer) = oneshot::channel();
                slot.state.lock().waiters.push(Waiter {
                    demand,
                    generation: sequence.generation,
                    reply,
                });

                // If the caller that asks for this one fails or is cancelled, the reply is dropped.
                let values = match select(answer, slot.turn.lock()).await {
                    Either::Left((values, _)) => values.ok(),
                    Either::Right((_turn, mut answer)) => {
                        slot.serve_waiters(client, sequence).await?;
                        answer.try_recv().ok().flatten()
                    }
                };
                if let Some(values) = values {
                    return Ok(values);
                }
            }
        })
    }

    /// True if other nodes may have had blocks when the leader last answered.
    pub fn is_busy(&self, sequence: &Sequence) -> bool {
        self.slot(sequence).state.lock().is_busy
    }

    /// True if that was so at any time of the last second.
    pub fn was_busy(&self, sequence: &Sequence, now: MonoTime) -> bool {
        self.slot(sequence).state.lock().busy_at.is_some_and(|at| now < at + IDLE_TIME)
    }

    /// Takes back values that the caller has not used, unless the node has handed out a later one.
    pub fn put_back(&self, client: &TxnClient, sequence: &Sequence, values: SequenceValues) {
        if values.is_empty() {
            return;
        }
        let slot = self.slot(sequence);
        if let Some(block) = &mut slot.state.lock().block
            && block.generation == sequence.generation
            && block.rest.next == values.end()
        {
            block.rest = SequenceValues { left: values.left + block.rest.left, ..values };
        }
        slot.start_timer(client, sequence);
    }

    /// Returns the node's unused values to the leader after a statement that has `taken` so many, unless others use them.
    pub async fn end_statement(&self, client: &TxnClient, sequence: &Sequence, taken: i64) {
        let (slot, now) = (self.slot(sequence), client.clock().now());
        let is_due = slot.state.lock().block.is_some_and(|block| match now < block.expires {
            true => i64::from(block.taken()) <= taken,
            false => !block.rest.is_empty(),
        });
        if is_due {
            slot.give_back(client, sequence, SequenceOp::Trim).await;
        }
    }

    /// Makes the stored counter exact, for who goes on from it without the leader's memory.
    pub async fn release(&self, client: &TxnClient, sequence: &Sequence) {
        self.slot(sequence).give_back(client, sequence, SequenceOp::Release).await;
    }

    /// Where the counter stands, and how many values are reserved beyond that. Blocks of other nodes count as used.
    pub async fn state(
        &self,
        client: &TxnClient,
        sequence: &Sequence,
    ) -> KvResult<(Option<Counter>, u32)> {
        self.slot(sequence).ask(client, sequence, SequenceOp::Read).await
    }

    /// Runs a write of the counter. No value from before it is handed out after it.
    pub(crate) async fn overwrite<T>(
        &self,
        sequence: &Sequence,
        write: impl Future<Output = T>,
    ) -> T {
        let slot = self.slot(sequence);
        let _turn = slot.turn.lock().await;
        slot.state.lock().block = None;
        write.await
    }

    pub(crate) fn forget(&self, storage_id: u32) {
        self.0.get(storage_id as usize).lock().remove(&storage_id);
    }

    fn slot(&self, sequence: &Sequence) -> Arc<Slot> {
        self.0
            .get(sequence.storage_id as usize)
            .lock()
            .entry(sequence.storage_id)
            .or_default()
            .clone()
    }
}

impl Slot {
    /// Sends one request for all who wait. The caller has the turn.
    async fn serve_waiters(
        self: &Arc<Self>,
        client: &TxnClient,
        sequence: &Sequence,
    ) -> KvResult<()> {
        let (generation, requested) = (sequence.generation, client.clock().now());
        let mut batch = self.state.lock().next_batch(generation, requested);
        if batch.is_empty() {
            return Ok(());
        }
        let route = client.router().cached(&sequence_key(sequence));
        let is_remote =
            route.and_then(|route| route.leader).is_some_and(|node| node != client.node());
        for Waiter { demand, .. } in &mut batch {
            demand.count =
                demand.count.max(if is_remote { demand.prefetch } else { 0 }).min(VALUES_MAX);
        }

        let last = self.state.lock().block.take();
        let op = SequenceOp::Next(next_values(sequence, &batch, last, requested));
        let SequenceResponse::Values { grant, first, count, busy_micros } =
            send(client, sequence, last, op).await?
        else {
            for waiter in batch {
                let _ = waiter.reply.send(SequenceValues::default());
            }
            return Ok(());
        };

        if busy_micros > 0 {
            self.start_timer(client, sequence);
        }
        let mut state = self.state.lock();
        state.is_busy = busy_micros > 0;
        state.busy_at = state.is_busy.then_some(requested).or(state.busy_at);

        // At a bound some get nothing, and ask again.
        let mut rest = SequenceValues { next: first, left: count, by: sequence.increment };
        for waiter in batch {
            if !rest.is_empty() {
                let _ = waiter.reply.send(rest.split_off(waiter.demand.count));
            }
        }
        let expires = requested + Duration::from_micros(busy_micros.into());
        state.block =
            Some(Block { rest, size: count, grant, generation, requested, expires, uses: 0 });
        Ok(())
    }

    /// Sends an operation that takes no values, together with the unused ones.
    #[inline(never)]
    fn ask<'a>(
        &'a self,
        client: &'a TxnClient,
        sequence: &'a Sequence,
        op: SequenceOp,
    ) -> BoxFuture<'a, KvResult<(Option<Counter>, u32)>> {
        Box::pin(async move {
            let _turn = self.turn.lock().await;
            let last = self.state.lock().block.take();
            let SequenceResponse::State { counter, reserved, grant } =
                send(client, sequence, last, op).await?
            else {
                return Err(KvError::Fatal("a sequence has not told its state".into()));
            };

            // They stay forgotten even if the leader has refused them: it may have accepted an earlier copy.
            self.state.lock().block = last.zip(grant).map(|(last, grant)| Block {
                rest: SequenceValues { left: 0, ..last.rest },
                size: last.taken(),
                grant,
                ..last
            });
            Ok((counter.map(|(value, is_called)| Counter { value, is_called }), reserved))
        })
    }

    async fn give_back(&self, client: &TxnClient, sequence: &Sequence, op: SequenceOp) {
        if let Err(error) = self.ask(client, sequence, op).await {
            tracing::debug!(%error, sequence = sequence.name, "values are skipped");
        }
    }

    /// Gives back the block once the node has stopped asking.
    fn start_timer(self: &Arc<Self>, client: &TxnClient, sequence: &Sequence) {
        if std::mem::replace(&mut self.state.lock().has_timer, true) {
            return;
        }
        let (slot, own, sequence) = (self.clone(), client.clone(), sequence.clone());

        client.clock().spawn(Box::pin(async move {
            let mut is_idle = false;
            while !is_idle {
                let since = own.clock().now();
                own.clock().sleep(IDLE_TIME).await;
                let _turn = slot.turn.lock().await;
                let mut state = slot.state.lock();
                is_idle = state.block.is_none_or(|block| block.requested <= since);
                state.has_timer = !is_idle;
            }
            slot.give_back(&own, &sequence, SequenceOp::Trim).await;
        }));
    }
}

/// The request for a batch of callers, after the `last` block.
fn next_values(
    sequence: &Sequence,
    batch: &[Waiter],
    last: Option<Block>,
    now: MonoTime,
) -> NextValues {
    let Sequence { increment: by, min, max, cycle, .. } = *sequence;
    let age = last.map_or(Duration::ZERO, |last| now.since(last.requested));
    let rate =
        f64::from(last.map_or(0, |last| last.taken())) / age.max(RATE_TIME_MIN).as_secs_f64();

    NextValues {
        by,
        min,
        max,
        start: sequence.first_value(),
        cycle,
        count: batch.iter().map(|waiter| waiter.demand.count).fold(0, u32::saturating_add),
        uses: batch.len() as u32,
        rate: if batch.iter().any(|waiter| waiter.demand.is_strict) { 0 } else { rate as u32 },
        block_uses: last.map_or(0, |last| last.uses),
        block_age_micros: u32::try_from(age.as_micros()).unwrap_or(u32::MAX),
    }
}

/// The caller has removed the block: its values may go back even if no answer arrives.
fn send<'a>(
    client: &'a TxnClient,
    sequence: &Sequence,
    block: Option<Block>,
    op: SequenceOp,
) -> BoxFuture<'a, KvResult<SequenceResponse>> {
    let unused = block.and_then(|block| block.unused());
    client.sequence(SequenceRequest { key: sequence_key(sequence), unused, op, needs: Needs })
}
