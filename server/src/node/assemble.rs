//! Gives the node its settings, connections and threads, and starts it.

use super::host::ProcessHost;
use super::peer_watch::PeerWatch;
use super::peers::Peers;
use super::recovery::fence::Fence;
use super::secret_agreement::SecretAgreement;
use super::sizing::Sizing;
use super::{Foundation, Process, replication, statistics};
use crate::cli::Role;
use crate::exit::Failure;
use crate::memory::Caches;
use crate::remote;
use crate::stores::NodeStores;
use crate::subscription::Subscriber;
use base::NodeDescriptor;
use meta::MetaConfig;
use node::control::Identity;
use node::recovery::Stage;
use node::{Intervals, Node, NodeConfig, NodeEnv, ScrubPace};
use rpc::{Pool, RpcConfig, RpcError};
use shard::raft::RaftStoreConfig;
use sql::Engine as SqlEngine;
use std::io::Read;
use std::sync::Arc;
use std::time::Duration;
use txn::TxnConfig;

/// Pause between two checks whether the other nodes refuse this one.
const REFUSAL_CHECK: Duration = Duration::from_millis(500);

const HALTED: &str =
    "the node is halted until `sharddb cluster recover --accept-loss` has run to its end";

impl Foundation {
    /// Creates and starts all services. Returns when SQL statements can run.
    pub(super) async fn assemble(&self, identity: Identity) -> Result<Process, Failure> {
        let peers = Arc::new(self.peers(&identity).await?);
        self.admission.set_peers(peers.clone());
        let fence = (Arc::new(Fence::of(self, &identity)), peers.clone());
        self.supervisor.spawn("recovery_fence", fence, |(fence, peers), reporter| {
            fence.watch(peers, reporter)
        });

        if self.recovery.stage != Stage::Serving {
            tracing::warn!("{HALTED}");
            self.observed.set_waiting(HALTED);
            return std::future::pending().await;
        }

        let process = self.process(&identity, &peers)?;
        let node = &process.node;
        if let Some(engine) = &node.engine {
            self.equip(engine, &identity);
            super::saved_statistics::restore(node, engine);
        }
        self.handler.open(node.clone());
        self.watch_peers(node, &peers);

        // If another cluster has taken over the known addresses, or this one does not let the node in,
        // waiting would never end.
        let life = tokio::select! {
            life = node.register() => life.map_err(Failure::new)?,
            refusal = self.refused(&peers) => return Err(refusal),
        };
        node.clone().start(life).await.map_err(Failure::new)?;

        if !self.local.demands_proofs()? {
            let (node, peers, access) = (node.clone(), peers.clone(), self.access.clone());
            let agreement = Arc::new(SecretAgreement { node, peers, access });
            self.supervisor.spawn("secret_agreement", agreement, SecretAgreement::run);
        }

        if let Some(engine) = &node.engine {
            let input = (self.observed.metrics.jobs.clone(), node.client.clone());
            self.supervisor.spawn("job_metrics", input, |(jobs, client), reporter| {
                jobs.watch(client, reporter)
            });

            let input = (node.clone(), engine.clone());
            self.supervisor.spawn("counters", input, super::saved_statistics::run);

            super::old_databases::add_templates(&self.supervisor, engine).await;
            super::old_databases::note_comments(&self.supervisor, engine);

            // With 0, ANALYZE runs only when a client asks for it.
            if self.settings.analyze_every_s > 0 {
                statistics::start(
                    &self.supervisor,
                    engine,
                    Duration::from_secs(self.settings.analyze_every_s),
                );
            }
        }
        Ok(process)
    }

    /// Begins before the node registers: meta may have no majority until the nodes have found each other.
    fn watch_peers(&self, node: &Arc<Node>, peers: &Arc<Peers>) {
        self.observed.set_assembled(node.clone(), peers.clone());
        let watch = PeerWatch {
            node: node.clone(),
            peers: peers.clone(),
            published: self.observed.metrics.peers.clone(),
            own_address: self.settings.advertise_rpc.clone(),
            join: self.settings.join.clone(),
        };
        self.supervisor.spawn("peers", Arc::new(watch), PeerWatch::run);
    }

    /// Creates the node, and starts its replication threads.
    fn process(&self, identity: &Identity, peers: &Arc<Peers>) -> Result<Process, Failure> {
        let host = Arc::new(ProcessHost {
            peers: peers.clone(),
            sessions: self.handler.sessions.get().expect("set at the start").clone(),
            access: self.access.clone(),
            disk: self.disk.clone(),
            metrics: self.observed.metrics.clone(),
            failpoint: self.settings.failpoint.clone(),
        });

        let sizing = Sizing::of(&self.settings);
        let signals = replication::Signals::new(sizing.partitions, sizing.has_sync_thread());
        let env = NodeEnv {
            config: self.config(identity)?,
            clock: self.clock.clone(),
            disk: self.disk.clone(),
            temp: self.temp.clone(),
            serves_sql: self.settings.has(Role::Proxy),
            notify: signals.callbacks(&self.clock),
            supervisor: self.supervisor.clone(),
        };
        let (node, workers) = Node::assemble(host, env).map_err(|e| Failure::new(e.to_string()))?;

        // A refused connection shows that a node's process has exited: its groups elect new leaders at once.
        let raft = node.raft.clone();
        peers.on_refused(Arc::new(move |node| raft.node_exited(node)));

        let threads = signals
            .start_threads(workers, &self.clock)
            .map_err(|e| Failure::new(format!("cannot start threads: {e}")))?;
        Ok(Process { node, access: self.access.clone(), threads })
    }

