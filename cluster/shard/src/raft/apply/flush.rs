//! Writes a batch, and then carries out what must wait for it.
//!
//! Callers and observers hear of a change when it is visible. While the disk is full, the batch and all
//! that depends on it wait.

use crate::command::Command;
use crate::raft::apply::Applier;
use crate::raft::apply::state::{ApplyState, Service};
use crate::raft::error::RaftError;
use crate::raft::events::{ApplyEvent, OpenReplica};
use crate::raft::group::waiter::{ProposalWaiter, Reply};
use crate::raft::local::{self, AppliedState};
use base::Span;
use base::{KvResult, RangeDescriptor, RangeId};
use bytes::Bytes;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use storage::{Durability, WriteBatch};

/// An action for the time after a batch is written.
pub(crate) enum AfterWrite {
    /// Publish that the entries up to this one are applied.
    Applied { range: RangeId, applied: AppliedState },
    /// Publish the new descriptor.
    Descriptor { range: RangeId, descriptor: Arc<RangeDescriptor> },
    /// Start a new replica.
    Open(Box<OpenReplica>),
    /// Make these removed versions vanish from the size of their range, however few they are.
    Compact(Span),
    /// Answer that reserved keys are vacant.
    Vacant(Reply<bool>),
    /// Inform the Raft loop.
    Tell(ApplyEvent),
    /// All data of a replica is removed.
    Destroyed { state: Option<Box<ApplyState>> },
}

/// A notification about a batch. It is sent when everything in the batch is visible, even the new
/// applied index: a reader on another node asks for that index, and must not miss an acknowledged
/// write.
pub(crate) enum Notification {
    /// A command has taken effect.
    Command { range: RangeId, command: Box<Command> },
    /// A proposal has ended.
    Answer { waiter: ProposalWaiter, result: KvResult<Bytes> },
}

impl Applier {
    /// Writes the batch, and then carries out the actions that depend on it.
    pub(crate) fn flush(&mut self) -> Result<(), RaftError> {
        if self.stalled.is_some() {
            return Ok(());
        }

        // The applied index is in the same batch as the effects: after a crash no entry is applied
        // twice and none is left out.
        while let Some(range) = self.dirty.pop_first() {
            if let Some(state) = self.states.get(&range) {
                local::put_applied(&mut self.batch, range, &state.applied);
            }
        }

        let batch = std::mem::take(&mut self.batch);
        self.write(batch)
    }

    /// Writes a batch. If the disk is full, keeps it for later.
    pub(super) fn write(&mut self, mut batch: WriteBatch) -> Result<(), RaftError> {
        let durability = if self.must_sync { Durability::Synced } else { Durability::Buffered };
        let writes = &self.core.partitions[self.partition].data_writes;
        if (self.must_sync || !batch.is_empty())
            && !writes.count(|| self.engine.write_if_room(&batch, durability))?
        {
            // Answers and events wait as well: the changes that they report are not visible yet.
            self.stalled = Some(batch);
            self.set_out_of_space(true);
            return Ok(());
        }

        self.must_sync = false;
        if self.batch.is_empty() {
            batch.clear();
            self.batch = batch;
        }

        // The lists keep their memory.
        let mut actions = std::mem::take(&mut self.after_write);
        actions.drain(..).try_for_each(|after| self.follow_up(after))?;
        actions.append(&mut self.after_write);
        self.after_write = actions;
        let mut notifications = std::mem::take(&mut self.notifications);
        notifications.drain(..).for_each(|notification| self.tell(notification));
        self.notifications = notifications;
        Ok(())
    }

    /// Carries out one action after a batch.
    fn follow_up(&mut self, after: AfterWrite) -> Result<(), RaftError> {
        match after {
            AfterWrite::Applied { range, applied } => self.on_written(range, &applied),
            AfterWrite::Descriptor { range, descriptor } => {
                if let Some(state) = self.states.get(&range) {
                    // From now on, requests with an older epoch are sent back to the router.
                    state.shared.set_descriptor(descriptor.clone());
                    if let Service::Range(observer) = &state.service {
                        observer.on_descriptor(&descriptor);
                    }
                }
            }

            AfterWrite::Open(open) => self.open(*open)?,
            AfterWrite::Compact(span) => {
                let engine = self.engine.clone();
                (self.background)(Box::new(move || {
                    // Resolved intents take space too.
                    for (keyspace, lower, upper) in storage::mvcc::range_parts(&span) {
                        engine.compact(keyspace, &lower, &upper);
                    }
                }));
            }
            AfterWrite::Vacant(reply) => drop(reply.send(Ok(true))),
            AfterWrite::Tell(event) => self.events.push(event),
            AfterWrite::Destroyed { state } => {
                if let Some(state) = state {
                    state.retire();
                    if let Service::Machine(mut machine) = state.service {
                        machine.stop(state.shared.range)?;
                        self.idle_machine = Some(machine);
                    }
                }
            }
        }
        Ok(())
    }

    /// Sends one notification.
    fn tell(&self, notification: Notification) {
        match notification {
            Notification::Command { range, command } => {
                let state = self.states.get(&range);
                if let Some(ApplyState { service: Service::Range(observer), .. }) = state {
                    observer.on_apply(&command);
                }
            }
            Notification::Answer { waiter, result } => waiter.finish(result),
        }
    }

    /// Publishes the applied index, and answers the reads that were waiting for it.
    fn on_written(&mut self, range: RangeId, applied: &AppliedState) {
        let Some(state) = self.states.get_mut(&range) else { return };
        state.shared.set_applied(applied);
        let shared = &state.shared;

        let mut waiting = Vec::new();
        for (index, term, replies) in state.reads.drain(..) {
            if index > applied.index {
                waiting.push((index, term, replies));
                continue;
            }
            for reply in replies {
                // The leadership was confirmed after the request came. That stays true even if it
                // is lost by now.
                let _ = reply.send(Ok(term));
            }
        }
        state.reads = waiting;
        if shared.is_destroyed() {
            state.reads.clear();
        }
    }

    /// Records whether the disk is full. While it is, the Raft loop wakes the applier with every
    /// tick.
    pub(crate) fn set_out_of_space(&self, is_stalled: bool) {
        let partition = &self.core.partitions[self.partition];
        if partition.applier_stalled.swap(is_stalled, Ordering::Relaxed) == is_stalled {
            return;
        }
        match is_stalled {
            true => tracing::error!("disk full: apply waits for space"),
            false => tracing::info!("there is space again: apply goes on"),
        }
        partition.inbox.notify();
    }
}
