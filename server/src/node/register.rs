//! Registers a started node with meta, so that other nodes can reach it.

use super::control::Identity;
use super::peers::Peers;
use super::{Foundation, RETRY};
use crate::exit::Failure;
use base::meta_api::{IdKind, MetaRequest, MetaResponse};
use base::{ClusterId, KvError, KvResult, NodeDescriptor};
use rpc::RpcError;
use std::time::Duration;
use txn::TxnClient;

/// Pause between two checks whether the other nodes refuse this one.
const REFUSAL_CHECK: Duration = Duration::from_millis(500);

impl Foundation {
    /// Tells meta the node's addresses and that it has started anew. Waits until meta answers,
    /// which can take long: a majority of the meta group must be up. Returns the number of this start.
    pub(super) async fn register(
        &self,
        client: &TxnClient,
        identity: &Identity,
        peers: &Peers,
    ) -> Result<u64, Failure> {
        let mut node = self.descriptor()?;
        node.node = identity.node;

        let registered = async {
            loop {
                match self.try_register(client, &mut node, identity.cluster).await {
                    Ok(nodes) => {
                        peers.update(nodes.iter());
                        return Ok(node.life);
                    }
                    Err(KvError::Fatal(reason)) => return Err(Failure::new(reason)),
                    Err(error) => tracing::info!(%error, "waiting for meta"),
                }
                self.clock.sleep(RETRY).await;
            }
        };

        // If another cluster has taken over the known addresses, or this one does not let the node in,
        // waiting would never end.
        tokio::select! {
            registered = registered => registered,
            refusal = self.refused(peers) => Err(refusal),
        }
    }

    /// Completes when the node is refused at all known addresses of the meta group.
    async fn refused(&self, peers: &Peers) -> Failure {
        loop {
            self.clock.sleep(REFUSAL_CHECK).await;
            match peers.refused_by_all().await {
                Some(RpcError::OtherCluster { address, .. }) => {
                    return self.other_cluster(&address);
                }
                Some(refusal) => return Failure::new(format!("refused by {refusal}")),
                None => {}
            }
        }
    }

    /// Tries once to register the node. Returns all nodes of the cluster.
    async fn try_register(
        &self,
        client: &TxnClient,
        node: &mut NodeDescriptor,
        cluster: ClusterId,
    ) -> KvResult<Vec<NodeDescriptor>> {
        // Draw the number before any transaction of this start gets its id: then all of their ids
        // are greater, and other nodes can tell them from abandoned ones.
        if node.life == 0 {
            node.life = client.next_ids(IdKind::Txn, 1).await?;
        }

        let request = MetaRequest::Join { node: node.clone(), cluster: Some(cluster) };
        match client.meta(request).await? {
            MetaResponse::Joined { nodes, .. } => Ok(nodes),
            _ => Err(KvError::Fatal("meta gave an unexpected answer".into())),
        }
    }
}
