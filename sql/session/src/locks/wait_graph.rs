//! The waits-for graph of the sessions of all nodes.

use base::TxnId;
use base::session_wait::{SessionId, SessionWait};
use catalog::{Oid, TableLock};
use std::collections::{BTreeMap, BTreeSet};

/// The sessions that wait, indexed by what others may wait for. A search costs only what it reaches.
#[derive(Default)]
pub(super) struct WaitGraph {
    waits: Vec<SessionWait>,
    by_session: BTreeMap<SessionId, usize>,
    by_txn: BTreeMap<TxnId, usize>,
    by_table: BTreeMap<Oid, Vec<(usize, TableLock)>>,
    /// The holders of each advisory lock, and whether they share it.
    by_advisory: BTreeMap<(Oid, bool, i64), Vec<(usize, bool)>>,
}

impl WaitGraph {
    pub(super) fn new(waits: Vec<SessionWait>) -> WaitGraph {
        let mut graph = WaitGraph::default();
        for (at, wait) in waits.iter().enumerate() {
            graph.by_session.insert(wait.session, at);
            graph.by_txn.extend(wait.txn.map(|txn| (txn, at)));
            for &(table, lock) in &wait.uses {
                let user = TableLock::of_number(lock).map(|lock| (at, lock));
                graph.by_table.entry(table).or_default().extend(user);
            }
            for held in &wait.advisory.0 {
                graph.by_advisory.entry(held.key).or_default().push((at, held.is_shared));
            }
        }
        WaitGraph { waits, ..graph }
    }

    pub(super) fn waiters(&self) -> usize {
        self.waits.len()
    }

    /// The sessions for which a session waits, directly or by way of others, if it is one of them itself; else
    /// nothing.
    pub(super) fn cycle_of(&self, own: SessionId) -> Vec<SessionWait> {
        let Some(&own) = self.by_session.get(&own) else { return Vec::new() };
        let (mut reached, mut seen, mut at) = (vec![own], BTreeSet::new(), 0);
        while let Some(&waiter) = reached.get(at) {
            at += 1;
            for next in self.awaited_by(waiter) {
                if next == own {
                    return reached.iter().map(|at| self.waits[*at].clone()).collect();
                }
                reached.extend(seen.insert(next).then_some(next));
            }
        }
        Vec::new()
    }

    /// True if a session would wait for itself, as long as it stands behind others who wait for an advisory lock.
    pub(super) fn is_queued_in_cycle(&self, own: SessionId) -> bool {
        let Some(&own) = self.by_session.get(&own) else { return false };
        let mut reached: Vec<usize> = self.advisory_holders(own, true).collect();
        let mut seen = BTreeSet::new();
        while let Some(waiter) = reached.pop() {
            if seen.insert(waiter) {
                reached.extend(self.awaited_by(waiter));
                reached.extend(self.advisory_holders(waiter, true));
            }
        }
        seen.contains(&own)
    }

    /// Those who hold the lock that a session wants, in conflict with it or not. It waits for the latter too: the earlier
    /// waiter that keeps it from joining them does.
    fn advisory_holders(&self, waiter: usize, compatible: bool) -> impl Iterator<Item = usize> {
        self.waits[waiter].for_advisory.0.into_iter().flat_map(move |wanted| {
            let holders = self.by_advisory.get(&wanted.key).into_iter().flatten();
            let meant = holders
                .filter(move |(_, is_shared)| (*is_shared && wanted.is_shared) == compatible);
            meant.map(|(at, _)| *at).filter(move |at| *at != waiter)
        })
    }

    fn awaited_by(&self, waiter: usize) -> BTreeSet<usize> {
        let wait = &self.waits[waiter];
        let mut awaited: BTreeSet<usize> =
            wait.for_txns.iter().filter_map(|txn| self.by_txn.get(txn).copied()).collect();
        if let Some(session) = &wait.for_session {
            awaited.extend(self.by_session.get(session).copied());
        } else if let Some((table, lock)) = wait.for_table
            && let Some(lock) = TableLock::of_number(lock)
        {
            let users = self.by_table.get(&table).into_iter().flatten();
            awaited.extend(users.filter(|(_, held)| lock.conflicts(*held)).map(|(at, _)| *at));
        }

        awaited.extend(self.advisory_holders(waiter, false));

        // A session may have used the table that it locks now. It does not wait for itself.
        awaited.remove(&waiter);
        awaited
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::NodeId;
    use base::codec::Since;
    use base::session_wait::AdvisoryUse;

    fn cycle_of(own: SessionId, waits: &[SessionWait]) -> Vec<SessionWait> {
        WaitGraph::new(waits.to_vec()).cycle_of(own)
    }

    fn wait(node: u64) -> SessionWait {
        SessionWait {
            session: (NodeId(node), 7),
            txn: Some(TxnId::new(NodeId(node), 1)),
            uses: Vec::new(),
            for_txns: Vec::new(),
            for_session: None,
            for_table: None,
            advisory: Since::default(),
            for_advisory: Since::default(),
        }
    }

    #[test]
    fn a_cycle_over_a_queue_is_no_deadlock() {
        let lock = |number, is_shared| AdvisoryUse { key: (5, false, number), is_shared };
        let session = |node, held, wanted| SessionWait {
            advisory: Since(vec![held]),
            for_advisory: Since(Some(wanted)),
            ..wait(node)
        };
        let graph = |is_shared| {
            let first = session(1, lock(1, true), lock(2, false));
            WaitGraph::new(vec![first, session(2, lock(2, false), lock(1, is_shared))])
        };

        let (first, second) = ((NodeId(1), 7), (NodeId(2), 7));
        assert!(graph(true).cycle_of(first).is_empty() && graph(true).cycle_of(second).is_empty());
        assert!(graph(true).is_queued_in_cycle(second) && !graph(true).is_queued_in_cycle(first));
        assert_eq!(graph(false).cycle_of(second).len(), 2);
    }

    #[test]
    fn a_cycle_goes_over_rows_tables_and_nodes() {
        // The first one locks a table that the second one has used, and that one wants a row of the third,
        // which waits for an advisory lock of the first.
        let table = 100;
        let locks = SessionWait {
            for_table: Some((table, TableLock::AccessExclusive.number())),
            ..wait(1)
        };
        let uses = vec![(table, TableLock::RowExclusive.number())];
        let for_txns = vec![TxnId::new(NodeId(3), 1)];
        let writes = SessionWait { uses, for_txns, ..wait(2) };
        let advisory = SessionWait { for_session: Some((NodeId(1), 7)), ..wait(3) };

        let all = [locks.clone(), writes.clone(), advisory];
        assert_eq!(cycle_of((NodeId(1), 7), &all).len(), 3);
        assert_eq!(cycle_of((NodeId(3), 7), &all).len(), 3);

        // Without the last one, they only wait.
        assert!(cycle_of((NodeId(1), 7), &[locks, writes]).is_empty());
    }
}
