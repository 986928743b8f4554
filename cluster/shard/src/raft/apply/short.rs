//! Work of the applier that the thread of the Raft loop may do itself.
//!
//! Waking the applier's thread takes about as long as applying a small command, and every commit waits
//! for both. So the owner may poll the applier between two polls of the loop.
//!
//! **The loop's thread never does long work of the applier.** Heartbeats and leases of all ranges
//! would wait for it. Only small commands and confirmed reads are short; every other task is not.

use crate::command::ApplyReads;
use crate::raft::apply::Applier;
use crate::raft::apply::state::Service;
use crate::raft::events::ApplyTask;
use crate::raft::group::committed::Committed;
use consensus::EntryKind;

/// An entry or a read counts as at least so many bytes, so that their number is limited too.
const TASK_BYTES_MIN: usize = 128;

impl Applier {
    /// True if the next poll is short, and leaves no work for a later one. The answer holds until the
    /// Raft loop is polled again, because only the loop adds tasks.
    pub(super) fn has_only_short_work(&self) -> bool {
        if self.stalled.is_some() || !self.exchanges.is_empty() || !self.holds.is_empty() {
            return false;
        }

        self.tasks.look(|tasks| {
            let mut left = Some(self.short_bytes);
            tasks.iter().all(|task| {
                left = left.and_then(|left| self.left_after(task, left));
                left.is_some()
            })
        })
    }

    /// The bytes that are left after a task. `None` if it takes more, or if its size says nothing
    /// about its time.
    fn left_after(&self, task: &ApplyTask, left: usize) -> Option<usize> {
        // A small command of a state machine may change much of its state.
        let state = self.states.get(&task.range())?;
        if !matches!(state.service, Service::Range(_)) {
            return None;
        }

        match task {
            ApplyTask::Entries { entries, .. } => entries.iter().try_fold(left, left_after_entry),
            ApplyTask::Read { replies, .. } => left.checked_sub(replies.len() * TASK_BYTES_MIN),
            _ => None,
        }
    }
}

fn left_after_entry(left: usize, committed: &Committed) -> Option<usize> {
    match committed.entry.kind {
        EntryKind::Normal if ApplyReads::of_entry(&committed.entry.data) == ApplyReads::Much => {
            None
        }
        EntryKind::Normal => left.checked_sub(committed.entry.data.len().max(TASK_BYTES_MIN)),
        EntryKind::Change(_) => None,
    }
}
