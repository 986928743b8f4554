//! Committed entries on their way to the applier, and the content of entries that change members.

use crate::command::ApplyReads;
use crate::raft::group::waiter::ProposalWaiter;
use base::RangeDescriptor;
use base::zoo::Bug;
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

impl Committed {
    /// True if it may read what earlier entries have written. It has to be the first of its task then.
    pub(crate) fn follows_writes(&self) -> bool {
        ApplyReads::of_entry(&self.entry.data) != ApplyReads::Nothing
            && !Bug::ResolutionMissesBatch.is_planted()
    }
}
