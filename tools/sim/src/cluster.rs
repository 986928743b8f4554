//! The cluster: nodes, network and what can be done to them.

use crate::executor::Executor;
use crate::limits::Limits;
use crate::network::{Network, Weather};
use crate::node::{Life, Node, Site};
use crate::scenario::Scenario;
use crate::theme::Themes;
use crate::upgrade::{self, Installed};
use base::NodeId;
use node::recovery::{Outcome, Request, Response};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// All nodes. Clones are the same cluster.
#[derive(Clone)]
pub struct Cluster {
    /// The world it lives in.
    pub executor: Executor,
    /// What connects its nodes.
    pub network: Network,
    site: Site,
    nodes: Arc<Mutex<BTreeMap<NodeId, Node>>>,
}

impl Cluster {
    /// A cluster of so many nodes, all of them started; it is born on the first `founders`.
    pub fn start(
        executor: &Executor,
        (count, founders): (u64, u64),
        limits: Limits,
        (scenario, themes): (Scenario, Themes),
    ) -> Cluster {
        let members: Vec<NodeId> = (1..=founders).map(NodeId).collect();
        let installed = upgrade::first_programs(count, themes);
        let network = Network::new(executor.clone(), limits.frame_bytes_max(), installed.clone());
        let nodes: Arc<Mutex<BTreeMap<NodeId, Node>>> = Arc::default();
        // Weak, because tasks of the nodes hold the function that uses it.
        let failed = Arc::downgrade(&nodes);
        let mut site = Site {
            executor: executor.clone(),
            network: network.clone(),
            members,
            limits,
            scenario,
            themes,
            backups: Arc::default(),
            installed,
            on_failure: Arc::new(|_, _| {}),
        };

        let world = site.clone();
        site.on_failure = Arc::new(move |id, owner| {
            let (failed, world) = (failed.clone(), world.clone());
            let executor = world.executor.clone();
            // Not from within the task that has failed.
            executor.after(Duration::ZERO, move || {
                let Some(nodes) = failed.upgrade() else { return };
                if let Some(node) = nodes.lock().get_mut(&id)
                    // A node that has been restarted since must not pay for its earlier life.
                    && node.life().is_some_and(|life| life.owner == owner)
                {
                    node.crash(&world);
                }
            });
        });

        let cluster = Cluster { executor: executor.clone(), network, site, nodes };
        for id in (1..=count).map(NodeId) {
            cluster.nodes.lock().insert(id, Node::new(id));
            cluster.restart(id);
        }
        cluster
    }

    /// What its clients do.
    pub fn scenario(&self) -> Scenario {
        self.site.scenario
    }

    /// What happens to it besides faults.
    pub fn themes(&self) -> Themes {
        self.site.themes
    }

    /// How often the record of a transaction has contradicted what a client was told.
    pub(crate) fn contradicted_commits(&self) -> u64 {
        self.nodes.lock().values().map(Node::contradicted_commits).sum()
    }

    pub(crate) fn installed(&self) -> Installed {
        self.site.installed.clone()
    }

    /// Where its backups go.
    pub(crate) fn backup_store(&self) -> Arc<dyn backup::Store> {
        backup::Stores::open(&*self.site.backups, "").expect("any URL leads there")
    }

    /// All node ids.
    pub fn ids(&self) -> Vec<NodeId> {
        self.nodes.lock().keys().copied().collect()
    }

    /// The present life of a node.
    pub fn life(&self, id: NodeId) -> Option<Life> {
        self.nodes.lock().get(&id).and_then(|node| node.life().cloned())
    }

    /// Nodes that are up.
    pub fn alive(&self) -> Vec<NodeId> {
        let nodes = self.nodes.lock();
        nodes.values().filter(|node| node.life().is_some()).map(|node| node.id).collect()
    }

