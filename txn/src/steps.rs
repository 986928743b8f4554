//! Carries out the steps that the cluster has decided on.

use crate::client::TxnClient;
use crate::moves::MOVE_WAIT;
use base::KvResult;
use base::api::admin::{ChangeReplicasRequest, TransferLeaderRequest};
use base::api::stats::StatsRequest;
use base::api::{RangeOp, RangeRequest};
use base::codec::Since;
use base::placement::{Action, Step};

impl TxnClient {
    /// Takes a step. False if there was nothing to do.
    ///
    /// It is asked once, of the leader and under the epoch with which it was planned. A repetition could
    /// meet other voters than the plan has seen.
    pub async fn carry_out(&self, step: Step) -> KvResult<bool> {
        let Step { range, epoch, leader, action } = step;
        let (body, wait) = match action {
            Action::Change { add, remove } => {
                (RangeOp::ChangeReplicas(ChangeReplicasRequest { add, remove }), MOVE_WAIT)
            }
            Action::Transfer(target) => (
                RangeOp::TransferLeader(TransferLeaderRequest { target }),
                self.core.env.config.outage,
            ),
            Action::Split { above } => {
                let request = StatsRequest { count: false, hint: Since(true) };
                let stats = self.stats(leader, range, request).await?;
                return match stats.split_hint.filter(|_| stats.bytes > above) {
                    Some(key) => Ok(self.split(&key).await?.is_some()),
                    None => Ok(false),
                };
            }
        };

        let request =
            RangeRequest { range, epoch, txn: None, timeout_ms: wait.as_millis() as u64, body };
        let response = self.core.env.transport.send_range(leader, request).await?;
        self.note_change(&response, leader).await;
        Ok(true)
    }
}
