//! Appends commands and changes of members to the log.

use super::Group;
use crate::{Change, ConsensusError, Membership};
use base::MonoTime;
use bytes::Bytes;
use raft::eraftpb::{self, MessageType};

impl Group {
    /// Appends commands to the log. Returns the index of the first one. All entries have the
    /// present term.
    pub fn propose(&mut self, commands: Vec<Bytes>, now: MonoTime) -> Result<u64, ConsensusError> {
        let entry = |data| eraftpb::Entry { data, ..eraftpb::Entry::default() };
        self.append(commands.into_iter().map(entry).collect(), now)
    }

    /// Appends a change of members, together with the command that records it in the state machine.
    pub fn propose_change(
        &mut self,
        change: &Change,
        command: Bytes,
        now: MonoTime,
    ) -> Result<u64, ConsensusError> {
        // Refuse an impossible change now: once it is committed, every replica has to apply it.
        self.membership.after(change)?;

        // The library allows one change at a time; it would silently drop a second one.
        if self.node.raft.has_pending_conf() {
            return Err(ConsensusError::Busy);
        }

        // The change and its command are one entry, so a replica never has one without the other.
        let mut entry = eraftpb::Entry::default();
        entry.set_entry_type(eraftpb::EntryType::EntryConfChangeV2);
        entry.data = protobuf::Message::write_to_bytes(&change.to_raft())
            .map_err(|e| ConsensusError::BadChange(e.to_string()))?
            .into();
        entry.context = command;
        self.append(vec![entry], now)
    }

    /// Appends entries as the leader. Returns the index of the first one.
    pub(super) fn append(
        &mut self,
        entries: Vec<eraftpb::Entry>,
        now: MonoTime,
    ) -> Result<u64, ConsensusError> {
        if !self.is_leader() {
            return Err(ConsensusError::NotLeader);
        }

        // The library panics on a proposal without entries.
        if entries.is_empty() {
            return Err(ConsensusError::BadMessage("nothing proposed"));
        }

        // A leader that hibernates sends no heartbeats, so it would not notice a lost append.
        self.wake(now);

        // Call the library's `step` directly: its `propose` takes only one entry at a time.
        let first = self.node.raft.raft_log.last_index() + 1;
        let mut message = eraftpb::Message::default();
        message.set_msg_type(MessageType::MsgPropose);
        message.from = self.config.replica;
        message.set_entries(entries.into());

        self.node.raft.step(message).map_err(|_| ConsensusError::Busy)?;
        Ok(first)
    }

    /// Applies the membership change in this entry. Does nothing if the membership reflects a later
    /// entry already, which happens after a restart.
    pub fn apply_change(
        &mut self,
        index: u64,
        change: &Change,
        now: MonoTime,
    ) -> Result<(), ConsensusError> {
        if index <= self.membership_index {
            return Ok(());
        }

        let (next, commit) = (self.membership.after(change)?, self.node.raft.raft_log.committed);
        let state = self
            .node
            .apply_conf_change(&change.to_raft())
            .map_err(|e| ConsensusError::BadChange(e.to_string()))?;

        // If the library had other members, elections and the lease would count different quorums.
        assert_eq!(Membership::from_conf_state(&state), next, "members disagree with raft");

        self.membership = next;
        self.membership_index = index;
        self.observe(now);
        self.limit_commit(commit);
        Ok(())
    }
}
