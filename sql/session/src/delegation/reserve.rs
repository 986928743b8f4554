//! Sequence values and row ids that a gateway draws for a delegated transaction. Each node has blocks of its own, so those of the
//! executing node would not ascend within the session. An ordered sequence has no blocks: the shadow asks its leader.

use crate::state::engine::Engine;
use crate::state::session_state::SessionState;
use base::KvResult;
use bincode::{Decode, Encode};
use catalog::{CatalogSnapshot, Oid, Sequence};

/// A transaction that takes more of one counter is bulk work.
pub(super) const VALUES_MAX: u32 = 128;

/// After so many runs a demand falls to the most that they have used.
const WINDOW: u32 = 32;

/// A source of numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Counter {
    Sequence(Oid),
    /// By the table's storage.
    RowIds(u32),
}

/// Values of one counter, in their order.
#[derive(Clone, Debug, Encode, Decode)]
pub(crate) struct Reserve {
    pub counter: Counter,
    /// See [`edition`].
    pub edition: (u32, u64),
    pub values: Vec<i64>,
}

/// Values of another edition of a sequence are void.
pub(crate) fn edition(sequence: &Sequence) -> (u32, u64) {
    (sequence.storage_id, sequence.generation)
}

/// How many values of a counter a transaction is expected to take.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Demand {
    pub counter: Counter,
    pub count: u32,
    peak: u32,
    runs_left: u32,
}

impl Demand {
    /// A guess for a transaction that has run out at its `needed`th value. Its next run corrects it.
    pub(crate) fn at_least(counter: Counter, needed: u32) -> Option<Demand> {
        let count = needed.saturating_sub(1).saturating_mul(4).clamp(1, VALUES_MAX);
        (needed <= VALUES_MAX).then_some(Demand { counter, count, peak: needed, runs_left: 1 })
    }

    pub(crate) fn note_use(&mut self, used: u32) {
        self.peak = self.peak.max(used);
        self.runs_left -= 1;
        if self.runs_left == 0 {
            (self.count, self.peak, self.runs_left) = (self.peak, 0, WINDOW);
        }
    }
}

/// True if the shadow asks the leader itself.
pub(crate) fn is_left_to_shadow(
    shared: &SessionState,
    catalog: &CatalogSnapshot,
    counter: Counter,
) -> bool {
    let Counter::Sequence(oid) = counter else { return false };
    catalog.sequence(oid).is_some_and(|sequence| shared.draws_in_order(sequence))
}

/// Draws the values. Fewer are left of a sequence at its end, and none of an object that is gone.
pub(crate) async fn draw(
    engine: &Engine,
    catalog: &CatalogSnapshot,
    demand: Demand,
) -> KvResult<Reserve> {
    let (counters, client) = (engine.counters(), engine.client());
    let mut reserve = Reserve { counter: demand.counter, edition: (0, 0), values: Vec::new() };

    match demand.counter {
        Counter::Sequence(oid) => {
            let Some(sequence) = catalog.sequence(oid) else { return Ok(reserve) };
            reserve.edition = edition(sequence);
            while reserve.values.len() < demand.count as usize
                && let Some(value) = counters.next_value(client, sequence).await?
            {
                reserve.values.push(value);
            }
        }
        Counter::RowIds(storage) if catalog.table_by_storage(storage).is_some() => {
            let first = counters.row_ids(client, storage, demand.count.into()).await?;
            reserve.values.extend((first..).take(demand.count as usize));
        }
        Counter::RowIds(_) => {}
    }
    Ok(reserve)
}

/// Returns what the transaction has certainly not used, so that it leaves no gap.
pub(crate) fn put_back(
    engine: &Engine,
    catalog: &CatalogSnapshot,
    reserves: &[Reserve],
    used: &[u32],
) {
    for (at, reserve) in reserves.iter().enumerate() {
        let unused =
            reserve.values.get(used.get(at).map_or(0, |used| *used as usize)..).unwrap_or_default();
        match reserve.counter {
            _ if unused.is_empty() => {}
            Counter::Sequence(oid) => catalog
                .sequence(oid)
                .into_iter()
                .for_each(|sequence| engine.counters().put_back(sequence, unused)),
            Counter::RowIds(storage) => engine.counters().put_back_row_ids(storage, unused),
        }
    }
}
