//! One round of the Raft loop: collects the entries of all groups, writes them together, and
//! continues with everything that the write allows.
//!
//! [`consensus::Ready`] explains the order of the steps within a group.

use crate::raft::engine_log;
use crate::raft::error::RaftError;
use crate::raft::events::ApplyTask;
use crate::raft::group::committed::Committed;
use crate::raft::raft_loop::RaftLoop;
use crate::raft::stats::StatsBoard;
use base::{MonoTime, RangeId, ReplicaId};
use consensus::{Entry, EntryKind, Message, Ready};
use storage::{Durability, raft_log};

/// The groups that take part in a write.
#[derive(Default)]
pub(crate) struct Round {
    ready: Vec<(RangeId, Ready)>,
}

impl Round {
    pub(crate) fn is_empty(&self) -> bool {
        self.ready.is_empty()
    }

    pub(crate) fn must_sync(&self) -> bool {
        self.ready.iter().any(|(_, ready)| ready.must_sync)
    }
}

impl RaftLoop {
    /// Collects the entries of all ready groups in the batch, and sends the messages that need no
    /// write.
    pub(crate) fn collect_round(&mut self, now: MonoTime) -> Round {
        let mut round = Round::default();
        for range in self.groups.take_dirty() {
            let Some(slot) = self.groups.get_mut(range) else { continue };
            slot.sync_applied();
            // Publish role and lease before any message leaves on which another replica may act.
            slot.publish();

            if slot.group.has_ready() {
                let mut ready = slot.group.ready(now);
                self.write_ready(range, &ready);
                self.send_all(range, std::mem::take(&mut ready.messages));
                round.ready.push((range, ready));
            }

            self.observe_role(range);
            // Writes wait for the end of a transfer, so it cannot wait for a tick.
            self.watch_transfer(range);
            self.request_snapshots(range);
        }
        round
    }

    /// Adds the entries and the hard state of a group to the batch.
    fn write_ready(&mut self, range: RangeId, ready: &Ready) {
        let Some(slot) = self.groups.get_mut(range) else { return };
        if let Some(first) = ready.entries.first() {
            // Another leader has replaced these entries, so the outcome of their proposals is unknown.
            if first.index <= slot.last_written {
                slot.proposals.replaced_from(first.index);
            }

            assert!(first.index <= slot.last_written + 1, "{range}: the log would have a gap");
            engine_log::append(&mut self.batch, range, &ready.entries, slot.last_written);
            slot.last_written = ready.entries[ready.entries.len() - 1].index;
            slot.log_bytes += ready.entries.iter().map(|e| e.data.len() as u64).sum::<u64>();
        }

        if let Some(hard_state) = &ready.hard_state {
            raft_log::set_hard_state(&mut self.batch, range, &hard_state.encode());
        }
    }

    /// Continues after the round is written: sends answers and passes committed entries to the
    /// applier.
    pub(crate) fn complete_round(&mut self, round: Round, now: MonoTime) -> Result<(), RaftError> {
        for (range, ready) in round.ready {
            // These messages promise what is on disk only now: entries and votes.
            self.send_all(range, ready.messages_after);
            let Some(slot) = self.groups.get_mut(range) else { continue };

            // Now this node's own copy counts for the majority, which may commit further entries.
            let more = slot.group.persisted(now);
            slot.publish();
            self.send_all(range, more.messages);

            self.hand_to_applier(range, ready.committed, now);
            self.hand_to_applier(range, more.committed, now);
            self.on_reads(range, ready.reads);

            if self.groups.get(range).is_some_and(|slot| slot.group.has_ready()) {
                self.groups.look_at(range);
            }
        }
        Ok(())
    }

    /// Passes committed entries to the applier, together with the requests that wait for them.
    fn hand_to_applier(&mut self, range: RangeId, entries: Vec<Entry>, now: MonoTime) {
        let Some(slot) = self.groups.get_mut(range) else { return };
        if entries.is_empty() {
            return;
        }

        let term = slot.group.term();
        let begins = slot.is_beginning() && entries.iter().any(|entry| entry.term == term);

        let changes = entries.iter().filter(|e| matches!(e.kind, EntryKind::Change(_)));

        // The group may not count later entries as applied before it knows these changes.
        slot.open_changes.extend(changes.map(|entry| entry.index));

        let shared = slot.shared.clone();
        let mut with_waiter = |entry: Entry| {
            let waiter = slot.proposals.take(&entry, || shared.not_leader());
            Committed { entry, waiter }
        };
        let mut run = Vec::with_capacity(entries.len());
        for committed in entries.into_iter().map(&mut with_waiter) {
            if committed.follows_writes() && !run.is_empty() {
                self.tasks.push(ApplyTask::Entries { range, entries: std::mem::take(&mut run) });
            }
            run.push(committed);
        }
        self.tasks.push(ApplyTask::Entries { range, entries: run });

        // With the first entry of its term a leader has passed on all entries of earlier terms as
        // well.
        if begins {
            slot.begun = term;
            self.settling.insert(range);
            self.announce_lead(range, now);
        }
    }

    pub(crate) fn count_write(&self, durability: Durability, round: &Round) {
        if durability == Durability::Synced {
            StatsBoard::add(&self.core.stats.syncs, 1);
            StatsBoard::add(&self.core.stats.groups_synced, round.ready.len() as u64);
        }
    }

    /// Queues the messages of a group. A message that announces a snapshot waits until the parts
    /// are sent.
    pub(crate) fn send_all(&mut self, range: RangeId, messages: Vec<Message>) {
        for message in messages {
            let Some(slot) = self.groups.get_mut(range) else { return };
            if let Some(index) = message.snapshot {
                let part_bytes = self.config.snapshot_chunk_bytes;
                let to = ReplicaId(message.to);
                slot.announce_snapshot(to, index, message.bytes, part_bytes, &self.notify);
                continue;
            }

            // The node of a new replica may still be unknown. The `raft` crate repeats its messages.
            let Some(node) = slot.node_of(message.to) else { continue };
            let from = (self.config.node, slot.shared.replica);
            StatsBoard::add(&self.core.stats.messages_sent, 1);
            self.mail.push_raft(range, from, (node, ReplicaId(message.to)), message.bytes);
        }
    }
}
