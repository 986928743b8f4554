//! Numbers of transactions, and snapshots that say which of them have ended: `txid_current()`,
//! `txid_current_snapshot()` and their kin.
//!
//! A transaction gets its number when it is asked for it, or at its end if a replication slot may send it. Numbers grow over
//! all nodes (`docs/design/transactions.md#transaction-ids`). Each process knows how its own last transactions have ended,
//! and a snapshot asks all of them.

use crate::state::engine::Engine;
use base::meta_api::LeaseEpoch;
use base::{KvError, KvResult, Timestamp};
use parking_lot::Mutex;
use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;
use types::Snapshot;

/// How many transactions are remembered after their end.
const ENDED_MAX: usize = 30_000;

/// Earlier ones are remembered in groups of so many, and there are at most so many groups.
const GROUP: usize = 1_000;
const GROUPS_MAX: usize = 10_000;

/// Pauses while numbers are drawn that a snapshot has to know.
const POLL: Duration = Duration::from_millis(1);

/// A snapshot waits so long for commits under way. One may be waiting for the snapshot's own transaction.
const COMMIT_WAIT: Duration = Duration::from_millis(500);

/// The numbers that transactions of this process were given.
#[derive(Default)]
pub(crate) struct TransactionIds {
    pub(crate) known: Mutex<IdTable>,
}

#[derive(Default)]
pub(crate) struct IdTable {
    running: BTreeSet<u64>,
    /// Those of them whose rows a snapshot may show already.
    committing: BTreeSet<u64>,
    /// The last ones that have ended, in that order.
    ended: VecDeque<(u64, Outcome)>,
    pub(crate) highest: u64,
    /// Of each group of earlier ones: the newest commit and the lowest number.
    forgotten: VecDeque<(Timestamp, u64)>,
    /// Numbers that are on their way: each may be lower than what a snapshot reads at.
    draws: BTreeSet<u64>,
    next_draw: u64,
}

/// How a transaction has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Outcome {
    /// Snapshots from this one on show its rows.
    Committed(Timestamp),
    /// Snapshots from this one on find it in the list of prepared transactions, until it ends.
    Prepared(Timestamp),
    RolledBack,
    /// The answer to its COMMIT was lost. Snapshots from this one on show its rows if it has committed.
    Unknown(Timestamp),
}

impl Outcome {
    /// Earlier snapshots list the transaction as running.
    fn since(self) -> Timestamp {
        match self {
            Outcome::Committed(at) | Outcome::Prepared(at) | Outcome::Unknown(at) => at,
            Outcome::RolledBack => Timestamp::ZERO,
        }
    }
}

/// The number of an open transaction.
pub struct TransactionId {
    pub(crate) engine: Arc<Engine>,
    pub(crate) number: u64,
    /// Its commit inserts the record of its outcome.
    pub(crate) is_recorded: bool,
    /// Once this epoch is revoked, snapshots take the transaction for ended.
    pub(crate) epoch: LeaseEpoch,
    outcome: Outcome,
}

/// Where the number of a transaction stands. Cursors read beside their transaction, and have the same one.
pub(crate) type TransactionIdSlot = Arc<Mutex<Option<TransactionId>>>;

/// A number on its way.
struct Draw<'a> {
    ids: &'a TransactionIds,
    place: u64,
}

impl TransactionIds {
    fn begin_draw(&self) -> Draw<'_> {
        let mut known = self.known.lock();
        let place = known.next_draw;
        known.next_draw += 1;
        known.draws.insert(place);
        Draw { ids: self, place }
    }
}

impl Drop for Draw<'_> {
    fn drop(&mut self) {
        self.ids.known.lock().draws.remove(&self.place);
    }
}

