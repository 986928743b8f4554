//! What follows the size of the machine (`docs/resources.md`).

use crate::memory::Caches;
use crate::settings::Settings;
use shard::raft::RaftStoreConfig;
use storage::EngineOptions;

/// Replication takes about a quarter of a writing transaction's time.
const CORES_PER_PARTITION: usize = 4;
const PARTITIONS_MAX: usize = 16;

/// Write buffers and open table files may each take this part of the memory budget.
const BUDGET_SHARE: usize = 16;
/// The reader of an open table file, and the top levels of its index and filter.
const OPEN_FILE_BYTES: usize = 32 << 10;

/// A start replays a little more than the write buffers hold, so they grow no further.
const BUFFER_SCALE_MAX: usize = 8;
const SNAPSHOT_SCALE_MAX: usize = 16;

/// The resources of this process.
#[derive(Clone, Copy)]
pub(super) struct Sizing {
    cores: usize,
    budget: usize,
    pub(super) partitions: usize,
}

impl Sizing {
    pub(super) fn of(settings: &Settings) -> Sizing {
        Sizing::new(settings.cores(), Caches::budget(settings), settings.raft_partitions)
    }

    fn new(cores: usize, budget: usize, partitions: usize) -> Sizing {
        let partitions = match partitions {
            0 => (cores / CORES_PER_PARTITION).clamp(1, PARTITIONS_MAX),
            set => set,
        };
        Sizing { cores, budget, partitions }
    }

    /// False where another thread would only take turns with the Raft loop.
    pub(super) fn has_sync_thread(self) -> bool {
        self.partitions > 1 || self.cores >= CORES_PER_PARTITION
    }

    /// Connections of each kind to another node.
    pub(super) fn pool_size(self) -> usize {
        self.partitions.min(4)
    }

    /// `files_max`: the table files that the limit of the process allows.
    pub(super) fn engine(self, files_max: usize) -> EngineOptions {
        // The defaults suit two cores.
        let (small, share) = (EngineOptions::default(), self.budget / BUDGET_SHARE);
        let scale =
            (self.cores / 2).min(share / small.write_buffer_bytes).clamp(1, BUFFER_SCALE_MAX);
        let files = (share / OPEN_FILE_BYTES).max(small.open_files_max as usize);
        EngineOptions {
            background_jobs: (self.cores as u32 / 2).clamp(small.background_jobs, 32),
            write_buffer_bytes: small.write_buffer_bytes * scale,
            log_segment_bytes: small.log_segment_bytes * scale as u64,
            open_files_max: files.min(files_max) as i32,
            ..small
        }
    }

    pub(super) fn raft(self, small: RaftStoreConfig) -> RaftStoreConfig {
        let scale = (self.cores / 2).clamp(1, SNAPSHOT_SCALE_MAX) as u32;
        RaftStoreConfig {
            snapshot_pace: small.snapshot_pace / scale,
            install_pace: small.install_pace / scale,
            short_apply_bytes: if self.has_sync_thread() {
                small.short_apply_bytes
            } else {
                64 << 10
            },
            ..small
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Partitions, background jobs, MiB of write buffers, open files, and snapshot parts a second.
    fn sizes(cores: usize, budget_mib: usize) -> (usize, u32, usize, i32, u128) {
        let sizing = Sizing::new(cores, budget_mib << 20, 0);
        let (engine, raft) =
            (sizing.engine(4_000), sizing.raft(RaftStoreConfig::new(base::NodeId(1), 0)));
        let parts = 1_000_000 / raft.snapshot_pace.as_micros();
        (
            sizing.partitions,
            engine.background_jobs,
            engine.write_buffer_bytes >> 20,
            engine.open_files_max,
            parts,
        )
    }

    #[test]
    fn sizes_follow_cores_and_memory() {
        assert_eq!(sizes(1, 750), (1, 2, 96, 1_500, 125));
        assert_eq!(sizes(8, 24 << 10), (2, 4, 384, 4_000, 500));
        assert_eq!(sizes(32, 96 << 10), (8, 16, 768, 4_000, 2_000));
        assert_eq!(sizes(32, 750), (8, 16, 96, 1_500, 2_000));
    }
}
