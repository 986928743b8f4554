//! Metrics that are sampled when `/metrics` is requested.

use super::histogram::SampledHistogram;
use super::role;
use base::meta_api::DiskState;
use base::placement::Resource;
use meta::MetaCounts;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;
use shard::LockWaits;
use std::sync::atomic::Ordering;

/// The numbers of one moment. A role that the process does not have is `None`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Sample {
    /// Reads and compactions that have met damage. A process of any role has a store.
    pub(crate) storage_damage_errors: u64,
    pub(crate) node: NodeSample,
    pub(crate) proxy: Option<ProxySample>,
    pub(crate) shard: Option<ShardSample>,
    pub(crate) meta: Option<MetaCounts>,
}

/// Numbers of a process of any role.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct NodeSample {
    /// Its RPC port is open beyond loopback without certificates.
    pub(crate) is_exposed: bool,
    /// The cluster's active version.
    pub(crate) cluster_version: u64,
    /// The highest version that it knows.
    pub(crate) version_max: u64,
    pub(crate) disk: DiskState,
    /// Its store has damage that is not repaired.
    pub(crate) is_damaged: bool,
    pub(crate) replica_mismatches: u64,
    /// When the scrub has last ended a pass.
    pub(crate) scrubbed_seconds: u64,
    /// The age of the oldest snapshot that it reads at; 0 without one.
    pub(crate) snapshot_age_seconds: u64,
    /// The gateway of a join takes part in it, also without replicas.
    pub(crate) joins_open: u64,
    pub(crate) join_rows: u64,
    pub(crate) join_sent_bytes: u64,
    pub(crate) join_task_retries: u64,
}

/// Numbers of the role proxy.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct ProxySample {
    /// SQL connections open now.
    pub(crate) connections: u64,
    /// Commits whose record has contradicted what their client was told.
    pub(crate) contradicted_commits: u64,
    /// Transactions that were sent to other nodes: answered, declined and lost.
    pub(crate) delegated: [u64; 3],
    pub(crate) reads: base::ReadCounts,
    pub(crate) table_cache: txn::CacheCounts,
}

/// Numbers of the role shard. Counts begin at the start of the process.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct ShardSample {
    /// Number of replicas on this node.
    pub(crate) ranges: u64,
    /// Number of ranges that this node leads.
    pub(crate) leaders: u64,
    pub(crate) raft_proposals: u64,
    pub(crate) raft_applied: u64,
    /// Number of writes by Raft groups; one sync can cover several of them.
    pub(crate) raft_ready_batches: u64,
    /// Synced writes of the log.
    pub(crate) raft_syncs: u64,
    pub(crate) raft_elections_won: u64,
    pub(crate) raft_snapshots_installed: u64,
    pub(crate) raft_snapshot_received_bytes: u64,
    pub(crate) raft_snapshot_files_ingested: u64,
    /// Bytes that the storage engine uses on disk.
    pub(crate) storage_bytes: u64,
    /// Free bytes on that disk.
    pub(crate) storage_free_bytes: u64,
    pub(crate) storage_compactions_paused: bool,
    pub(crate) storage_column_block_bytes: u64,
    pub(crate) storage_row_cache_bytes: u64,
    pub(crate) storage_reads: storage::ReadCounts,
    pub(crate) storage_writes: u64,
    pub(crate) storage_ingested_keys: u64,
    pub(crate) index_entries_sent: u64,
    pub(crate) read_leases: u64,
    pub(crate) leased_reads: u64,
    /// Keys that are locked now.
    pub(crate) locks_held: u64,
    /// Requests that wait for a lock now.
    pub(crate) lock_waiting: u64,
    /// Durations of all lock waits.
    pub(crate) lock_waits: LockWaits,
}

/// The registered metrics that show a sample, by role.
#[derive(Debug)]
pub(super) struct SampleMetrics {
    node: NodeMetrics,
    proxy: ProxyMetrics,
    shard: ShardMetrics,
    meta: MetaMetrics,
}

impl SampleMetrics {
    pub(super) fn register(registry: &mut Registry) -> SampleMetrics {
        SampleMetrics {
            node: NodeMetrics::register(role(registry, "node")),
            proxy: ProxyMetrics::register(role(registry, "proxy")),
            shard: ShardMetrics::register(role(registry, "shard")),
            meta: MetaMetrics::register(role(registry, "meta")),
        }
    }

    pub(super) fn update(&self, sample: &Sample) {
        count(&self.shard.storage_damage_errors, sample.storage_damage_errors);
        set(&self.shard.joins_open, sample.node.joins_open);
        count(&self.shard.join_rows, sample.node.join_rows);
        count(&self.shard.join_sent_bytes, sample.node.join_sent_bytes);
        count(&self.shard.join_task_retries, sample.node.join_task_retries);

        self.node.update(&sample.node);
        sample.proxy.iter().for_each(|sample| self.proxy.update(sample));
        sample.shard.iter().for_each(|sample| self.shard.update(sample));
        sample.meta.iter().for_each(|sample| self.meta.update(sample));
    }
}

