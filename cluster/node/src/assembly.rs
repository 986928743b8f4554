//! Creates the services of a node and connects them with each other.

use crate::broadcast::Broadcast;
use crate::delay_watch::Pace;
use crate::delegation::OtherNodes;
use crate::gc::GcWatermark;
use crate::heartbeat::MetaContact;
use crate::index_builds::SortingNodes;
use crate::joins::JoinPeers;
use crate::links::Links;
use crate::monitor::AllNodes;
use crate::plugs::FromTxn;
use crate::table_cache::ControlPeers;
use crate::transport::{Local, NodeTransport};
use crate::{Host, Intervals, NodeConfig, Supervisor};
use base::placement::REPLICATION_FACTOR;
use base::{Clock, ClusterId, NodeDescriptor, NodeId, RangeDescriptor, RangeId, Transport};
use executor::parallel::Worker;
use executor::pushdown::FragmentHost;
use executor::spill::TempSpace;
use meta::{MetaConfig, MetaMachine, MetaService};
use parking_lot::Mutex;
use shard::raft::{RaftError, RaftHandle, RaftNotify, RaftWorkers};
use shard::{Store, StoreEnv};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64};
use txn::{TxnClient, TxnEnv};

/// What a node is made of, besides its host.
pub struct NodeEnv {
    pub config: NodeConfig,
    pub clock: Arc<dyn Clock>,
    pub disk: storage::Engine,
    /// Where statements and their tasks spill.
    pub temp: Arc<dyn TempSpace>,
    pub serves_sql: bool,
    /// Wakes whatever polls the workers of replication; one for each partition.
    pub notify: Vec<RaftNotify>,
    pub supervisor: Arc<Supervisor>,
}

/// One start of a node.
pub struct Node {
    pub id: NodeId,
    pub clock: Arc<dyn Clock>,
    pub disk: storage::Engine,
    /// The client for meta and the ranges of the whole cluster.
    pub client: TxnClient,
    /// The ranges that this node holds.
    pub store: Arc<Store>,
    pub raft: RaftHandle,
    /// With the role meta. The node may be no member of the group yet.
    pub meta: Option<Arc<MetaService>>,
    /// If the node serves SQL.
    pub engine: Option<Arc<sql::Engine>>,
    /// Runs the tasks of parallel joins.
    pub joins: Arc<Worker>,
    pub sorts: Arc<ddl::SortService>,
    /// The wall time at which the scrub has last ended a pass; 0 for never.
    pub scrubbed_millis: AtomicU64,
    pub supervisor: Arc<Supervisor>,

    /// They run the transactions that other nodes delegate.
    pub(crate) shadows: sql::Shadows,
    pub(crate) host: Arc<dyn Host>,
    pub(crate) transport: Arc<dyn Transport>,
    pub(crate) local: Arc<Local>,
    pub(crate) cluster: ClusterId,
    pub(crate) descriptor: NodeDescriptor,
    pub(crate) region: String,
    pub(crate) zone: String,
    pub(crate) distances: crate::distances::Distances,
    pub(crate) is_reader: bool,
    /// How much a repair rewrites or fetches at once. Like a part of a snapshot, it has to fit into a message.
    pub(crate) patch_bytes: usize,
    pub(crate) links: Arc<Links>,
    pub(crate) delegates: Arc<OtherNodes>,
    pub(crate) intervals: Intervals,
    pub(crate) watermark: GcWatermark,
    pub(crate) meta_contact: MetaContact,
    /// The number of this start.
    pub(crate) life: AtomicU64,
    pub(crate) pace: Mutex<Pace>,
    /// Meta's last answer has named no other node.
    pub(crate) is_alone: AtomicBool,
    /// The other live nodes when a view last asked meta. Sessions can thus be seen and ended without a majority.
    pub(crate) others: Mutex<Vec<NodeId>>,
    pub(crate) sample_copies: Mutex<crate::sample_copies::SampleCopies>,
}

impl Node {
    /// Opens the node's replicas and creates its services. The host has to poll the workers, and to pass
    /// requests in, before it calls [`Node::register`]: meta may need this very node for its majority.
    pub fn assemble<H: Host>(
        host: Arc<H>,
        env: NodeEnv,
    ) -> Result<(Arc<Node>, RaftWorkers), RaftError> {
        let (node, local) = (env.config.descriptor.node, Arc::new(Local::new()));
        let links = Arc::new(Links::new(host.clone()));
        let transport = Arc::new(NodeTransport {
            node,
            host: host.clone(),
            local: local.clone(),
            batcher: Arc::default(),
            links: links.clone(),
        });
        connect(host, transport, local, links, env)
    }
}

