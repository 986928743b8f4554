//! The replicated state of the meta group, and how commands change it.
//!
//! Every replica applies the same commands and must reach the same state. So nothing here reads a
//! clock or draws a random number.

mod pairs;
mod range_records;
mod recovery;
mod removal;

use crate::command::{Applied, Command};
use crate::range_map::RangeMap;
use crate::roster;
use crate::state::pairs::{Change, id_key, lease_epoch_pair, node_key, put, tag, tagged};
use base::codec::Blob;
use base::meta_api::{CATALOG_VERSION, IdKind, LeaseEpoch, PROTECTED};
use base::{ClusterId, NodeDescriptor, NodeId, RemovedNode, Timestamp, Version, layout};
use std::collections::BTreeMap;

/// Longest name and value of a setting.
const SETTING_BYTES_MAX: usize = 64 << 10;

/// The setting that holds the first transaction id that no leader has reserved, in decimal digits. It never decreases.
const TRANSACTION_ID_END: &str = ".transaction_id_end";

/// Everything the meta group has agreed on.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MetaState {
    /// The cluster's id, once it has one.
    pub cluster: Option<ClusterId>,
    /// No leader has given out a timestamp at or above this.
    pub timestamp_end: Timestamp,
    /// The nodes that have joined, but for those that were removed and hold nothing any more.
    pub nodes: BTreeMap<NodeId, NodeDescriptor>,
    /// The nodes that may not come back.
    pub removed: BTreeMap<NodeId, RemovedNode>,
    /// Which range holds which key.
    pub ranges: RangeMap,
    /// The map is stored as one record for each range, not for each span.
    has_range_records: bool,
    /// The settings of the cluster, by name.
    pub settings: BTreeMap<String, Blob>,
    /// The next id of every kind from which ids were taken.
    next_ids: BTreeMap<IdKind, u64>,
    /// The epochs of the nodes whose lease was ever revoked.
    lease_epochs: BTreeMap<NodeId, LeaseEpoch>,
}

impl MetaState {
    /// Applies a command. Returns its answer and the pairs to persist.
    pub(crate) fn apply(&mut self, command: Command) -> (Applied, Vec<Change>) {
        match command {
            Command::Found { cluster, nodes } => self.found(cluster, nodes),
            Command::ReserveTimestamps { end } => {
                // A late command of an earlier leader must not lower the end.
                self.timestamp_end = self.timestamp_end.max(end);
                let change = put(vec![tag::TIMESTAMP_END], &self.timestamp_end);
                (Applied::Reserved(self.timestamp_end), vec![change])
            }
            Command::AllocateIds { kind, count } => self.allocate(kind, count),
            Command::Join { node } => self.join(node),
            Command::ReportRanges { reports } => (Applied::Done, self.report(&reports)),
            Command::ReportSplit { left, right } => (Applied::Done, self.report(&[*left, *right])),
            Command::SetSetting { name, value } => self.set(name, value),
            Command::RevokeLease { node, epoch } => {
                let epoch = epoch.max(self.lease_epoch(node));
                self.lease_epochs.insert(node, epoch);
                (Applied::Done, vec![lease_epoch_pair(node, epoch)])
            }
            Command::RemoveNode { node, .. } => self.remove(node),
            Command::ForgetNode { node, .. } => self.forget(node),
        }
    }

    /// Gives the cluster its id, unless an earlier command has done so.
    fn found(&mut self, cluster: ClusterId, nodes: u64) -> (Applied, Vec<Change>) {
        if let Some(id) = self.cluster {
            return (Applied::Founded(id), Vec::new());
        }

        self.cluster = Some(cluster);

        // The first nodes already use the ids from 1 to `nodes`.
        let next = self.next_id(IdKind::Node).max(nodes.saturating_add(1));
        self.next_ids.insert(IdKind::Node, next);

        let changes = vec![put(vec![tag::CLUSTER], &cluster), put(id_key(IdKind::Node), &next)];
        (Applied::Founded(cluster), changes)
    }

    /// Takes `count` ids, or refuses when they are used up.
    fn allocate(&mut self, kind: IdKind, count: u64) -> (Applied, Vec<Change>) {
        let first = self.next_id(kind);
        match first.checked_add(count) {
            Some(next) => {
                self.next_ids.insert(kind, next);
                (Applied::Ids(first), vec![put(id_key(kind), &next)])
            }
            None => (Applied::Refused(format!("no {count} ids are left")), Vec::new()),
        }
    }

