//! Limits and timeouts of the internal protocol.

use base::limits;
use std::time::Duration;

/// Settings of one process. Clients and servers may differ, except in the longest frame.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RpcConfig {
    /// Longest payload of a frame. Longer requests are refused before they are sent; a longer
    /// frame that arrives ends its connection.
    pub payload_bytes_max: usize,
    /// Most bytes queued on one connection. Beyond it a client refuses requests and drops Raft
    /// messages, and a server stops reading.
    pub queue_bytes_max: usize,
    /// Most requests in flight on one connection. Beyond it the client waits and the server
    /// refuses.
    pub in_flight_max: usize,
    /// Most connections that a server accepts. It closes further ones at once.
    pub connections_max: usize,
    /// A client's threads are spread over so many connections of each kind.
    pub pool_size: usize,
    /// The runtime of SQL sessions. Its requests have connections of their own, so that answers wake no other runtime.
    pub sessions: Option<tokio::runtime::Id>,
    /// Time limit for connecting and the handshake.
    pub connect_timeout: Duration,
    /// First pause after a failed connection; doubles up to `backoff_max`.
    pub backoff_min: Duration,
    /// Longest pause after a failed connection.
    pub backoff_max: Duration,
    /// A client pings a connection that was silent for about this long.
    pub ping_interval: Duration,
    /// A client closes a connection that was silent for this long. A server, which does not ping,
    /// waits four times as long.
    pub silence_max: Duration,
    /// Time that the caller waits beyond the request's own timeout, for the network and a slow
    /// disk.
    pub answer_grace: Duration,
    /// A large request gets one more second for every this many bytes. A caller that gives up too
    /// early sends everything again, to a node that is already overloaded.
    pub bytes_per_second_min: usize,
    /// The timeout of requests without one.
    pub default_timeout: Duration,
}

impl Default for RpcConfig {
    fn default() -> RpcConfig {
        RpcConfig {
            payload_bytes_max: limits::FRAME_BYTES_MAX,
            queue_bytes_max: 64 << 20,
            in_flight_max: 16_384,
            connections_max: 4_096,
            pool_size: 1,
            sessions: None,
            connect_timeout: limits::CONNECT_TIMEOUT,
            backoff_min: limits::BACKOFF_MIN,
            backoff_max: limits::BACKOFF_MAX,
            ping_interval: Duration::from_millis(500),
            silence_max: limits::SILENCE_MAX,
            answer_grace: limits::ANSWER_GRACE,
            bytes_per_second_min: 1 << 20,
            default_timeout: limits::DEFAULT_TIMEOUT,
        }
    }
}

impl RpcConfig {
    /// Time allowed for transfer and evaluation of a request of this size, without its waits.
    pub(crate) fn answer_time(&self, bytes: usize) -> Duration {
        let transfer = bytes as f64 / self.bytes_per_second_min.max(1) as f64;
        self.answer_grace + Duration::from_secs_f64(transfer)
    }
}
