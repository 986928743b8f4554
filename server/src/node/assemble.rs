//! Creates the services of a node, connects them with each other, and starts them.

use super::broadcast::Broadcast;
use super::control::Identity;
use super::failpoint::{FailingTransport, Failpoint};
use super::gc::{self, GcWatermark};
use super::handler::Services;
use super::heartbeat::HeartbeatSender;
use super::monitor::{AllNodes, Monitor};
use super::peers::Peers;
use super::replication::{self, Replication};
use super::roster::RosterKeeper;
use super::statistics;
use super::transport::NodeTransport;
use super::{Foundation, Node, RETRY, plugs};
use crate::cli::Role;
use crate::exit::Failure;
use crate::remote;
use crate::stores::NodeStores;
use crate::subscription::Subscriber;
use crate::time_slices::in_time_slices;
use base::{NodeId, Transport};
use executor::pushdown::FragmentHost;
use rpc::{Pool, RpcConfig};
use shard::Store;
use sql::Engine as SqlEngine;
use std::collections::BTreeMap;
use std::io::Read;
use std::sync::Arc;
use std::time::Duration;
use txn::{TxnClient, TxnConfig, TxnEnv};

impl Foundation {
    /// Creates and starts all services. Returns when SQL statements can run.
    pub(super) async fn assemble(self, identity: Identity) -> Result<Node, Failure> {
        let id = identity.node;
        let peers = Arc::new(self.peers(&identity).await?);
        self.admission.set_peers(peers.clone());

        // `types` checks the values of domains, but only `query` can evaluate the expression of a
        // CHECK.
        types::set_domain_checker(binder::check_domain_value);

        // All services send through the transport, and it needs the local ones in turn: so it is
        // created first, and they are added to it afterwards.
        let (access, metrics) = (self.access.clone(), self.metrics.clone());
        let transport = Arc::new(NodeTransport::new(id, peers.clone(), access, metrics));
        let client = self.coordinator(&transport);
        let store = self.store(id, &client, &transport);
        transport.set_store(store.clone());

        let replication = self.replication(&store, &peers, &identity)?;
        if let Some(meta) = &replication.meta {
            transport.set_meta(meta.clone());
        }

        // From here on the process answers other nodes. It must do so before it registers, because
        // meta may need this very node for its majority.
        let engine = self.sql_engine(&identity, &client, &peers);
        let monitor = self.monitor(&client, &peers, &store, engine.as_ref());
        self.handler.open(Services {
            monitor,
            transport,
            raft: replication.handle.clone(),
            client: client.clone(),
            engine: engine.clone(),
            peers: peers.clone(),
        });
        let life = self.register(&client, &identity, &peers).await?;
        let delay =
            Some(Duration::from_secs(self.settings.upgrade_after_s)).filter(|d| !d.is_zero());
        RosterKeeper::start(self.access.clone(), client.clone(), life, delay).await;

        let node = Node {
            id,
            engine: engine.clone(),
            client,
            store,
            disk: self.disk.clone(),
            clock: self.clock.clone(),
            replication,
            meta_contact: Arc::default(),
            access: self.access.clone(),
        };

        let job_metrics = self.metrics.jobs.clone();

        // The heartbeats must run before the catalog is opened: they tell meta which ranges hold
        // it.
        self.spawn_background(&node, peers);
        if let Some(engine) = &engine {
            open_catalog(engine).await?;
            tokio::spawn(engine.clone().run_jobs());
            tokio::spawn(job_metrics.watch(engine.client().clone()));
        }
        Ok(node)
    }

    fn replication(
        &self,
        store: &Arc<Store>,
        peers: &Arc<Peers>,
        identity: &Identity,
    ) -> Result<Replication, Failure> {
        Replication::start(replication::Parts {
            disk: self.disk.clone(),
            store: store.clone(),
            clock: self.clock.clone(),
            peers: peers.clone(),
            identity,
            is_meta: self.settings.has(Role::Meta),
        })
    }

    /// The addresses of the other nodes, as far as they are known at the start.
    async fn peers(&self, identity: &Identity) -> Result<Peers, Failure> {
        let mut addresses: BTreeMap<NodeId, String> = self.local.addresses()?;
        let removed = self.local.removed()?;
        for member in identity.members.iter().filter(|m| removed.iter().all(|r| r.node != m.node)) {
            addresses.entry(member.node).or_insert_with(|| member.address.clone());
        }

        // This node may have got another address since its last start.
        addresses.insert(identity.node, self.settings.advertise_rpc.clone());

        let mut meta = self.local.meta_nodes()?.unwrap_or_else(|| identity.member_ids());
        if meta.is_empty() {
            meta = self.learn_members(identity.cluster, &mut addresses).await?;
        }

        let pool = Arc::new(Pool::new(self.rpc_identity.clone(), RpcConfig::default()));
        Ok(Peers::new(identity.node, pool, self.local.clone(), addresses, meta))
    }

    /// Creates the transaction coordinator.
    fn coordinator(&self, transport: &Arc<NodeTransport>) -> TxnClient {
        // A test may want this process to die in the middle of a commit.
        let transport: Arc<dyn Transport> = match Failpoint::named(&self.settings.failpoint) {
            Some(at) => Arc::new(FailingTransport { inner: transport.clone(), at }),
            None => transport.clone(),
        };

        TxnClient::new(TxnEnv {
            transport,
            clock: self.clock.clone(),
            pushdown: Arc::new(FragmentHost),
            config: TxnConfig { own_scans_max: processors(), ..TxnConfig::default() },
        })
    }

