//! Takes a lock from the cluster, and waits for the sessions that hold it.

use super::change::change;
use super::{POLL_MAX, POLL_MIN, Request};
use crate::session::circle::check_circle;
use crate::session::engine::Engine;
use crate::session::shared::Shared;
use crate::session::transaction_info::Awaited;
use catalog::Claim;
use catalog::advisory::{self, AdvisoryKey, Holder};
use futures::future::select;
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

/// After how many looks the holders are looked after.
const ABANDONED_LOOKS: u32 = 40;

/// Takes a lock that the session does not have yet; `None` when others hold it and are not waited for.
pub(super) async fn take(shared: &Arc<Shared>, request: Request) -> SqlResult<Option<Claim>> {
    let Request { key, is_shared, waits, .. } = request;
    let (engine, owner) = (&shared.engine, shared.fence_owner());
    let until = shared.guc.lock().derived().lock_timeout.map(|limit| engine.clock().now() + limit);
    let (holder, mut pause, mut looks) = (Holder { owner, is_shared }, POLL_MIN, 0u32);

    // Sessions do not stand in a queue: each looks again until the lock is free.
    loop {
        looks += 1;
        // Asked for before the look, so that no lock is given back unnoticed. Most locks are free at the first look.
        let freed = (looks > 1).then(|| engine.freed_locks().next());
        let claim = advisory::claim(engine.catalog(), key, holder);
        let others = change(engine, |_, txn| Box::pin(advisory::take(txn, key, holder))).await?;
        let Some(other) = others.first().map(|other| other.owner) else { return Ok(Some(claim)) };
        drop(claim);

        // To find out whether a holder is gone takes a request to the cluster, so not every look
        // does it.
        let is_time = looks == 1 || looks.is_multiple_of(ABANDONED_LOOKS);
        if is_time && forget_abandoned(engine, key, &others).await? {
            continue;
        }

        if !waits {
            return Ok(None);
        }
        if until.is_some_and(|until| engine.clock().now() >= until) {
            let message = "canceling statement due to lock timeout";
            return Err(SqlError::new(sqlstate::LOCK_NOT_AVAILABLE, message));
        }

        // Fails if the holder waits for this session.
        let waiting = engine.fence_waits().waiting(owner, other)?;

        // `pg_locks` shows the wait until this is dropped.
        let shown = shared.transaction.wait_for(Awaited::Advisory { key, is_shared });
        match freed {
            Some(freed) => drop(select(freed, engine.clock().sleep(pause)).await),
            None => engine.clock().sleep(pause).await,
        }
        if is_time && looks > 1 {
            check_circle(engine, shared.session_id).await?;
        }
        drop((waiting, shown));
        pause = (pause * 2).min(POLL_MAX);
    }
}

/// Removes holders that have given the lock up, or whose node is gone; true when there were any.
async fn forget_abandoned(
    engine: &Arc<Engine>,
    key: AdvisoryKey,
    holders: &[Holder],
) -> SqlResult<bool> {
    let mut any = false;

    // A session that is gone cannot give its locks back, so the one that waits for them removes
    // them.
    for holder in holders.iter().copied() {
        if advisory::is_abandoned(engine.catalog(), key, holder).await {
            change(engine, |catalog, txn| Box::pin(advisory::release(catalog, txn, key, holder)))
                .await?;
            any = true;
        }
    }
    Ok(any)
}
