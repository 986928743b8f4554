//! A node's side of the sequences without CACHE, whose leaders hand out the values (`docs/design/catalog.md#sequences`).
//!
//! **A caller gets only values that were requested after it came.** So a call that begins after another has ended gets a later
//! value, whichever nodes the two run on. One request for a sequence is under way at a time, and the callers that come meanwhile
//! share the next.

use base::api::increment::Counter;
use base::api::sequence::{
    GrantId, NextValues, SequenceOp, SequenceRequest, SequenceResponse, UnusedValues,
};
use base::{BoxFuture, KvError, KvResult, Striped};
use futures::channel::oneshot;
use futures::future::{Either, select};
use parking_lot::Mutex;
use rustc_hash::FxHashMap;
use schema::descriptor::Sequence;
use schema::layout::sequence_key;
use std::sync::Arc;
use txn::TxnClient;

/// Most values for one caller.
const VALUES_MAX: u32 = 65_536;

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
    latest: Option<Grant>,
    waiters: Vec<Waiter>,
}

struct Waiter {
    demand: ValueDemand,
    generation: u64,
    reply: oneshot::Sender<SequenceValues>,
}

/// The leader's latest answer to this node.
#[derive(Clone, Copy)]
struct Grant {
    id: GrantId,
    generation: u64,
    /// The values at its end that callers have put back. They return to the leader with the next request.
    unused: SequenceValues,
}

impl Grant {
    fn unused(&self) -> Option<UnusedValues> {
        let (last, has_wrapped) = self.unused.next.overflowing_sub(self.unused.by);
        (!has_wrapped).then_some(UnusedValues { grant: self.id, last })
    }
}

impl SlotState {
    /// Removes the waiters of a generation.
    fn next_batch(&mut self, generation: u64) -> Vec<Waiter> {
        self.waiters.retain(|waiter| !waiter.reply.is_canceled());
        self.waiters.extract_if(.., |waiter| waiter.generation == generation).collect()
    }
}

impl OrderedSequences {
    /// False for a sequence that [`crate::Counters::next_value`] serves.
    pub fn covers(sequence: &Sequence) -> bool {
        sequence.cache == 1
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

    /// Takes back values that the caller has not used, unless the node has handed out a later one.
    pub fn put_back(&self, sequence: &Sequence, values: SequenceValues) {
        if !values.is_empty()
            && let Some(grant) = &mut self.slot(sequence).state.lock().latest
            && grant.generation == sequence.generation
            && grant.unused.next == values.end()
        {
            grant.unused = SequenceValues { left: values.left + grant.unused.left, ..values };
        }
    }

    /// Returns to the leader what was put back, so that the next caller on another node finds no gap.
    pub async fn end_statement(&self, client: &TxnClient, sequence: &Sequence) {
        let slot = self.slot(sequence);
        if slot.state.lock().latest.is_some_and(|grant| !grant.unused.is_empty()) {
            slot.give_back(client, sequence, SequenceOp::Trim).await;
        }
    }

    /// Makes the stored counter exact, for who goes on from it without the leader's memory.
    pub async fn release(&self, client: &TxnClient, sequence: &Sequence) {
        self.slot(sequence).give_back(client, sequence, SequenceOp::Release).await;
    }

    /// Where the counter stands, and how many values are reserved beyond that. What running statements have fetched counts as used.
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
        slot.state.lock().latest = None;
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
    async fn serve_waiters(&self, client: &TxnClient, sequence: &Sequence) -> KvResult<()> {
        let generation = sequence.generation;
        let mut batch = self.state.lock().next_batch(generation);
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

        let last = self.state.lock().latest.take();
        let op = SequenceOp::Next(next_values(sequence, &batch));
        let SequenceResponse::Values { grant, first, count, .. } =
            send(client, sequence, last, op).await?
        else {
            for waiter in batch {
                let _ = waiter.reply.send(SequenceValues::default());
            }
            return Ok(());
        };

        // At a bound some get nothing, and ask again.
        let mut state = self.state.lock();
        let mut rest = SequenceValues { next: first, left: count, by: sequence.increment };
        for waiter in batch {
            if !rest.is_empty() {
                let _ = waiter.reply.send(rest.split_off(waiter.demand.count));
            }
        }
        state.latest = Some(Grant { id: grant, generation, unused: rest });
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
            let last = self.state.lock().latest.take();
            let SequenceResponse::State { counter, reserved, grant } =
                send(client, sequence, last, op).await?
            else {
                return Err(KvError::Fatal("a sequence has not told its state".into()));
            };

            // They stay forgotten even if the leader has refused them: it may have accepted an earlier copy.
            self.state.lock().latest = last.zip(grant).map(|(last, id)| Grant {
                id,
                unused: SequenceValues { left: 0, ..last.unused },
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
}

/// The request for a batch of callers.
fn next_values(sequence: &Sequence, batch: &[Waiter]) -> NextValues {
    let Sequence { increment: by, min, max, cycle, .. } = *sequence;
    NextValues {
        by,
        min,
        max,
        start: sequence.first_value(),
        cycle,
        count: batch.iter().map(|waiter| waiter.demand.count).fold(0, u32::saturating_add),
        uses: batch.len() as u32,
        retired: Default::default(),
    }
}

/// The caller has removed the grant: its unused values may go back even if no answer arrives.
fn send<'a>(
    client: &'a TxnClient,
    sequence: &Sequence,
    last: Option<Grant>,
    op: SequenceOp,
) -> BoxFuture<'a, KvResult<SequenceResponse>> {
    let unused = last.and_then(|grant| grant.unused());
    client.sequence(SequenceRequest { key: sequence_key(sequence), unused, op })
}
