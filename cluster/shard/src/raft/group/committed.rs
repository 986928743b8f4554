//! Committed entries on their way to the applier, and the content of entries that change members.

use crate::command::ApplyReads;
use crate::command::{Command, Trigger};
use crate::raft::group::waiter::ProposalWaiter;
use base::zoo::Bug;
use base::{RangeDescriptor, RangeId};
use bincode::{Decode, Encode};
use consensus::{Change, Entry, EntryKind};

/// A committed entry, and the request on this node that waits for it.
pub(crate) struct Committed {
    pub(crate) entry: Entry,
    pub(crate) waiter: Option<ProposalWaiter>,
    /// The entry in decoded form, once someone has needed it.
    pub(crate) command: Option<Box<Command>>,
}

impl Committed {
    /// The command of a range that it holds. Applying it reports a damaged one.
    pub(crate) fn command(&mut self, range: RangeId) -> Option<&Command> {
        if self.command.is_none() && range != RangeId::META && self.entry.kind == EntryKind::Normal
        {
            self.command = base::codec::from_shared_message(&self.entry.data).ok();
        }
        self.command.as_deref()
    }

    pub(crate) fn trigger(&mut self, range: RangeId) -> Option<&Trigger> {
        self.command(range)?.trigger.as_ref()
    }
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
