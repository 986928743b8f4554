//! Keeps the number of states finite, however many elections and savepoints a history has.
//!
//! The protocol only compares timestamps, and only those of one node with each other and with the oracle's. So each step
//! ends by replacing them with their ranks: 25, 24 and 17 become 24, 23 and 22. The same goes for the numbers of releases.

use super::state::{Hold, NOW, OLD_FORFEIT, Phase, State, Timestamp};

impl State {
    pub(super) fn renumber(&mut self) {
        for node in 0..2 {
            self.forget(node);

            // While a forfeit is open, a leader may still grant at the draw before it.
            let mut used = 1_u32 << self.oracle;
            used |= u32::from(self.proposed_forfeit.is_some()) << (self.oracle - 1);
            self.for_each_timestamp(node, |ts| used |= 1 << *ts);
            self.for_each_timestamp(node, |ts| {
                if *ts > OLD_FORFEIT {
                    *ts = NOW - (used >> (*ts + 1)).count_ones() as Timestamp;
                }
            });

            let (sent, rank) = (self.txns[node].releases, self.txns[node].releases.min(1));
            self.for_each_hold(node, |hold| {
                hold.releases = if hold.releases < sent { 0 } else { rank }
            });
            self.txns[node].releases = rank;
        }
        self.oracle = NOW;
    }

    /// Clears what no later step reads.
    fn forget(&mut self, node: usize) {
        // Any later forfeit is drawn above a renewal.
        let open = self.proposed_forfeit.filter(|nodes| nodes[node]).map(|_| self.oracle);
        self.for_each_hold(node, |hold| {
            if Some(hold.renewed) != open {
                hold.renewed = hold.since;
            }
        });

        if self.txns[node].phase == Phase::Ended {
            self.for_each_timestamp(node, |ts| *ts = 0);
            self.leader.iter_mut().for_each(|leader| leader.has_ended[node] = true);
        }
    }

    fn for_each_timestamp(&mut self, node: usize, mut visit: impl FnMut(&mut Timestamp)) {
        visit(&mut self.forfeits[node]);
        let txn = &mut self.txns[node];
        let proposed = self.proposed_commit.as_mut().filter(|(own, _)| *own == node);
        for lock in txn.lock.iter_mut().chain(&mut txn.grant).chain(proposed.map(|own| &mut own.1))
        {
            visit(&mut lock.since);
        }

        self.for_each_hold(node, |hold| {
            visit(&mut hold.since);
            visit(&mut hold.renewed);
        });
    }

    fn for_each_hold(&mut self, node: usize, mut visit: impl FnMut(&mut Hold)) {
        let tables =
            self.leader.iter_mut().map(|leader| &mut leader.table).chain(&mut self.bequest);
        tables.filter_map(|table| table[node].as_mut()).for_each(&mut visit);
        if let Some(successor) = &mut self.successor {
            successor.reports[node].iter_mut().flatten().for_each(&mut visit);
            successor.reclaimed.iter_mut().filter_map(|table| table[node].as_mut()).for_each(visit);
        }
    }
}
