//! The settings of replication on one node.

use crate::raft::RaftError;
use base::{NodeId, layout};
use std::time::Duration;
use storage::spool::SegmentLimits;

/// The longest command: the largest allowed row, and space for the rest of the command.
const COMMAND_BYTES_MAX: usize = layout::VALUE_BYTES_MAX + (1 << 20);

/// The settings of replication. They must be equal on all nodes of a cluster, except `node`, `seed`
/// and those that follow the size of the machine.
#[derive(Clone, Debug)]
pub struct RaftStoreConfig {
    /// This node.
    pub node: NodeId,
    /// Length of a tick.
    pub tick: Duration,
    /// Ticks without a leader after which an election starts. A random part of up to the same
    /// length is added.
    pub election_ticks: usize,
    /// Ticks between two heartbeats of a leader.
    pub heartbeat_ticks: usize,
    /// How long a leader may serve reads after a quorum has answered it.
    pub lease: Duration,
    /// A group hibernates after this many idle ticks.
    pub hibernate_ticks: u64,
    /// Seed for the random part of election timeouts.
    pub seed: u64,
    /// The log is shortened when it has more entries than this.
    pub log_entries_max: u64,
    /// The log is shortened when it has more bytes than this.
    pub log_bytes_max: u64,
    /// The same for the logs of all groups together.
    pub logs_bytes_max: u64,
    /// Bytes of applied entries that all groups together keep in memory.
    pub log_caches_bytes: usize,
    /// Number of applied entries that stay in the log, for followers that lag a little.
    pub log_entries_kept: u64,
    /// Approximate size of one part of a snapshot.
    pub snapshot_chunk_bytes: usize,
    /// The receiver of a snapshot makes a checkpoint after so many bytes. No table file is larger.
    pub snapshot_segment_bytes: usize,
    /// Time between two parts of the large snapshots that the node sends.
    pub snapshot_pace: Duration,
    /// A snapshot larger than this waits on disk, and is installed in steps. Each writes a batch of about this size at most.
    pub install_batch_bytes: u64,
    /// Time between two of these steps. At full speed they would leave no time of the disk to commits.
    pub install_pace: Duration,
    /// The thread of a Raft loop applies commands of so many bytes together itself.
    pub short_apply_bytes: usize,
    /// Followers gather small commands up to so many bytes before they apply them.
    pub deferred_bytes_max: usize,
    /// Most bytes of entries in one message, unless a single entry has more.
    pub message_bytes_max: u64,
    /// Longest command in bytes. An entry must fit into one message, and heartbeats must not wait
    /// behind it for too long.
    pub command_bytes_max: usize,
    /// Most waiting proposals of one group. Further ones are refused with `Unavailable`.
    pub proposals_max: usize,
    /// Most bytes of waiting proposals of one group.
    pub proposal_bytes_max: usize,
}

impl RaftStoreConfig {
    /// The usual settings.
    pub fn new(node: NodeId, seed: u64) -> RaftStoreConfig {
        RaftStoreConfig {
            node,
            tick: Duration::from_millis(100),
            election_ticks: 10,
            heartbeat_ticks: 2,
            // The shortest election timeout is 900 ms.
            lease: Duration::from_millis(750),
            hibernate_ticks: 10,
            seed,

            log_entries_max: 16_384,
            log_bytes_max: 16 << 20,
            logs_bytes_max: 2 << 30,
            log_caches_bytes: 64 << 20,
            log_entries_kept: 1_024,
            // Together these two limit the snapshots of a node to 32 MiB a second.
            snapshot_chunk_bytes: 256 << 10,
            snapshot_pace: Duration::from_millis(8),
            snapshot_segment_bytes: 64 << 20,
            // And these two limit what is installed as batches to the same.
            install_batch_bytes: 1 << 20,
            install_pace: Duration::from_millis(32),
            // A file costs three syncs. Index builds with files of 0.9 MB took half as long again as with batches.
            short_apply_bytes: 4 << 10,
            deferred_bytes_max: 16 << 10,
            message_bytes_max: 1 << 20,
            command_bytes_max: COMMAND_BYTES_MAX,

            proposals_max: 4_096,
            proposal_bytes_max: 64 << 20,
        }
    }

    /// Refuses settings that cannot work.
    pub fn validate(&self) -> Result<(), RaftError> {
        let refuse = |why: &str| Err(RaftError::Config(why.to_string()));
        let shortest_election = self.tick * (self.election_ticks.saturating_sub(1)) as u32;

        if self.tick.is_zero() || self.heartbeat_ticks == 0 {
            return refuse("ticks and heartbeats must take time");
        }

        if self.election_ticks <= self.heartbeat_ticks * 2 {
            return refuse("an election timeout must span more than two heartbeats");
        }

        // Otherwise a new leader could be elected, and would have to wait, while the old one still
        // serves.
        if self.lease >= shortest_election {
            return refuse("the lease must be shorter than the election timeout");
        }
        Ok(())
    }

    pub(crate) fn segment_limits(&self) -> SegmentLimits {
        SegmentLimits {
            bytes: self.snapshot_segment_bytes,
            batch_bytes: self.install_batch_bytes as usize,
        }
    }

    /// Time after which a silent node counts as lost.
    pub(crate) fn silence_max(&self) -> Duration {
        self.tick * self.election_ticks as u32
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_defaults_are_valid_and_long_leases_are_not() {
        let mut config = RaftStoreConfig::new(NodeId(1), 0);
        assert!(config.validate().is_ok());
        config.lease = Duration::from_secs(1);
        assert!(config.validate().is_err());
    }
}
