//! Deadlocks that go over tables or advisory locks, also of sessions of several nodes. Those over rows
//! alone are found by the meta group.
//!
//! A session that waits for such a lock looks once a second whether it waits for itself. One of them asks all nodes
//! for their sessions that wait, and the others of its node search the same graph. A cycle counts only in a fresh one.
//!
//! Before it gives up, it hides its wait from the others and looks again. So of two that find their cycle at the same moment,
//! at most one still sees it.

use super::advisory::HeldLock;
use super::wait_graph::WaitGraph;
use crate::state::engine::Engine;
use crate::state::listed_session::SessionInfo;
use crate::transaction::info::AwaitedLock;
use base::codec::Since;
use base::session_wait::{AdvisoryUse, SessionId, SessionWait};
use base::{BoxFuture, MonoTime};
use catalog::Oid;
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

/// A graph is shared for this long for each of its waiters, and for [`LOOK_AFTER`] at most. So few waiters find a cycle as
/// early as in PostgreSQL, and many cost one collection a second.
const SHARED_PER_WAITER: Duration = Duration::from_millis(10);

/// The last graph, and until when it is shared. It is locked while the next one is collected.
#[derive(Default)]
pub(super) struct CachedGraph(futures::lock::Mutex<(MonoTime, WaitGraph)>);

/// Fails if the session waits for itself by way of others.
pub(crate) async fn check_deadlock(engine: &Engine, session: u64) -> SqlResult<()> {
    match find_cycle(engine, session).await.is_empty() {
        true => Ok(()),
        false => give_up(engine, session).await,
    }
}

/// True if the graph of the last check shows that the session waits for itself only because it stands behind other
/// waiters for an advisory lock.
pub(super) async fn is_queued_in_cycle(engine: &Engine, session: u64) -> bool {
    engine.fence_waits().graph.0.lock().await.1.is_queued_in_cycle((engine.node(), session))
}

/// Like [`check_deadlock`], for a session that waits for a table. Another one in the cycle may go before those that wait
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

/// True if the session is in a cycle in which another one waits behind its fence of this table, and will not pass it. `seen`
/// counts how often there was a cycle.
///
/// A waiter of this node passes the fence at its own next look. That keeps the order of the queue, so it gets this chance first.
pub async fn blocks_own_cycle(engine: &Engine, session: u64, table: Oid, seen: u32) -> bool {
    fresh_cycle(engine, session).await.iter().any(|wait| {
        (wait.session.0 != engine.node() || seen > 1)
            && wait.for_session == Some((engine.node(), session))
            && wait.for_table.is_some_and(|(wanted, _)| wanted == table)
    })
}

/// Fails, unless the cycle is gone or another of its sessions is giving up.
async fn give_up(engine: &Engine, session: u64) -> SqlResult<()> {
    engine.deadlock_victims.lock().push(session);
    let victim = Victim { engine, session };
    if !fresh_cycle(engine, session).await.is_empty() {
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
    let (asked, own) = (engine.clock().now(), (engine.node(), session));
    let mut cached = engine.fence_waits().graph.0.lock().await;
    if cached.0 <= asked {
        let graph = collect(engine, session).await;
        let shared = (SHARED_PER_WAITER * graph.waiters() as u32).min(LOOK_AFTER);
        *cached = (engine.clock().now() + shared, graph);
        return cached.1.cycle_of(own);
    }

    if cached.1.cycle_of(own).is_empty() {
        return Vec::new();
    }
    drop(cached);
    fresh_cycle(engine, session).await
}

async fn fresh_cycle(engine: &Engine, session: u64) -> Vec<SessionWait> {
    collect(engine, session).await.cycle_of((engine.node(), session))
}

async fn collect(engine: &Engine, session: u64) -> WaitGraph {
    let mut waits = engine.waits_seen_by(Some(session)).await;
    waits.extend(engine.catalog().waits_elsewhere().await);
    WaitGraph::new(waits)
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
        let (for_table, for_advisory) = match transaction.awaited() {
            Some(AwaitedLock::Table(table, lock)) => (Some((table, lock.number())), None),
            Some(AwaitedLock::Advisory { key, is_shared }) => {
                (None, Some(advisory_use((key, is_shared))))
            }
            _ => (None, None),
        };
        let owner = self.fence_waits().awaited_by(session.id).filter(|_| for_advisory.is_none());
        let for_session: Option<SessionId> = owner.map(|owner| (owner.node, owner.session));

        // Most sessions wait for no row, and then no range is asked. One that does not answer will do so
        // at the next look.
        let for_txns = self.client().blockers(&transaction.rows).await.unwrap_or_default();
        if for_session.is_none()
            && for_table.is_none()
            && for_advisory.is_none()
            && for_txns.is_empty()
        {
            return None;
        }

        let (tables, active) = (transaction.tables(), self.client().active_version());
        let uses = tables.into_iter().map(|(table, lock)| (table, lock.number_of_held(active)));
        let held = transaction.advisory.lock().held();
        Some(SessionWait {
            session: (self.node(), session.id),
            txn: transaction.rows.txn(),
            uses: uses.collect(),
            for_txns,
            for_session,
            for_table,
            advisory: Since(held.into_iter().map(advisory_use).collect()),
            for_advisory: Since(for_advisory),
        })
    }
}

fn advisory_use((key, is_shared): HeldLock) -> AdvisoryUse {
    AdvisoryUse { key: (key.database, key.is_pair, key.number), is_shared }
}