#[derive(Debug)]
struct NodeMetrics {
    rpc_insecure: Gauge,
    cluster_version: Gauge,
    version_max: Gauge,
    disk_full: Gauge,
    disk_stalled: Gauge,
    damaged: Gauge,
    replica_mismatches: Counter,
    scrubbed: Gauge,
    snapshot_age: Gauge,
}

impl NodeMetrics {
    fn register(to: &mut Registry) -> NodeMetrics {
        let help = "1 if the RPC port is open beyond loopback without certificates";
        NodeMetrics {
            rpc_insecure: gauge(to, "rpc_insecure", help),
            cluster_version: gauge(to, "cluster_version", "The cluster's active version"),
            version_max: gauge(to, "version_max", "The highest version that this node knows"),
            disk_full: gauge(to, "disk_full", "1 if less than the reserve is free"),
            disk_stalled: gauge(to, "disk_stalled", "1 if a write or a sync hangs, or just did"),
            damaged: gauge(to, "storage_damaged", "1 while the store waits for its repair"),
            replica_mismatches: counter(to, "replica_mismatches", "Replicas found to differ"),
            snapshot_age: gauge(to, "oldest_snapshot_age_seconds", "Age of its oldest snapshot"),
            scrubbed: gauge(to, "scrub_timestamp_seconds", "When the scrub has last ended a pass"),
        }
    }

    fn update(&self, sample: &NodeSample) {
        set(&self.rpc_insecure, sample.is_exposed.into());
        set(&self.cluster_version, sample.cluster_version);
        set(&self.version_max, sample.version_max);
        set(&self.disk_full, (sample.disk == DiskState::Full).into());
        set(&self.disk_stalled, (sample.disk == DiskState::Stalled).into());
        set(&self.damaged, sample.is_damaged.into());
        count(&self.replica_mismatches, sample.replica_mismatches);
        set(&self.snapshot_age, sample.snapshot_age_seconds);
        set(&self.scrubbed, sample.scrubbed_seconds);
    }
}

#[derive(Debug)]
struct ProxyMetrics {
    connections: Gauge,
    contradicted_commits: Counter,
    delegated: [Counter; 3],
    local_reads: Counter,
    remote_reads: Counter,
    cached_tables: Gauge,
    cached_bytes: Gauge,
    cache_hits: Counter,
    cache_revocations: Counter,
}

impl ProxyMetrics {
    fn register(registry: &mut Registry) -> ProxyMetrics {
        let help = "Commits whose record has contradicted what their client was told";

        ProxyMetrics {
            connections: gauge(registry, "sql_connections", "SQL connections open"),
            contradicted_commits: counter(registry, "txn_contradicted_commits", help),
            delegated: [
                counter(registry, "sql_delegated", "Transactions that another node has run"),
                counter(
                    registry,
                    "sql_delegations_declined",
                    "Transactions that another node has sent back",
                ),
                counter(
                    registry,
                    "sql_delegations_lost",
                    "Delegated transactions without an answer",
                ),
            ],
            local_reads: counter(registry, "sql_local_reads", "Reads that this node has answered"),
            remote_reads: counter(
                registry,
                "sql_remote_reads",
                "Reads that other nodes have answered",
            ),
            cached_tables: gauge(registry, "table_cache_tables", "Tables cached on this node"),
            cached_bytes: gauge(registry, "table_cache_bytes", "Memory of their copies"),
            cache_hits: counter(registry, "table_cache_hits", "Reads and row locks in copies"),
            cache_revocations: counter(
                registry,
                "table_cache_revocations",
                "Copies that writers have ended",
            ),
        }
    }

    fn update(&self, sample: &ProxySample) {
        set(&self.connections, sample.connections);
        count(&self.contradicted_commits, sample.contradicted_commits);
        self.delegated
            .iter()
            .zip(sample.delegated)
            .for_each(|(counter, value)| count(counter, value));
        count(&self.local_reads, sample.reads.local);
        count(&self.remote_reads, sample.reads.remote);
        set(&self.cached_tables, sample.table_cache.tables);
        set(&self.cached_bytes, sample.table_cache.bytes);
        count(&self.cache_hits, sample.table_cache.hits);
        count(&self.cache_revocations, sample.table_cache.revocations);
    }
}

