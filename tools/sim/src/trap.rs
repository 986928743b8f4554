//! Traps: they stop a request at a step of the protocol, so that a fault hits exactly there. A fault at a
//! random moment seldom finds the millisecond between two prewrites.

use base::NodeId;
use base::api::end_txn::EndTxnAction;
use base::api::prewrite::PrewriteResponse;
use base::api::{RangeOp, RangeResponse};
use base::meta_api::MetaRequest;
use base::{KvResult, Timestamp};
use futures::channel::oneshot;
use parking_lot::Mutex;
use std::sync::Arc;

/// A step of the protocols.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Step {
    Read,
    Lock,
    Unlock,
    Refresh,
    OnePhase,
    /// A prewrite with the STAGING record.
    Staging,
    /// The same, answered with a later timestamp than it has asked for.
    MovedStaging,
    /// Any other prewrite.
    Prewrite,
    /// Intents are taken back to a savepoint.
    Rollback,
    /// A range is told of the commit, in memory.
    Committed,
    /// The record is told of the commit.
    Decision,
    Resolve,
    Recovery,
    Split,
    /// A timestamp is drawn.
    Draw,
    /// A change of the catalog is announced, or a lease revoked.
    Announcement,
}

impl Step {
    /// Those that traps are set for. The steps of a commit stand twice.
    pub(crate) const AIMS: [Step; 17] = [
        Step::Read,
        Step::Lock,
        Step::Refresh,
        Step::OnePhase,
        Step::OnePhase,
        Step::Staging,
        Step::Staging,
        Step::MovedStaging,
        Step::Prewrite,
        Step::Prewrite,
        Step::Committed,
        Step::Decision,
        Step::Decision,
        Step::Resolve,
        Step::Recovery,
        Step::Draw,
        Step::Announcement,
    ];

    /// That of a request to a range.
    pub(crate) fn of_range(op: &RangeOp) -> Option<Step> {
        Some(match op {
            RangeOp::Get(_) | RangeOp::Scan(_) | RangeOp::Probe(_) => Step::Read,
            RangeOp::Lock(_) => Step::Lock,
            RangeOp::Unlock(_) => Step::Unlock,
            RangeOp::Rollback(_) => Step::Rollback,
            RangeOp::Refresh(_) => Step::Refresh,
            RangeOp::Commit1Pc(_) | RangeOp::Load(_) => Step::OnePhase,
            RangeOp::Prewrite(prewrite) if prewrite.staging.is_some() => Step::Staging,
            RangeOp::Prewrite(_) | RangeOp::Spill(_) | RangeOp::WriteScan(_) => Step::Prewrite,

            RangeOp::EndTxn(end)
                if matches!(
                    end.action,
                    EndTxnAction::Commit { .. } | EndTxnAction::CommitBy { .. }
                ) =>
            {
                Step::Decision
            }
            RangeOp::Committed(..) => Step::Committed,
            RangeOp::Cleanup(batch) if batch.has_commit() => Step::Decision,
            RangeOp::Resolve(_) | RangeOp::ResolvePage(_) | RangeOp::Cleanup(_) => Step::Resolve,
            RangeOp::QueryIntent(_) | RangeOp::Recover(_) => Step::Recovery,
            RangeOp::Split(_) => Step::Split,
            _ => return None,
        })
    }

    /// That of a request to meta.
    pub(crate) fn of_meta(request: &MetaRequest) -> Option<Step> {
        match request {
            MetaRequest::Timestamps { .. } => Some(Step::Draw),
            MetaRequest::SetSetting { .. } | MetaRequest::RevokeLease { .. } => {
                Some(Step::Announcement)
            }
            _ => None,
        }
    }

    /// That of the answer to a prewrite that has asked for this timestamp.
    pub(crate) fn answered(self, asked: Timestamp, answer: &KvResult<RangeResponse>) -> Step {
        match answer {
            Ok(RangeResponse::Prewrite(PrewriteResponse::Written(ts)))
                if self == Step::Staging && *ts > asked =>
            {
                Step::MovedStaging
            }
            _ => self,
        }
    }
}

/// Where a trap stops a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Moment {
    /// Before it leaves its node.
    Sending,
    /// In the network: its sender hears that it is lost, and it arrives all the same.
    UnderWay,
    /// In the network, while its sender goes on waiting for the answer.
    Delayed,
    /// Before its sender has the answer.
    Answered,
}

impl Moment {
    pub(crate) const ALL: [Moment; 4] =
        [Moment::Sending, Moment::UnderWay, Moment::Delayed, Moment::Answered];
}

/// A step, and where its request is stopped.
pub(crate) type Aim = (Step, Moment);

/// A request in a trap. It goes on when this is dropped.
pub(crate) struct Catch {
    /// The node that has sent it.
    pub(crate) sender: NodeId,
    _release: oneshot::Sender<()>,
}

struct Trap {
    step: Step,
    moment: Moment,
    catch: oneshot::Sender<Catch>,
}

/// The traps that are set. Clones are the same ones.
#[derive(Clone, Default)]
pub(crate) struct Traps(Arc<Mutex<Vec<Trap>>>);

impl Traps {
    /// Sets a trap for the next request of a kind, until the answer is dropped.
    pub(crate) fn set(&self, step: Step, moment: Moment) -> oneshot::Receiver<Catch> {
        let (catch, caught) = oneshot::channel();
        self.0.lock().push(Trap { step, moment, catch });
        caught
    }

    pub(crate) fn is_set(&self, step: Step) -> bool {
        self.0.lock().iter().any(|trap| trap.step == step && !trap.catch.is_canceled())
    }

    /// A request passes. If a trap catches it, it has to wait for the answer.
    pub(crate) fn pass(
        &self,
        sender: NodeId,
        step: Option<Step>,
        moment: Moment,
    ) -> Option<oneshot::Receiver<()>> {
        let mut traps = self.0.lock();
        traps.retain(|trap| !trap.catch.is_canceled());
        let place =
            traps.iter().position(|trap| Some(trap.step) == step && trap.moment == moment)?;

        let (release, released) = oneshot::channel();
        traps.remove(place).catch.send(Catch { sender, _release: release }).ok()?;
        Some(released)
    }

    /// The same, with the wait.
    pub(crate) async fn hold(&self, sender: NodeId, step: Option<Step>, moment: Moment) {
        if let Some(released) = self.pass(sender, step, moment) {
            // Nothing is sent: the drop is the sign.
            let _ = released.await;
        }
    }
}
