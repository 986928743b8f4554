//! Appends proposals to the logs of their groups.

use crate::raft::group::Slot;
use crate::raft::raft_loop::RaftLoop;
use crate::raft::stats::StatsBoard;
use base::{KvError, MonoTime, RangeId};
use bytes::Bytes;
use consensus::ConsensusError;

impl RaftLoop {
    /// Appends the collected proposals of a group to its log, all at once.
    pub(crate) fn append_proposals(&mut self, range: RangeId, now: MonoTime) {
        let Some(slot) = self.groups.get_mut(range) else { return };
        if slot.inbound.is_empty() {
            return;
        }

        let term = slot.group.term();
        let is_leader = slot.group.is_leader();

        let mut commands = Vec::with_capacity(slot.inbound.len());
        let mut waiters = Vec::with_capacity(slot.inbound.len());
        let count = admit(slot);
        for (expected, command, waiter) in slot.inbound.drain(..count) {
            // A command from an earlier term was evaluated on a state that may be outdated.
            if is_leader && expected == term {
                commands.push(command);
                waiters.push(waiter);
            } else {
                waiter.finish(Err(slot.shared.not_leader()));
            }
        }
        if commands.is_empty() {
            return;
        }

        append(slot, commands, waiters, now, &self.core.stats);

        // The group is in use and must not hibernate.
        slot.idle_ticks = 0;
        self.groups.touch(range);
    }
}

/// How many of the collected proposals the quota lets in. They are charged to it.
fn admit(slot: &mut Slot) -> usize {
    let mut count = 0;
    for (_, command, _) in &slot.inbound {
        if slot.quota.is_some_and(|quota| quota <= 0) {
            break;
        }
        slot.quota = slot.quota.map(|quota| quota - command.len() as i64);
        slot.catch_ups.values_mut().for_each(|own| own.appended_bytes += command.len() as u64);
        count += 1;
    }
    count
}

/// Appends commands to the log of a group, and registers the waiting requests.
fn append(
    slot: &mut Slot,
    commands: Vec<Bytes>,
    waiters: Vec<crate::raft::group::waiter::ProposalWaiter>,
    now: MonoTime,
    stats: &StatsBoard,
) {
    StatsBoard::add(&stats.proposals, commands.len() as u64);
    let term = slot.group.term();

    match slot.group.propose(commands, now) {
        Ok(first) => {
            for (waiter, index) in waiters.into_iter().zip(first..) {
                slot.proposals.push(index, term, waiter);
            }
        }

        // Nothing was appended.
        Err(refused) => {
            for waiter in waiters {
                waiter.finish(Err(refusal(slot, &refused)));
            }
        }
    }
}

/// The answer to a proposal that the group has refused.
fn refusal(slot: &Slot, refused: &ConsensusError) -> KvError {
    match refused {
        // During a transfer of leadership the group takes no proposals. The request may be sent again.
        ConsensusError::Busy => {
            KvError::Unavailable(format!("{} is changing its leader", slot.shared.range))
        }
        _ => slot.shared.not_leader(),
    }
}