    fn config(&self, identity: &Identity) -> Result<NodeConfig, Failure> {
        let settings = &self.settings;
        let unless_zero = |time: Duration| (!time.is_zero()).then_some(time);

        Ok(NodeConfig {
            descriptor: NodeDescriptor { node: identity.node, ..self.descriptor()? },
            founders: identity.member_ids(),
            region: settings.region.clone(),
            zone: settings.zone.clone(),
            is_reader: settings.has(Role::Reader),
            intervals: Intervals {
                placement: unless_zero(Duration::from_millis(settings.placement_every_ms)),
                upgrade_delay: unless_zero(Duration::from_secs(settings.upgrade_after_s)),
                scrub: unless_zero(Duration::from_secs(settings.scrub_every_s))
                    .filter(|_| settings.scrub_bytes > 0)
                    .map(|pause| ScrubPace { pause, bytes_per_second: settings.scrub_bytes }),
                sweeps: Some(Duration::from_secs(10)),
                ..Intervals::default()
            },
            txn: TxnConfig {
                own_scans_max: settings.cores(),
                oracle_queues: Sizing::of(settings).partitions,
                table_cache_bytes: Caches::of(settings).table_bytes,
                ..TxnConfig::default()
            },
            store: shard::StoreConfig {
                block_rows: settings.column_block_rows,
                page_bytes_max: settings.scan_page_bytes,
                // Rows that a filter drops count too, at 8 bytes each.
                fragment_rows_max: settings.scan_page_bytes.div_ceil(8) as u64,
                ..Default::default()
            },
            raft: Sizing::of(settings).raft(RaftStoreConfig::new(identity.node, rand::random())),
            meta: MetaConfig {
                version_if_new: self.access.versions().min,
                ..MetaConfig::new(identity.cluster)
            },
        })
    }

    /// The addresses of the other nodes, as far as they are known at the start.
    async fn peers(&self, identity: &Identity) -> Result<Peers, Failure> {
        let mut addresses = self.local.others()?;
        let mut meta = self.local.meta_nodes()?.unwrap_or_else(|| identity.member_ids());
        if meta.is_empty() {
            meta = self.learn_members(identity.cluster, &mut addresses).await?;
        }

        // This node may have got another address since its last start.
        addresses.insert(identity.node, self.settings.advertise_rpc.clone());

        let config = RpcConfig {
            pool_size: Sizing::of(&self.settings).pool_size(),
            sessions: self.handler.sessions.get().map(tokio::runtime::Handle::id),
            ..RpcConfig::default()
        };
        let pool = Arc::new(Pool::new(self.rpc_identity.clone(), config));
        Ok(Peers::new(identity.node, pool, self.local.clone(), addresses, meta))
    }

    /// Completes when the node is refused at all known addresses of the meta group.
    async fn refused(&self, peers: &Peers) -> Failure {
        loop {
            self.clock.sleep(REFUSAL_CHECK).await;
            match peers.refused_by_all().await {
                Some(RpcError::OtherCluster { .. }) if self.knows_recovery() => {}
                Some(RpcError::OtherCluster { address, .. }) => {
                    return self.other_cluster(&address);
                }
                Some(refusal) => return Failure::new(format!("refused by {refusal}")),
                None => {}
            }
        }
    }

    /// Gives the SQL engine its ways to files and to other servers.
    fn equip(&self, engine: &Arc<SqlEngine>, identity: &Identity) {
        engine.set_stores(Arc::new(NodeStores(identity.cluster)));
        engine.first_locale.get_or_init(|| self.settings.first_locale().unwrap_or_default());
        let folder = self.settings.tsearch_dir.clone();
        engine.set_search_files(Box::new(move |name, most| {
            let mut bytes = Vec::new();
            std::fs::File::open(folder.join(name))?.take(most).read_to_end(&mut bytes)?;
            Ok(bytes)
        }));
        _ = engine.memory_account.set(|work| Box::pin(crate::memory::statement(work)));
        _ = engine.log_losses.set(&crate::log::LOSSES);
        engine.set_publishers(Arc::new(remote::Network));
        _ = engine.servers.set(&remote::Network);
        engine.jobs().register(
            ::replication::subscription::JOB,
            Arc::new(Subscriber(Arc::downgrade(engine))),
        );
    }
}
