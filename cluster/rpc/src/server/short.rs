//! Which requests cost less than a task of their own.

use base::api::batch::PartOp;
use base::api::{RangeOp, RangeRequest};
use base::meta_api::MetaRequest;

/// The other requests of the connection wait meanwhile.
const KEYS_MAX: usize = 16;

/// A request that the connection's task may poll once.
pub(super) trait Request {
    /// True if its work is small and mostly needs no wait. A write always waits for Raft.
    fn is_short(&self) -> bool;
}

impl Request for RangeRequest {
    fn is_short(&self) -> bool {
        let keys = match &self.body {
            RangeOp::Get(get) => Some(get.keys.len()),
            RangeOp::Lock(lock) => Some(lock.keys.len()),
            RangeOp::Batch(parts) => parts.iter().map(|part| locked_keys(&part.op)).sum(),
            _ => None,
        };
        keys.is_some_and(|keys| keys <= KEYS_MAX)
    }
}

impl Request for MetaRequest {
    fn is_short(&self) -> bool {
        matches!(self, MetaRequest::Timestamps { .. })
    }
}

fn locked_keys(op: &PartOp) -> Option<usize> {
    if let PartOp::Lock(lock) = op { Some(lock.keys.len()) } else { None }
}
