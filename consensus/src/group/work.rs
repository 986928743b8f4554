//! The work that a replica asks its owner to do: what to write, to send and to apply.

use super::{Group, context_of};
use crate::log::{Entry, HardState};
use crate::ready::Ready;
use base::MonoTime;

impl Group {
    /// True when [`Group::ready`] has work to return.
    pub fn has_ready(&self) -> bool {
        self.node.has_ready()
    }

    /// Returns the work that is due; see [`Ready`] for its order.
    pub fn ready(&mut self, now: MonoTime) -> Ready {
        let mut ready = self.node.ready();
        assert!(ready.snapshot().is_empty(), "snapshots are installed before raft hears of them");

        // From now on the library reads these entries from the cache, and must not need the
        // disk for them.
        self.node.mut_store().append(ready.entries());
        let reads = ready.take_read_states().into_iter();

        let out = Ready {
            number: ready.number(),
            messages: self.outgoing(ready.take_messages(), now),
            // A crash must not undo what these messages promise, for example a vote.
            messages_after: self.outgoing(ready.take_persisted_messages(), now),
            hard_state: ready.hs().map(HardState::from_raft),
            must_sync: ready.must_sync(),
            committed: ready.take_committed_entries().into_iter().map(Entry::from_raft).collect(),
            reads: reads.filter_map(|r| Some((context_of(&r.request_ctx)?, r.index))).collect(),
            entries: ready.entries().iter().cloned().map(Entry::from_raft).collect(),
        };

        if let Some(state) = &out.hard_state {
            self.check_promise(state);
        }
        self.node.advance_append_async(ready);
        out
    }

    /// Never gives out a state that contradicts an earlier one. A second vote in one term could
    /// elect two leaders, and a lower commit index would mean that a committed entry is in doubt
    /// again.
    fn check_promise(&mut self, next: &HardState) {
        let last = &self.promised;
        assert!(next.term >= last.term && next.commit >= last.commit, "{next:?} after {last:?}");
        let may_vote = next.term > last.term || last.vote == 0 || next.vote == last.vote;
        assert!(may_vote, "a second vote in one term: {next:?} after {last:?}");
        self.promised = *next;
    }

    /// Confirms that the work of all readies up to this [`Ready::number`] is on disk. That may commit entries.
    pub fn persisted(&mut self, number: u64) {
        let commit = self.node.raft.raft_log.committed;
        self.node.on_persist_ready(number);
        self.limit_commit(commit);
    }

    /// Tells the followers now what is committed, if that would otherwise wait.
    pub fn announce_commit(&mut self) {
        let commit = self.node.raft.raft_log.committed;
        let is_delayed =
            self.is_leader() && self.config.delays_commit_notices && !self.is_hibernating;
        if is_delayed && std::mem::replace(&mut self.announced_commit, commit) < commit {
            self.node.raft.bcast_append();
        }
    }

    /// Changes how many bytes of applied entries stay in memory.
    pub fn limit_cache(&mut self, bytes_max: usize) {
        self.config.cache_bytes_max = bytes_max;
    }

    /// Confirms that the state machine has applied everything up to this entry. The owner must have
    /// passed the membership changes among these entries to [`Group::apply_change`] before.
    pub fn applied(&mut self, index: u64) {
        // The applier may be ahead: the library learns of the commit, or of the write, only later.
        let log = &self.node.raft.raft_log;
        let index = index.min(log.committed).min(log.persisted);

        if index > self.node.raft.raft_log.applied() {
            self.node.advance_apply_to(index);

            // Only a follower that lags still needs applied entries, and these can come from the disk.
            self.node.mut_store().evict(index, self.config.cache_bytes_max);
        }
    }
}
