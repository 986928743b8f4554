//! Sends control requests by address, for a process that does not know the other nodes yet.

use super::discovery::{Ask, NoAnswer};
use base::codec::{from_message, to_message};
use node::control::{ControlRequest, ControlResponse};
use rpc::{LocalIdentity, Peer, Policy, RpcConfig, RpcError};
use std::sync::Arc;
use std::time::Duration;

/// Time limit for an answer. A running process answers at once.
const TIMEOUT: Duration = Duration::from_secs(2);

/// Sends requests over the internal protocol under this identity.
pub(crate) struct AskByAddress(pub(crate) Arc<LocalIdentity>);

impl AskByAddress {
    /// Names neither a node nor a cluster.
    pub(crate) fn anonymous(policy: &Arc<Policy>) -> AskByAddress {
        AskByAddress(Arc::new(LocalIdentity::unknown(policy.clone())))
    }
}

impl Ask for AskByAddress {
    async fn ask(
        &self,
        address: &str,
        request: ControlRequest,
    ) -> Result<ControlResponse, NoAnswer> {
        let peer = Peer::any_node(address, self.0.clone(), Arc::new(RpcConfig::default()));
        match peer.call_control(&to_message(&request), TIMEOUT).await {
            Ok(answer) => from_message(&answer)
                .map_err(|_| NoAnswer::Unreachable("it speaks another version".into())),
            Err(RpcError::OtherCluster { .. }) => Err(NoAnswer::OtherCluster),
            Err(error @ RpcError::Denied { .. }) => {
                Err(NoAnswer::Denied(format!("refused by {error}")))
            }
            Err(error) => Err(NoAnswer::Unreachable(error.to_string())),
        }
    }
}
