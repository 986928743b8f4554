//! Span transfer: empty spans pass from a *donor* range to a *recipient*, whose replicas may be on other nodes
//! (`docs/design/placement.md#span-transfers`).

use crate::{Key, NodeId, RangeDescriptor, RangeId, SpanSet, Timestamp};
use bincode::{Decode, Encode};

/// One attempt. The descriptors of both ranges hold it while it runs.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct SpanTransfer {
    pub keys: SpanSet,
    pub recipient: RangeId,
    pub donor: RangeId,
    /// The only epoch at which the donor withdraws the keys.
    pub donor_epoch: u64,
    /// A key that the donor keeps, by which requests find it.
    pub donor_key: Key,
}

/// A range's state in a transfer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum TransferPhase {
    /// The recipient may come to own the keys.
    Reserved,
    /// The donor does not own them, and may get them back.
    Withdrawn,
    /// The recipient has yet to tell the donor. The transfer has committed if it owns the keys.
    Decided,
}

/// A step of a transfer. The first goes to the recipient, whose leader sends the others.
#[derive(Clone, Debug, Encode, Decode)]
pub enum TransferRequest {
    /// Takes these keys from their range. Answers `Committed` or `Refused`.
    Acquire(SpanSet),
    /// Asks the donor whether it would withdraw these keys. Answers `Donor` or `Refused`, as does `Withdraw`.
    Check(SpanSet),
    Withdraw(SpanTransfer),
    /// Asks a replica of the recipient whether the keys are vacant on its node. Answers `Vacant` or `Refused`.
    ConfirmVacancy,
    /// Tells the donor the decision. Answers `Donor`.
    Finish {
        transfer: SpanTransfer,
        is_committed: bool,
    },
}

/// The answers to [`TransferRequest`].
#[derive(Clone, Debug, Encode, Decode)]
pub enum TransferResponse {
    Refused,
    Donor(DonorState),
    Vacant,
    Committed { donor: DonorState, recipient: RangeDescriptor },
}

/// The donor after a step.
#[derive(Clone, Debug, Encode, Decode)]
pub struct DonorState {
    pub descriptor: RangeDescriptor,
    pub leader: NodeId,
    pub safe_point: Timestamp,
    pub forfeits: crate::codec::Since<10, super::forfeits::Forfeits>,
    pub table_safe_points: crate::codec::Since<10, crate::safe_points::TableSafePoints>,
}
