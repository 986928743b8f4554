//! Carries out the steps that the cluster has decided on.

use crate::client::TxnClient;
use crate::moves::MOVE_WAIT;
use base::api::admin::{ChangeReplicasRequest, TransferLeaderRequest};
use base::api::admin::{MergeRequest, MergeStep};
use base::api::stats::SplitBy;
use base::api::stats::StatsRequest;
use base::api::{RangeOp, RangeRequest};
use base::codec::Since;
use base::placement::{Action, Step};
use base::{KvError, KvResult};

impl TxnClient {
    /// Takes a step. False if there was nothing to do.
    ///
    /// It is asked under the epoch with which it was planned. Under a later one it could meet other voters than the plan
    /// has seen.
    pub async fn carry_out(&self, step: Step) -> KvResult<bool> {
        let Step { range, epoch, mut leader, action } = step;
        let removes_leader =
            matches!(&action, Action::Change { remove, .. } if remove.contains(&leader));
        let (body, wait) = match action {
            Action::Change { add, remove } => {
                (RangeOp::ChangeReplicas(ChangeReplicasRequest::voters(add, remove)), MOVE_WAIT)
            }
            Action::NonVoters { add, remove } => {
                (RangeOp::ChangeReplicas(ChangeReplicasRequest::non_voters(add, remove)), MOVE_WAIT)
            }
            Action::Transfer(target) => (
                RangeOp::TransferLeader(TransferLeaderRequest { target }),
                self.core.env.config.outage,
            ),
            Action::Merge { right, epoch } => {
                let request = MergeRequest { step: MergeStep::Absorb, right, epoch };
                (RangeOp::Merge(request), MOVE_WAIT)
            }
            Action::Divide(request) => {
                let hint = Since(Some(SplitBy::Groups(Box::new(request))));
                let stats = self.stats(leader, range, StatsRequest { count: false, hint }).await?;
                let Some(keys) = stats.cut.0 else { return Ok(false) };
                return self.split_off(range, epoch, keys).await.map(|_| true);
            }
            Action::Reassign(parts) => {
                return self
                    .transfer_spans(parts.into_iter().map(|it| (it.to, it.keys)).collect())
                    .await;
            }
            Action::SplitOff(keys) => {
                return self.split_off(range, epoch, keys).await.map(|_| true);
            }
        };

        let request =
            RangeRequest { range, epoch, txn: None, timeout_ms: wait.as_millis() as u64, body };
        let transport = &self.core.env.transport;
        let response = match transport.send_range(leader, request.clone()).await {
            // It has handed over first. If the step ended here, a later round could move the leader back.
            Err(KvError::NotLeader { leader: Some(successor), .. }) if removes_leader => {
                leader = successor.node;
                transport.send_range(leader, request).await?
            }
            answer => answer?,
        };
        self.note_change(&response, leader).await;
        Ok(true)
    }
}
