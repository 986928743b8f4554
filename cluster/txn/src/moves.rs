//! Moves a replica of a range to another node. SQL and the command line use the same function, so
//! both apply the same checks. The range repeats the checks that may have changed in between.

use crate::client::TxnClient;
use crate::meta_client::mismatch;
use crate::router::Route;
use base::api::RangeOp;
use base::api::admin::ChangeReplicasRequest;
use base::meta_api::{MetaRequest, MetaResponse, NodeQuorum, NodeStatus};
use base::{KvError, KvResult, NodeId, RangeId, ReplicaKind};
use std::time::Duration;

/// Time limit for a move. In practice it ends earlier: the range gives up a move that makes no
/// progress, and after a lost connection the next leader is asked to continue it.
pub(crate) const MOVE_WAIT: Duration = Duration::from_secs(24 * 3600);

/// The reason why a replica was not moved.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum MoveError {
    /// The request is not possible, for this reason.
    #[error("{0}")]
    Refused(String),
    /// The move has failed.
    #[error(transparent)]
    Kv(#[from] KvError),
}

impl TxnClient {
    /// Replaces the replica of a range on the node `from` by one on the node `to`. Without `from`
    /// it replaces a replica on a dead node, or else the follower whose node holds the most
    /// replicas. Returns the node that no longer holds one.
    pub async fn move_range(
        &self,
        range: RangeId,
        to: NodeId,
        from: Option<NodeId>,
    ) -> Result<NodeId, MoveError> {
        let nodes = self.nodes().await?;
        check_target(&nodes, to)?;

        let route = match self.router().find(range).await {
            Err(KvError::RangeNotFound(range)) => {
                return Err(refused(format!("there is no range {}", range.0)));
            }
            found => found?,
        };

        // Otherwise the range would lose a replica and get no new one.
        if is_voter(&route, to) {
            return Err(refused(format!(
                "range {} already has a replica on node {}",
                range.0, to.0
            )));
        }

        let from = replica_to_remove(&route, &nodes, from)?;
        if nodes.iter().any(|node| !node.region().is_empty())
            && let MetaResponse::MayVote(false) =
                self.meta(MetaRequest::MayVote { range, node: to }).await?
        {
            return Err(refused(format!(
                "node {} is outside the regions of the tablespace of range {}",
                to.0, range.0
            )));
        }

        // One change does both, so that the range never has fewer replicas than before.
        let change = ChangeReplicasRequest::voters(vec![to], vec![from]);
        self.administer(range, MOVE_WAIT, RangeOp::ChangeReplicas(change)).await?;
        Ok(from)
    }

    /// The nodes of the cluster as meta knows them.
    pub async fn nodes(&self) -> KvResult<Vec<NodeStatus>> {
        match self.meta(MetaRequest::Nodes).await? {
            MetaResponse::Nodes(nodes) => Ok(nodes),
            _ => Err(mismatch("a request for the nodes")),
        }
    }

    /// What the live nodes mean for the majorities of their groups.
    pub async fn quorums(&self) -> KvResult<Vec<NodeQuorum>> {
        match self.meta(MetaRequest::Quorums).await? {
            MetaResponse::Quorums(quorums) => Ok(quorums),
            _ => Err(mismatch("a request for the quorums")),
        }
    }
}

/// Checks that a node can take a replica: it exists, holds ranges and is alive.
fn check_target(nodes: &[NodeStatus], to: NodeId) -> Result<(), MoveError> {
    let reason = match nodes.iter().find(|node| node.descriptor.node == to) {
        None => "does not exist",
        Some(node) if !node.descriptor.is_shard => "does not have the role shard",
        Some(node) if !node.is_live => "is dead",
        Some(_) => return Ok(()),
    };
    Err(refused(format!("node {} {reason}", to.0)))
}

/// True if the node has a voting replica. A learner does not count: a failed move may have left it.
fn is_voter(route: &Route, node: NodeId) -> bool {
    let replica = route.descriptor.replica_on(node);
    replica.is_some_and(|replica| replica.kind == ReplicaKind::Voter)
}

/// The node whose replica goes: the given one, or else the best choice.
fn replica_to_remove(
    route: &Route,
    nodes: &[NodeStatus],
    from: Option<NodeId>,
) -> Result<NodeId, MoveError> {
    let range = route.descriptor.range;
    match from {
        Some(from) if route.descriptor.replica_on(from).is_none() => {
            Err(refused(format!("range {} has no replica on node {}", range.0, from.0)))
        }
        Some(from) if route.descriptor.kind_on(from) == Some(ReplicaKind::NON_VOTER) => Err(
            refused(format!("the replica of range {} on node {} does not vote", range.0, from.0)),
        ),
        Some(from) => Ok(from),
        None => {
            giver(route, nodes).ok_or_else(|| refused(format!("range {} has no replica", range.0)))
        }
    }
}

/// The node whose replica is best given up: a dead one first, then a follower, then the one with
/// the most replicas.
fn giver(route: &Route, nodes: &[NodeStatus]) -> Option<NodeId> {
    let holders = route.descriptor.replicas.iter().map(|replica| replica.node);
    holders.filter(|holder| is_voter(route, *holder)).max_by_key(|holder| {
        let status = nodes.iter().find(|node| node.descriptor.node == *holder);
        let is_dead = status.is_none_or(|node| !node.is_live);
        let replicas = status.map_or(0, |node| node.replicas);
        (is_dead, Some(*holder) != route.leader, replicas, *holder)
    })
}

fn refused(reason: String) -> MoveError {
    MoveError::Refused(reason)
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::{NodeDescriptor, RangeDescriptor};

    /// Nodes 1 and 2 hold the range; 3 is a proxy, 4 is free, 5 is dead.
    fn nodes() -> Vec<NodeStatus> {
        let node = |id| NodeStatus {
            descriptor: NodeDescriptor {
                node: NodeId(id),
                is_shard: id != 3,
                is_proxy: true,
                ..NodeDescriptor::default()
            },
            is_live: id != 5,
            replicas: 10 - id,
            leaders: 0,
            bytes: 0,
            leads_meta: false,
            condition: Default::default(),
            is_draining: Default::default(),
        };
        (1..=5).map(node).collect()
    }

    fn route(holders: &[u64], leader: u64) -> Route {
        let holders: Vec<NodeId> = holders.iter().map(|id| NodeId(*id)).collect();
        let descriptor = RangeDescriptor::bootstrap(RangeId(7), &holders);
        Route { descriptor, leader: Some(NodeId(leader)) }
    }

    #[test]
    fn a_target_is_a_live_shard() {
        let nodes = nodes();
        assert_eq!(check_target(&nodes, NodeId(4)), Ok(()));
        for (node, reason) in [(3, "role shard"), (5, "is dead"), (6, "does not exist")] {
            let error = check_target(&nodes, NodeId(node)).expect_err("no target").to_string();
            assert!(error.contains(reason), "{error}");
        }
    }

    #[test]
    fn the_dead_give_first_and_leaders_last() {
        let nodes = nodes();
        assert_eq!(giver(&route(&[1, 2, 5], 1), &nodes), Some(NodeId(5)));
        assert_eq!(giver(&route(&[1, 2, 4], 1), &nodes), Some(NodeId(2)), "the busier follower");
        assert_eq!(giver(&route(&[4], 4), &nodes), Some(NodeId(4)), "the only one");
    }
}
