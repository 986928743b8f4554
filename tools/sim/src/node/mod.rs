//! One node: its disk outlives it, everything else is built anew in every life.

mod host;
mod life;
mod survivor;
mod transport;
mod workers;

pub use life::Life;

use crate::clock::SimClock;
use crate::colocation;
use crate::executor::{Executor, Owner};
use crate::limits::Limits;
use crate::network::{Endpoint, Network};
use crate::placement;
use crate::scenario::Scenario;
use crate::theme::{Theme, Themes};
use crate::upgrade::Installed;
use crate::workload::statements::backups::Place;
use base::zoo::Bug;
use base::{Clock, ClusterId, NodeDescriptor, NodeId};
use executor::spill::MemorySpace;
use host::SimHost;
use meta::MetaConfig;
use node::{Intervals, NodeConfig, NodeEnv, PanicPolicy, Supervisor};
use rand::RngExt;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;
use storage::{Engine, MemDisk};
use workers::Bells;

/// The id of a cluster that was never recovered.
const FIRST_CLUSTER: ClusterId = ClusterId(1);

/// A node, alive or not.
pub struct Node {
    pub(crate) id: NodeId,
    pub(crate) disk: MemDisk,
    cluster: ClusterId,
    /// It does not start until a recovery has ended.
    is_halted: bool,
    wall_offset_millis: Arc<AtomicI64>,
    life: Option<Life>,
    /// Those of its earlier lives: see [`txn::TxnClient::contradicted_commits`].
    contradicted_commits: u64,
    /// Those of its earlier lives too: see [`shard::raft::RaftStats::cross_partition_tasks`].
    cross_partition_tasks: u64,
    /// How often it has crashed while a Raft loop was waiting for a sync.
    crashes_in_syncs: u64,
}

/// What all nodes of a world share.
#[derive(Clone)]
pub(crate) struct Site {
    pub(crate) executor: Executor,
    pub(crate) network: Network,
    /// The nodes on which the cluster was born: voters of meta and of the first range.
    pub(crate) members: Vec<NodeId>,
    pub(crate) limits: Limits,
    pub(crate) scenario: Scenario,
    pub(crate) themes: Themes,
    pub(crate) backups: Arc<Place>,
    pub(crate) installed: Installed,
    /// Told when a life ends by itself: its disk failed.
    pub(crate) on_failure: Arc<dyn Fn(NodeId, Owner) + Send + Sync>,
}

impl Node {
    pub(crate) fn new(id: NodeId) -> Node {
        let disk = MemDisk::new();
        if Bug::LogNotSynced.is_planted() {
            disk.ignore_syncs();
        }
        Node {
            id,
            disk,
            wall_offset_millis: Arc::default(),
            life: None,
            cluster: FIRST_CLUSTER,
            is_halted: false,
            contradicted_commits: 0,
            cross_partition_tasks: 0,
            crashes_in_syncs: 0,
        }
    }

    /// The present life.
    pub fn life(&self) -> Option<&Life> {
        self.life.as_ref()
    }

    /// How often the record of a transaction has contradicted what a client of this node was told.
    pub(crate) fn contradicted_commits(&self) -> u64 {
        self.contradicted_commits
            + self.life().map_or(0, |life| life.node.client.contradicted_commits())
    }

    /// Ends the life; unsynced writes are lost, but for the first few of them.
    pub(crate) fn crash(&mut self, site: &Site) {
        let Some(life) = self.life.take() else { return };
        self.contradicted_commits += life.node.client.contradicted_commits();
        self.cross_partition_tasks += life.node.raft.stats().cross_partition_tasks;
        self.crashes_in_syncs += u64::from(life.node.raft.is_syncing());
        site.network.unplug(self.id);
        site.executor.kill(life.owner);
        let unsynced = self.disk.unsynced();

        // A disk may have written some data before it was told to sync.
        let survivors = site.executor.random(|rng| rng.random_range(0..=unsynced));
        self.disk.crash(survivors);
        site.executor.note(|| format!("{} crashes, keeps {survivors} of {unsynced}", self.id));
    }

    /// Ends the life, and loses all unsynced writes.
    pub(crate) fn lose_power(&mut self, site: &Site) {
        self.disk.crash(0);
        self.crash(site);
    }

    /// Its part of a run's tally.
    pub(crate) fn tally(&self) -> [((&'static str, &'static str), u64); 2] {
        let tasks = self.life().map_or(0, |life| life.node.raft.stats().cross_partition_tasks);
        [
            (("split or merge", "across partitions"), self.cross_partition_tasks + tasks),
            (("crash", "during a sync"), self.crashes_in_syncs),
        ]
    }

    /// Frees what the node has in memory. The world ends too.
    pub(crate) fn end(&mut self, site: &Site) {
        site.network.unplug(self.id);
        self.life = None;
    }

