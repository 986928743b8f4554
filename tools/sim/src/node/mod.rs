//! One node: its disk outlives it, everything else is built anew in every life.

mod life;

pub use life::Life;

use crate::bell::Bell;
use crate::clock::SimClock;
use crate::executor::{Executor, Owner};
use crate::limits::Limits;
use crate::network::{Endpoint, Network};
use crate::placement;
use crate::plugs::{FromTxn, NoTempSpace, SimBroadcast, SimOutbox, SimTransport};
use crate::scenario::{Scenario, Theme};
use crate::workload::statements::backups::Place;
use base::zoo::Bug;
use base::{Clock, ClusterId, NodeId, RangeDescriptor, RangeId, Version};
use executor::pushdown::FragmentHost;
use life::{beat, collect, drive};
use meta::{MetaConfig, MetaMachine, MetaService};
use rand::Rng;
use shard::raft::{Applier, RaftHandle, RaftLoop, RaftNotify};
use shard::{Store, StoreEnv};
use std::sync::atomic::{AtomicI64, AtomicU8, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use storage::{Engine, MemDisk};
use txn::{TxnClient, TxnEnv};

/// How long a round of the Raft loop usually takes, at most.
const RAFT_TIME: Duration = Duration::from_micros(400);

/// A node, alive or not.
pub struct Node {
    pub(crate) id: NodeId,
    disk: MemDisk,
    wall_offset_millis: Arc<AtomicI64>,
    life: Option<Life>,
    /// Those of its earlier lives: see [`TxnClient::contradicted_commits`].
    contradicted_commits: u64,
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
    pub(crate) theme: Theme,
    pub(crate) backups: Arc<Place>,
    /// Told when a life ends by itself: its disk failed.
    pub(crate) on_failure: Arc<dyn Fn(NodeId, Owner) + Send + Sync>,
}

impl Node {
    pub(crate) fn new(id: NodeId) -> Node {
        let disk = MemDisk::new();
        if Bug::LogNotSynced.is_planted() {
            disk.ignore_syncs();
        }
        Node { id, disk, wall_offset_millis: Arc::default(), life: None, contradicted_commits: 0 }
    }

    /// The present life.
    pub fn life(&self) -> Option<&Life> {
        self.life.as_ref()
    }

    /// How often the record of a transaction has contradicted what a client of this node was told.
    pub(crate) fn contradicted_commits(&self) -> u64 {
        self.contradicted_commits + self.life().map_or(0, |life| life.client.contradicted_commits())
    }

    /// Ends the life; unsynced writes are lost, but for the first few of them.
    pub(crate) fn crash(&mut self, site: &Site) {
        let Some(life) = self.life.take() else { return };
        self.contradicted_commits += life.client.contradicted_commits();
        site.network.unplug(self.id);
        site.executor.kill(life.owner);
        let unsynced = self.disk.unsynced();

        // A disk may have written some data before it was told to sync.
        let survivors = site.executor.random(|rng| rng.random_range(0..=unsynced));
        self.disk.crash(survivors);
        site.executor.note(|| format!("{} crashes, keeps {survivors} of {unsynced}", self.id));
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
        let owner = site.executor.new_owner();

        let clock = self.new_clock(site, owner);
        let transport = self.new_transport(site);
        let client = new_client(site, transport.clone(), clock.clone());

        // The disk outlives the process, and the engine finds what earlier lives have synced.
        let engine = Engine::in_memory(self.disk.clone());
        let store = Store::new(StoreEnv {
            engine: engine.clone(),
            node: self.id,
            clock: clock.clone(),
            oracle: Arc::new(FromTxn(client.clone())),
            peers: transport.clone(),
            router: Arc::new(FromTxn(client.clone())),
            coordinator: Arc::new(FromTxn(client.clone())),
            pushdown: Arc::new(FragmentHost),
            config: match site.theme {
                Theme::Spills => {
                    shard::StoreConfig { intents_counted_max: 2, ..site.limits.store() }
                }
                _ => site.limits.store(),
            },
        });

        let (raft_bell, apply_bell) = (Bell::default(), Bell::default());
        let opened = shard::raft::open(
            engine.clone(),
            store.clone(),
            clock.now(),
            site.limits.raft(self.id, site.executor.random(|rng| rng.random())),
            Arc::new(SimOutbox { node: self.id, network: site.network.clone() }),
            notify(&raft_bell, &apply_bell),
        );
        let (raft, raft_loop, applier) = opened.expect("the node starts from what it has written");

        let meta = self.start_meta(site, &raft, clock.clone());

        raft.bootstrap(RangeDescriptor::first(&site.members));
        // Set once: both were made just now.
        let _ = transport.store.set(Arc::downgrade(&store));
        let _ = transport.meta.set(meta.clone());

        if site.theme == Theme::Placement {
            site.executor.spawn(owner, placement::balance(meta.clone(), client.clone()));
        }

        if site.theme == Theme::Jobs {
            site.executor.spawn(owner, Box::pin(meta.clone().keep_clock_samples()));
        }

        // From here on other nodes reach it.
        let sql = site.scenario.has_sql().then(|| self.new_sql_engine(site, &client));
        let catalog = sql.as_ref().map(|sql| sql.catalog().clone());
        site.network.plug(self.id, Endpoint { owner, store: store.clone(), meta, raft, catalog });
        let (is_open, number) = (Arc::default(), Arc::default());
        let life = Life {
            owner,
            client,
            engine,
            store,
            sql,
            is_open,
            number,
            active: transport.active.clone(),
        };
        self.spawn_loops(site, &life, raft_loop, applier, (raft_bell, apply_bell), clock);
        self.life = Some(life);
    }

    fn new_sql_engine(&self, site: &Site, client: &TxnClient) -> Arc<sql::Engine> {
        sql::Engine::new(sql::EngineEnv {
            client: client.clone(),
            clock: client.clock().clone(),
            node: self.id,
            broadcast: Arc::new(SimBroadcast { node: self.id, network: site.network.clone() }),
            temp: Arc::new(NoTempSpace),
        })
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

    fn new_transport(&self, site: &Site) -> Arc<SimTransport> {
        Arc::new(SimTransport {
            node: self.id,
            members: match site.theme {
                Theme::Placement => (1..=placement::NODES).map(NodeId).collect(),
                _ => site.members.clone(),
            },
            active: Arc::new(AtomicU8::new(match site.theme {
                Theme::Upgrade => Version::FIRST.0,
                _ => Version::LATEST.0,
            })),
            network: site.network.clone(),
            // The store and the meta service need the transport themselves, so they come later.
            store: OnceLock::new(),
            meta: OnceLock::new(),
        })
    }

    fn start_meta(
        &self,
        site: &Site,
        raft: &RaftHandle,
        clock: Arc<dyn Clock>,
    ) -> Arc<MetaService> {
        let meta_group = RangeDescriptor::bootstrap(RangeId::META, &site.members);
        let machine = MetaMachine::new();
        let view = machine.view();
        let group = raft.add_state_machine(RangeId::META, meta_group, Box::new(machine));
        let meta_config = MetaConfig {
            gc_retention: site.limits.gc_retention,
            // The first leader of meta gives its own proposal to the cluster as its id.
            ..MetaConfig::new(ClusterId(u128::from(self.id.0)))
        };
        MetaService::new(group, view, clock, meta_config)
    }

    fn spawn_loops(
        &self,
        site: &Site,
        life: &Life,
        mut raft_loop: RaftLoop,
        mut applier: Applier,
        bells: (Bell, Bell),
        clock: Arc<dyn Clock>,
    ) {
        let spawn = |task: base::BoxFuture<'static, ()>| site.executor.spawn(life.owner, task);

        // As in the server, Raft goes on while commands are applied.
        let poll = move |now| {
            let poll = raft_loop.poll(|| now).map_err(|error| error.to_string())?;
            Ok((poll.did_work, poll.next_wake))
        };
        spawn(Box::pin(drive(
            self.id,
            life.owner,
            site.clone(),
            clock.clone(),
            bells.0,
            RAFT_TIME,
            poll,
        )));

        applier.delay_notifications();
        let poll = move |now| {
            let did_work = applier.poll(now).map_err(|error| error.to_string())?;
            Ok((did_work, applier.next_wake()))
        };
        spawn(Box::pin(drive(
            self.id,
            life.owner,
            site.clone(),
            clock,
            bells.1,
            site.limits.apply_time,
            poll,
        )));

        spawn(Box::pin(beat(self.id, life.clone(), site.clone())));
        spawn(Box::pin(collect(life.clone(), self.id, site.executor.clone())));
    }
}

fn new_client(site: &Site, transport: Arc<SimTransport>, clock: Arc<dyn Clock>) -> TxnClient {
    TxnClient::new(TxnEnv {
        transport,
        clock,
        pushdown: Arc::new(FragmentHost),
        config: site.limits.txn(),
    })
}

fn notify(raft: &Bell, apply: &Bell) -> RaftNotify {
    let (raft, apply) = (raft.clone(), apply.clone());
    RaftNotify {
        raft: Arc::new(move || raft.ring()),
        apply: Arc::new(move || apply.ring()),
        background: Arc::new(|job| job()),
    }
}
