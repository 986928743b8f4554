//! The connection of the command line to one node of a cluster.

use crate::exit::Failure;
use crate::tls::Certificates;
use base::api::RangeOp;
use base::codec::{from_message, to_message};
use base::meta_api::{MetaRequest, MetaResponse};
use base::{Key, NodeId, RangeId};
use cli::report::NodeReport;
use cli::{Control, Reply, TargetArgs, unexpected};
use node::control::{ControlRequest, ControlResponse};
use rpc::{Credentials, LocalIdentity, Peer, Policy, RpcConfig};
use std::sync::Arc;
use std::time::Duration;

/// Time limit for the first question. A running node answers it at once.
const HELLO_TIMEOUT: Duration = Duration::from_secs(2);
/// Time limit for what a node answers by itself.
const OWN_TIMEOUT: Duration = Duration::from_secs(10);
/// Time limit for an operation: moving a large range can take minutes.
const TIMEOUT: Duration = Duration::from_secs(300);

/// A cluster, reached through one of its nodes.
struct Cluster {
    peer: Peer,
}

/// Connects to the first of these nodes that is running and belongs to a cluster.
pub(crate) async fn connect(target: &TargetArgs) -> Result<Box<dyn Control>, Failure> {
    let (policy, mut reasons) = (policy_of(target)?, Vec::new());
    for address in &target.join {
        match greet(address, &policy).await {
            Ok((peer, _)) => return Ok(Box::new(Cluster { peer })),
            Err(reason) => reasons.push(reason),
        }
    }
    Err(Failure::new(format!("no node answers: {}", reasons.join("; "))))
}

pub(crate) fn policy_of(target: &TargetArgs) -> Result<Arc<Policy>, Failure> {
    let certificates = target.tls_dir.as_deref().map(Certificates::load).transpose()?;
    let credentials = certificates.map(|own| own as Arc<dyn Credentials>);
    let secrets = target.rpc_secret_file.as_deref().map(cli::rpc_secret::read).transpose()?;
    Ok(Arc::new(Policy::for_asking(credentials, secrets.unwrap_or_default())))
}

/// Nodes answer other questions only to callers that name the cluster, so this asks for its id. Also returns the addresses
/// that the node knows.
pub(crate) async fn greet(
    address: &str,
    policy: &Arc<Policy>,
) -> Result<(Peer, Vec<String>), String> {
    let local = Arc::new(LocalIdentity::unknown(policy.clone()));
    let peer = Peer::any_node(address, local.clone(), Arc::new(RpcConfig::default()));
    let answer = ask(&peer, ControlRequest::Hello, HELLO_TIMEOUT).await?;
    let ControlResponse::Hello { cluster: Some(cluster), nodes, .. } = answer else {
        return Err(format!("{address}: it has not joined its cluster yet"));
    };

    // The next question then opens a new connection, which names the cluster.
    local.set(cluster, NodeId(0));
    Ok((peer, nodes.into_iter().map(|(_, address)| address).collect()))
}

impl Cluster {
    /// Sends a request and returns the answer. A refusal is returned as a failure.
    async fn ask(&self, request: ControlRequest) -> Result<ControlResponse, Failure> {
        match ask(&self.peer, request, TIMEOUT).await {
            Ok(ControlResponse::Failed(reason)) | Err(reason) => Err(Failure::new(reason)),
            Ok(response) => Ok(response),
        }
    }
}

impl Control for Cluster {
    fn meta(&self, request: MetaRequest) -> Reply<'_, MetaResponse> {
        Box::pin(async move {
            match self.ask(ControlRequest::Meta(request)).await? {
                ControlResponse::Meta(response) => Ok(response),
                _ => Err(unexpected()),
            }
        })
    }

    fn inspect(&self, with_diagnostics: bool) -> Reply<'_, NodeReport> {
        Box::pin(async move {
            let request = ControlRequest::Inspect { with_diagnostics };
            match ask(&self.peer, request, OWN_TIMEOUT).await.map_err(Failure::new)? {
                ControlResponse::Report(json) => {
                    serde_json::from_str(&json).map_err(|_| unexpected())
                }
                _ => Err(unexpected()),
            }
        })
    }

    fn describe_keys(&self, keys: Vec<Key>) -> Reply<'_, Vec<Option<String>>> {
        Box::pin(async move {
            match self.ask(ControlRequest::DescribeKeys(keys)).await? {
                ControlResponse::DescribedKeys(texts) => Ok(texts),
                _ => Err(unexpected()),
            }
        })
    }

    fn admin(&self, range: RangeId, op: RangeOp) -> Reply<'_, ()> {
        Box::pin(async move { self.ask(ControlRequest::Admin { range, op }).await.map(drop) })
    }

    fn move_replica(&self, range: RangeId, to: NodeId, from: Option<NodeId>) -> Reply<'_, NodeId> {
        Box::pin(async move {
            match self.ask(ControlRequest::Move { range, to, from }).await? {
                ControlResponse::Moved { from } => Ok(from),
                _ => Err(unexpected()),
            }
        })
    }

    fn split_key(&self, key: Key) -> Reply<'_, Option<(RangeId, RangeId)>> {
        Box::pin(async move {
            match self.ask(ControlRequest::SplitKey { key }).await? {
                ControlResponse::Split(ranges) => Ok(ranges),
                _ => Err(unexpected()),
            }
        })
    }

    fn split_table(&self, table: String, at: Vec<String>) -> Reply<'_, ()> {
        Box::pin(async move { self.ask(ControlRequest::SplitTable { table, at }).await.map(drop) })
    }
}

/// Sends a request to one process and decodes the answer.
pub(crate) async fn ask(
    peer: &Peer,
    request: ControlRequest,
    timeout: Duration,
) -> Result<ControlResponse, String> {
    let answer = peer.call_control(&to_message(&request), timeout).await;
    let answer = answer.map_err(|error| error.to_string())?;
    from_message(&answer).map_err(|_| format!("{}: it speaks another version", peer.address()))
}