impl Engine {
    /// The transactions of this process that a statement does not see that reads at `at`: the first number of which it
    /// cannot tell, and those below it that had not committed. That number is 0 if the process has started since.
    pub async fn running_transactions(&self, at: Timestamp) -> (u64, Vec<u64>) {
        let ids = self.transaction_ids();
        let begun = ids.known.lock().next_draw;

        // Numbers that are drawn from now on are above `at`.
        while ids.known.lock().draws.first().is_some_and(|first| *first < begun) {
            self.clock().sleep(POLL).await;
        }

        // Commits that begin from now on are above it, too.
        let (committing, since) = (ids.known.lock().committing.clone(), self.clock().now());
        while !ids.known.lock().committing.is_disjoint(&committing)
            && self.clock().now().since(since) < COMMIT_WAIT
        {
            self.clock().sleep(POLL).await;
        }

        let snapshot = ids.known.lock().snapshot(at);
        let is_whole = self.client().has_served_since(at) || !self.client().counts_transactions();
        (if is_whole { snapshot.next } else { 0 }, snapshot.running)
    }
}

/// The number of a transaction, which is drawn unless it has one. See [`base::transaction_id::is_asked`].
pub(crate) async fn number_in(
    slot: &TransactionIdSlot,
    engine: &Arc<Engine>,
    is_asked: bool,
) -> KvResult<u64> {
    let known = slot.lock().as_ref().map(|id| id.number);
    if let Some(number) = known {
        return Ok(number);
    }
    let drawn = TransactionId::draw(engine, is_asked).await?;
    Ok(slot.lock().insert(drawn).number)
}

async fn draw_number(client: &txn::TxnClient, is_asked: bool) -> KvResult<u64> {
    if !client.counts_transactions() {
        let tick = client.draw_tick().await?;

        // Ticks lie far below the counter, which other nodes may have begun to use meanwhile.
        if !client.counts_transactions() {
            return Ok(Snapshot::id_of(tick.0));
        }
    }
    client.draw_transaction_id(is_asked).await
}

impl TransactionId {
    async fn draw(engine: &Arc<Engine>, is_asked: bool) -> KvResult<TransactionId> {
        let epoch = engine.catalog().lease_epoch();
        let drawing = engine.transaction_ids().begin_draw();
        let number = draw_number(engine.client(), is_asked).await?;
        let mut known = engine.transaction_ids().known.lock();
        known.running.insert(number);
        known.highest = known.highest.max(number);
        drop(known);
        drop(drawing);

        // A transaction that is dropped without a word was rolled back.
        let outcome = Outcome::RolledBack;
        Ok(TransactionId { engine: engine.clone(), number, is_recorded: false, epoch, outcome })
    }

    /// The transaction has committed. One without writes gets its record now: a write of its own would have made it
    /// conflict with others. It had no effect, so a failure is not worth an error.
    pub(crate) async fn end_committed(self, at: Timestamp) {
        let client = self.engine.client();
        if !self.is_recorded
            && base::transaction_id::is_asked(self.number)
            && client.counts_transactions()
        {
            let mut txn = jobs::rows::begin(client);
            txn.record_commit(self.number);
            _ = txn.commit().await;
        }
        self.end(Outcome::Committed(at));
    }

    /// The answer to its COMMIT was lost. It counts as running for as long as that may still arrive.
    pub(crate) fn end_unknown(self) {
        let engine = self.engine.clone();
        self.engine.clock().clone().spawn(Box::pin(async move {
            let client = engine.client();
            loop {
                match async { client.settle_commits().await.and(client.now().await) }.await {
                    Ok(now) => return self.end(Outcome::Unknown(now)),
                    Err(KvError::Shutdown) => return self.end(Outcome::Unknown(Timestamp::MAX)),
                    Err(_) => engine.clock().sleep(COMMIT_WAIT).await,
                }
            }
        }));
    }

    pub(crate) fn begin_commit(&self) {
        self.engine.transaction_ids().known.lock().committing.insert(self.number);
    }

    /// The transaction has ended like this.
    pub(crate) fn end(mut self, outcome: Outcome) {
        self.outcome = outcome;
    }
}

impl Drop for TransactionId {
    fn drop(&mut self) {
        let mut known = self.engine.transaction_ids().known.lock();
        known.end(self.number, self.outcome);
    }
}

