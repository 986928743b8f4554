//! The steps of a transaction's node. Sending a request is no step: a leader may act on whatever the phase has sent.

use super::state::{Hold, Phase, State};
use super::{Bug, Protocol};
use crate::require;

impl Protocol {
    pub(super) fn receive_grant(&self, s: &mut State, txn: usize) -> Option<()> {
        let grant = s.txns[txn].take_grant()?;
        let lock = s.txns[txn].lock.get_or_insert(grant);
        if self.has(Bug::RelockRenewsSince) {
            lock.since = grant.since;
        }

        // A blind waiter confirms its version by locking the row again.
        if lock.is_blind && !grant.is_blind {
            lock.is_blind = false;
            if !grant.follows_other {
                s.refuse_blind(txn);
            }
        }
        Some(())
    }

    /// This also stands for a statement that is cancelled while its request is under way.
    pub(super) fn roll_back_to_savepoint(&self, s: &mut State, txn: usize) -> Option<()> {
        let own = &mut s.txns[txn];
        require(own.phase == Phase::Running)?;
        own.take_grant().or(own.lock)?;
        own.lock = None;
        own.releases += 1;
        Some(())
    }

    pub(super) fn begin_commit(&self, s: &mut State, txn: usize, writes: bool) -> Option<()> {
        let own = &mut s.txns[txn];
        require(own.phase == Phase::Running && own.grant.is_none())?;
        require(!own.lock?.is_blind || writes)?;
        own.phase = if writes { Phase::Writing } else { Phase::Releasing };
        Some(())
    }

    /// After an interrupt, a long outage or a restart of the node.
    pub(super) fn give_up(&self, s: &mut State, txn: usize) -> Option<()> {
        require(s.txns[txn].phase == Phase::Writing && !s.is_written[txn])?;
        s.txns[txn].phase = Phase::GivenUp;
        Some(())
    }

    /// The node answers the successor. An answer that comes too late is the same as none.
    pub(super) fn report(&self, s: &mut State, txn: usize) -> Option<()> {
        let successor = s.successor.as_mut().filter(|successor| successor.reclaimed.is_none())?;
        require(successor.reports[txn].is_none())?;
        require(s.leader.is_none() || self.has(Bug::AsksDuringLease))?;

        let own = &mut s.txns[txn];
        let is_reported = match own.phase {
            Phase::Running => true,
            Phase::Writing => !self.has(Bug::CommitterNotReported),
            Phase::GivenUp => self.has(Bug::ReleasedLockReported),
            Phase::NotBegun | Phase::Releasing | Phase::Ended => false,
        };
        let releases = if self.has(Bug::ReportLacksReleases) { 0 } else { own.releases };
        let lock = own.lock.filter(|_| is_reported);
        successor.is_blind[txn] = lock.is_some_and(|lock| lock.is_blind);
        let since = lock.map(|lock| lock.since);
        successor.reports[txn] = Some(since.map(|since| Hold { since, renewed: since, releases }));

        if !self.has(Bug::LateGrantKept) && !own.is_grant_of_other_range {
            own.take_grant();
        }
        Some(())
    }
}
