//! Handles each input of the Raft loop: proposals, messages of other nodes, and events of the
//! applier.

use crate::raft::error::RaftError;
use crate::raft::events::{ApplyEvent, ApplyTask, LoopInput};
use crate::raft::raft_loop::RaftLoop;
use base::{KvError, MonoTime};

impl RaftLoop {
    /// Handles one input of the Raft loop. The results are written and sent at the end of the
    /// round.
    pub(crate) fn dispatch(&mut self, input: LoopInput, now: MonoTime) -> Result<(), RaftError> {
        match input {
            LoopInput::Propose { range, term, command, waiter } => {
                match self.groups.get_mut(range) {
                    Some(slot) => {
                        // `append_proposals` appends all of them at once.
                        slot.inbound.push((term, command, waiter));
                        self.groups.ask(range);
                    }
                    None => waiter.finish(Err(KvError::RangeNotFound(range))),
                }
            }
            LoopInput::Peer { from, messages } => self.on_peer(from, messages, now)?,
            LoopInput::NodeExited(node) => self.on_node_exited(node, now),
            LoopInput::Bootstrap(descriptor) => {
                let done = ApplyTask::Bootstrapped(descriptor.range);
                self.bootstrap(descriptor, now)?;
                self.tasks.push(done);
            }
            LoopInput::AddMachine { descriptor, machine, slot } => {
                self.add_machine(descriptor, machine, slot, now)?
            }
            LoopInput::ReadIndex { range, reply } => self.on_read_index(range, reply),
            LoopInput::ChangeReplicas { range, request, reply } => {
                self.start_change(range, request, reply, now)
            }
            LoopInput::Transfer { range, target, reply } => {
                self.start_transfer(range, target, reply, now)
            }
            LoopInput::Drain { reply } => self.start_drain(reply, now),
            LoopInput::Wake(range) => {
                self.groups.get_mut(range).into_iter().for_each(|slot| slot.group.wake(now));
                self.groups.touch(range);
            }
            LoopInput::Expedite(range) => self.expedite(range),
            LoopInput::RequestReadLease(range) => self.renew_read_lease(range, true, now),
            LoopInput::ConfirmVacancy { range, epoch, reply } => {
                self.tasks.push(ApplyTask::ConfirmVacancy { range, epoch, reply })
            }
            LoopInput::Hold(range, step) => self.pass_hold_step(range, step),
            LoopInput::RewriteLog(range, reply) => drop(reply.send(self.rewrite_log(range)?)),
            LoopInput::PeersChanged => self.peers.is_stale = true,
            LoopInput::Done(event) => self.on_applied(event, now)?,
        }

        Ok(())
    }

    /// Handles an event of the applier.
    fn on_applied(&mut self, event: ApplyEvent, now: MonoTime) -> Result<(), RaftError> {
        match event {
            ApplyEvent::Changed { range, index, change } => {
                self.on_changed(range, index, change, now)?
            }
            ApplyEvent::Split { right, campaign } => self.on_split(right, campaign, now)?,
            ApplyEvent::Absorbed { range } => self.on_absorbed(range),
            ApplyEvent::Truncate { range, index } => self.cut_log_to(range, index)?,
            ApplyEvent::Pinned { range, to, state } => self.on_pinned(range, to, *state),
            // The sender must hear that the receiver still works, or it would send the snapshot again.
            ApplyEvent::Installing { range } => self.on_installing(range),
            ApplyEvent::Installed { install, is_refused, shared } => {
                self.on_installed(*install, is_refused, shared, now)?
            }
            ApplyEvent::Created { range, replica, is_new } => {
                self.on_created(range, replica, is_new, now)?
            }
            // From now on a message of the leader may create a new replica.
            ApplyEvent::Destroyed { range } => {
                self.absent.destroying.remove(&range);
                self.list_replica(range);
            }
        }

        Ok(())
    }
}