impl IdTable {
    fn end(&mut self, number: u64, outcome: Outcome) {
        self.running.remove(&number);
        self.committing.remove(&number);
        self.ended.push_back((number, outcome));
        if self.ended.len() < ENDED_MAX + GROUP {
            return;
        }

        let merge = |a: (Timestamp, u64), b: (Timestamp, u64)| (a.0.max(b.0), a.1.min(b.1));
        let group = self.ended.drain(..GROUP).map(|(number, outcome)| (outcome.since(), number));
        self.forgotten.extend(group.reduce(merge));
        if self.forgotten.len() > GROUPS_MAX
            && let Some(oldest) = self.forgotten.pop_front()
        {
            self.forgotten[0] = merge(oldest, self.forgotten[0]);
        }
    }

    /// What a statement sees that reads at `at`.
    fn snapshot(&self, at: Timestamp) -> Snapshot {
        // This happens only to a statement that has read for long. Rather than show a later commit, it hides earlier ones.
        let unknown = self.forgotten.iter().filter(|(newest, _)| *newest > at);
        let next = unknown.map(|(_, lowest)| *lowest).min().unwrap_or(u64::MAX);

        // A commit after the statement began does not count for it.
        let later = self.ended.iter().filter(|(_, outcome)| outcome.since() > at);
        let running = self.running.iter().chain(later.map(|(number, _)| number));
        whole(next, running.copied().filter(|number| *number < next).collect())
    }

    /// `txid_status`. `None`: too old, or of another node.
    pub(crate) fn status(&self, number: u64) -> Option<&'static str> {
        if self.running.contains(&number) {
            return Some("in progress");
        }
        match self.ended.iter().rfind(|(own, _)| *own == number).map(|(_, outcome)| outcome) {
            // These two belong to the creation of the database.
            None => matches!(number, 1 | 2).then_some("committed"),
            Some(Outcome::Committed(_)) => Some("committed"),
            Some(Outcome::RolledBack) => Some("aborted"),
            Some(Outcome::Unknown(_) | Outcome::Prepared(_)) => None,
        }
    }
}

pub(crate) fn whole(next: u64, running: BTreeSet<u64>) -> Snapshot {
    let lowest = running.first().copied().unwrap_or(next);
    Snapshot { lowest, next, running: running.into_iter().collect() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_id_stands_for_one_tick() {
        let id = Snapshot::id_of(5 * Timestamp::TICK);
        assert_eq!(
            [6 * Timestamp::TICK - 1, 6 * Timestamp::TICK].map(Snapshot::id_of),
            [id, id + 1]
        );
        assert_eq!(Snapshot::timestamp_of(id), 5 * Timestamp::TICK);
    }

    #[test]
    fn a_snapshot_lists_what_runs_and_what_ended_later() {
        let mut known = IdTable::default();
        known.running.extend([10, 20, 30, 90]);
        known.end(20, Outcome::Committed(Timestamp(25)));
        known.end(30, Outcome::Committed(Timestamp(60)));
        assert_eq!(known.snapshot(Timestamp(50)).running, [10, 30, 90]);
        assert_eq!(known.snapshot(Timestamp(70)).running, [10, 90]);
        assert_eq!(known.status(20), Some("committed"));
        assert_eq!(known.status(10), Some("in progress"));
        assert_eq!(known.status(11), None);
    }

    #[test]
    fn an_old_snapshot_shows_no_forgotten_commit() {
        let mut known = IdTable::default();
        let count = (ENDED_MAX + 3 * GROUP) as u64;
        (1..=count).for_each(|number| known.end(number, Outcome::Committed(Timestamp(number))));

        let old = known.snapshot(Timestamp(GROUP as u64 + 10));
        assert!(old.sees(GROUP as u64) && !old.sees(GROUP as u64 + 11));
        assert_eq!(known.snapshot(Timestamp(count - 1)).running, [count]);
    }
}
