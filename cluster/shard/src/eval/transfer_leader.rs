//! Transfers leadership to another node, with the row locks. Touches the whole range: writes wait meanwhile.

use crate::call::Call;
use crate::replica::handover::{FrozenLocks, bequeath};
use base::api::admin::TransferLeaderRequest;
use base::{KvResult, NodeId};

pub(super) async fn run(call: &Call, request: TransferLeaderRequest) -> KvResult<()> {
    hand_over(call, Some(request.target)).await
}

/// Without a target, the follower with the most entries takes over.
pub(crate) async fn hand_over(call: &Call, target: Option<NodeId>) -> KvResult<()> {
    let (_frozen, view, locks) = FrozenLocks::of_all(call).await?;
    if target != Some(call.replica.env.node) {
        bequeath(call, &view, locks).await?;
    }
    drop(view);
    call.replica.replication.transfer_leader(target).await
}
