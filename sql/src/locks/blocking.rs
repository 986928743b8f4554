//! Which sessions of this node keep which others waiting: for `pg_blocking_pids`.

use crate::state::engine::Engine;
use crate::state::errors;
use crate::state::listed_session::SessionInfo;
use crate::transaction::info::AwaitedLock;
use catalog::{FenceOwner, Oid, TableLock};
use std::sync::Arc;
use types::SqlResult;

/// The process ids of the sessions for which a session waits, sorted. Sessions of other nodes are 0, as
/// prepared transactions are in PostgreSQL.
pub(crate) async fn blockers(engine: &Engine, pid: i32) -> SqlResult<Vec<i32>> {
    let sessions = engine.sessions();
    let Some(waiter) = sessions.iter().find(|session| session.process_id == pid) else {
        return Ok(Vec::new());
    };

    let blockers = engine.client().blockers(&waiter.transaction.rows).await;
    let blockers = blockers.map_err(|e| errors::from_kv(e, &engine.catalog().current()))?;

    // The store answers with transactions, PostgreSQL with process ids.
    let holder = |txn| sessions.iter().find(|s| s.transaction.rows.txn() == Some(txn));
    let mut pids: Vec<i32> =
        blockers.into_iter().map(|txn| holder(txn).map_or(0, |s| s.process_id)).collect();

    // So far, these are only the sessions that hold locks on rows.
    pids.extend(others(engine, &sessions, waiter));
    pids.sort_unstable();
    pids.dedup();
    Ok(pids)
}

/// Those whose tables or advisory locks a session waits for.
fn others(engine: &Engine, sessions: &[Arc<SessionInfo>], waiter: &SessionInfo) -> Vec<i32> {
    if let Some(owner) = engine.fence_waits().awaited_by(waiter.id) {
        if !still_holds(engine, owner, waiter.transaction.awaited()) {
            return Vec::new();
        }
        let owner = sessions.iter().find(|s| owner.node == engine.node() && s.id == owner.session);
        return vec![owner.map_or(0, |session| session.process_id)];
    }

    let Some(AwaitedLock::Table(table, lock)) = waiter.transaction.awaited() else {
        return Vec::new();
    };
    let is_in_the_way = |(used, other): &(Oid, TableLock)| *used == table && lock.conflicts(*other);
    let users = sessions.iter().filter(|session| {
        session.id != waiter.id && session.transaction.tables().iter().any(is_in_the_way)
    });
    users.map(|session| session.process_id).collect()
}

/// False once the owner has released its fence. The waiter itself notices that only at its next look.
fn still_holds(engine: &Engine, owner: FenceOwner, awaited: Option<AwaitedLock>) -> bool {
    let Some(AwaitedLock::Table(table, lock)) = awaited else { return true };
    let catalog = engine.catalog().current();
    let mut fences = catalog.fences().get(&table).into_iter().flatten();
    fences.any(|fence| fence.owner == owner && fence.lock.conflicts(lock))
}
