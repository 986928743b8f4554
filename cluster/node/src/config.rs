//! The settings of a node.

use base::{NodeDescriptor, NodeId};
use meta::MetaConfig;
use shard::StoreConfig;
use shard::raft::RaftStoreConfig;
use std::time::Duration;
use txn::TxnConfig;

/// Who a node is, and the limits of its parts.
pub struct NodeConfig {
    /// Its id, addresses and roles. The number of this start is added when it registers.
    pub descriptor: NodeDescriptor,
    /// The nodes with which the cluster began: the first voters of meta and of the first range.
    pub founders: Vec<NodeId>,
    /// Empty for none.
    pub region: String,
    pub zone: String,
    /// It holds only non-voting replicas.
    pub is_reader: bool,
    pub intervals: Intervals,
    pub txn: TxnConfig,
    pub store: StoreConfig,
    pub raft: RaftStoreConfig,
    /// It names the cluster, also for a node without the role meta.
    pub meta: MetaConfig,
}

/// The pace of the background loops. No correctness rests on it.
#[derive(Clone, Debug)]
pub struct Intervals {
    /// Between heartbeats just after the start, when other nodes wait to hear which ranges this one leads.
    pub first_heartbeats: Duration,
    /// Between reads of the roster, unless the version is rising.
    pub roster: Duration,
    /// Between looks for changes of nodes that become events.
    pub node_events: Duration,
    /// Shortest and longest time between rounds of garbage collection.
    pub gc: (Duration, Duration),
    /// Between looks for jobs while there are none.
    pub idle_jobs: Duration,
    /// Between rounds of placement; `None` turns it off.
    pub placement: Option<Duration>,
    /// Between reports of commits and tables to meta; `None` where no node runs placement.
    pub colocation: Option<Duration>,
    /// How long all nodes must have known a version before this one begins the upgrade; `None`: never.
    pub upgrade_delay: Option<Duration>,
    /// Between updates of the limits of retained logs; `None` retains none.
    pub log_retention: Option<Duration>,
    /// Between the regular sweeps of the cluster; `None` leaves only those after DDL and starts.
    pub sweeps: Option<Duration>,
    /// Whether nodes probe each other, to find those that are slow or unreachable.
    pub has_probes: bool,
    /// `None` turns the scrub off.
    pub scrub: Option<crate::ScrubPace>,
}

impl Default for Intervals {
    fn default() -> Intervals {
        Intervals {
            first_heartbeats: Duration::from_millis(20),
            roster: Duration::from_secs(1),
            node_events: Duration::from_millis(500),
            gc: (Duration::from_secs(1), Duration::from_secs(30)),
            idle_jobs: Duration::from_secs(1),
            placement: None,
            colocation: Some(Duration::from_secs(1)),
            upgrade_delay: None,
            log_retention: Some(Duration::from_secs(3)),
            sweeps: None,
            has_probes: true,
            scrub: None,
        }
    }
}
