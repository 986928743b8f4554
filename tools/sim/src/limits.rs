//! The limits of a world, drawn from its seed.

use crate::garbage;
use crate::theme::{Theme, Themes};
use base::NodeId;
use rand::RngExt;
use rand_chacha::ChaCha8Rng;
use shard::raft::RaftStoreConfig;
use shard::{GcThresholds, StoreConfig};
use std::time::Duration;
use txn::TxnConfig;

/// Limits of all nodes of a world.
#[derive(Clone, Debug)]
pub struct Limits {
    /// Divides the limits of frames, commands, records and pages. A simulation has little data,
    /// which reaches only small limits.
    pub shrink: usize,
    /// Small logs make snapshots frequent.
    pub log_entries_max: u64,
    /// How old versions get before they are collected.
    pub gc_retention: Duration,
    pub gc_thresholds: GcThresholds,
    /// How long a silent transaction keeps its row locks.
    pub lock_expiry: Duration,
    /// How long the applier usually takes for a round, at most.
    pub apply_time: Duration,
    /// How long a sync takes, at most.
    pub sync_time: Duration,
    /// The numbers of Raft partitions with which a node may start.
    pub partitions: std::ops::RangeInclusive<usize>,
}

impl Limits {
    /// Draws them.
    pub(crate) fn draw(rng: &mut ChaCha8Rng) -> Limits {
        let retentions = [500, 4_000, 30_000];
        let shrinks = [1, 1, 1_024, 4_096];
        Limits {
            log_entries_max: rng.random_range(20..2_000),
            gc_retention: Duration::from_millis(retentions[rng.random_range(0..retentions.len())]),
            shrink: shrinks[rng.random_range(0..shrinks.len())],
            lock_expiry: Duration::from_secs([12, 60][rng.random_range(0..2)]),
            sync_time: Duration::from_micros([400, 2_000, 10_000][rng.random_range(0..3)]),
            partitions: 1..=3,
            gc_thresholds: GcThresholds::default(),
            apply_time: Duration::from_micros([400, 400, 8_000][rng.random_range(0..3)]),
        }
    }

    /// Lowers those that the themes are about.
    pub(crate) fn adapt(&mut self, themes: Themes) {
        if themes.has(Theme::Garbage) {
            (self.gc_retention, self.gc_thresholds) = (garbage::RETENTION, garbage::THRESHOLDS);
        }
    }

    /// Longest payload of a frame.
    pub(crate) fn frame_bytes_max(&self) -> usize {
        base::limits::FRAME_BYTES_MAX / self.shrink
    }

    /// Those of the coordinator.
    pub(crate) fn txn(&self) -> TxnConfig {
        let usual = TxnConfig::default();
        TxnConfig {
            outage: Duration::from_secs(10),
            command_bytes_max: usual.command_bytes_max / self.shrink,
            command_intents_max: if self.shrink > 1 { 32 } else { usual.command_intents_max },
            record_bytes_max: usual.record_bytes_max / self.shrink,
            own_scans_max: 3,
            ..usual
        }
    }

    /// Those of the evaluation of requests.
    pub(crate) fn store(&self) -> StoreConfig {
        let usual = StoreConfig::default();
        let is_small = self.shrink > 1;
        StoreConfig {
            ts_cache_bytes: if is_small { 2 << 10 } else { usual.ts_cache_bytes },
            ts_caches_bytes: usual.ts_caches_bytes / self.shrink,
            // A page has to fit into a command, and its limit in bytes does not shrink.
            gc_versions_max: usual.gc_versions_max.min((256 << 10) / self.shrink),
            gc: self.gc_thresholds,
            lock_expiry: self.lock_expiry,
            page_bytes_max: usual.page_bytes_max / self.shrink,
            block_rows: 3,
            relogged_bytes_max: 4,
            resolved_span_min: 3,
            block_bytes: usual.block_bytes / self.shrink,
            command_bytes_max: usual.command_bytes_max / self.shrink,
            ..usual
        }
    }

    /// Those of replication.
    pub(crate) fn raft(&self, node: NodeId, seed: u64) -> RaftStoreConfig {
        let usual = RaftStoreConfig::new(node, seed);
        RaftStoreConfig {
            log_entries_max: self.log_entries_max,
            log_entries_kept: self.log_entries_max / 4,
            // Several parts, and yet an end before the checks do. A patch, which has four, has to fit into a frame.
            snapshot_chunk_bytes: (self.frame_bytes_max() / 8).min(8 << 10),
            snapshot_segment_bytes: 32 << 10,
            install_batch_bytes: (usual.install_batch_bytes / self.shrink as u64).min(16 << 10),
            install_pace: usual.install_pace / self.shrink.max(8) as u32,
            message_bytes_max: usual.message_bytes_max / self.shrink as u64,
            command_bytes_max: usual.command_bytes_max / self.shrink,
            ..usual
        }
    }
}
