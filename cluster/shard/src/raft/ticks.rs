//! The timer of the Raft loop.

use crate::raft::error::RaftError;
use crate::raft::raft_loop::RaftLoop;
use base::{MonoTime, RangeId};
use std::sync::atomic::Ordering;

impl RaftLoop {
    /// Runs a tick if one is due. After a long pause there is only one tick, not several: followers
    /// must have time to send messages before an election starts.
    pub(super) fn tick_if_due(&mut self, now: MonoTime) -> Result<bool, RaftError> {
        // An idle node needs no timer.
        if !self.needs_ticks() {
            self.next_tick = None;
            return Ok(false);
        }

        match self.next_tick {
            Some(due) if now < due => return Ok(false),
            Some(_) => {}

            // The first tick comes one interval after the timer starts.
            None => {
                self.next_tick = Some(now + self.config.tick);
                return Ok(false);
            }
        }

        self.next_tick = Some(now + self.config.tick);
        self.ticks += 1;
        self.deferred.is_due = true;

        self.tick_peers(now);
        self.tick_apply_lag();
        self.tick_damage(now);
        self.expire_incoming();
        self.tick_retention(now)?;
        for range in self.groups.awake().clone() {
            self.tick_group(range, now)?;
        }

        self.tick_drain(now);
        self.nudge_applier();
        Ok(true)
    }

    /// True if anything on this node depends on time.
    fn needs_ticks(&self) -> bool {
        !self.groups.awake().is_empty()
            || self.peers.is_any()
            || self.drain.is_some()
            || self.incoming.is_any()
            || !self.tasks.is_empty()
            || self.shared().applier_stalled.load(Ordering::Relaxed)
    }

    /// Wakes an applier that waits because the disk is full, so that it tries again.
    fn nudge_applier(&self) {
        if self.shared().applier_stalled.load(Ordering::Relaxed) {
            self.applier.notify();
        }
    }

    /// Advances the time of one group, and everything that waits for it.
    fn tick_group(&mut self, range: RangeId, now: MonoTime) -> Result<(), RaftError> {
        let Some(slot) = self.groups.get_mut(range) else {
            self.groups.let_sleep(range);
            return Ok(());
        };

        // Before an election the group must know which changes of members are applied.
        slot.sync_applied();
        slot.group.tick(now);
        slot.shared.tick_expedited();
        slot.watch_succession();
        if slot.eager_ticks > 0 {
            slot.eager_ticks -= 1;
            // Start an election only on every third tick: votes need time to arrive.
            if slot.eager_ticks.is_multiple_of(3) && slot.group.status().leader.is_none() {
                slot.group.campaign(now);
            }
        }

        self.groups.look_at(range);
        self.watch_followers(range);
        self.retry_reads(range, now);
        self.renew_read_lease(range, false, now);
        self.note_distances(range);
        self.expire_proposals(range);
        self.drive_change(range, now);
        self.send_removal_notices(range, now);
        self.cut_log(range, now)?;
        self.ask_membership(range);
        self.maybe_hibernate(range);
        Ok(())
    }

    /// The time at which the next timer is due.
    pub(super) fn next_wake(&self) -> Option<MonoTime> {
        [self.next_tick, self.next_snapshot_part(), self.next_settled()].into_iter().flatten().min()
    }
}
