//! Settings of one group. All times except the lease are in ticks.

use crate::ConsensusError;
use std::time::Duration;

/// Settings of one group's replica.
#[derive(Clone, Debug)]
pub struct GroupConfig {
    /// Id of the own replica; never 0.
    pub replica: u64,
    /// A follower starts an election when it has heard no leader for this many ticks, or up to
    /// twice as many: the exact number is random.
    pub election_ticks: usize,
    /// A leader sends a heartbeat every so many ticks.
    pub heartbeat_ticks: usize,
    /// How long a leader may serve reads after a quorum has answered it, counted from the moment at
    /// which the leader sent its message.
    pub lease: Duration,
    /// Seed for the random part of the election timeouts.
    pub seed: u64,
    /// Most bytes of entries in one message.
    pub message_bytes_max: u64,
    /// Most unanswered messages with entries per follower. For a follower that lags, the leader reads
    /// all of them from the disk at once, and the other groups of its node wait meanwhile.
    pub messages_in_flight_max: usize,
    /// Entries above this many bytes are read back from the log instead of memory.
    pub cache_bytes_max: usize,
    /// Followers hear of a commit with the next entries, the next heartbeat or [`crate::Group::announce_commit`].
    pub delays_commit_notices: bool,
    /// Followers may hold read leases. The owner must call [`crate::Group::poll_read_leases`].
    pub grants_read_leases: bool,
}

impl GroupConfig {
    /// The usual settings for a replica.
    pub fn new(replica: u64, seed: u64) -> GroupConfig {
        GroupConfig {
            replica,
            election_ticks: 10,
            heartbeat_ticks: 2,
            lease: Duration::from_millis(750),
            seed,
            message_bytes_max: 1 << 20,
            messages_in_flight_max: 8,
            cache_bytes_max: 4 << 20,
            delays_commit_notices: false,
            grants_read_leases: false,
        }
    }

    /// The settings of the `raft` crate. We set the election timeout before every tick (see
    /// `election`), so the range given here only has to contain our values.
    pub(crate) fn to_raft(&self, applied: u64) -> Result<raft::Config, ConsensusError> {
        let config = raft::Config {
            id: self.replica,
            election_tick: self.election_ticks,
            heartbeat_tick: self.heartbeat_ticks,
            min_election_tick: self.election_ticks,
            max_election_tick: self.election_ticks * 2,
            applied,
            max_size_per_msg: self.message_bytes_max,
            max_inflight_msgs: self.messages_in_flight_max,
            // A leader that hears no majority steps down, and replicas that hear a leader refuse their vote.
            check_quorum: true,
            // A replica that was cut off asks first, so its return does not raise the term and end
            // a good leader.
            pre_vote: true,
            batch_append: true,
            skip_bcast_commit: self.delays_commit_notices,
            ..raft::Config::default()
        };

        config.validate().map_err(|e| ConsensusError::Config(e.to_string()))?;
        Ok(config)
    }
}
