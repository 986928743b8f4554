//! Followers hear of small commits late, and apply them in batches.
//!
//! Nobody waits for a follower's copy of a row, except those who say so ([`HandleCore::expedite`]). Tasks keep their order,
//! so for the protocol this is only a slow network and a slow applier.

use crate::command::{ApplyReads, Trigger};
use crate::raft::RaftLoop;
use crate::raft::events::LoopInput;
use crate::raft::group::committed::Committed;
use crate::raft::group::shared::ReplicaShared;
use crate::raft::handle::HandleCore;
use base::RangeId;
use std::sync::atomic::Ordering::SeqCst;

/// The first of them may come at once.
const EXPEDITED_TICKS: u64 = 3;

/// Those of a loop's tasks that the applier need not get yet.
#[derive(Default)]
pub(crate) struct Deferred {
    tasks: usize,
    bytes: usize,
    pub(crate) is_due: bool,
}

impl HandleCore {
    /// See [`crate::replication::Replication::expedite`].
    pub(crate) fn expedite(&self, shared: &ReplicaShared) {
        if shared.expedited_ticks.swap(EXPEDITED_TICKS, SeqCst) == 0 {
            self.inbox(shared.range).push(LoopInput::Expedite(shared.range));
        }
    }
}

impl ReplicaShared {
    pub(crate) fn tick_expedited(&self) {
        let _ = self.expedited_ticks.try_update(SeqCst, SeqCst, |ticks| ticks.checked_sub(1));
    }
}

impl RaftLoop {
    /// Makes up for what was deferred.
    pub(crate) fn expedite(&mut self, range: RangeId) {
        self.deferred.is_due = true;
        if let Some(slot) = self.groups.get_mut(range) {
            slot.group.announce_commit();
            self.groups.look_at(range);
        }
    }

    /// Decides what may wait for the entries of the next task.
    pub(crate) fn defer_if_plain(&mut self, range: RangeId, entries: &mut [Committed]) {
        let Some(slot) = self.groups.get_mut(range) else { return };
        let is_plain = |own: &mut Committed| {
            own.entry.data.len() < self.config.deferred_bytes_max
                && own.command(range).is_some_and(|command| {
                    matches!(
                        command.trigger,
                        None | Some(Trigger::Resolve { reads: ApplyReads::Little, .. })
                    )
                })
        };
        let bytes: usize = entries.iter().map(|own| own.entry.data.len()).sum();
        let is_awaited = slot.shared.expedited_ticks.load(SeqCst) > 0;

        if slot.group.is_leader() {
            // Entries without a waiter are those of a term's begin or of a change of members.
            if is_awaited || !entries.iter_mut().all(|own| own.waiter.is_some() && is_plain(own)) {
                slot.group.announce_commit();
            }
        } else if !is_awaited
            && self.deferred.bytes + bytes < self.config.deferred_bytes_max
            && entries.iter_mut().all(|own| own.waiter.is_none() && is_plain(own))
        {
            self.deferred.tasks += 1;
            self.deferred.bytes += bytes;
        }
    }

    /// Passes all tasks to the applier, unless all of them may wait.
    pub(crate) fn pass_tasks(&mut self) {
        if self.deferred.is_due || self.deferred.tasks < self.tasks.len() {
            self.deferred = Deferred::default();
            self.applier.append(&mut self.tasks);
        }
    }
}
