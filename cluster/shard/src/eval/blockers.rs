//! Tells for whom a transaction waits in this range. Touches no keys.

use crate::call::Call;
use base::KvResult;
use base::api::lock::{BlockersRequest, BlockersResponse};

pub(super) async fn run(call: &Call, request: BlockersRequest) -> KvResult<BlockersResponse> {
    call.leading().await?;
    Ok(BlockersResponse { txns: call.replica.blockers_of(request.txn) })
}