    /// Creates the store for the ranges of this node.
    fn store(&self, node: NodeId, client: &TxnClient, peers: &Arc<NodeTransport>) -> Arc<Store> {
        let plugs = Arc::new(plugs::FromTxn(client.clone()));
        Store::new(shard::StoreEnv {
            engine: self.disk.clone(),
            node,
            clock: self.clock.clone(),
            oracle: plugs.clone(),
            peers: peers.clone(),
            router: plugs.clone(),
            coordinator: plugs,
            pushdown: Arc::new(FragmentHost),
            config: shard::StoreConfig {
                block_rows: self.settings.column_block_rows,
                page_bytes_max: self.settings.scan_page_bytes,
                // Rows that a filter drops count too, at 8 bytes each.
                fragment_rows_max: self.settings.scan_page_bytes.div_ceil(8) as u64,
                ..Default::default()
            },
        })
    }

    fn monitor(
        &self,
        client: &TxnClient,
        peers: &Arc<Peers>,
        store: &Arc<Store>,
        engine: Option<&Arc<SqlEngine>>,
    ) -> Arc<Monitor> {
        let monitor = Arc::new(Monitor {
            client: client.clone(),
            peers: peers.clone(),
            store: store.clone(),
            disk: self.disk.clone(),
            engine: engine.map(Arc::downgrade).unwrap_or_default(),
            history: self.metrics.history.clone(),
            others: Default::default(),
        });

        if let Some(engine) = engine {
            engine.set_nodes(Arc::new(AllNodes(monitor.clone())));
        }
        monitor
    }

    /// Creates the SQL engine, if this node has the role proxy.
    fn sql_engine(
        &self,
        identity: &Identity,
        client: &TxnClient,
        peers: &Arc<Peers>,
    ) -> Option<Arc<SqlEngine>> {
        if !self.settings.has(Role::Proxy) {
            return None;
        }

        let broadcast = Arc::new(Broadcast::new(peers.clone(), client.clone()));
        let engine = SqlEngine::new(sql::EngineEnv {
            client: client.clone(),
            clock: self.clock.clone(),
            node: identity.node,
            broadcast,
            temp: self.temp.clone(),
        });

        engine.set_stores(Arc::new(NodeStores(identity.cluster)));
        let folder = self.settings.tsearch_dir.clone();
        engine.set_search_files(Box::new(move |name, most| {
            let mut bytes = Vec::new();
            std::fs::File::open(folder.join(name))?.take(most).read_to_end(&mut bytes)?;
            Ok(bytes)
        }));
        engine.set_publishers(Arc::new(remote::Network));
        engine.jobs().register(
            ::replication::subscription::JOB,
            Arc::new(Subscriber(Arc::downgrade(&engine))),
        );
        Some(engine)
    }

    /// Starts the heartbeats, the lease, placement, the garbage collection and the care for statistics.
    fn spawn_background(self, node: &Node, peers: Arc<Peers>) {
        // The heartbeats bring the limits of garbage collection from meta.
        let watermark = Arc::new(GcWatermark::default());
        let heartbeats = HeartbeatSender {
            node: node.id,
            client: node.client.clone(),
            store: node.store.clone(),
            raft: node.replication.handle.clone(),
            disk: self.disk.clone(),
            peers,
            access: self.access.clone(),
            zone: self.settings.zone.clone(),
            clock: self.clock.clone(),
            watermark: watermark.clone(),
            meta_contact: node.meta_contact.clone(),
        };
        tokio::spawn(heartbeats.run());
        if let Some(engine) = &node.engine {
            tokio::spawn(engine.clone().keep_lease());
        }

        if let Some(meta) = node.replication.meta.clone() {
            tokio::spawn(meta.keep_clock_samples());
        }

        let every = Duration::from_millis(self.settings.placement_every_ms);
        if let Some(meta) = node.replication.meta.clone().filter(|_| !every.is_zero()) {
            let client = node.client.clone();
            tokio::spawn(meta.keep_placement(every, move |step| {
                let client = client.clone();
                Box::pin(async move { client.carry_out(step).await })
            }));
        }

        // Garbage collection and statistics may compute for long, so they run in time slices.
        tokio::spawn(in_time_slices(gc::collect(
            node.store.clone(),
            node.client.clone(),
            self.clock.clone(),
            watermark,
        )));

        let pause = Duration::from_secs(self.settings.analyze_every_s);

        // With `analyze_every_s = 0`, ANALYZE runs only when a client asks for it.
        if let Some(engine) = node.engine.clone().filter(|_| !pause.is_zero()) {
            tokio::spawn(in_time_slices(statistics::keep(engine, self.clock.clone(), pause)));
        }
    }
}

/// Opens the SQL catalog. The first node of a new cluster creates it, and the others wait for that.
async fn open_catalog(engine: &Arc<SqlEngine>) -> Result<(), Failure> {
    loop {
        match engine.open().await {
            Ok(()) => return Ok(()),
            // Class XX means damaged data: waiting does not help.
            Err(error) if error.code.0.starts_with("XX") => {
                return Err(Failure::new(error.message.clone()));
            }
            Err(error) => tracing::info!(error = %error.message, "waiting for the catalog"),
        }
        tokio::time::sleep(RETRY).await;
    }
}

/// Processors of this machine.
fn processors() -> usize {
    std::thread::available_parallelism().map_or(1, std::num::NonZero::get)
}
