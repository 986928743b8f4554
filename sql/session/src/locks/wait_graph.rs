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

        // A session may have used the table that it locks now. It does not wait for itself.
        awaited.remove(&waiter);
        awaited
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::NodeId;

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
        }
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