fn connect(
    host: Arc<dyn Host>,
    transport: Arc<dyn Transport>,
    local: Arc<Local>,
    links: Arc<Links>,
    env: NodeEnv,
) -> Result<(Arc<Node>, RaftWorkers), RaftError> {
    let NodeEnv { config, clock, disk, temp, serves_sql, notify, supervisor } = env;
    let (id, cluster) = (config.descriptor.node, config.meta.cluster_if_new);

    // `types` checks the values of domains, but cannot evaluate the expression of a CHECK.
    types::set_domain_checker(binder::check_domain_value);

    let sender = host.intercept(transport.clone());
    let client = TxnClient::new(TxnEnv {
        transport: sender.clone(),
        clock: clock.clone(),
        pushdown: Arc::new(FragmentHost),
        config: config.txn,
    });
    client.set_lease_peers(Box::new(ControlPeers(host.clone())));

    let plugs = Arc::new(FromTxn(client.clone()));
    let store = Store::new(StoreEnv {
        engine: disk.clone(),
        node: id,
        clock: clock.clone(),
        oracle: plugs.clone(),
        peers: sender.clone(),
        router: plugs.clone(),
        coordinator: plugs,
        pushdown: Arc::new(FragmentHost),
        config: config.store,
    });
    local.store.get_or_init(|| store.clone());

    let patch_bytes = 4 * config.raft.snapshot_chunk_bytes;
    let (raft, workers) = shard::raft::open(
        disk.clone(),
        store.clone(),
        clock.now(),
        config.raft,
        host.clone(),
        notify,
    )?;
    if config.descriptor.is_meta {
        let meta = MetaConfig { has_region: !config.region.is_empty(), ..config.meta };
        local.meta.get_or_init(|| meta_service(&raft, &config.founders, clock.clone(), meta));
    }

    // Does nothing if the range exists already, as after every restart.
    let voters = &config.founders[..config.founders.len().min(REPLICATION_FACTOR.default as usize)];
    if voters.contains(&id) {
        raft.bootstrap(RangeDescriptor::first(voters));
    }

    let joins = Worker::new(client.clone(), temp.clone(), Box::new(JoinPeers(host.clone())));
    let node = Arc::new(Node {
        id,
        sorts: ddl::SortService::new(client.clone(), temp.clone()),
        meta: local.meta.get().cloned(),
        engine: serves_sql.then(|| sql_engine(&links, &client, temp, joins.clone())),
        joins,
        patch_bytes,
        clock,
        disk,
        client,
        store,
        raft,
        supervisor,
        delegates: Arc::new(OtherNodes::new(host.clone(), links.clone())),
        host,
        links,
        transport,
        local,
        cluster,
        descriptor: config.descriptor,
        region: config.region,
        zone: config.zone,
        distances: Default::default(),
        is_reader: config.is_reader,
        intervals: config.intervals,
        watermark: GcWatermark::default(),
        meta_contact: MetaContact::default(),
        life: AtomicU64::new(0),
        pace: Mutex::default(),
        is_alone: AtomicBool::new(false),
        others: Mutex::default(),
        sample_copies: Mutex::default(),
        scrubbed_millis: AtomicU64::new(0),
        shadows: sql::Shadows::default(),
    });
    node.retain_logs_from_the_start();
    if let Some(engine) = &node.engine {
        connect_engine(engine, &node);
    }
    Ok((node, workers))
}

/// Gives the SQL engine the services that come into being with the node.
fn connect_engine(engine: &Arc<sql::Engine>, node: &Arc<Node>) {
    engine.delegation.set_delegates(node.delegates.clone());
    engine.sort_peers.get_or_init(|| Arc::new(SortingNodes(node.host.clone())));
    ddl::register_jobs(engine);
    engine.set_nodes(Arc::new(AllNodes(Arc::downgrade(node))));

    let catalog = Arc::downgrade(engine.catalog());
    node.client
        .set_rules(Box::new(move |storage| catalog.upgrade()?.current().rule_of_storage(storage)));

    let store = node.store.clone();
    engine.cleanup_pause.get_or_init(|| {
        Box::new(move |begun, is_remote| {
            let store = store.clone();
            Box::pin(async move { store.pause_cleanup(begun, is_remote).await })
        })
    });
}

fn meta_service(
    raft: &RaftHandle,
    founders: &[NodeId],
    clock: Arc<dyn Clock>,
    config: MetaConfig,
) -> Arc<MetaService> {
    let descriptor = RangeDescriptor::bootstrap(RangeId::META, founders);
    let machine = MetaMachine::new();
    let view = machine.view();
    let group = raft.add_state_machine(RangeId::META, descriptor, Box::new(machine));

    // Nodes that join later get ids above those of the founders.
    let first_nodes = founders.iter().map(|node| node.0).max().unwrap_or(0);
    MetaService::new(group, view, clock, MetaConfig { first_nodes, ..config })
}

fn sql_engine(
    links: &Arc<Links>,
    client: &TxnClient,
    temp: Arc<dyn TempSpace>,
    joins: Arc<Worker>,
) -> Arc<sql::Engine> {
    sql::Engine::new(sql::EngineEnv {
        ddl: &ddl::Runner,
        system_views: &system_views::Provider,
        client: client.clone(),
        clock: client.clock().clone(),
        node: client.node(),
        broadcast: Arc::new(Broadcast::new(links.clone(), client.clone())),
        temp,
        joins,
    })
}
