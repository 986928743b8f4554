//! Deadlocks that go over tables or advisory locks, also of sessions of several nodes. Those over rows
//! alone are found by the meta group.
//!
//! A session that waits for such a lock looks once a second whether it waits for itself. It asks all nodes
//! for their sessions that wait, and follows them from one to the next.
//!
//! Before it gives up, it hides its wait from the others and looks again. So of two that find their cycle at the same moment,
//! at most one still sees it.

use crate::state::engine::Engine;
use crate::state::listed_session::SessionInfo;
use crate::transaction::info::AwaitedLock;
use base::BoxFuture;
use base::session_wait::{SessionId, SessionWait};
use catalog::TableLock;
use std::sync::Arc;
use std::time::Duration;
use types::{SqlError, SqlResult, sqlstate};

/// A wait that lasts this long is looked at: PostgreSQL's `deadlock_timeout`.
pub const LOOK_AFTER: Duration = Duration::from_secs(1);

/// How often a session that waits for a table finds itself in a cycle before it gives up: another one may
/// leave the cycle.
const CYCLES_MAX: u32 = 3;

/// Longest pause of a session that has not given up after all.
const JITTER_MICROS: u64 = 50_000;

/// Fails if the session waits for itself by way of others.
pub(crate) async fn check_deadlock(engine: &Engine, session: u64) -> SqlResult<()> {
    match find_cycle(engine, session).await.is_empty() {
        true => Ok(()),
        false => give_up(engine, session).await,
    }
}

/// The same for a session that waits for a table. Another one in the cycle may go before those that wait
/// for its table with it, and then there is no cycle any more. `seen` counts how often there was one.
#[inline(never)]
pub fn check_deadlock_again<'a>(
    engine: &'a Engine,
    session: u64,
    seen: &'a mut u32,
) -> BoxFuture<'a, SqlResult<()>> {
    Box::pin(async move {
        let cycle = find_cycle(engine, session).await;
        if cycle.is_empty() {
            *seen = 0;
            return Ok(());
        }
        *seen += 1;
        let own = (engine.node(), session);
        let mut others = cycle.iter().filter(|wait| wait.session != own);
        let may_end = others.any(|wait| wait.for_session.is_some() && wait.for_table.is_some());
        if may_end && *seen < CYCLES_MAX { Ok(()) } else { give_up(engine, session).await }
    })
}

/// Fails, unless the cycle is gone or another of its sessions is giving up.
async fn give_up(engine: &Engine, session: u64) -> SqlResult<()> {
    engine.deadlock_victims.lock().push(session);
    let victim = Victim { engine, session };
    if !find_cycle(engine, session).await.is_empty() {
        return Err(deadlock());
    }
    drop(victim);

    // Both may have stepped back. Their next looks must not coincide again.
    let clock = engine.clock();
    clock.sleep(Duration::from_micros(clock.secret() % JITTER_MICROS)).await;
    Ok(())
}

/// Shows the wait of a session again when it is dropped.
struct Victim<'a> {
    engine: &'a Engine,
    session: u64,
}

impl Drop for Victim<'_> {
    fn drop(&mut self) {
        self.engine.deadlock_victims.lock().retain(|session| *session != self.session);
    }
}

fn deadlock() -> SqlError {
    SqlError::new(sqlstate::T_R_DEADLOCK_DETECTED, "deadlock detected")
}

/// The cycle of a session, with the waits of all nodes.
async fn find_cycle(engine: &Engine, session: u64) -> Vec<SessionWait> {
    let mut waits = engine.waits_seen_by(Some(session)).await;
    waits.extend(engine.catalog().waits_elsewhere().await);
    cycle_of((engine.node(), session), &waits)
}

/// The sessions for which a session waits, directly or by way of others, if it is one of them itself; else
/// nothing.
fn cycle_of(own: SessionId, waits: &[SessionWait]) -> Vec<SessionWait> {
    let mut reached: Vec<&SessionWait> = waits.iter().filter(|wait| wait.session == own).collect();
    let mut at = 0;
    while let Some(waiter) = reached.get(at).copied() {
        at += 1;
        for next in waits.iter().filter(|next| is_waited_for(waiter, next)) {
            if next.session == own {
                return reached.into_iter().cloned().collect();
            }
            if !reached.iter().any(|known| known.session == next.session) {
                reached.push(next);
            }
        }
    }
    Vec::new()
}

/// True if the first session waits for the second one.
fn is_waited_for(waiter: &SessionWait, other: &SessionWait) -> bool {
    let is_in_the_way = |(table, lock): (u32, u8)| {
        let lock = TableLock::of_number(lock);
        let conflicts =
            |used| lock.zip(TableLock::of_number(used)).is_some_and(|(a, b)| a.conflicts(b));
        other.uses.iter().any(|(used, held)| *used == table && conflicts(*held))
    };

    // A session may have used the table that it locks now. It does not wait for itself.
    waiter.session != other.session
        && (waiter.for_session == Some(other.session)
            || other.txn.is_some_and(|txn| waiter.for_txns.contains(&txn))
            || waiter.for_session.is_none() && waiter.for_table.is_some_and(is_in_the_way))
}

impl Engine {
    /// The sessions of this process that wait for others.
    pub async fn waits(&self) -> Vec<SessionWait> {
        self.waits_seen_by(None).await
    }

    async fn waits_seen_by(&self, own: Option<u64>) -> Vec<SessionWait> {
        let mut out = Vec::new();
        for session in self.sessions_and_shadows() {
            if own != Some(session.id) && self.deadlock_victims.lock().contains(&session.id) {
                continue;
            }
            out.extend(self.wait_of(&session).await);
        }
        out
    }

    async fn wait_of(&self, session: &Arc<SessionInfo>) -> Option<SessionWait> {
        let transaction = &session.transaction;
        let for_session: Option<SessionId> =
            self.fence_waits().awaited_by(session.id).map(|owner| (owner.node, owner.session));
        let for_table = match transaction.awaited() {
            Some(AwaitedLock::Table(table, lock)) => Some((table, lock.number())),
            _ => None,
        };

        // Most sessions wait for no row, and then no range is asked. One that does not answer will do so
        // at the next look.
        let for_txns = self.client().blockers(&transaction.rows).await.unwrap_or_default();
        if for_session.is_none() && for_table.is_none() && for_txns.is_empty() {
            return None;
        }

        let uses = transaction.tables().into_iter().map(|(table, lock)| (table, lock.number()));
        Some(SessionWait {
            session: (self.node(), session.id),
            txn: transaction.rows.txn(),
            uses: uses.collect(),
            for_txns,
            for_session,
            for_table,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::{NodeId, TxnId};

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
