//! Requests about the leases of nodes ([`crate::leases`]).

use super::MetaService;
use super::term::Leading;
use crate::command::Command;
use base::meta_api::{LEASE_HORIZON, LeaseGrant, MetaResponse};
use base::{KvError, KvResult, NodeId, Timestamp};

impl MetaService {
    /// Renews a node's lease.
    pub(super) async fn renew_lease(&self, term: u64, node: NodeId) -> KvResult<MetaResponse> {
        let deadline = self.timestamps(1).await?.plus(LEASE_HORIZON);
        let before = self.in_term(term, |leading| {
            // Under the lock that a revocation takes: none of a removed node is followed by a grant.
            self.check_not_removed(node)?;
            let now = self.clock.now();
            leading.liveness.hear_of(node, now);
            if leading.liveness.unreachable_for(node).is_some() {
                let reason = format!("the leader of meta cannot connect to node {}", node.0);
                return Err(KvError::Unavailable(reason));
            }
            Ok(leading.leases.renew(node, deadline, now))
        })??;

        // The version is read last: whoever announces a later one finds the node alive.
        Ok(MetaResponse::Lease(self.view.read(|state| LeaseGrant {
            epoch: before.epoch.max(state.lease_epoch(node)),
            deadline,
            // A node that is alone has sent no request that could outlive its process.
            earlier_deadline: if state.nodes.len() > 1 { before.deadline } else { Timestamp::ZERO },
            catalog_version: Timestamp(state.catalog_version()),
        })))
    }

    /// Takes back the lease of a node that stops.
    pub(super) fn return_lease(
        &self,
        term: u64,
        node: NodeId,
        life: u64,
    ) -> KvResult<MetaResponse> {
        self.in_term(term, |leading| {
            // Under the lock that a grant takes. A later start registers before it asks for one.
            if self.view.read(|state| state.nodes.get(&node).is_some_and(|own| own.life == life)) {
                leading.leases.take_back(node);
                leading.liveness.hear_stop(node);
            }
            MetaResponse::Done
        })
    }

    /// Revokes a node's lease if it has run out.
    pub(super) async fn revoke_lease(&self, term: u64, node: NodeId) -> KvResult<MetaResponse> {
        let drawn = self.timestamps(1).await?;
        let revoke = |leading: &mut Leading| leading.leases.revoke(node, drawn, self.clock.now());
        let Some(epoch) = self.in_term(term, revoke)? else {
            return Ok(MetaResponse::Revoked(false));
        };

        // The caller acts on the answer, so the next leader must not go on with the old epoch.
        if self.view.read(|state| state.lease_epoch(node)) < epoch {
            self.propose(Command::RevokeLease { node, epoch }).await?;
        }
        Ok(MetaResponse::Revoked(true))
    }

    /// Uses the leader's memory, unless it belongs to a later term by now.
    pub(super) fn in_term<T>(
        &self,
        term: u64,
        look: impl FnOnce(&mut Leading) -> T,
    ) -> KvResult<T> {
        let mut leading = self.leading.lock();
        if leading.term != term {
            return Err(KvError::MetaNotLeader { leader: self.group.leader() });
        }
        Ok(look(&mut leading))
    }
}
