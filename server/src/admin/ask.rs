//! The connection of the command line to one node of a cluster.

use crate::cli::TargetArgs;
use crate::exit::Failure;
use crate::node::control::{ControlRequest, ControlResponse};
use crate::tls::Certificates;
use base::NodeId;
use base::codec::{from_message, to_message};
use rpc::{Credentials, LocalIdentity, Peer, Policy, RpcConfig};
use std::sync::Arc;
use std::time::Duration;

/// Time limit for the first question. A running node answers it at once.
const HELLO_TIMEOUT: Duration = Duration::from_secs(2);
/// Time limit for an operation: moving a large range can take minutes.
const TIMEOUT: Duration = Duration::from_secs(300);

/// A cluster, reached through one of its nodes.
pub(super) struct Cluster {
    peer: Peer,
}

impl Cluster {
    /// Connects to the first of these nodes that is running and belongs to a cluster. Nodes answer
    /// other questions only to callers that name the cluster, so this asks for its id first.
    pub(super) async fn at(target: &TargetArgs) -> Result<Cluster, Failure> {
        let certificates = target.tls_dir.as_deref().map(Certificates::load).transpose()?;
        let policy = Arc::new(Policy::new(certificates.map(|own| own as Arc<dyn Credentials>)));

        let mut reasons = Vec::new();
        for address in &target.join {
            let local = Arc::new(LocalIdentity::unknown(policy.clone()));
            let peer = Peer::any_node(address, local.clone(), Arc::new(RpcConfig::default()));
            match ask(&peer, ControlRequest::Hello, HELLO_TIMEOUT).await {
                Ok(ControlResponse::Hello { cluster: Some(cluster), .. }) => {
                    // The next question then opens a new connection, which names the cluster.
                    local.set(cluster, NodeId(0));
                    return Ok(Cluster { peer });
                }
                Ok(_) => reasons.push(format!("{address}: it has not joined its cluster yet")),
                Err(reason) => reasons.push(reason),
            }
        }
        Err(Failure::new(format!("no node answers: {}", reasons.join("; "))))
    }

    /// Sends a request and returns the answer. A refusal is returned as a failure.
    pub(super) async fn ask(&self, request: ControlRequest) -> Result<ControlResponse, Failure> {
        match ask(&self.peer, request, TIMEOUT).await {
            Ok(ControlResponse::Failed(reason)) | Err(reason) => Err(Failure::new(reason)),
            Ok(response) => Ok(response),
        }
    }
}

/// Sends a request to one process and decodes the answer.
async fn ask(
    peer: &Peer,
    request: ControlRequest,
    timeout: Duration,
) -> Result<ControlResponse, String> {
    let answer = peer.call_control(&to_message(&request), timeout).await;
    let answer = answer.map_err(|error| error.to_string())?;
    from_message(&answer).map_err(|_| format!("{}: it speaks another version", peer.address()))
}
