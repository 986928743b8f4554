//! Committed entries on their way to the applier, and the content of entries that change members.

use crate::raft::group::waiter::ProposalWaiter;
use base::RangeDescriptor;
use bincode::{Decode, Encode};
use consensus::{Change, Entry};

/// A committed entry, and the request on this node that waits for it.
pub(crate) struct Committed {
    pub(crate) entry: Entry,
    pub(crate) waiter: Option<ProposalWaiter>,
}

/// The content of an entry that changes members. It also carries the new descriptor.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct MembershipCommand {
    pub(crate) change: Change,
    /// The new descriptor. Its epoch is one higher than before.
    pub(crate) descriptor: RangeDescriptor,
}
