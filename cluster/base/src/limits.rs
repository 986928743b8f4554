//! Limits and timeouts of the traffic between processes. `rpc` uses them, and so does the simulated
//! network, so that a simulation behaves like a cluster.

use std::time::Duration;

/// Longest payload of one frame. A longer request is refused before it is sent; a longer Raft
/// message is dropped.
pub const FRAME_BYTES_MAX: usize = 128 << 20;

/// Time limit for connecting and the handshake. A caller loses this time to a host that does not
/// answer.
pub const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);

/// First pause after a failed connection; doubles up to [`BACKOFF_MAX`]. Callers are refused at
/// once during the pause.
pub const BACKOFF_MIN: Duration = Duration::from_millis(20);

/// Longest pause after a failed connection.
pub const BACKOFF_MAX: Duration = Duration::from_millis(500);

/// A connection that was silent this long is closed, and its requests fail. By then the ranges that the
/// other node led are electing another leader.
pub const SILENCE_MAX: Duration = Duration::from_secs(2);

/// How much longer than the request's own timeout the caller waits for the answer, at least.
pub const ANSWER_GRACE: Duration = Duration::from_millis(1500);

/// The timeout of requests without one.
pub const DEFAULT_TIMEOUT: Duration = Duration::from_secs(30);
