//! The state of the node for its HTTP endpoints and for commands.

mod report;

use crate::cli::Role;
use crate::http::{Held, HttpState};
use crate::metrics::{Metrics, NodeSample, ProxySample, Sample, ShardSample};
use crate::node::{Access, Peers, Process};
use crate::pg::{PgServer, Trust};
use crate::settings::Settings;
use crate::tls::Certificates;
use base::api::snapshot::{IngestRequest, SnapshotRequest, SnapshotResponse};
use base::api::{RangeOp, RangeResponse};
use base::codec::Blob;
use base::meta_api::{MetaRequest, MetaResponse, RangeStatus};
use base::{BoxFuture, Key, KvError, KvResult, NodeId, RangeId, Span, Timestamp};
use cli::report::NodeReport;
use node::{Node, Reporter};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant, SystemTime};
use txn::TxnClient;

/// Size of one page of an export, in bytes.
const EXPORT_BYTES: u64 = 4 << 20;

/// The state that the endpoints show. It exists before the node and until the process ends.
pub(crate) struct Observed {
    pub(crate) metrics: Arc<Metrics>,
    settings: Settings,
    certificates: Option<Arc<Certificates>>,
    started: Instant,
    assembled: OnceLock<(Arc<Node>, Arc<Peers>)>,
    running: OnceLock<Running>,
    /// Why it will not begin to run by itself.
    waiting: OnceLock<&'static str>,
    /// What its replicas have lacked at the last check. `Ok` is final.
    caught_up: Mutex<Result<(), String>>,
    /// It is not ready, so that load balancers turn away, but may still serve.
    is_stopping: AtomicBool,
    is_closed: AtomicBool,
}

/// The parts of a running node.
struct Running {
    node: Arc<Node>,
    server: Option<Arc<PgServer>>,
    access: Arc<Access>,
}

impl Observed {
    /// The state of a starting process.
    pub(crate) fn new(
        metrics: Arc<Metrics>,
        settings: &Settings,
        certificates: Option<Arc<Certificates>>,
    ) -> Observed {
        Observed {
            metrics,
            settings: settings.clone(),
            certificates,
            started: Instant::now(),
            assembled: OnceLock::new(),
            // Until this is set, `/ready` says that the node is starting.
            running: OnceLock::new(),
            waiting: OnceLock::new(),
            caught_up: Mutex::new(Err("its replicas are not checked yet".into())),
            is_stopping: AtomicBool::new(false),
            is_closed: AtomicBool::new(false),
        }
    }

    /// Adds the node, which may have to wait for a majority before it runs.
    pub(crate) fn set_assembled(&self, node: Arc<Node>, peers: Arc<Peers>) {
        self.assembled.get_or_init(|| (node, peers));
    }

    pub(crate) fn set_waiting(&self, reason: &'static str) {
        self.waiting.get_or_init(|| reason);
    }

    /// Adds the running node.
    pub(crate) fn set_running(&self, process: &Process, server: Option<Arc<PgServer>>) {
        let running =
            Running { node: process.node.clone(), server, access: process.access.clone() };
        // Called once, while the process is put together.
        let _ = self.running.set(running);
    }

    /// Takes samples of the load. Never returns.
    pub(crate) async fn keep_history(self: Arc<Self>, reporter: Reporter) {
        let levels = || {
            let disk = self.running.get().map(|running| running.node.disk.disk());
            sql::monitor::Sample {
                reads: base::codec::Since(
                    self.sql().map(|server| server.engine.reads()).unwrap_or_default(),
                ),
                connections: self.sql().map_or(0, |server| server.sessions() as u64),
                memory_bytes: crate::memory::used() as u64,
                disk_bytes: disk.as_ref().map_or(0, |disk| disk.used_bytes),
                free_bytes: disk.as_ref().map_or(0, |disk| disk.free_bytes),
                ..Default::default()
            }
        };
        self.metrics.history.keep(levels, reporter).await;
    }

    /// Copies the samples of the other nodes, and ages the statistics of statements. Never returns.
    pub(crate) async fn share_history(self: Arc<Self>, reporter: Reporter) {
        const LAG_MILLIS: u64 = 500;
        let now = || SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_millis() as u64;
        let step = sql::monitor::Sample::SERIES[0].0;
        loop {
            if let Some(Running { node, .. }) = self.running.get() {
                node.copy_samples(now()).await;
                if let Some(engine) = &node.engine {
                    engine.advance_statement_windows(self.started.elapsed());
                }
            }
            reporter.succeed();

            // Just after the others have taken theirs.
            tokio::time::sleep(Duration::from_millis(step - now() % step + LAG_MILLIS)).await;
        }
    }

    pub(crate) fn set_caught_up(&self, outcome: Result<(), String>) {
        *self.caught_up.lock() = outcome;
    }