    /// Nodes that are up and not paused.
    pub fn answering(&self) -> Vec<NodeId> {
        self.alive().into_iter().filter(|id| !self.network.is_paused(*id)).collect()
    }

    /// Kills a node.
    pub fn crash(&self, id: NodeId) {
        if let Some(node) = self.nodes.lock().get_mut(&id) {
            node.crash(&self.site);
        }
    }

    /// Kills a node, whose disk keeps only what was synced.
    pub(crate) fn lose_power(&self, id: NodeId) {
        if let Some(node) = self.nodes.lock().get_mut(&id) {
            node.lose_power(&self.site);
        }
    }

    /// Adds what has happened to the nodes to a run's tally.
    pub(crate) fn add_to(&self, tally: &mut BTreeMap<(&'static str, &'static str), u64>) {
        for (what, count) in self.nodes.lock().values().flat_map(Node::tally) {
            *tally.entry(what).or_default() += count;
        }
    }

    /// Kills a node for good.
    pub(crate) fn lose(&self, id: NodeId) {
        self.crash(id);
        self.nodes.lock().remove(&id);
    }

    pub(crate) fn serve_recovery(&self, id: NodeId, request: Request) -> Outcome<Response> {
        self.nodes.lock().get_mut(&id).expect("a survivor").serve_recovery(&self.site, request)
    }

    /// Leaves a node only the reserve of its disk, or frees the space again.
    pub(crate) fn set_disk_full(&self, id: NodeId, is_full: bool) {
        if let Some(node) = self.nodes.lock().get(&id) {
            node.disk.set_in_reserve(is_full);
        }
    }

    /// Adds this time to each sync of a running node.
    pub(crate) fn slow_syncs(&self, id: NodeId, millis: u64) {
        if let Some(life) = self.life(id) {
            life.brakes.sync_millis.store(millis / 2, std::sync::atomic::Ordering::Relaxed);
        }
    }

    /// A running node goes on logging entries, but applies none.
    pub(crate) fn stop_appliers(&self, id: NodeId, are_stopped: bool) {
        if let Some(life) = self.life(id) {
            let partitions = if are_stopped { u64::MAX } else { 0 };
            life.brakes.stopped_appliers.store(partitions, std::sync::atomic::Ordering::Relaxed);
        }
    }

    /// Ends the world and frees its memory, which its parts would keep for each other.
    pub fn end(&self) {
        self.nodes.lock().values_mut().for_each(|node| node.end(&self.site));
        self.executor.end();
    }

    /// Starts a node that is down.
    pub fn restart(&self, id: NodeId) {
        if let Some(node) = self.nodes.lock().get_mut(&id)
            && node.life().is_none()
        {
            node.start(&self.site);
        }
    }

    /// Stops a node's process where it is; it is not dead, but answers nothing.
    pub fn pause(&self, id: NodeId) {
        if let Some(life) = self.life(id) {
            // The other nodes can still send. Their messages wait in the sockets of the process.
            self.network.pause(id, true);
            self.executor.pause(life.owner);
        }
    }

    /// Lets a node's process go on.
    pub fn resume(&self, id: NodeId) {
        if let Some(life) = self.life(id) {
            self.network.pause(id, false);
            self.executor.resume(life.owner);
        }
    }

    /// Makes a node's next sync fail, which ends it.
    pub fn fail_next_sync(&self, id: NodeId) {
        if let Some(node) = self.nodes.lock().get(&id) {
            node.fail_next_sync();
        }
    }

    /// Moves a node's wall clock.
    pub fn jump_clock(&self, id: NodeId, millis: i64) {
        if let Some(node) = self.nodes.lock().get(&id) {
            node.jump_clock(millis);
        }
    }

    /// Everything is well again.
    pub fn heal(&self) {
        self.network.heal();
        self.network.set_weather(Weather::CALM);
        for id in self.ids() {
            // Each call does nothing where it is not needed.
            self.resume(id);
            self.restart(id);
        }
    }
}
