//! Parallel requests of a transaction to one node, in one message. Each part is evaluated and
//! answered as if it had come alone. Parts have types of their own, so that batches cannot nest.

use super::cleanup::{CleanupRequest, CleanupResponse};
use super::lock::{LockRequest, LockResponse, UnlockRequest};
use super::prewrite::{PrewriteRequest, PrewriteResponse};
use super::refresh::RefreshRequest;
use super::*;
use crate::{KvError, KvResult};

/// The request to one range. Transaction and timeout are those of the batch.
#[derive(Clone, Debug, Encode, Decode)]
pub struct BatchPart {
    pub range: RangeId,
    pub epoch: u64,
    pub op: PartOp,
}

/// The operations that a batch can carry.
#[derive(Clone, Debug, Encode, Decode)]
pub enum PartOp {
    Prewrite(PrewriteRequest),
    Committed(Timestamp),
    Cleanup(CleanupRequest),
    Lock(LockRequest),
    Unlock(UnlockRequest),
    Refresh(RefreshRequest),
}

/// The answer of one range.
#[derive(Clone, Debug, Encode, Decode)]
pub enum PartResponse {
    Prewrite(PrewriteResponse),
    Done,
    Cleanup(CleanupResponse),
    Failed(KvError),
    Lock(LockResponse),
}

impl BatchPart {
    /// The same request outside of a batch.
    pub fn into_request(self, txn: Option<TxnId>, timeout_ms: u64) -> RangeRequest {
        let body = match self.op {
            PartOp::Prewrite(request) => RangeOp::Prewrite(request),
            PartOp::Committed(ts) => RangeOp::Committed(ts),
            PartOp::Cleanup(request) => RangeOp::Cleanup(request),
            PartOp::Lock(request) => RangeOp::Lock(request),
            PartOp::Unlock(request) => RangeOp::Unlock(request),
            PartOp::Refresh(request) => RangeOp::Refresh(request),
        };
        RangeRequest { range: self.range, epoch: self.epoch, txn, timeout_ms, body }
    }
}

impl PartResponse {
    /// Wraps what a range has answered to a part.
    pub fn of(result: KvResult<RangeResponse>) -> PartResponse {
        match result {
            Ok(RangeResponse::Prewrite(response)) => PartResponse::Prewrite(response),
            Ok(RangeResponse::Done) => PartResponse::Done,
            Ok(RangeResponse::Cleanup(response)) => PartResponse::Cleanup(response),
            Ok(RangeResponse::Lock(response)) => PartResponse::Lock(response),
            Ok(_) => PartResponse::Failed(KvError::Ambiguous("an answer of another kind".into())),
            Err(error) => PartResponse::Failed(error),
        }
    }

    /// The same answer outside of a batch.
    pub fn into_result(self) -> KvResult<RangeResponse> {
        match self {
            PartResponse::Prewrite(response) => Ok(RangeResponse::Prewrite(response)),
            PartResponse::Done => Ok(RangeResponse::Done),
            PartResponse::Cleanup(response) => Ok(RangeResponse::Cleanup(response)),
            PartResponse::Lock(response) => Ok(RangeResponse::Lock(response)),
            PartResponse::Failed(error) => Err(error),
        }
    }
}