#[derive(Debug)]
struct ShardMetrics {
    ranges: Gauge,
    leaders: Gauge,
    raft_proposals: Counter,
    raft_applied: Counter,
    raft_ready_batches: Counter,
    raft_syncs: Counter,
    raft_elections_won: Counter,
    raft_snapshots_installed: Counter,
    raft_snapshot_received_bytes: Counter,
    raft_snapshot_files_ingested: Counter,
    storage_bytes: Gauge,
    storage_free_bytes: Gauge,
    storage_compactions_paused: Gauge,
    storage_column_block_bytes: Gauge,
    storage_row_cache_bytes: Gauge,
    storage_snapshots: Counter,
    storage_iterators: Counter,
    storage_seeks: Counter,
    storage_row_cache_hits: Counter,
    storage_damage_errors: Counter,
    index_entries_sent: Counter,
    read_leases: Gauge,
    leased_reads: Counter,
    joins_open: Gauge,
    join_rows: Counter,
    join_sent_bytes: Counter,
    join_task_retries: Counter,
    storage_ingested_keys: Counter,
    storage_writes: Counter,
    locks_held: Gauge,
    lock_waiting: Gauge,
    lock_waits: Counter,
    lock_wait_seconds: SampledHistogram,
}

impl ShardMetrics {
    fn register(to: &mut Registry) -> ShardMetrics {
        let lock_wait_seconds = SampledHistogram::default();
        let help = "How long requests waited for a lock";
        to.register("lock_wait_seconds", help, lock_wait_seconds.clone());

        ShardMetrics {
            ranges: gauge(to, "ranges", "Replicas held"),
            leaders: gauge(to, "leaders", "Ranges led"),
            raft_proposals: counter(to, "raft_proposals", "Commands proposed"),
            raft_applied: counter(to, "raft_applied", "Log entries applied"),
            raft_ready_batches: counter(to, "raft_ready_batches", "Rounds that persisted"),
            raft_elections_won: counter(to, "raft_elections_won", "Times that it began to lead"),
            raft_snapshots_installed: counter(
                to,
                "raft_snapshots_installed",
                "Replicas received as a whole",
            ),
            raft_snapshot_received_bytes: counter(
                to,
                "raft_snapshot_received_bytes",
                "Bytes of snapshots received",
            ),
            raft_snapshot_files_ingested: counter(
                to,
                "raft_snapshot_files_ingested",
                "Table files of snapshots ingested",
            ),
            raft_syncs: counter(to, "raft_syncs", "Synced writes of the log"),
            storage_bytes: gauge(to, "storage_bytes", "Bytes on disk"),
            storage_free_bytes: gauge(to, "storage_free_bytes", "Free bytes on the disk"),
            storage_compactions_paused: gauge(
                to,
                "storage_compactions_paused",
                "1 while compactions wait for space",
            ),
            storage_row_cache_bytes: gauge(to, "storage_row_cache_bytes", "Memory of cached rows"),
            storage_snapshots: counter(to, "storage_snapshots", "Snapshots of the store"),
            storage_iterators: counter(to, "storage_iterators", "New iterators over rows"),
            storage_seeks: counter(to, "storage_seeks", "Searches for rows in the store"),
            storage_row_cache_hits: counter(
                to,
                "storage_row_cache_hits",
                "Versions from the row cache",
            ),
            storage_column_block_bytes: gauge(
                to,
                "storage_column_block_bytes",
                "Memory of column blocks",
            ),
            storage_damage_errors: counter(to, "storage_damage_errors", "Reads of damaged data"),
            storage_writes: counter(to, "storage_writes", "Keys written or deleted in batches"),
            storage_ingested_keys: counter(
                to,
                "storage_ingested_keys",
                "Keys that loads wrote as files",
            ),
            index_entries_sent: counter(to, "index_entries_sent", "Entries sorted for other nodes"),
            read_leases: gauge(to, "read_leases", "Ranges whose read lease this node holds"),
            leased_reads: counter(to, "leased_reads", "Reads served under those leases"),
            joins_open: gauge(to, "joins_open", "Parallel joins in which this node has a part"),
            join_rows: counter(to, "join_rows", "Rows that parallel joins gave on this node"),
            join_sent_bytes: counter(to, "join_sent_bytes", "Rows of joins sent to other nodes"),
            join_task_retries: counter(to, "join_task_retries", "Tasks of joins that ran again"),
            locks_held: gauge(to, "locks_held", "Keys that are locked now"),
            lock_waiting: gauge(to, "lock_waiting", "Requests that wait for a lock now"),
            lock_waits: counter(to, "lock_waits", "Requests that had to wait for a lock"),
            lock_wait_seconds,
        }
    }

