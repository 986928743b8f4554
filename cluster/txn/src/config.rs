//! Settings of the coordinator.

use std::time::Duration;

/// Limits and deadlines. The defaults suit a server.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TxnConfig {
    /// How long a request is retried while its range or meta is unavailable: some elections, and the
    /// leases before them. No caller waits much longer for a majority that is silent.
    pub outage: Duration,
    /// How long one attempt at meta may take before the next node is asked.
    pub meta_attempt: Duration,
    /// First pause between attempts; grows up to `backoff_max`.
    pub backoff_min: Duration,
    /// Longest pause between attempts.
    pub backoff_max: Duration,
    /// Most bytes of writes that one command commits; a transaction with more commits in two phases.
    pub command_bytes_max: usize,
    /// Most intents that one command writes. Half as many of one index are resolved as a span.
    pub command_intents_max: usize,
    /// Most bytes of keys in one record; transactions with more commit without STAGING, and their
    /// record names spans instead.
    pub record_bytes_max: usize,
    /// Pause between heartbeats of a transaction that is writing its intents.
    pub heartbeat: Duration,
    /// How many times SERIALIZABLE moves its commit up before it gives up with 40001.
    pub refresh_attempts: u32,
    /// Requests that one statement keeps in flight at most.
    pub parallelism: usize,
    /// Places at which one statement reads the ranges of this node at once, each with a processor of
    /// its own.
    pub own_scans_max: usize,
    /// Queues in which threads wait for an oracle on another node. Each sends its own requests.
    pub oracle_queues: usize,
    /// Transaction ids fetched from meta at once.
    pub id_block: u64,
    /// Commit ids fetched at once. With 0 the coordinator draws all commit timestamps.
    pub commit_id_block: u32,
    /// Most bytes of all copies of cached tables.
    pub table_cache_bytes: usize,
}

impl Default for TxnConfig {
    fn default() -> Self {
        TxnConfig {
            outage: Duration::from_secs(10),
            meta_attempt: Duration::from_secs(2),
            backoff_min: Duration::from_millis(2),
            backoff_max: Duration::from_millis(250),
            command_bytes_max: 4 << 20,
            command_intents_max: 1_024,
            record_bytes_max: 1 << 20,
            heartbeat: Duration::from_secs(1),
            refresh_attempts: 5,
            parallelism: 16,
            own_scans_max: 1,
            oracle_queues: 1,
            id_block: 1 << 16,
            commit_id_block: 4_096,
            table_cache_bytes: 64 << 20,
        }
    }
}
