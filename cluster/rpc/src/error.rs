//! The reasons why a call has no answer.

use base::{KvError, NodeId};

/// Each variant tells the caller whether the request may have taken effect.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RpcError {
    /// There is no connection: the request was not sent.
    #[error("{address}: {reason}")]
    Unreachable { address: String, reason: String },
    /// No process listens at the address: the request was not sent.
    #[error("{address}: connection refused")]
    ConnectionRefused { address: String },
    /// The other side refused the handshake, because it is another node or speaks another version.
    /// The request was not sent, and trying again soon will not help.
    #[error("{address}: {reason}")]
    Refused { address: String, reason: String },
    /// The process at the address belongs to another cluster: the request was not sent.
    #[error("{address}: {reason}")]
    OtherCluster { address: String, reason: String },
    /// The other side does not let this process in: it has no certificate, was removed, or is of a
    /// version that is too far off. Or it is a node below the floor. The request was not sent.
    #[error("{address}: {reason}")]
    Denied { address: String, reason: String },
    /// Too many requests wait for this connection: this one was not sent.
    #[error("{address}: too many requests are waiting")]
    Full { address: String },
    /// The request is too large for a frame.
    #[error("message of {bytes} bytes is longer than {limit}")]
    TooLarge { bytes: usize, limit: usize },
    /// The connection was lost before the answer came: the request may have taken effect.
    #[error("{address}: the connection was lost before the answer came")]
    Lost { address: String },
    /// No answer in time: the request may have taken effect, or may do so later.
    #[error("{address}: no answer in time")]
    Timeout { address: String },
    /// The answer could not be decoded: the request may have taken effect.
    #[error("{address}: malformed answer")]
    Malformed { address: String },
}

impl RpcError {
    /// Translates the error for the transaction layers: `maybe_sent` says whether the request may
    /// have taken effect on `node`.
    pub fn into_kv(self, node: NodeId) -> KvError {
        match self {
            RpcError::Unreachable { .. }
            | RpcError::ConnectionRefused { .. }
            | RpcError::Refused { .. }
            | RpcError::Denied { .. }
            | RpcError::OtherCluster { .. } => KvError::Unreachable { node, maybe_sent: false },
            // `Unavailable` makes the caller pause before it tries again, so the queue can empty.
            RpcError::Full { .. } => KvError::Unavailable(self.to_string()),
            RpcError::TooLarge { bytes, limit } => {
                KvError::TooLarge { bytes: bytes as u64, limit: limit as u64 }
            }
            // The request may have run: the caller must not simply send a write again.
            RpcError::Lost { .. } | RpcError::Timeout { .. } | RpcError::Malformed { .. } => {
                KvError::Unreachable { node, maybe_sent: true }
            }
        }
    }
}
