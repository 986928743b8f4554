//! Keeps spills out that their transaction has rolled back while they were on their way.
//!
//! **After a rollback was answered, no spill of its transaction that was sent before it is written.** This leader
//! remembers the rollback, a later one refuses all that was sent before its term, and a split or merge changes the epoch.

use base::zoo::Bug;
use base::{KvError, KvResult, Timestamp, TxnId};
use parking_lot::Mutex;
use std::collections::VecDeque;

/// Older rollbacks count for all transactions, which costs those a second attempt at most.
const RECENT_MAX: usize = 64;

#[derive(Default)]
pub(crate) struct Rollbacks(Mutex<State>);

#[derive(Default)]
struct State {
    floor: Timestamp,
    recent: VecDeque<(TxnId, Timestamp)>,
}

impl Rollbacks {
    /// Any transaction may have rolled back until then.
    pub(crate) fn raise_floor(&self, ts: Timestamp) {
        let mut state = self.0.lock();
        state.floor = state.floor.max(ts);
    }

    pub(crate) fn note(&self, txn: TxnId, ts: Timestamp) {
        let mut state = self.0.lock();
        match state.recent.iter_mut().find(|(known, _)| *known == txn) {
            Some((_, last)) => *last = ts.max(*last),
            None => state.recent.push_back((txn, ts)),
        }
        if state.recent.len() > RECENT_MAX
            && let Some((_, oldest)) = state.recent.pop_front()
        {
            state.floor = state.floor.max(oldest);
        }
    }

    /// Refuses writes that may have been rolled back. The caller holds their latches.
    pub(crate) fn check(&self, txn: TxnId, sent: Timestamp) -> KvResult<()> {
        let state = self.0.lock();
        let own = state.recent.iter().find(|(known, _)| *known == txn);
        let floor = own.map_or(state.floor, |(_, ts)| state.floor.max(*ts));
        if sent < floor && !Bug::SpillAfterRollback.is_planted() {
            return Err(KvError::SnapshotTooOld { read_ts: sent, safe_point: floor });
        }
        Ok(())
    }
}