    /// The next free id of a kind.
    pub(crate) fn next_id(&self, kind: IdKind) -> u64 {
        let first = match kind {
            IdKind::Node | IdKind::Txn => 1,
            // Range 1 holds a new cluster's whole key space.
            IdKind::Range => 2,
            IdKind::Oid => u64::from(layout::FIRST_USER_OID),
        };
        self.next_ids.get(&kind).copied().unwrap_or(first)
    }

    /// Registers a node and returns its id.
    fn join(&mut self, mut node: NodeDescriptor) -> (Applied, Vec<Change>) {
        let next = self.next_id(IdKind::Node);
        if node.node == NodeId(0) {
            // If the first answer got lost, the node asks again. Its data directory then has an id
            // already.
            let known = self.nodes.values().find(|known| known.instance == node.instance);
            node.node = known.map_or(NodeId(next), |known| known.node);
        }

        if let Err(reason) = self.check_not_removed(node.node) {
            return (Applied::Refused(reason), Vec::new());
        }

        let mut changes = vec![put(node_key(node.node), &node)];

        // The first nodes of a cluster know their ids from the start. Usually those were reserved
        // when the cluster was created; otherwise skip them now, so that no other node gets them.
        if node.node.0 >= next {
            let next = node.node.0.saturating_add(1);
            self.next_ids.insert(IdKind::Node, next);
            changes.push(put(id_key(IdKind::Node), &next));
        }

        let id = node.node;
        self.nodes.insert(id, node);
        (Applied::Joined(id), changes)
    }

    /// Writes or removes a setting.
    fn set(&mut self, name: String, value: Option<Blob>) -> (Applied, Vec<Change>) {
        let bytes = name.len() + value.as_ref().map_or(0, |value| value.len());

        // Every meta replica keeps all settings in memory.
        if bytes > SETTING_BYTES_MAX {
            return (Applied::Refused(format!("setting of {bytes} bytes is too long")), Vec::new());
        }

        // A late report of an older schema change: nodes must not go back to that version.
        if name == CATALOG_VERSION && version(value.as_ref()) < self.catalog_version() {
            return (Applied::Done, Vec::new());
        }
        if value.as_ref().is_some_and(|value| self.lowers_protection(&name, value)) {
            return (Applied::Done, Vec::new());
        }
        if name == TRANSACTION_ID_END
            && value.as_ref().and_then(|value| decimal(value)) < self.transaction_id_end()
        {
            return (Applied::Done, Vec::new());
        }

        let key = tagged(tag::SETTING, name.as_bytes());
        let change = match value {
            Some(value) => {
                let change = (key.into(), Some(value.0.clone()));
                self.settings.insert(name, value);
                change
            }
            None => {
                self.settings.remove(&name);
                (key.into(), None)
            }
        };
        (Applied::Done, vec![change])
    }

    /// True for a late request of a job's earlier run. Below the safe point, the protection would count as lost.
    fn lowers_protection(&self, name: &str, value: &Blob) -> bool {
        name.starts_with(PROTECTED)
            && self.settings.get(name).is_some_and(|old| decimal(value) < decimal(old))
            // Replicas with an earlier program apply it.
            && roster::active_version(&self.settings) >= Version::INTEGRITY
    }

    /// The first transaction id that no leader has reserved; `None` until the cluster counts them.
    pub(crate) fn transaction_id_end(&self) -> Option<u64> {
        decimal(self.settings.get(TRANSACTION_ID_END)?)
    }

    /// The name and value of the setting that raises it.
    pub(crate) fn transaction_id_setting(end: u64) -> (String, Option<Blob>) {
        (TRANSACTION_ID_END.into(), Some(end.to_string().into_bytes().into()))
    }

    /// The epoch of a node's lease.
    pub(crate) fn lease_epoch(&self, node: NodeId) -> LeaseEpoch {
        self.lease_epochs.get(&node).copied().unwrap_or_default()
    }

    /// The newest catalog version that was announced, 0 for none.
    pub(crate) fn catalog_version(&self) -> u64 {
        version(self.settings.get(CATALOG_VERSION))
    }
}

/// The value of a numeric setting.
pub(crate) fn decimal(digits: &[u8]) -> Option<u64> {
    str::from_utf8(digits).ok()?.parse().ok()
}

/// Decodes the catalog version; a missing or malformed value counts as 0.
fn version(value: Option<&Blob>) -> u64 {
    value.and_then(|bytes| bytes[..].try_into().ok()).map_or(0, u64::from_le_bytes)
}
