//! Finds out which cluster this process belongs to and which node of it this is.
//!
//! The data directory holds the answer, except at the first start. Then the process asks the nodes
//! of its `--join` list; see `discovery`.

use super::discovery::{self, Ask, Newcomer, NoAnswer};
use super::found::AskByAddress;
use super::recovery::fence::Fence;
use super::{Foundation, RETRY};
use crate::exit::{Failure, print_error};
use base::{ClusterId, NodeId, Version};
use node::control::{ControlRequest, ControlResponse, Identity, Member};
use std::collections::BTreeMap;

/// The first members of the cluster, and the addresses of all nodes, as another node knows them.
type Known = (Vec<Member>, Vec<(NodeId, String)>);

impl Foundation {
    /// Returns the identity of this process. At the first start it waits until there is one.
    pub(super) async fn identify(&self) -> Result<Identity, Failure> {
        let known = self.local.identity()?;
        let identity = match &known {
            Some(identity) => identity.clone(),
            None => {
                // Save the identity before using it: after a crash the process must be the same
                // node.
                let identity = self.find_identity().await?;
                self.local.set_identity(&identity)?;
                identity
            }
        };

        self.rpc_identity.set(identity.cluster, identity.node);
        self.admission.set_identity(identity.clone());

        if known.is_some() {
            Fence::of(self, &identity).check_at_start(self).await?;
            if !self.knows_recovery() {
                self.check_cluster(&identity).await?;
            }
        }
        Ok(identity)
    }

    /// Asks the nodes of the `--join` list for an identity. A process without a list founds a
    /// cluster of its own.
    async fn find_identity(&self) -> Result<Identity, Failure> {
        let own = [self.settings.advertise_rpc.clone()];
        let join = if self.settings.join.is_empty() { &own[..] } else { &self.settings.join };

        let newcomer = Newcomer { descriptor: self.descriptor()?, join, seed: rand::random() };
        let report = |reason: &str| print_error(reason);
        let ask = AskByAddress::anonymous(self.access.policy());
        let identity =
            discovery::find_identity(&newcomer, &ask, report).await.map_err(Failure::new)?;

        // A new cluster has no older program to go back to. The others take its founder's version before they can lead.
        let is_founder = identity.members.first().is_some_and(|first| first.node == identity.node);
        let version = if is_founder { self.access.versions().max } else { ask.0.peer_minimum() };
        self.access.raise_min(version)?;
        if version >= Version::RPC_PROOFS {
            self.access.demand_proofs()?;
        }
        Ok(identity)
    }

    /// Refuses to start if the data directory belongs to another cluster than the `--join` list.
    ///
    /// Usually the directory knows an address of the list, and one round of questions is enough: a
    /// node that does not answer now is checked by the handshake later. If it knows none of them,
    /// the list may name another cluster altogether, so this waits until one of its nodes answers.
    async fn check_cluster(&self, identity: &Identity) -> Result<(), Failure> {
        let own = &self.settings.advertise_rpc;
        let others: Vec<&String> = self.settings.join.iter().filter(|a| *a != own).collect();

        // If the directory and the list have an address in common, they name the same cluster.
        let known = self.local.addresses()?;
        let mut known = known.values().chain(identity.members.iter().map(|m| &m.address));
        let must_ask = !others.is_empty() && !known.any(|address| others.contains(&address));

        let mut is_told = false;
        loop {
            let mut missing = Vec::new();
            for address in &others {
                missing.extend(self.greet(address, identity.cluster).await?.err());
            }

            if missing.len() < others.len() || !must_ask {
                return Ok(());
            }

            // Say once why the start takes so long.
            if !std::mem::replace(&mut is_told, true) {
                print_error(&format!(
                    "waiting for a node of the --join list ({})",
                    missing.join("; ")
                ));
            }
            self.clock.sleep(RETRY).await;
        }
    }

    /// Asks the process at an address what it knows of the cluster, or returns why it does not say. Fails
    /// if it belongs to another one, or does not let this node in.
    async fn greet(&self, address: &str, own: ClusterId) -> Result<Result<Known, String>, Failure> {
        let ask = AskByAddress(self.rpc_identity.clone());
        match ask.ask(address, ControlRequest::Hello).await {
            Ok(ControlResponse::Hello { cluster, members, nodes }) if cluster == Some(own) => {
                Ok(Ok((members, nodes)))
            }
            Ok(_) => Ok(Err(format!("{address}: it belongs to no cluster"))),
            Err(NoAnswer::Unreachable(reason)) => Ok(Err(reason)),
            Err(NoAnswer::OtherCluster) => Err(self.other_cluster(address)),
            Err(NoAnswer::Denied(reason)) => Err(Failure::new(reason)),
        }
    }

    /// The failure of a process whose data belongs to another cluster than the node at an address.
    pub(super) fn other_cluster(&self, address: &str) -> Failure {
        let dir = self.settings.data_dir.display();
        Failure::new(format!("data directory {dir} belongs to another cluster than {address}"))
    }

    /// A node that has just joined knows no others, so it asks those of its `--join` list until one
    /// answers. Adds the addresses that it learns. Returns the first members of the meta group, if that
    /// node knows them.
    pub(super) async fn learn_members(
        &self,
        own: ClusterId,
        addresses: &mut BTreeMap<NodeId, String>,
    ) -> Result<Vec<NodeId>, Failure> {
        loop {
            for address in &self.settings.join {
                let Ok((members, nodes)) = self.greet(address, own).await? else { continue };

                // The addresses of the first members may be old, so newer ones stay.
                let is_running = !nodes.is_empty();
                addresses.extend(nodes);
                if is_running || !members.is_empty() {
                    for member in &members {
                        addresses.entry(member.node).or_insert(member.address.clone());
                    }
                    return Ok(members.iter().map(|m| m.node).collect());
                }
            }
            self.clock.sleep(RETRY).await;
        }
    }
}
