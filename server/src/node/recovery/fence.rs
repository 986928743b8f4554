//! Stops a node for good once it learns that its cluster was recovered without it. The survivors refuse it anyway, but
//! with other lost nodes it might have majorities.

use crate::exit::Failure;
use crate::node::discovery::{Ask, NoAnswer};
use crate::node::found::AskByAddress;
use crate::node::threads::die;
use crate::node::{Foundation, Peers};
use base::NodeId;
use base::codec::to_message;
use futures::future::join_all;
use node::Reporter;
use node::control::{ControlRequest, ControlResponse, Identity};
use node::recovery::{Record, Request, Response, Stage};
use rpc::RpcError;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use storage::{Engine, WriteBatch};

/// Time between the questions to two nodes, and for each answer.
const INTERVAL: Duration = Duration::from_secs(1);

pub(in crate::node) struct Fence {
    node: NodeId,
    disk: Engine,
    question: Request,
    /// The survivors let no node of another cluster in.
    stranger: AskByAddress,
}

impl Fence {
    pub(in crate::node) fn of(foundation: &Foundation, identity: &Identity) -> Fence {
        let earlier = foundation.recovery.history.iter().map(|(cluster, _)| *cluster);
        Fence {
            node: identity.node,
            disk: foundation.disk.clone(),
            question: Request::WasLost {
                node: identity.node,
                clusters: earlier.chain([identity.cluster]).collect(),
            },
            stranger: AskByAddress::anonymous(foundation.access.policy()),
        }
    }

    /// Asks at all known addresses, before the node votes or serves.
    pub(in crate::node) async fn check_at_start(
        &self,
        foundation: &Foundation,
    ) -> Result<(), Failure> {
        if foundation.recovery.stage == Stage::Lost {
            return Err(self.refusal());
        }
        let mut addresses: BTreeSet<String> = foundation.local.addresses()?.into_values().collect();
        addresses.extend(foundation.settings.join.iter().cloned());
        addresses.remove(&foundation.settings.advertise_rpc);

        let member = &AskByAddress(foundation.rpc_identity.clone());
        let checks = addresses.into_iter().map(|address| async move {
            let answer =
                tokio::time::timeout(INTERVAL, member.ask(&address, ControlRequest::Hello)).await;
            if matches!(answer, Ok(Err(NoAnswer::OtherCluster))) {
                self.check(&address).await
            } else {
                Ok(())
            }
        });
        join_all(checks).await.into_iter().collect()
    }

    /// Asks the other nodes in turn, for a process that was only cut off or paused.
    pub(in crate::node) async fn watch(self: Arc<Self>, peers: Arc<Peers>, reporter: Reporter) {
        let (hello, mut left) = (to_message(&ControlRequest::Hello), Vec::new());
        loop {
            tokio::time::sleep(INTERVAL).await;
            reporter.succeed();
            if left.is_empty() {
                left = peers.addresses();
                left.retain(|(node, _)| *node != self.node);
            }

            if let Some((node, address)) = left.pop()
                && let Err(RpcError::OtherCluster { .. }) =
                    peers.pool().call_control(node, &hello, INTERVAL).await
                && let Err(refusal) = self.check(&address).await
            {
                die(&refusal.to_string());
            }
        }
    }

    /// Asks the process of another cluster.
    async fn check(&self, address: &str) -> Result<(), Failure> {
        let answer =
            self.stranger.ask(address, ControlRequest::Recovery(self.question.clone())).await;
        if !matches!(answer, Ok(ControlResponse::Recovery(Response::WasLost(true)))) {
            return Ok(());
        }
        Record { stage: Stage::Lost, ..Record::default() }
            .save(&self.disk, WriteBatch::new())
            .map_err(Failure::new)?;
        Err(self.refusal())
    }

    fn refusal(&self) -> Failure {
        Failure::new(format!(
            "the cluster was recovered without node {}: start it on an empty directory",
            self.node.0
        ))
    }
}