    /// The next write that has to be durable fails, and the process with it.
    pub(crate) fn fail_next_sync(&self) {
        // Only the crash of a running process makes the disk well again.
        if self.life().is_some() {
            self.disk.fail_next_sync();
        }
    }

    /// The wall clock jumps.
    pub(crate) fn jump_clock(&self, millis: i64) {
        self.wall_offset_millis.fetch_add(millis, Ordering::Relaxed);
    }

    /// Starts a new life from what is on the disk.
    pub(crate) fn start(&mut self, site: &Site) {
        if self.is_halted {
            return;
        }
        let owner = site.executor.new_owner();

        let clock = self.new_clock(site, owner);
        let bells = Bells::new(
            site.executor.random(|rng| rng.random_range(site.limits.partitions.clone())),
        );
        let env = NodeEnv {
            config: self.config(site),
            clock: clock.clone(),
            // The disk outlives the process, and the engine finds what earlier lives have synced.
            disk: Engine::in_memory(self.disk.clone()),
            temp: Arc::new(MemorySpace::default()),
            serves_sql: site.scenario.has_sql(),
            notify: bells.callbacks(),
            supervisor: Supervisor::new(clock.clone(), PanicPolicy::Propagate),
        };

        let host = Arc::new(SimHost { id: self.id, site: site.clone() });
        let (node, workers) =
            node::Node::assemble(host, env).expect("the node starts from what it has written");
        if let Some(engine) = &node.engine {
            engine.set_stores(site.backups.clone());
        }

        // From here on other nodes reach it.
        site.network.plug(self.id, Endpoint { owner, node: node.clone() });
        let life = Life { owner, node, is_ready: Arc::default(), brakes: Arc::default() };
        bells.spawn(site, &life, workers);
        site.executor.spawn(owner, Box::pin(life.clone().start(site.themes)));
        self.life = Some(life);
    }

    fn config(&self, site: &Site) -> NodeConfig {
        let id = self.id;
        let descriptor = NodeDescriptor {
            node: id,
            instance: u128::from(id.0),
            rpc_addr: format!("{id}:1"),
            is_shard: !site.themes.has(Theme::Colocation) || id != colocation::GATEWAY,
            is_meta: site.themes.has(Theme::Placement)
                || site.themes.has(Theme::Recovery)
                || site.members.contains(&id),
            is_proxy: true,
            ..NodeDescriptor::default()
        };

        NodeConfig {
            descriptor,
            founders: if self.cluster == FIRST_CLUSTER { site.members.clone() } else { Vec::new() },
            is_reader: site.themes.has(Theme::LastingFault) && !site.members.contains(&id),
            region: crate::regions::of(site.themes, id),
            zone: if site.themes.has(Theme::Colocation) || site.themes.has(Theme::Regions) {
                id.to_string()
            } else {
                placement::zone(id)
            },
            intervals: intervals(site.themes),
            txn: site.limits.txn(),
            store: match site.themes.first_of(&[Theme::Spills]) {
                Theme::Spills => {
                    shard::StoreConfig { intents_counted_max: 2, ..site.limits.store() }
                }
                _ => site.limits.store(),
            },
            raft: site.limits.raft(id, site.executor.random(|rng| rng.random())),
            meta: MetaConfig {
                gc_retention: site.limits.gc_retention,
                version_if_new: site.installed.lock()[&id].min,
                ..MetaConfig::new(self.cluster)
            },
        }
    }

    fn new_clock(&self, site: &Site, owner: Owner) -> Arc<dyn Clock> {
        // Each process has a monotonic time of its own, which says nothing to others.
        let mono_start = site.executor.random(|rng| rng.random_range(0..1u64 << 50));
        site.executor.note(|| format!("{} starts", self.id));

        Arc::new(SimClock::new(
            site.executor.clone(),
            owner,
            mono_start,
            self.wall_offset_millis.clone(),
        ))
    }
}

/// Loops that a theme is not about run seldom, which keeps seeds cheap.
fn intervals(themes: Themes) -> Intervals {
    let (usual, seldom) = (Intervals::default(), Duration::from_secs(10));
    if themes.has(Theme::LastingFault) {
        return Intervals { placement: Some(Duration::from_secs(1)), ..usual };
    }

    Intervals {
        first_heartbeats: Duration::from_millis(500),
        roster: if themes.has(Theme::Upgrade) || themes.places() { usual.roster } else { seldom },
        gc: (Duration::from_secs(3), Duration::from_secs(3)),
        idle_jobs: if themes.has_jobs() { usual.idle_jobs } else { seldom },
        placement: themes.places().then_some(placement::ROUND),
        colocation: usual.colocation.filter(|_| themes.places()),
        node_events: usual.node_events,
        upgrade_delay: None,
        has_probes: themes.has(Theme::Detours),
        scrub: None,
        sweeps: None,
        // Where replicas do not move, only short logs lead to snapshots.
        log_retention: usual.log_retention.filter(|_| themes.places()),
    }
}