    fn update(&self, sample: &ShardSample) {
        set(&self.ranges, sample.ranges);
        set(&self.leaders, sample.leaders);
        count(&self.raft_proposals, sample.raft_proposals);
        count(&self.raft_applied, sample.raft_applied);
        count(&self.raft_ready_batches, sample.raft_ready_batches);
        count(&self.raft_syncs, sample.raft_syncs);
        count(&self.raft_elections_won, sample.raft_elections_won);
        count(&self.raft_snapshots_installed, sample.raft_snapshots_installed);
        count(&self.raft_snapshot_received_bytes, sample.raft_snapshot_received_bytes);
        count(&self.raft_snapshot_files_ingested, sample.raft_snapshot_files_ingested);
        set(&self.storage_bytes, sample.storage_bytes);
        set(&self.storage_compactions_paused, u64::from(sample.storage_compactions_paused));
        set(&self.storage_free_bytes, sample.storage_free_bytes);
        set(&self.storage_column_block_bytes, sample.storage_column_block_bytes);
        set(&self.storage_row_cache_bytes, sample.storage_row_cache_bytes);

        count(&self.storage_snapshots, sample.storage_reads.snapshots);
        count(&self.storage_iterators, sample.storage_reads.iterators);
        count(&self.storage_seeks, sample.storage_reads.seeks);
        count(&self.storage_row_cache_hits, sample.storage_reads.row_cache_hits);

        count(&self.storage_writes, sample.storage_writes);
        count(&self.storage_ingested_keys, sample.storage_ingested_keys);
        count(&self.index_entries_sent, sample.index_entries_sent);

        set(&self.read_leases, sample.read_leases);
        count(&self.leased_reads, sample.leased_reads);
        set(&self.locks_held, sample.locks_held);
        set(&self.lock_waiting, sample.lock_waiting);
        count(&self.lock_waits, sample.lock_waits.begun);
        self.lock_wait_seconds.set(&sample.lock_waits);
    }
}

#[derive(Debug)]
struct MetaMetrics {
    is_leader: Gauge,
    nodes: Gauge,
    ranges: Gauge,
    under_replicated: Gauge,
    unavailable: Gauge,
    misplaced: Gauge,
    non_voters: Gauge,
    oids_left: Gauge,
    safe_point_age: Gauge,
    bottleneck: Family<[(&'static str, &'static str); 1], Gauge>,
}

impl MetaMetrics {
    fn register(to: &mut Registry) -> MetaMetrics {
        let bottleneck = Family::default();
        to.register("bottleneck", "1 for what limits the cluster now", bottleneck.clone());

        MetaMetrics {
            bottleneck,
            non_voters: gauge(to, "meta_non_voters", "Non-voting replicas of all ranges"),
            is_leader: gauge(to, "meta_is_leader", "1 on the meta group's leader"),
            safe_point_age: gauge(
                to,
                "gc_safe_point_age_seconds",
                "Age of the oldest kept history",
            ),
            oids_left: gauge(to, "meta_oids_left", "OIDs that were never given out"),
            nodes: gauge(to, "meta_nodes", "Nodes registered"),
            ranges: gauge(to, "meta_ranges", "Ranges in the RangeMap"),
            under_replicated: gauge(
                to,
                "ranges_under_replicated",
                "Groups that lack caught-up voters",
            ),
            misplaced: gauge(
                to,
                "ranges_misplaced",
                "Groups that break the rule of their tablespace",
            ),
            unavailable: gauge(to, "ranges_unavailable", "Groups without a live majority"),
        }
    }

    fn update(&self, sample: &MetaCounts) {
        set(&self.is_leader, sample.is_leader.into());
        set(&self.nodes, sample.nodes);
        set(&self.under_replicated, sample.under_replicated);
        set(&self.unavailable, sample.unavailable);
        set(&self.misplaced, sample.misplaced);
        set(&self.ranges, sample.ranges);
        set(&self.non_voters, sample.non_voters);
        set(&self.safe_point_age, sample.safe_point_age_seconds);
        set(&self.oids_left, sample.oids_left);
        for resource in Resource::ALL {
            let gauge = self.bottleneck.get_or_create(&[("resource", resource.name())]);
            set(&gauge, (sample.bottleneck == Some(resource)).into());
        }
    }
}

fn gauge(registry: &mut Registry, name: &str, help: &str) -> Gauge {
    let gauge = Gauge::default();
    registry.register(name, help, gauge.clone());
    gauge
}

fn counter(registry: &mut Registry, name: &str, help: &str) -> Counter {
    let counter = Counter::default();
    registry.register(name, help, counter.clone());
    counter
}

fn set(gauge: &Gauge, value: u64) {
    gauge.set(i64::try_from(value).unwrap_or(i64::MAX));
}

/// Sets a counter that another part of the process counts.
fn count(counter: &Counter, value: u64) {
    counter.inner().store(value, Ordering::Relaxed);
}
