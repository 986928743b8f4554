//! Counters and the list of groups, for metrics and views.

use crate::raft::group::hibernate::Peers;
use crate::raft::groups::Groups;
use base::{MonoTime, NodeId, RangeId, ReplicaId};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

/// Longest age of the published list of groups.
const VIEWS_AGE_MAX: Duration = Duration::from_secs(1);

/// For so many groups the list may be a millisecond late.
const GROUPS_PER_MILLI: u64 = 100;

/// Counters since the start, and the present number of groups.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RaftStats {
    /// Number of commands that were proposed on this node.
    pub proposals: u64,
    /// Number of log entries that were applied on this node.
    pub applied: u64,
    /// Synced writes of the log.
    pub syncs: u64,
    /// Number of groups in these writes. One sync can serve many groups.
    pub groups_synced: u64,
    /// Raft messages sent.
    pub messages_sent: u64,
    /// Raft messages received.
    pub messages_received: u64,
    /// Snapshots sent.
    pub snapshots_sent: u64,
    /// Snapshots installed.
    pub snapshots_installed: u64,
    /// Bytes of the parts of snapshots that have arrived, without repetitions.
    pub snapshot_received_bytes: u64,
    /// Table files of snapshots that the store has taken as they are.
    pub snapshot_files_ingested: u64,
    /// Elections won.
    pub elections_won: u64,
    /// Splits and merges whose ranges lay in two partitions.
    pub cross_partition_tasks: u64,
    /// Groups on this node.
    pub groups: u64,
    /// Groups that this node leads.
    pub leaders: u64,
    /// Hibernating groups.
    pub hibernating: u64,
}

/// One group on this node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct GroupView {
    /// The group.
    pub range: RangeId,
    /// The replica on this node.
    pub replica: ReplicaId,
    /// True if it leads.
    pub is_leader: bool,
    /// True if it hibernates.
    pub is_hibernating: bool,
    /// Its term.
    pub term: u64,
    /// Its last committed entry.
    pub commit: u64,
    /// Its last applied entry.
    pub applied: u64,
    /// Its last entry.
    pub last: u64,
}

/// Publishes the list of groups: at once if leaders or replicas have changed, otherwise once a second.
pub(crate) struct GroupViews {
    /// True if the published list is outdated.
    pub(crate) is_stale: bool,
    due: MonoTime,
    /// Not even an outdated list is replaced before this.
    rests_until: MonoTime,
}

impl Default for GroupViews {
    fn default() -> GroupViews {
        GroupViews { is_stale: true, due: MonoTime(0), rests_until: MonoTime(0) }
    }
}

impl GroupViews {
    pub(crate) fn publish(
        &mut self,
        partition: usize,
        groups: &Groups,
        peers: &Peers,
        board: &StatsBoard,
        now: MonoTime,
    ) {
        if (self.is_stale && now >= self.rests_until) || now >= self.due {
            // When thousands of groups elect leaders, a list for each would take all the time.
            self.rests_until = now + Duration::from_millis(groups.len() as u64 / GROUPS_PER_MILLI);
            self.is_stale = false;
            self.due = now + VIEWS_AGE_MAX;
            board.set_groups(partition, groups.iter().map(|(_, slot)| slot.view()).collect());

            let lagging = groups.iter().flat_map(|(range, slot)| {
                slot.lagging_voters(peers).into_iter().map(move |node| (range, node))
            });
            let lagging = lagging.collect();
            board.lagging.lock().insert(partition, lagging);
        }
    }
}

/// The counters of the Raft loop and the applier.
#[derive(Default)]
pub(crate) struct StatsBoard {
    pub(crate) proposals: AtomicU64,
    pub(crate) applied: AtomicU64,
    pub(crate) syncs: AtomicU64,
    pub(crate) groups_synced: AtomicU64,
    pub(crate) messages_sent: AtomicU64,
    pub(crate) messages_received: AtomicU64,
    pub(crate) snapshots_sent: AtomicU64,
    pub(crate) snapshots_installed: AtomicU64,
    pub(crate) snapshot_received_bytes: AtomicU64,
    pub(crate) snapshot_files_ingested: AtomicU64,
    pub(crate) elections_won: AtomicU64,
    pub(crate) cross_partition_tasks: AtomicU64,
    /// By partition.
    groups: Mutex<BTreeMap<usize, Vec<GroupView>>>,
    /// Likewise.
    pub(crate) lagging: Mutex<BTreeMap<usize, Vec<(RangeId, NodeId)>>>,
    /// When the last heartbeat of each other node has arrived.
    pub(crate) heard: Mutex<BTreeMap<NodeId, MonoTime>>,
}

impl StatsBoard {
    /// Adds to a counter.
    pub(crate) fn add(counter: &AtomicU64, count: u64) {
        counter.fetch_add(count, Ordering::Relaxed);
    }

    /// Publishes the list of groups.
    pub(crate) fn set_groups(&self, partition: usize, groups: Vec<GroupView>) {
        self.groups.lock().insert(partition, groups);
    }

    pub(crate) fn groups(&self) -> Vec<GroupView> {
        let mut groups: Vec<GroupView> = self.groups.lock().values().flatten().copied().collect();
        groups.sort_by_key(|group| group.range);
        groups
    }

    pub(crate) fn counters(&self) -> RaftStats {
        let load = |counter: &AtomicU64| counter.load(Ordering::Relaxed);
        let groups = self.groups();
        RaftStats {
            proposals: load(&self.proposals),
            applied: load(&self.applied),
            syncs: load(&self.syncs),
            groups_synced: load(&self.groups_synced),
            messages_sent: load(&self.messages_sent),
            messages_received: load(&self.messages_received),

            snapshots_sent: load(&self.snapshots_sent),
            snapshots_installed: load(&self.snapshots_installed),
            snapshot_received_bytes: load(&self.snapshot_received_bytes),
            snapshot_files_ingested: load(&self.snapshot_files_ingested),
            elections_won: load(&self.elections_won),
            cross_partition_tasks: load(&self.cross_partition_tasks),
            groups: groups.len() as u64,
            leaders: groups.iter().filter(|g| g.is_leader).count() as u64,
            hibernating: groups.iter().filter(|g| g.is_hibernating).count() as u64,
        }
    }
}
