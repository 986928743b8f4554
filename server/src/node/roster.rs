//! Keeps this node's place in the roster: follows upgrades, and ends the changeover to TLS.

use super::access::Access;
use base::meta_api::{MetaRequest, MetaResponse};
use base::{BoxFuture, KvError, KvResult, Version};
use meta::{Standing, UpgradeHost, Upgrader};
use std::sync::Arc;
use std::sync::atomic::{AtomicU8, Ordering};
use std::time::Duration;
use txn::TxnClient;

/// Time between two looks at the roster.
const INTERVAL: Duration = Duration::from_secs(1);

/// The node, as the roster sees it.
pub(crate) struct RosterKeeper {
    pub(crate) access: Arc<Access>,
    client: TxnClient,
    life: u64,
    active: AtomicU8,
}

impl RosterKeeper {
    /// Takes a first round, so that a node that is ready has its standing, and goes on in the background.
    pub(super) async fn start(
        access: Arc<Access>,
        client: TxnClient,
        life: u64,
        delay: Option<Duration>,
    ) -> Arc<RosterKeeper> {
        let mut upgrader = Upgrader::new(client.node(), delay);
        let keeper = Arc::new(RosterKeeper { access, client, life, active: AtomicU8::new(0) });
        keeper.round(&mut upgrader).await;

        let running = keeper.clone();
        tokio::spawn(async move {
            loop {
                running.client.clock().sleep(INTERVAL).await;
                running.round(&mut upgrader).await;
            }
        });
        keeper
    }

    /// The cluster's active version as last seen; 0 before meta has answered.
    pub(crate) fn active(&self) -> Version {
        Version(self.active.load(Ordering::Relaxed))
    }

    async fn round(&self, upgrader: &mut Upgrader) {
        let roster = match upgrader.round(self, self.client.clock().now()).await {
            Ok(roster) => roster,
            Err(error) => return tracing::debug!(%error, "cannot read the roster"),
        };

        let before = self.active.fetch_max(roster.active.0, Ordering::Relaxed);
        if before != 0 && before < roster.active.0 {
            tracing::info!(target: "audit", "the cluster is at version {}", roster.active);
        }
        if roster.is_encrypted()
            && let Err(error) = self.access.require_certificates()
        {
            tracing::warn!(%error, "cannot end the changeover to TLS");
        }
    }
}

impl UpgradeHost for RosterKeeper {
    fn meta(&self, request: MetaRequest) -> BoxFuture<'_, KvResult<MetaResponse>> {
        Box::pin(self.client.meta(request))
    }

    fn standing(&self) -> Standing {
        self.access.standing(self.life)
    }

    fn raise_min(&self, version: Version) -> KvResult<()> {
        self.access.raise_min(version).map_err(|error| {
            tracing::warn!(%error, "cannot raise the format of the data directory");
            KvError::Unavailable(error.to_string())
        })
    }
}
