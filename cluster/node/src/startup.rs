//! The way of an assembled node into its cluster.

use crate::{Node, roster};
use base::meta_api::{IdKind, MetaRequest, MetaResponse};
use base::{BoxFuture, KvError, KvResult, NodeDescriptor};
use std::sync::Arc;
use std::time::Duration;

/// Pause between attempts to reach the cluster.
const RETRY: Duration = Duration::from_millis(20);

impl Node {
    /// Tells meta the node's addresses and that it has restarted. That can take long: a majority of the meta group must
    /// be up. Returns the number of this start.
    #[inline(never)]
    pub fn register<'a>(self: &'a Arc<Self>) -> BoxFuture<'a, Result<u64, String>> {
        Box::pin(async move {
            // Meta may not answer without these.
            self.supervisor.spawn("repair", self.clone(), crate::repair::run);
            if self.intervals.has_probes {
                self.supervisor.spawn("reach", self.clone(), crate::reach::run);
            }

            let mut own = self.descriptor.clone();
            loop {
                match self.try_register(&mut own).await {
                    Ok(()) => return Ok(own.life),
                    Err(KvError::Fatal(reason)) => return Err(reason),
                    Err(error) => tracing::info!(%error, "waiting for meta"),
                }
                self.clock.sleep(RETRY).await;
            }
        })
    }

    pub(crate) async fn try_register(&self, own: &mut NodeDescriptor) -> KvResult<()> {
        // Draw the number before any transaction of this start gets its id: then all of their ids
        // are greater, and other nodes can tell them from abandoned ones.
        if own.life == 0 {
            own.life = self.client.next_ids(IdKind::Txn, 1).await?;
        }

        let request = MetaRequest::Join { node: own.clone(), cluster: Some(self.cluster) };
        let MetaResponse::Joined { nodes, .. } = self.client.meta(request).await? else {
            return Err(KvError::Fatal("meta gave an unexpected answer".into()));
        };
        self.host.see_members(&nodes, &[]);
        Ok(())
    }

    /// Starts the background loops, with the number that [`Node::register`] gave. Returns when transactions may begin.
    #[inline(never)]
    pub fn start(self: Arc<Self>, life: u64) -> BoxFuture<'static, Result<(), String>> {
        Box::pin(async move {
            roster::enter(&self, life).await;

            // The heartbeats must run before the catalog is opened: they tell meta which ranges hold it.
            self.start_cluster_loops(life);
            if let Some(engine) = &self.engine {
                open_catalog(engine).await?;
                self.restore_prepared(engine).await?;
                engine.look_for_promotion().await;
                self.start_sql_loops(engine);
                self.shadows.set_open(true);
            }
            Ok(())
        })
    }
}

/// The first node of a new cluster creates the catalog, and the others wait for that.
async fn open_catalog(engine: &Arc<sql::Engine>) -> Result<(), String> {
    loop {
        match engine.open().await {
            Ok(()) => return Ok(()),
            // Class XX means damaged data: waiting does not help.
            Err(error) if error.code.0.starts_with("XX") => return Err(error.message.clone()),
            Err(error) => tracing::info!(error = %error.message, "waiting for the catalog"),
        }
        engine.clock().sleep(RETRY).await;
    }
}
