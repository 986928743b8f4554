//! The appliers of all partitions, and the tasks for which one of them stops the others.
//!
//! **Keys change their replica only while all other appliers stand still and have written their batches.** The applier
//! of such an *exclusive task* borrows the replica that it absorbs, and passes on the one that it makes. Its events reach
//! the loops before any other applier goes on.

use crate::command::Trigger;
use crate::raft::apply::Applier;
use crate::raft::events::ApplyTask;
use crate::raft::group::committed::Committed;
use crate::raft::stats::StatsBoard;
use crate::raft::{Poll, RaftError};
use base::zoo::Bug;
use base::{MonoTime, RangeId};
use parking_lot::{Mutex, MutexGuard};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

/// Pause of an applier that waits because another one has found the disk full.
const RETRY_PAUSE: Duration = Duration::from_millis(100);

/// The applier of one partition, for any thread. After an error the process must end.
#[derive(Clone)]
pub struct SharedApplier {
    all: Arc<[Mutex<Applier>]>,
    partition: usize,
}

/// An applier's part in exclusive tasks.
#[derive(Default)]
pub(super) struct Exclusion {
    /// Its next task. Until that is done it takes no other.
    pub(super) task: Option<ApplyTask>,
    /// The partition whose exclusive task has found the disk full. Nothing else happens before its batch is written.
    unwritten: Option<usize>,
}

impl Exclusion {
    fn is_pending(&self) -> bool {
        self.task.is_some() || self.unwritten.is_some()
    }
}

impl SharedApplier {
    pub(crate) fn share(appliers: Vec<Applier>) -> impl Iterator<Item = SharedApplier> {
        let all: Arc<[Mutex<Applier>]> = appliers.into_iter().map(Mutex::new).collect();
        (0..all.len()).map(move |partition| SharedApplier { all: all.clone(), partition })
    }

    /// From now on each poll leaves the notifications about its last batch to the next one. On real threads requests
    /// run between the write and the notifications; a simulation has one thread, and needs this for the same.
    pub fn delay_notifications(&self) {
        self.all[self.partition].lock().delayed = Some(Vec::new());
    }

    /// Carries out waiting tasks.
    pub fn poll(&self, now: MonoTime) -> Result<Poll, RaftError> {
        let mut own = self.all[self.partition].lock();
        let mut did_work = own.exclusion.unwritten.is_none() && own.poll(now)?;
        if !own.exclusion.is_pending() {
            return Ok(Poll { did_work, next_wake: own.next_wake() });
        }

        // All are locked in one order.
        drop(own);
        let mut others: Vec<_> = self.all.iter().map(Mutex::lock).collect();
        did_work |= others.remove(self.partition).poll_exclusively(&mut others)?;
        Ok(Poll { did_work, next_wake: Some(now + RETRY_PAUSE) })
    }

    /// For the thread of the Raft loop: carries out the waiting tasks if they are short and no other thread is at work.
    /// False if [`SharedApplier::poll`] has to follow.
    pub fn poll_short(&self, now: MonoTime) -> Result<bool, RaftError> {
        let is_short = |own: &MutexGuard<'_, Applier>| {
            !own.exclusion.is_pending() && own.has_only_short_work()
        };
        let Some(mut own) = self.all[self.partition].try_lock().filter(is_short) else {
            return Ok(false);
        };
        own.poll(now)?;
        Ok(!own.exclusion.is_pending())
    }

    /// True if the waiting tasks are short.
    pub fn has_only_short_work(&self) -> bool {
        self.all[self.partition].lock().has_only_short_work()
    }
}

impl Applier {
    /// Sets the first exclusive part of a task aside. Returns what comes before it, and what behind it.
    pub(super) fn set_exclusive_aside(&mut self, mut task: ApplyTask) -> [Option<ApplyTask>; 2] {
        if let ApplyTask::Install(..) | ApplyTask::ConfirmVacancy { .. } = task {
            self.exclusion.task = Some(task);
            return [None, None];
        }
        let range = task.range();
        let ApplyTask::Entries { entries, .. } = &mut task else { return [Some(task), None] };
        let Some(at) = entries.iter_mut().position(|own| partner_in(range, own).is_some()) else {
            return [Some(task), None];
        };

        let behind = entries.split_off(at + 1);
        self.exclusion.task = Some(ApplyTask::Entries { range, entries: entries.split_off(at) });
        [Some(task), (!behind.is_empty()).then_some(ApplyTask::Entries { range, entries: behind })]
    }

    /// Carries out its exclusive task, or writes the batch of that again. False while the disk is full.
    fn poll_exclusively(
        &mut self,
        others: &mut [MutexGuard<'_, Applier>],
    ) -> Result<bool, RaftError> {
        if self.exclusion.unwritten == Some(self.partition) {
            self.retry_stalled()?;
        } else if self.stalled.is_some() || others.iter().any(|other| other.stalled.is_some()) {
            return Ok(false);
        } else if let Some(mut task) = self.exclusion.task.take() {
            self.tell_delayed()?;
            self.borrow_from(others, &mut task);
            self.carry_out(task)?;
            self.flush_last()?;
        }

        self.exclusion.unwritten = self.stalled.is_some().then_some(self.partition);
        for other in others {
            other.exclusion.unwritten = self.exclusion.unwritten;
            let partition = other.partition;
            other.states.extend(
                self.states.extract_if(.., |range, _| self.core.partition_of(*range) == partition),
            );
        }
        self.send_events();
        Ok(self.stalled.is_none())
    }

    /// Takes from the other appliers what an exclusive task needs.
    fn borrow_from(&mut self, others: &mut [MutexGuard<'_, Applier>], task: &mut ApplyTask) {
        let partner = match task {
            ApplyTask::Entries { range, entries } => partner_in(*range, &mut entries[0]),
            ApplyTask::Install(install, _) => self.absorbed_by(install),
            _ => None,
        };
        if let Some(range) =
            partner.filter(|range| self.core.partition_of(*range) != self.partition)
        {
            self.states
                .extend(others.iter_mut().find_map(|other| other.states.remove_entry(&range)));
            StatsBoard::add(&self.core.stats.cross_partition_tasks, 1);
        }

        let is_held = match task {
            ApplyTask::Install(install, _) => {
                others.iter().any(|other| other.holds_keys_of(install))
            }
            _ => false,
        };
        let is_claimed = self
            .claim_of(task)
            .is_some_and(|claim| others.iter().any(|other| other.contests(&claim)));
        self.are_keys_elsewhere = ((is_held || is_claimed)
            && !Bug::OtherPartitionsIgnored.is_planted())
            || self.core.bootstraps.load(Ordering::SeqCst) > 0;
    }
}

/// The range to which an entry gives keys, or from which it takes them.
fn partner_in(range: RangeId, committed: &mut Committed) -> Option<RangeId> {
    match committed.trigger(range)? {
        Trigger::Split { right, .. } => Some(right.range),
        Trigger::Merge { right, .. } => Some(*right),
        _ => None,
    }
}
