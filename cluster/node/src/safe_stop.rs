//! Delays the stop of a node while a majority depends on it, if waiting can end that, and returns its lease.

use crate::Node;
use base::{BoxFuture, NodeId, timeout};
use std::sync::atomic::Ordering;
use std::time::Duration;

const PAUSE: Duration = Duration::from_millis(200);

/// A node without a heartbeat for so long has stopped too. Meta takes several seconds to notice.
const SILENCE: Duration = Duration::from_secs(1);

/// Meta has no majority when the last nodes of a cluster stop.
const META_TIMEOUT: Duration = Duration::from_secs(1);

/// How long the return of the lease may take. Otherwise it runs out.
const RETURN_TIMEOUT: Duration = Duration::from_millis(500);

impl Node {
    /// After the last session: spares other nodes the wait for this one's lease.
    #[inline(never)]
    pub fn return_lease(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            if let Some(engine) = &self.engine {
                let returned = engine.catalog().return_lease(self.life.load(Ordering::Relaxed));
                timeout(&*self.clock, RETURN_TIMEOUT, returned).await;
            }
        })
    }

    /// Returns when the node may stop, or when no running node is catching up to take its place.
    #[inline(never)]
    pub fn await_safe_stop(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            let is_running = |node: &NodeId| {
                self.raft.last_heard(*node).is_none_or(|at| self.clock.now().since(at) < SILENCE)
            };
            let mut awaited = Vec::new();
            while self.reaches_meta() {
                // During an election of meta its last answer holds.
                if let Some(Ok(all)) =
                    timeout(&*self.clock, META_TIMEOUT, self.client.quorums()).await
                {
                    let own = all.into_iter().find(|own| own.node == self.id).unwrap_or_default();
                    if awaited.is_empty() && own.awaited.iter().any(is_running) {
                        tracing::warn!(nodes = ?own.awaited, "a majority depends on this node: it stops when others have caught up");
                    }
                    awaited = own.awaited;
                }

                if !awaited.iter().any(is_running) {
                    return;
                }
                self.clock.sleep(PAUSE).await;
            }
        })
    }
}