    /// Marks the process as stopping.
    pub(crate) fn set_stopping(&self) {
        self.is_stopping.store(true, Ordering::Release);
        if let Some(server) = self.sql() {
            server.set_stopping();
        }
    }

    pub(crate) fn is_stopping(&self) -> bool {
        self.is_stopping.load(Ordering::Acquire)
    }

    /// The process takes no more statements.
    pub(crate) fn set_closed(&self) {
        self.is_closed.store(true, Ordering::Release);
    }

    /// The running node, or the reason why there is none.
    fn running(&self) -> Result<&Running, String> {
        self.running
            .get()
            .ok_or_else(|| self.waiting.get().copied().unwrap_or("the node is starting").to_owned())
    }

    fn client(&self) -> KvResult<TxnClient> {
        let running = self.running().map_err(KvError::Unavailable)?;
        Ok(running.node.client.clone())
    }
}

impl Running {
    /// Collects the numbers for `/metrics`.
    fn sample(&self, is_shard: bool) -> Sample {
        let proxy = self.server.as_ref().map(|server| ProxySample {
            connections: server.sessions() as u64,
            contradicted_commits: self.node.client.contradicted_commits(),
            delegated: server.engine.delegation.counts.read(),
            reads: server.engine.reads(),
            table_cache: self.node.client.cache_counts(),
        });

        let meta = self.node.meta.as_ref().map(|meta| meta.counts());
        let storage_damage_errors = self.node.disk.damage_errors();
        let (oldest, now) = (self.node.client.oldest_snapshot(), self.node.client.horizon());
        let node = NodeSample {
            snapshot_age_seconds: now.millis().saturating_sub(oldest.millis()) / 1_000,
            disk: self.node.store.disks().own(),
            is_damaged: self.node.disk.is_damaged(),
            replica_mismatches: self.node.raft.mismatches(),
            scrubbed_seconds: self.node.scrubbed_millis.load(Ordering::Relaxed) / 1_000,
            is_exposed: self.access.is_exposed(),
            cluster_version: self.node.client.active_version().0.into(),
            version_max: self.access.versions().max.0.into(),
            joins_open: self.node.joins.open_joins() as u64,
            join_rows: self.node.joins.counts.joined_rows.load(Ordering::Relaxed),
            join_sent_bytes: self.node.joins.counts.sent_bytes.load(Ordering::Relaxed),
            join_task_retries: self.node.joins.counts.retries.load(Ordering::Relaxed),
        };
        let shard = is_shard.then(|| self.shard_sample());
        Sample { storage_damage_errors, node, proxy, shard, meta }
    }

    fn shard_sample(&self) -> ShardSample {
        let raft = self.node.raft.stats();
        let usage = self.node.disk.disk();
        let (locks_held, lock_waiting) = self.node.store.lock_counts();

        // The meta group does not count as a range.
        let groups = self.node.raft.groups();
        let ranges = || groups.iter().filter(|group| group.range != RangeId::META);

        ShardSample {
            ranges: ranges().count() as u64,
            leaders: ranges().filter(|group| group.is_leader).count() as u64,
            raft_proposals: raft.proposals,
            raft_applied: raft.applied,
            raft_ready_batches: raft.groups_synced,
            raft_syncs: raft.syncs,
            raft_elections_won: raft.elections_won,

            raft_snapshots_installed: raft.snapshots_installed,
            raft_snapshot_received_bytes: raft.snapshot_received_bytes,
            raft_snapshot_files_ingested: raft.snapshot_files_ingested,
            storage_bytes: usage.used_bytes,
            storage_free_bytes: usage.free_bytes,
            storage_compactions_paused: self.node.disk.are_compactions_paused(),
            storage_column_block_bytes: self.node.disk.column_blocks().1 as u64,
            storage_row_cache_bytes: self.node.disk.row_cache_bytes() as u64,
            storage_reads: self.node.disk.read_counts(),
            storage_writes: self.node.disk.keys_written(),
            storage_ingested_keys: self.node.store.ingested_keys(),
            index_entries_sent: self.node.sorts.entries_sent(),
            read_leases: self.node.store.held_read_leases() as u64,
            leased_reads: self.node.store.leased_reads(),
            locks_held: locks_held as u64,
            lock_waiting: lock_waiting as u64,
            lock_waits: self.node.store.lock_waits(),
        }
    }

