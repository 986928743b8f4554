//! Applies a change of members. Every replica changes its members and its descriptor with the same
//! log entry.

use crate::raft::apply::Applier;
use crate::raft::apply::flush::AfterWrite;
use crate::raft::error::RaftError;
use crate::raft::events::ApplyEvent;
use crate::raft::group::committed::MembershipCommand;
use base::RangeId;
use base::codec::from_message;
use consensus::Entry;

impl Applier {
    /// Accepts the change if the descriptor is still the one with which it was proposed. Informs
    /// the Raft loop in any case.
    pub(crate) fn apply_change(&mut self, range: RangeId, entry: &Entry) -> Result<(), RaftError> {
        let Some(state) = self.states.get_mut(&range) else { return Ok(()) };
        let command: MembershipCommand = from_message(&entry.data)
            .map_err(|e| RaftError::Corrupt(format!("{range}: entry {}: {e}", entry.index)))?;

        // Two changes may have been proposed with the same descriptor. Only the first one counts.
        let is_next = command.descriptor.epoch == state.known.descriptor.epoch + 1;
        let members = state.known.membership.after(&command.change);

        let change = match members {
            Ok(members) if is_next => {
                state.known.membership = members;
                self.set_descriptor(range, command.descriptor);
                Some(command.change)
            }
            _ => None,
        };

        // The Raft loop hears of a refused change too: it counts no later entry as applied before.
        let event = ApplyEvent::Changed { range, index: entry.index, change };
        self.after_write.push(AfterWrite::Tell(event));
        Ok(())
    }
}
