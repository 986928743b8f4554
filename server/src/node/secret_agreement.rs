//! How a cluster of an earlier release comes to demand proofs on its RPC ports (`docs/design/upgrades.md#proofs-on-the-rpc-port`).
//!
//! Its nodes may run on several machines, with neither certificates nor a secret. Once the cluster's version has risen,
//! the node with the lowest id draws a secret, and the others fetch it. **A node demands proofs only when all its peers
//! have given one**, so it never shuts out a node that still has to fetch the secret.

use super::access::Access;
use super::discovery::Ask;
use super::found::AskByAddress;
use super::peers::Peers;
use crate::exit::Failure;
use base::Version;
use base::codec::Needs;
use node::control::{ControlRequest, ControlResponse};
use node::{Node, Reporter};
use rpc::{LocalIdentity, Secret};
use std::sync::Arc;
use std::time::Duration;

const ASK_EVERY: Duration = Duration::from_millis(250);

pub(super) struct SecretAgreement {
    pub(super) node: Arc<Node>,
    pub(super) peers: Arc<Peers>,
    pub(super) access: Arc<Access>,
}

impl SecretAgreement {
    /// Ends when the node demands proofs for good.
    pub(super) async fn run(self: Arc<Self>, reporter: Reporter) {
        while self.node.client.active_version() < Version::RPC_PROOFS {
            reporter.succeed();
            tokio::time::sleep(ASK_EVERY).await;
        }

        // The others learn of the version a little later, which is no failure.
        for round in 0_u64.. {
            match self.settle().await {
                Ok(()) => break,
                Err(failure) if round >= 40 => reporter.report(Err::<(), _>(failure)),
                Err(_) => {}
            }
            tokio::time::sleep(ASK_EVERY).await;
        }
        reporter.succeed();
        tracing::info!(target: "audit", "the RPC port demands proofs from now on");
    }

    async fn settle(&self) -> Result<(), Failure> {
        let mut others = self.peers.addresses();
        others.retain(|(node, _)| *node != self.node.id);
        if others.is_empty() || !self.access.policy().allows_clear() {
            return self.access.demand_proofs();
        }

        let own = self.peers.pool().local();
        match others.iter().min().filter(|(lowest, _)| *lowest < self.node.id) {
            Some((_, address)) => self.fetch(own, address).await?,
            None => drop(self.access.agreed_secret()?),
        }

        // A proof is mutual: a peer that gives one also takes that of this node.
        let strict = LocalIdentity::unknown(Arc::new(self.access.policy().strict_copy()));
        strict.set(own.cluster().expect("the node has joined"), self.node.id);
        let strict = AskByAddress(Arc::new(strict));
        for (_, address) in &others {
            let answer = strict.ask(address, ControlRequest::Hello).await;
            answer.map_err(|error| Failure::new(error.to_string()))?;
        }
        self.access.demand_proofs()
    }

    async fn fetch(&self, own: &Arc<LocalIdentity>, address: &str) -> Result<(), Failure> {
        let answer = AskByAddress(own.clone()).ask(address, ControlRequest::Secret(Needs)).await;
        let secret = match answer.map_err(|error| Failure::new(error.to_string()))? {
            ControlResponse::Secret(_, text) => Secret::new(&text),
            ControlResponse::Failed(reason) => return Err(Failure::new(reason)),
            _ => None,
        };
        self.access.keep_secret(secret.ok_or_else(cli::unexpected)?)
    }
}
