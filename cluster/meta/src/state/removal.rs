//! Removes nodes from the cluster for good.

use super::MetaState;
use super::pairs::{Change, node_key, removed_pair};
use crate::command::Applied;
use crate::roster::Standing;
use crate::service::drain_setting;
use base::{Fingerprint, NodeId, RemovedNode};

impl MetaState {
    /// Bars a node, unless the cluster needs it.
    pub(super) fn remove(&mut self, node: NodeId) -> (Applied, Vec<Change>) {
        if self.removed.contains_key(&node) {
            return (Applied::Done, Vec::new());
        }
        if let Err(reason) = self.check_removable(node) {
            return (Applied::Refused(reason), Vec::new());
        }

        // Nodes may share a certificate, and barring it would bar them all.
        let is_own = |certificate: &Fingerprint| {
            let others = self.nodes.keys().filter(|id| **id != node);
            let mut others = others.filter(|id| !self.removed.contains_key(id));
            others.all(|other| self.certificate(*other) != Some(*certificate))
        };
        let removed = RemovedNode { node, certificate: self.certificate(node).filter(is_own) };
        self.removed.insert(node, removed);
        (Applied::Done, vec![removed_pair(&removed)])
    }

    fn check_removable(&self, node: NodeId) -> Result<(), String> {
        if !self.nodes.contains_key(&node) {
            return Err(format!("there is no node {}", node.0));
        }

        let mut ranges = self.ranges.current().map(|entry| &entry.descriptor);
        match ranges.find(|range| range.replica_on(node).is_some()) {
            Some(range) => {
                Err(format!("node {} holds a replica of range {}", node.0, range.range.0))
            }
            None => Ok(()),
        }
    }

    fn certificate(&self, node: NodeId) -> Option<Fingerprint> {
        Standing::decode(self.settings.get(&Standing::setting(node))?)?.certificate
    }

    /// Takes a removed node from the list.
    pub(super) fn forget(&mut self, node: NodeId) -> (Applied, Vec<Change>) {
        self.nodes.remove(&node);
        let (applied, mut changes) = self.set(Standing::setting(node), None);
        changes.extend(self.set(drain_setting(node), None).1);
        changes.push((node_key(node).into(), None));
        (applied, changes)
    }

    /// The error is what a removed node is told.
    pub(crate) fn check_not_removed(&self, node: NodeId) -> Result<(), String> {
        match self.removed.contains_key(&node) {
            true => Err(format!("node {} was removed from the cluster", node.0)),
            false => Ok(()),
        }
    }
}