    /// `Ok` while the process is connected to the cluster, so that statements can run.
    fn ready(&self) -> Result<(), String> {
        if self.node.engine.as_ref().is_some_and(|engine| !engine.catalog().has_lease()) {
            return Err("the node is cut off from the cluster: its catalog lease has ended".into());
        }

        let disk = self.node.store.disks().own();
        if !disk.can_lead() && self.node.raft.is_stalled() {
            return Err(format!("the node's replicas stand still: its disk is {}", disk.name()));
        }

        // A node without the role proxy has no lease: only its contact with meta counts.
        match self.node.reaches_meta() {
            true => Ok(()),
            false => Err("the node is cut off from the cluster: meta does not answer".into()),
        }
    }
}

impl HttpState for Observed {
    fn node(&self) -> NodeId {
        self.running.get().map_or(NodeId(0), |running| running.node.id)
    }

    fn metrics(&self) -> String {
        let running = self.running.get();
        let sample = running.map_or_else(Sample::default, |r| {
            r.sample(self.is_shard() || self.settings.has(Role::Reader))
        });
        self.metrics.render(&sample)
    }

    fn health(&self) -> Result<(), String> {
        let Some((node, _)) = self.assembled.get() else { return Ok(()) };
        if let Some(damage) = node.disk.damage() {
            return Err(format!("storage is damaged: {}", damage.first));
        }
        let disk = node.store.disks().own();
        if disk.can_lead() {
            Ok(())
        } else {
            Err(format!("the disk of node {} is {}", node.id.0, disk.name()))
        }
    }

    fn ready(&self) -> Result<(), String> {
        if self.is_stopping.load(Ordering::Acquire) {
            return Err("the node is stopping".into());
        }
        if self.certificates.as_ref().is_some_and(|own| own.has_expired()) {
            return Err("the node's certificate or its authority has expired".into());
        }
        self.running()?.ready()?;
        self.caught_up.lock().clone().map_err(|why| format!("the node is catching up: {why}"))
    }

    fn report(&self) -> NodeReport {
        self.own_view()
    }

    fn samples(&self) -> serde_json::Value {
        let all = self.assembled.get().map(|(node, _)| node.all_samples()).unwrap_or_default();
        all.iter().map(report::sample).collect()
    }

    fn sql(&self) -> Option<Arc<PgServer>> {
        self.running.get()?.server.clone().filter(|_| !self.is_closed.load(Ordering::Acquire))
    }

    fn is_meta(&self) -> bool {
        self.settings.has(Role::Meta)
    }

    fn is_shard(&self) -> bool {
        self.settings.has(Role::Shard)
    }

    fn trust(&self) -> Trust {
        self.settings.sql_trust
    }

    fn token(&self) -> Option<String> {
        Some(self.settings.http_token.clone()).filter(|token| !token.is_empty())
    }

    fn lookup(&self, key: Key) -> BoxFuture<'static, KvResult<RangeStatus>> {
        let client = self.client();
        Box::pin(async move {
            match client?.meta(MetaRequest::Lookup { key: key.clone() }).await? {
                MetaResponse::Ranges(ranges) => {
                    let found = ranges.into_iter().next();
                    found.ok_or_else(|| KvError::Unavailable(format!("no range holds {key}")))
                }
                _ => Err(unexpected()),
            }
        })
    }

    fn pin(&self) -> BoxFuture<'static, KvResult<(Timestamp, Held)>> {
        let client = self.client();
        Box::pin(async move {
            let snapshot = client?.pin_now().await?;
            Ok((snapshot.ts(), Box::new(snapshot) as Held))
        })
    }

    fn export(&self, span: Span, at: Timestamp) -> BoxFuture<'static, KvResult<SnapshotResponse>> {
        let client = self.client();
        Box::pin(async move {
            let start = span.start.clone();
            let op = RangeOp::Snapshot(SnapshotRequest { span, at, limit_bytes: EXPORT_BYTES });
            match client?.admin_at(&start, op).await? {
                RangeResponse::Snapshot(page) => Ok(page),
                _ => Err(unexpected()),
            }
        })
    }

    fn ingest(&self, rows: Vec<(Key, Blob)>) -> BoxFuture<'static, KvResult<()>> {
        let client = self.client();
        Box::pin(async move {
            let client = client?;
            let writer = client.exclude_read_leases(rows.iter().map(|(key, _)| key));
            let _writer = writer.await?;

            // Each range writes its rows with one command.
            let mut by_range: BTreeMap<RangeId, Vec<(Key, Blob)>> = BTreeMap::new();
            for (key, value) in rows {
                let range = client.router().lookup(&key).await?.descriptor.range;
                by_range.entry(range).or_default().push((key, value));
            }
            for (range, rows) in by_range {
                // No two commands may write at the same timestamp.
                let ts = client.now().await?;
                client.admin(range, RangeOp::Ingest(IngestRequest { rows, ts })).await?;
            }
            Ok(())
        })
    }
}

fn unexpected() -> KvError {
    KvError::Fatal("the range gave an unexpected answer".into())
}
