//! The steps of a leader that serves. Once it has a successor it goes on until its lease ends, but applies nothing.

use super::state::{Hold, Leader, Lock, OLD_FORFEIT, Phase, State, Timestamp, Violation};
use super::{Bug, Protocol};
use crate::require;

impl Leader {
    fn hold(&mut self, txn: usize, since: Timestamp, releases: u8) {
        let hold = self.table[txn].get_or_insert(Hold { since, renewed: since, releases });
        hold.since = hold.since.min(since);
        hold.renewed = hold.renewed.max(since);
        hold.releases = hold.releases.max(releases);
    }

    fn end(&mut self, txn: usize) {
        (self.table[txn], self.has_ended[txn]) = (None, true);
    }
}

impl Protocol {
    /// `lags`: the leader has not yet got the answer to its draw for an eviction.
    pub(super) fn grant(&self, s: &mut State, txn: usize, lags: bool) -> Option<()> {
        let (own, other) = (s.txns[txn], 1 - txn);
        require(matches!(own.phase, Phase::NotBegun | Phase::Running) && own.grant.is_none())?;
        require(!lags || s.proposed_forfeit.is_some())?;

        // The transactions are alike, so the first may as well begin first.
        require(txn == 0 || s.txns[0].phase != Phase::NotBegun)?;

        // Beside a proposed commit, only a blind waiter gets an answer.
        let (since, is_blind) = (self.since(s, txn, lags), s.proposed_commit.is_some());
        let leader = s.leader.as_mut()?;
        require(!leader.is_frozen || self.has(Bug::FrozenTableGrants))?;
        let is_let_in = self.has(Bug::RelockIgnoresHolders) && leader.table[txn].is_some();
        require(is_blind || leader.table[other].is_none() || is_let_in)?;
        require(!is_blind || own.lock.is_none())?;

        leader.hold(txn, since, own.releases);
        if is_blind && self.has(Bug::EarlyReleaseDropsCommitter) {
            leader.table[other] = None;
        }
        if !is_blind {
            s.txns[other].note_gap();
        }

        // A node that was asked too early knows the new term, and discards the old leader's grant.
        let has_reported = s.successor.is_some_and(|successor| successor.reports[txn].is_some());
        let follows_other = is_blind || s.is_written[other];
        let grant = Lock { since, follows_other, is_blind, has_gap: false };
        (s.txns[txn].phase, s.txns[txn].grant) = (Phase::Running, (!has_reported).then_some(grant));
        Some(())
    }

    fn since(&self, s: &State, txn: usize, lags: bool) -> Timestamp {
        match self.bug {
            Some(Bug::GrantBelowForfeit) => OLD_FORFEIT,
            Some(Bug::SinceOfIdleRange) => s.forfeits[txn],
            _ => s.oracle - u8::from(lags),
        }
    }

    /// A copy of the transaction's first request arrives. Nobody hears the answer.
    pub(super) fn grant_late_copy(&self, s: &mut State, txn: usize) -> Option<()> {
        require(!matches!(s.txns[txn].phase, Phase::NotBegun | Phase::Ended))?;
        let since = self.since(s, txn, false);
        let leader = s.serving()?;
        require(leader.table == [None; 2] && !leader.has_ended[txn])?;
        leader.hold(txn, since, 0);
        Some(())
    }

    /// A copy of the transaction's latest release arrives, or a waiter finds out that the transaction has ended.
    pub(super) fn release(&self, s: &mut State, txn: usize) -> Option<()> {
        let own = s.txns[txn];
        let leader = s.serving()?;
        let hold = leader.table[txn].take()?;
        if matches!(own.phase, Phase::GivenUp | Phase::Releasing | Phase::Ended) {
            leader.has_ended[txn] = !self.has(Bug::EndForgotten);
            return Some(());
        }
        require(
            hold.releases < own.releases || own.releases > 0 && self.has(Bug::LateReleaseObeyed),
        )
    }

