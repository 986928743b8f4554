//! One round of the Raft loop: collects the entries of all groups, writes them together, and
//! continues with everything that the write allows.
//!
//! [`consensus::Ready`] explains the order of the steps within a group.

use crate::raft::engine_log;
use crate::raft::events::ApplyTask;
use crate::raft::group::committed::Committed;
use crate::raft::raft_loop::RaftLoop;
use crate::raft::stats::StatsBoard;
use base::{MonoTime, RangeId, ReplicaId};
use consensus::{Entry, EntryKind, Message, Ready};
use storage::raft_log;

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
    pub(crate) fn collect_round(&mut self, now: MonoTime) {
        while let Some(range) = self.groups.pop_dirty() {
            let Some(slot) = self.groups.get_mut(range) else { continue };
            slot.sync_applied();
            let led = slot.shared.lead_term();
            // Publish role and lease before any message leaves on which another replica may act.
            let lease_messages = slot.poll_read_leases(now);
            slot.publish();
            if slot.is_beginning() && now < slot.group.settled_at() {
                self.settling.insert(range);
            }

            if slot.group.has_ready() {
                let mut ready = slot.group.ready(now);
                slot.report_appended(&ready.entries);
                self.write_ready(range, &ready);
                self.send_all(range, std::mem::take(&mut ready.messages));
                self.round.ready.push((range, ready));
            }

            self.send_all(range, lease_messages);
            self.observe_role(range, led);
            // Writes wait for the end of a transfer, so it cannot wait for a tick.
            self.watch_transfer(range);
            self.request_snapshots(range);
        }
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

        // A commit index is worth no write of its own, and a start derives it from the applied index.
        slot.hard_state = ready.hard_state.unwrap_or(slot.hard_state);
        let (new, old) = (slot.hard_state, slot.written_hard_state);
        if (new.term, new.vote) != (old.term, old.vote)
            || (ready.must_sync && new.commit > old.commit.max(slot.shared.applied()))
        {
            raft_log::set_hard_state(&mut self.batch, range, &new.encode());
            slot.written_hard_state = new;
        }
    }

    /// Continues after the round is written: passes committed entries to the applier, and lets answers wait for the sync.
    pub(crate) fn complete_round(&mut self, now: MonoTime) {
        let mut round = std::mem::take(&mut self.round);
        for (range, mut ready) in round.ready.drain(..) {
            self.hand_to_applier(range, std::mem::take(&mut ready.committed), now);
            self.on_reads(range, std::mem::take(&mut ready.reads));
            self.await_sync(range, ready, now);

            if self.groups.get(range).is_some_and(|slot| slot.group.has_ready()) {
                self.groups.look_at(range);
            }
        }
        self.round = round;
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
            let mut waiter = slot.proposals.take(&entry, || shared.not_leader());
            let command = waiter.as_mut().and_then(|waiter| waiter.take_command());
            Committed { entry, waiter, command }
        };
        let mut entries: Vec<Committed> = entries.into_iter().map(&mut with_waiter).collect();
        let mut later = Vec::new();
        while let Some(at) = entries[1..].iter().rposition(Committed::follows_writes) {
            later.push(entries.split_off(at + 1));
        }
        for mut entries in std::iter::once(entries).chain(later.into_iter().rev()) {
            self.defer_if_plain(range, &mut entries);
            self.tasks.push(ApplyTask::Entries { range, entries });
        }

        // With the first entry of its term a leader has passed on all entries of earlier terms as
        // well.
        if begins && let Some(slot) = self.groups.get_mut(range) {
            slot.begun = term;
            self.settling.insert(range);
            self.announce_lead(range, now);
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
            if let Some(lagging) = slot.catch_ups.get_mut(&message.to) {
                lagging.sent_bytes += message.bytes.len() as u64;
            }

            let from = (self.config.node, slot.shared.replica);
            StatsBoard::add(&self.core.stats.messages_sent, 1);
            self.mail.push_raft(range, from, (node, ReplicaId(message.to)), message.bytes);
        }
    }
}
