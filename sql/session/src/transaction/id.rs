//! Numbers of transactions, and snapshots that say which of them have ended: `txid_current()`,
//! `txid_current_snapshot()` and their kin.
//!
//! A transaction gets its number when it is asked for it. It is a tick of the oracle that no other draw shares, so
//! numbers grow over all nodes (`docs/design/transactions.md#transaction-ids`). Each process knows how its own transactions have ended, and a snapshot asks all of them.

use crate::state::engine::Engine;
use base::{KvError, Timestamp};
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use types::Snapshot;

/// How many transactions are remembered after their end.
const ENDED_MAX: usize = 10_000;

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
    /// The last ones that have ended.
    ended: BTreeMap<u64, Outcome>,
    pub(crate) highest: u64,
    /// The newest commit of a transaction that is no longer among them.
    forgotten: Timestamp,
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
    /// The answer to its COMMIT was lost.
    Unknown,
}

/// The number of an open transaction.
pub struct TransactionId {
    pub(crate) engine: Arc<Engine>,
    pub(crate) number: u64,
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
    /// The transactions of this process that a statement does not see that reads at `at`: the first number that none
    /// had, and those below it that had not committed.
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

        let next = Snapshot::id_of(at.next().0);
        let snapshot = ids.known.lock().snapshot(at, next);
        (snapshot.next, snapshot.running)
    }
}

impl TransactionId {
    pub(crate) async fn draw(engine: &Arc<Engine>) -> Result<TransactionId, KvError> {
        let drawing = engine.transaction_ids().begin_draw();
        let number = Snapshot::id_of(engine.client().draw_tick().await?.0);
        let mut known = engine.transaction_ids().known.lock();
        known.running.insert(number);
        known.highest = known.highest.max(number);
        drop(known);
        drop(drawing);

        // A transaction that is dropped without a word was rolled back.
        Ok(TransactionId { engine: engine.clone(), number, outcome: Outcome::RolledBack })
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
        self.ended.insert(number, outcome);
        if self.ended.len() > ENDED_MAX
            && let Some((_, Outcome::Committed(at) | Outcome::Prepared(at))) =
                self.ended.pop_first()
        {
            self.forgotten = self.forgotten.max(at);
        }
    }

    /// What a statement sees that reads at `at`. `next`: the first number that no transaction had then.
    fn snapshot(&self, at: Timestamp, mut next: u64) -> Snapshot {
        // This happens only to a statement that has read for long: older ones may be unknown.
        if self.forgotten > at {
            next = next.min(self.ended.keys().next().copied().unwrap_or(next));
        }

        // A commit after the statement began does not count for it.
        let is_later = |outcome: &Outcome| matches!(outcome, Outcome::Committed(when) | Outcome::Prepared(when) if *when > at);
        let ended = self.ended.range(..next).filter(|(_, outcome)| is_later(outcome));
        let running = self.running.range(..next).chain(ended.map(|(number, _)| number));
        whole(next, running.copied().collect())
    }

    /// `txid_status`. `None`: too old, or of another node.
    pub(crate) fn status(&self, number: u64) -> Option<&'static str> {
        match self.ended.get(&number) {
            // These two belong to the creation of the database.
            None if matches!(number, 1 | 2) => Some("committed"),
            None => self.running.contains(&number).then_some("in progress"),
            Some(Outcome::Committed(_)) => Some("committed"),
            Some(Outcome::RolledBack) => Some("aborted"),
            Some(Outcome::Unknown | Outcome::Prepared(_)) => None,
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
        let snapshot = |at| known.snapshot(Timestamp(at), at + 1).to_string();
        assert_eq!(snapshot(50), "10:51:10,30");
        assert_eq!(snapshot(70), "10:71:10");
        assert_eq!(known.status(20), Some("committed"));
        assert_eq!(known.status(10), Some("in progress"));
        assert_eq!(known.status(11), None);
    }
}