    pub(super) fn evaluate_commit(&self, s: &mut State, txn: usize) -> Option<()> {
        let (own, other) = (s.txns[txn], 1 - txn);
        require(matches!(own.phase, Phase::Writing | Phase::GivenUp))?;
        require(s.proposed_commit.is_none())?;
        let (lock, table) = (own.lock?, s.serving()?.table);

        // A retry finds the version of the first copy. The lock may have been reclaimed after that was written.
        if s.is_written[txn] {
            s.serving()?.end(txn);
            s.txns[txn].end();
            return Some(());
        }

        let is_old = |hold: Hold| hold.since <= lock.since || self.has(Bug::CommitIgnoresSince);
        if !table[txn].is_some_and(is_old) && !self.has(Bug::CommitIgnoresLock) {
            s.refuse(txn);
        } else if lock.is_blind && !s.is_written[other] && !self.has(Bug::ProposedVersionNotChecked)
        {
            require(table[other].is_none() || self.has(Bug::BlindWaiterOvertakes))?;
            s.refuse_blind(txn);
        } else {
            s.proposed_commit = Some((txn, lock));
        }
        Some(())
    }

    /// The answer to the release reaches a transaction that has written nothing. Earlier copies may have released the lock.
    pub(super) fn answer_last_release(&self, s: &mut State, txn: usize) -> Option<()> {
        let lock = s.txns[txn].lock.filter(|_| s.txns[txn].phase == Phase::Releasing)?;
        let hold = s.serving()?.table[txn];
        s.serving()?.end(txn);

        let is_accepted = match self.bug {
            Some(Bug::LockOnlyCommitUnchecked) => true,
            Some(Bug::LockOnlyCommitAsksTable) => hold.is_some_and(|hold| hold.since <= lock.since),
            _ => lock.since >= s.forfeits[txn],
        };
        if is_accepted {
            s.violate_if(lock.has_gap, Violation::Gap);
            s.txns[txn].end();
        } else {
            s.refuse(txn);
        }
        Some(())
    }

    /// The leader takes a holder's node for dead.
    pub(super) fn evict(&self, s: &mut State, txn: usize) -> Option<()> {
        require(s.proposed_forfeit.is_none() && s.serving()?.table[txn].is_some())?;
        s.txns[txn].note_silence();
        s.draw();
        if !self.has(Bug::EvictsWithoutForfeit) {
            s.proposed_forfeit = Some([txn == 0, txn == 1]);
        }
        if self.has(Bug::EvictsWithoutForfeit) || self.has(Bug::EvictsBeforeForfeit) {
            s.serving()?.table[txn] = None;
        }
        Some(())
    }

    pub(super) fn apply_commit(&self, s: &mut State) -> Option<()> {
        require(s.leader.is_none() || s.successor.is_none())?;
        let (txn, lock) = s.proposed_commit.take()?;
        s.violate_if(lock.follows_other != s.is_written[1 - txn], Violation::LostUpdate);
        s.violate_if(lock.has_gap, Violation::Gap);
        s.is_written[txn] = true;
        s.leader.iter_mut().for_each(|leader| leader.end(txn));
        Some(())
    }

    pub(super) fn apply_forfeit(&self, s: &mut State) -> Option<()> {
        require(s.leader.is_none() || s.successor.is_none())?;
        let (nodes, at) = (s.proposed_forfeit.take()?, s.oracle);
        let is_covered = |hold: &mut Hold| match self.has(Bug::EvictsRenewedLock) {
            true => hold.since < at,
            false => hold.renewed < at,
        };

        for node in (0..2).filter(|node| nodes[*node]) {
            s.forfeits[node] = s.forfeits[node].max(at);
            if let Some(leader) = &mut s.leader {
                leader.table[node].take_if(is_covered);
            }
        }
        Some(())
    }

    /// A new epoch refuses the entry, or an election drops it. A successor that loses its own has to reclaim again.
    pub(super) fn lose_forfeit(&self, s: &mut State) -> Option<()> {
        require(s.successor.is_none_or(|successor| successor.reclaimed.is_none()))?;
        s.proposed_forfeit.take().map(drop)
    }
}
