//! What the ranges of a node know of its disk and those of the others (`docs/design/replication.md#unhealthy-disks`).

use crate::call::Call;
use crate::replica::Replica;
use base::meta_api::{DiskState, NodeStatus};
use base::zoo::Bug;
use base::{KvError, KvResult, NodeId, RangeDescriptor};
use parking_lot::RwLock;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use storage::Room;

/// The states of the disks.
#[derive(Default)]
pub struct Disks {
    own: RwLock<DiskState>,
    /// The other live nodes, as meta has last told, and whether they are damaged.
    others: RwLock<BTreeMap<NodeId, (DiskState, bool)>>,
    /// Spares writes a look at them.
    is_another_full: AtomicBool,
    knows_others: AtomicBool,
}

impl Disks {
    /// That of this node.
    pub fn own(&self) -> DiskState {
        *self.own.read()
    }

    /// Returns the state before.
    pub fn set_own(&self, state: DiskState) -> DiskState {
        std::mem::replace(&mut *self.own.write(), state)
    }

    /// Takes note of meta's list of nodes.
    pub fn see_nodes(&self, own: NodeId, nodes: &[NodeStatus]) {
        let mut others = BTreeMap::new();
        for node in nodes.iter().filter(|node| node.is_live && node.descriptor.node != own) {
            others.insert(
                node.descriptor.node,
                (node.condition.0.disk.0, node.condition.0.is_damaged),
            );
        }
        self.is_another_full
            .store(others.values().any(|(disk, _)| *disk == DiskState::Full), Relaxed);
        *self.others.write() = others;
        self.knows_others.store(true, Relaxed);
    }

    /// The other nodes that are fit to lead.
    pub fn successors(&self) -> Vec<NodeId> {
        let others = self.others.read();
        let fit = others.iter().filter(|(_, (disk, is_damaged))| disk.can_lead() && !is_damaged);
        fit.map(|(node, _)| *node).collect()
    }

    /// The other nodes whose disks take entries. `None` until meta has told of them.
    pub fn with_room(&self) -> Option<Vec<NodeId>> {
        let others = self.others.read();
        let fit = others.iter().filter(|(_, (disk, _))| disk.can_lead());
        self.knows_others.load(Relaxed).then(|| fit.map(|(node, _)| *node).collect())
    }

    /// `None` for this node and for dead ones.
    fn is_full(&self, node: NodeId) -> Option<bool> {
        self.others.read().get(&node).map(|(disk, _)| *disk == DiskState::Full)
    }

    fn majority_has_room(&self, range: &RangeDescriptor, has_own_room: bool) -> bool {
        let others = range.voters().filter(|node| self.is_full(*node) == Some(false)).count();
        2 * (others + usize::from(has_own_room)) > range.voters().count()
    }
}

/// Refuses growth unless this node has room, and a majority with it.
pub(crate) fn check_room(call: &Call) -> KvResult<()> {
    let env = &call.replica.env;
    env.engine.check_room(Room::Growth)?;
    if !env.disks.is_another_full.load(Relaxed)
        || !call.leads_by_name()
        || Bug::FullFollowersIgnored.is_planted()
    {
        return Ok(());
    }

    let range = call.replica.replication.descriptor();
    let full = range.voters().find(|node| env.disks.is_full(*node) == Some(true));
    match full.filter(|_| !env.disks.majority_has_room(&range, true)) {
        Some(node) => Err(KvError::NodeDiskFull { node }),
        None => Ok(()),
    }
}

/// The answer to a request that this node's full disk has refused. It is sent again if another leader will take it.
pub(crate) fn refusal(replica: &Replica) -> KvError {
    let env = &replica.env;
    if replica.replication.leader().is_none_or(|leader| leader.node != env.node) {
        return replica.not_leader();
    }

    let error = KvError::NodeDiskFull { node: env.node };
    match env.disks.majority_has_room(&replica.replication.descriptor(), false) {
        true => KvError::Unavailable(error.to_string()),
        false => error,
    }
}
