//! Transfers leadership to other nodes: for one range on request, and for all ranges before the
//! process ends.

use crate::raft::group::Slot;
use crate::raft::group::hibernate::Peers;
use crate::raft::group::waiter::Reply;
use crate::raft::raft_loop::RaftLoop;
use base::{KvError, MonoTime, NodeId, RangeId, ReplicaKind};

/// A requested transfer.
pub(crate) struct TransferJob {
    target: NodeId,
    reply: Reply<()>,
    /// True if the target was asked at least once to take over.
    was_started: bool,
    /// The tick at which the transfer is given up.
    deadline: u64,
}

/// The transfer of all groups.
pub(crate) struct Drain {
    reply: Option<Reply<()>>,
    /// The tick at which the waiting request is answered at the latest.
    deadline: u64,
    /// And at the earliest, so that returned read leases have left the process.
    earliest: u64,
}

impl RaftLoop {
    /// Starts to transfer the leadership of one range.
    pub(crate) fn start_transfer(
        &mut self,
        range: RangeId,
        target: Option<NodeId>,
        reply: Reply<()>,
        now: MonoTime,
    ) {
        // The `raft` crate gives up earlier. This is for the case that the target never leads.
        let deadline = self.ticks + 3 * self.config.election_ticks as u64;
        let Some(slot) = self.groups.get_mut(range) else {
            let _ = reply.send(Err(KvError::RangeNotFound(range)));
            return;
        };

        let Some(target) = target.or_else(|| best_follower(slot, &self.peers)) else {
            let _ = reply.send(Err(KvError::Unavailable(format!("no node can take over {range}"))));
            return;
        };
        if let Some(refusal) = refusal(slot, target) {
            let _ = reply.send(refusal);
            return;
        }

        slot.transfer = Some(TransferJob { target, reply, was_started: false, deadline });

        // A hibernating group sends no messages.
        slot.group.wake(now);
        self.try_transfer(range, now);
        self.groups.touch(range);
    }

    /// Asks the target to take over.
    fn try_transfer(&mut self, range: RangeId, now: MonoTime) {
        let Some(slot) = self.groups.get_mut(range) else { return };
        let Some(job) = &mut slot.transfer else { return };
        let descriptor = slot.shared.descriptor();
        if let Some(replica) = descriptor.replica_on(job.target) {
            job.was_started |= slot.group.transfer(replica.replica.0, now).is_ok();
        }
    }

    /// Ends a transfer that has succeeded or failed.
    pub(crate) fn watch_transfer(&mut self, range: RangeId) {
        let ticks = self.ticks;
        let Some(slot) = self.groups.get_mut(range) else { return };
        let Some(job) = &slot.transfer else { return };

        let leads_there = slot.shared.leader().is_some_and(|leader| leader.node == job.target)
            && !slot.group.is_leader();

        // The `raft` crate gives up a transfer after an election timeout.
        let has_failed = slot.group.is_leader() && slot.group.status().transferee.is_none();

        let result = if leads_there {
            Ok(())
        } else if ticks >= job.deadline || (has_failed && job.was_started) {
            Err(KvError::Unavailable(format!("{} did not take over {range}", job.target)))
        } else {
            return;
        };

        if let Some(job) = slot.transfer.take() {
            let _ = job.reply.send(result);
        }
    }

    /// Starts to transfer all groups.
    pub(crate) fn start_drain(&mut self, reply: Reply<()>, now: MonoTime) {
        let deadline = self.ticks + 2 * self.config.election_ticks as u64;
        let earliest = self.ticks + if self.release_read_leases() { 2 } else { 0 };
        self.drain = Some(Drain { reply: Some(reply), deadline, earliest });
        self.drain_leaders(now);
        self.finish_drain();
    }

    /// Continues to transfer groups, also those that this node has won since.
    pub(crate) fn tick_drain(&mut self, now: MonoTime) {
        if self.drain.is_some() {
            self.drain_leaders(now);
            self.finish_drain();
        }
    }

    /// Asks the most up-to-date follower of each group to take over.
    fn drain_leaders(&mut self, now: MonoTime) {
        for range in self.groups.ranges() {
            let Some(slot) = self.groups.get_mut(range) else { continue };
            if slot.can_be_handed_over() {
                slot.hand_over(now);
                self.groups.touch(range);
            }
        }
    }

    /// Answers the waiting request when all groups are transferred or the time is over.
    fn finish_drain(&mut self) {
        let is_done = !self.groups.iter().any(|(_, slot)| slot.can_be_handed_over());
        let Some(drain) = &mut self.drain else { return };
        if self.ticks >= if is_done { drain.earliest } else { drain.deadline }
            && let Some(reply) = drain.reply.take()
        {
            let left = || KvError::Unavailable("no node takes over the remaining ranges".into());
            let _ = reply.send(if is_done { Ok(()) } else { Err(left()) });
        }
    }
}

/// The voter with the most entries among those whose nodes are heard.
fn best_follower(slot: &Slot, peers: &Peers) -> Option<NodeId> {
    let voters = slot
        .group
        .progress()
        .into_iter()
        .filter(|p| slot.group.membership().voters.contains(&p.replica));
    let nodes = voters.filter_map(|p| Some((p.matched, slot.node_of(p.replica)?)));
    // Among equals, the ranges of a node go to different ones.
    let spread = |node: NodeId| (node.0 + slot.shared.range.0) % 2;
    let heard = nodes.filter(|(_, node)| !peers.is_lost(*node));
    heard.max_by_key(|(matched, node)| (*matched, spread(*node))).map(|(_, node)| node)
}

/// The answer to a request that needs no transfer, because it is impossible or the target leads
/// already.
fn refusal(slot: &Slot, target: NodeId) -> Option<Result<(), KvError>> {
    let descriptor = slot.shared.descriptor();
    if !slot.group.is_leader() {
        return Some(Err(slot.shared.not_leader()));
    }

    // The target leads already.
    if target == slot.shared.node {
        return Some(Ok(()));
    }

    // A learner has no vote and cannot lead.
    let is_voter =
        descriptor.replica_on(target).is_some_and(|replica| replica.kind == ReplicaKind::Voter);
    if !is_voter {
        return Some(Err(KvError::Fatal(format!("{target} has no voting replica"))));
    }

    slot.transfer.is_some().then(|| {
        Err(KvError::Unavailable(format!(
            "the leadership of {} is being transferred",
            slot.shared.range
        )))
    })
}
