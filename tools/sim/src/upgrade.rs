//! A rolling upgrade from the previous release: an operator exchanges the nodes' programs, back and forth.
//!
//! * No form of a later version is sent while a node could still go back.
//! * Until the operator asks for the upgrade, every node can go back.
//! * Once all nodes have the new program and it was asked for, the new version becomes active.

use crate::clients::Clients;
use crate::model::Fate;
use crate::theme::{Theme, Themes};
use base::meta_api::MetaRequest;
use base::{NodeDescriptor, NodeId, Version, Versions};
use meta::Roster;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

const OLD: Version = Version::FLOOR;
const NEW: Version = Version::LATEST;

/// A node that has joined and was never seen again. It must not hold up the upgrade.
const LOST: NodeId = NodeId(9);

/// Longest pause between two steps of the operator.
const ROUND: Duration = Duration::from_secs(1);
/// Time between two looks of the operator.
const LOOK: Duration = Duration::from_millis(100);

/// For each node the format of its directory, and the version of its program.
pub(crate) type Installed = Arc<Mutex<BTreeMap<NodeId, Versions>>>;

/// Those with which a cluster of so many nodes is born.
pub(crate) fn first_programs(count: u64, themes: Themes) -> Installed {
    let version = if themes.has(Theme::Upgrade) { OLD } else { NEW };
    let versions = Versions { min: version, max: version };
    Arc::new(Mutex::new((1..=count).map(|id| (NodeId(id), versions)).collect()))
}

/// Who upgrades the cluster.
#[derive(Clone)]
pub(crate) struct Operator {
    clients: Clients,
    installed: Installed,
    has_asked: Arc<AtomicBool>,
}

impl Operator {
    /// Waits until meta knows that all nodes have the old program.
    pub(crate) async fn arrive(clients: Clients) -> Operator {
        let (ids, world) = (clients.cluster.ids(), clients.cluster.executor.clone());
        let installed = clients.cluster.installed();
        let operator = Operator { installed, clients, has_asked: Arc::default() };

        let node = NodeDescriptor { node: LOST, instance: 9, ..NodeDescriptor::default() };
        let is_known = |roster: Roster| {
            roster.members.iter().filter(|member| member.standing.is_some()).count() == ids.len()
        };
        while !(operator.ask(MetaRequest::Join { node: node.clone(), cluster: None }).await
            && operator.roster().await.is_some_and(is_known))
        {
            world.sleep(LOOK).await;
        }
        operator
    }

    /// Works at random until then.
    pub(crate) async fn tinker(self, end: u64) {
        let (cluster, world) = (&self.clients.cluster, &self.clients.cluster.executor);
        while world.now() < end {
            world.sleep(world.between(Duration::ZERO, ROUND)).await;
            self.check_gates();
            let ids = cluster.ids();
            let old = ids.iter().find(|id| self.installed.lock()[id].max == OLD);
            match (world.pick(&[0, 1, 2, 2, 2, 2]), old) {
                (0, _) => self.install(world.pick(&ids), OLD).await,
                (1, _) => drop(self.remove().await),
                (_, Some(id)) => self.install(*id, NEW).await,
                (_, None) => drop(self.upgrade().await),
            }
        }
    }

    /// The network notices a form that is sent too early, but a workload may reach none of the few gates.
    fn check_gates(&self) {
        let cluster = &self.clients.cluster;
        let agreed = self.installed.lock().values().map(|versions| versions.min).min();
        for life in cluster.ids().into_iter().filter_map(|id| cluster.life(id)) {
            let active = life.node.client.active_version();
            if Some(active) > agreed {
                self.clients
                    .violation(format!("version {active} is in use while a node can go back"));
            }
        }
    }

    /// Completes the upgrade in a calm cluster.
    pub(crate) async fn complete(self) {
        let (cluster, world) = (&self.clients.cluster, &self.clients.cluster.executor);
        for id in cluster.ids() {
            self.install(id, NEW).await;
        }
        while !(self.upgrade().await && self.remove().await) {
            world.sleep(LOOK).await;
        }

        let is_gone = |roster: Roster| roster.members.len() == cluster.ids().len();
        while !self.roster().await.is_some_and(is_gone) {
            world.sleep(LOOK).await;
        }
        self.clients.model.count("upgrade", Fate::Done);
    }

    /// Restarts a node with another program, unless its directory refuses that.
    async fn install(&self, id: NodeId, program: Version) {
        let (cluster, world) = (&self.clients.cluster, &self.clients.cluster.executor);
        let Versions { min, max } = self.installed.lock()[&id];
        if program < min && !self.has_asked.load(Ordering::Relaxed) {
            self.clients.violation(format!("{id} cannot go back, and nobody has asked for that"));
        }
        if program < min || program == max {
            return;
        }

        world.note(|| format!("{id} gets the program of version {program}"));
        cluster.crash(id);
        self.installed.lock().insert(id, Versions { min, max: program });
        world.sleep(world.between(Duration::ZERO, ROUND)).await;
        cluster.restart(id);
    }

    /// `sharddb cluster upgrade`. True if the new version is active.
    async fn upgrade(&self) -> bool {
        let Some(roster) = self.roster().await else { return false };
        if let Some(request) = roster.upgrade() {
            self.has_asked.store(true, Ordering::Relaxed);
            self.ask(request).await;
        }
        roster.active == NEW
    }

    /// True if the lost node was removed.
    async fn remove(&self) -> bool {
        self.ask(MetaRequest::RemoveNode { node: LOST }).await
    }

    async fn ask(&self, request: MetaRequest) -> bool {
        let run = self
            .clients
            .through_some_node(|client| Box::pin(async move { client.meta(request).await }));
        matches!(run.await, Some(Ok(_)))
    }

    async fn roster(&self) -> Option<Roster> {
        let run = self.clients.through_some_node(|client| {
            Box::pin(async move { Roster::read(|request| client.meta(request)).await })
        });
        run.await?.ok()
    }
}
