//! Keeps this node's place in the roster: follows upgrades, and ends the changeover to TLS.

use super::access::Access;
use base::meta_api::{MetaRequest, MetaResponse};
use base::{BoxFuture, KvError, KvResult, Version};
use meta::{Standing, UpgradeHost, Upgrader};
use std::sync::Arc;
use std::time::Duration;
use txn::TxnClient;

/// Time between two looks at the roster.
const INTERVAL: Duration = Duration::from_secs(1);
/// The same while the version rises.
const SOON: Duration = Duration::from_millis(100);

/// For so many looks a starting node waits for the others. Without them it serves at the older version.
const FOUNDING_ROUNDS: usize = 30;

/// The node, as the roster sees it.
pub(super) struct RosterKeeper {
    access: Arc<Access>,
    client: TxnClient,
    life: u64,
}

impl RosterKeeper {
    /// Takes a first round, so that a node that is ready has its standing, and goes on in the background.
    pub(super) async fn start(
        access: Arc<Access>,
        client: TxnClient,
        life: u64,
        delay: Option<Duration>,
    ) {
        let mut upgrader = Upgrader::new(client.node(), delay);
        let keeper = RosterKeeper { access, client, life };
        keeper.round(&mut upgrader).await;

        // Founders begin together, and their cluster should have its version before its first statement.
        for _ in 0..FOUNDING_ROUNDS {
            if !keeper.is_rising() {
                break;
            }
            keeper.client.clock().sleep(SOON).await;
            keeper.round(&mut upgrader).await;
        }

        tokio::spawn(async move {
            loop {
                // While an upgrade is under way, the last node's step should be seen soon.
                keeper.client.clock().sleep(if keeper.is_rising() { SOON } else { INTERVAL }).await;

                let before = keeper.access.active();
                keeper.round(&mut upgrader).await;
                if keeper.access.active() > before {
                    tracing::info!("the cluster is at version {}", keeper.access.active());
                }
            }
        });
    }

    /// True while the cluster's version is below this node's minimum.
    fn is_rising(&self) -> bool {
        self.access.active() < self.access.versions().min
    }

    async fn round(&self, upgrader: &mut Upgrader) {
        let roster = match upgrader.round(self, self.client.clock().now()).await {
            Ok(roster) => roster,
            Err(error) => return tracing::debug!(%error, "cannot read the roster"),
        };

        self.access.see_active(roster.active);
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
