//! How the key gets its next leader: by a handover of the frozen table, or by an election and a reclaim.

use super::state::{Hold, Leader, OLD_FORFEIT, State, Successor, Table};
use super::{Bug, Protocol};
use crate::require;

impl State {
    /// Ends a frozen leader that can still commit entries. The rest of its log is applied or refused before.
    fn retire(&mut self) -> Option<Leader> {
        require(self.successor.is_none() && self.proposed_forfeit.is_none())?;
        self.leader.take().filter(|leader| leader.is_frozen)
    }

    /// The successor, once the old lease has ended and the entries of earlier terms are applied.
    fn settled(&self) -> Option<Successor> {
        let is_applied = self.proposed_commit.is_none() && self.proposed_forfeit.is_none();
        require(self.leader.is_none() && is_applied)?;
        self.successor.filter(|successor| successor.reclaimed.is_none())
    }

    fn lead(&mut self, table: Table) {
        (self.leader, self.successor) = (Some(Leader { table, ..Leader::default() }), None);
    }
}

impl Protocol {
    /// The leader waits for running writes, and logs a copy of its table.
    pub(super) fn freeze(&self, s: &mut State) -> Option<()> {
        require(s.successor.is_none() && s.proposed_commit.is_none())?;
        let leader = s.serving()?;
        leader.is_frozen = true;
        let mut copy = leader.table;
        if self.has(Bug::HeirNotCopied) && copy.iter().all(Option::is_some) {
            copy[usize::from(s.txns[1].lock.is_some_and(|lock| lock.is_blind))] = None;
        }
        s.bequest = Some(copy);
        Some(())
    }

    pub(super) fn thaw(&self, s: &mut State) -> Option<()> {
        s.leader = Some(Leader { is_frozen: false, ..s.retire()? });
        s.bequest
            .take_if(|_| !self.has(Bug::ThawKeepsCopy) && !self.has(Bug::StaleCopyOutranksReports));
        Some(())
    }

    pub(super) fn transfer(&self, s: &mut State) -> Option<()> {
        s.retire()?;
        self.elect(s)
    }

    /// The key goes to the new range. For the other half, a split is the same as a thaw.
    pub(super) fn split(&self, s: &mut State) -> Option<()> {
        self.transfer(s)?;
        self.leave_range(s);
        if self.has(Bug::SplitDropsForfeits) {
            s.forfeits = [0; 2];
        }
        if self.has(Bug::MissingCopyMeansNoLocks) {
            s.bequest = Some([None; 2]);
        }
        Some(())
    }

    /// The key goes to another range, whose leader gets the frozen table in a message. A span transfer is a merge without locks.
    pub(super) fn merge(&self, s: &mut State, passed_over: Option<usize>) -> Option<()> {
        let table = s.retire()?.table;
        self.leave_range(s);
        let mut others = [OLD_FORFEIT; 2];
        if let Some(node) = passed_over {
            others[node] = s.draw();
            s.txns[node].note_silence();
        }

        let own = if self.has(Bug::MergeDropsForfeits) { [0; 2] } else { s.forfeits };
        s.forfeits = [0, 1].map(|node| own[node].max(others[node]));
        s.bequest = None;
        s.draw();
        s.lead(if self.has(Bug::MergeDropsLocks) { [None; 2] } else { table });
        Some(())
    }

    fn leave_range(&self, s: &mut State) {
        for txn in &mut s.txns {
            txn.is_grant_of_other_range =
                txn.grant.is_some() && self.has(Bug::LateGrantKnownByTerm);
        }
    }

    /// The leader crashes or is cut off, or its successor does.
    pub(super) fn elect(&self, s: &mut State) -> Option<()> {
        if self.has(Bug::ForfeitDrawnDuringLease) {
            s.draw();
        }
        s.successor = Some(Successor::default());
        Some(())
    }

    /// A successor that has the copy may do without a reclaim. One that has restarted or got a snapshot lacks it.
    pub(super) fn inherit(&self, s: &mut State) -> Option<()> {
        s.settled()?;
        require(!self.has(Bug::StaleCopyOutranksReports))?;
        let table = s.bequest?;
        s.bequest.take_if(|_| !self.has(Bug::CopyInheritedTwice));
        s.draw();
        s.lead(table);
        Some(())
    }

    /// The successor stops waiting for reports, and passes the other nodes over.
    pub(super) fn reclaim(&self, s: &mut State) -> Option<()> {
        let successor = s.settled()?;
        if self.has(Bug::ForfeitsNotStored) {
            s.forfeits = [0; 2];
        }

        let is_silent = successor.reports.map(|report| report.is_none());
        (0..2).filter(|node| is_silent[*node]).for_each(|node| s.txns[node].note_silence());
        let nodes = match self.bug {
            Some(Bug::PassesOverWithoutForfeit) => [false; 2],
            Some(Bug::UnknownNodeSpared) => [is_silent[0], false],
            Some(Bug::ReportingNodeForfeits) => [is_silent.contains(&true); 2],
            _ => is_silent,
        };

        // The draw for the forfeit is also that above which the leader grants.
        s.proposed_forfeit = nodes.contains(&true).then_some(nodes);
        let skips_draw = self.has(Bug::ForfeitDrawnDuringLease)
            || self.has(Bug::NewLeaderRepeatsSince) && s.proposed_forfeit.is_none();
        if !skips_draw {
            s.draw();
        }

        let table = self.install(s, successor);
        s.bequest = None;
        s.successor = Some(Successor { reclaimed: Some(table), ..Successor::default() });
        Some(())
    }

    /// The table that a successor makes of the reports.
    fn install(&self, s: &State, successor: Successor) -> Table {
        let mut table = [0, 1].map(|node| {
            let hold = successor.reports[node].flatten()?;
            require(hold.since >= s.forfeits[node] || self.has(Bug::ForfeitedLockReclaimed))?;
            Some(Hold {
                since: if self.has(Bug::ReclaimedAsNew) { s.oracle } else { hold.since },
                ..hold
            })
        });

        // A grant after a commit has the later since. Commits draw nothing here, so the order is taken from the writes.
        if table.iter().all(Option::is_some) {
            let later =
                usize::from(successor.is_blind[1] || !successor.is_blind[0] && s.is_written[0]);
            if self.has(Bug::EarlierGrantWins) {
                table[later] = None;
            } else if !successor.is_blind[later] || self.has(Bug::HeirDisplacesCommitter) {
                table[1 - later] = None;
            }
        }

        let copy = s.bequest.filter(|_| self.has(Bug::StaleCopyOutranksReports));
        copy.filter(|copy| *copy != [None; 2]).unwrap_or(table)
    }

    pub(super) fn serve(&self, s: &mut State) -> Option<()> {
        require(s.proposed_forfeit.is_none() || self.has(Bug::ServesBeforeForfeit))?;
        s.lead(s.successor?.reclaimed?);
        Some(())
    }
}
