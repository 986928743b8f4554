//! What becomes of removed nodes.
//!
//! DDL waits for every node in the list, or revokes its lease. So a removed node leaves the list only
//! when its lease is revoked, and it never gets another one.

use super::MetaService;
use crate::command::Command;
use base::meta_api::MetaResponse;
use base::{KvError, KvResult, NodeId};

impl MetaService {
    /// Bars a node, unless it is a member of a group.
    pub(super) async fn remove(&self, node: NodeId) -> KvResult<MetaResponse> {
        if self.group.descriptor().is_some_and(|own| own.replica_on(node).is_some()) {
            return Err(KvError::Fatal(format!("node {} votes in the meta group", node.0)));
        }
        self.propose(Command::RemoveNode { node }).await?;
        Ok(MetaResponse::Done)
    }

    /// Fails for a removed node.
    pub(super) fn check_not_removed(&self, node: NodeId) -> KvResult<()> {
        self.view.read(|state| state.check_not_removed(node)).map_err(KvError::Fatal)
    }

    /// Takes the removed nodes from the list whose leases have run out.
    pub(super) async fn forget_removed(&self, term: u64) -> KvResult<()> {
        let listed: Vec<NodeId> = self.view.read(|state| {
            state.removed.keys().copied().filter(|node| state.nodes.contains_key(node)).collect()
        });
        for node in listed {
            if self.revoke_lease(term, node).await? == MetaResponse::Revoked(true) {
                self.propose(Command::ForgetNode { node }).await?;
            }
        }
        Ok(())
    }
}
