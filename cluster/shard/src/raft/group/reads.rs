//! Reads that confirm leadership with a quorum, for leaders without a lease.
//!
//! All requests that arrive in one poll share an attempt. Attempts can get lost with messages or
//! changes of leader. Each new attempt has a context of its own, so that a late answer never
//! confirms a later request. It still confirms its own: a quorum may be slower than the retries.

use crate::raft::events::ApplyTask;
use crate::raft::group::waiter::Reply;
use crate::raft::raft_loop::RaftLoop;
use base::{KvError, MonoTime, RangeId};
use consensus::ConsensusError;
use std::collections::BTreeMap;

/// The waiting reads of one group.
#[derive(Default)]
pub(crate) struct Reads {
    /// Reads that are not part of an attempt yet.
    waiting: Vec<Reply<u64>>,
    /// Running attempts by context, with the tick at which they began.
    attempts: BTreeMap<u64, (u64, Vec<Reply<u64>>)>,
    /// The latest attempt may be lost, so another one has to start.
    is_overdue: bool,
}

impl Reads {
    pub(crate) fn push(&mut self, reply: Reply<u64>) {
        self.waiting.push(reply);
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.waiting.is_empty() && self.attempts.is_empty()
    }

    /// Answers all waiting reads with an error.
    pub(crate) fn fail(&mut self, error: impl Fn() -> KvError) {
        let attempts = std::mem::take(&mut self.attempts).into_values().flat_map(|(_, r)| r);
        for reply in self.waiting.drain(..).chain(attempts) {
            let _ = reply.send(Err(error()));
        }
    }

    /// Returns the reads that are confirmed by an attempt. It also confirms all earlier attempts.
    fn confirmed(&mut self, context: u64) -> Vec<Reply<u64>> {
        let later = self.attempts.split_off(&(context + 1));
        let confirmed = std::mem::replace(&mut self.attempts, later);
        confirmed.into_values().flat_map(|(_, replies)| replies).collect()
    }

    /// Asks for another attempt if the latest began before this tick.
    fn retry(&mut self, before: u64) {
        self.waiting.retain(|reply| !reply.is_canceled());
        if self.attempts.last_key_value().is_some_and(|(_, (tick, _))| *tick < before) {
            self.attempts.retain(|_, (_, replies)| {
                replies.retain(|reply| !reply.is_canceled());
                !replies.is_empty()
            });
            self.is_overdue = !self.attempts.is_empty();
        }
    }
}

impl RaftLoop {
    /// Handles a request to read without a lease.
    pub(crate) fn on_read_index(&mut self, range: RangeId, reply: Reply<u64>) {
        match self.groups.get_mut(range) {
            Some(slot) if slot.group.is_leader() => {
                slot.reads.push(reply);
                self.groups.ask(range);
            }
            Some(slot) => drop(reply.send(Err(slot.shared.not_leader()))),
            None => drop(reply.send(Err(KvError::RangeNotFound(range)))),
        }
    }

    /// Starts an attempt for all waiting reads.
    pub(crate) fn start_reads(&mut self, range: RangeId, now: MonoTime) {
        let Some(slot) = self.groups.get_mut(range) else { return };
        if !std::mem::take(&mut slot.reads.is_overdue) && slot.reads.waiting.is_empty() {
            return;
        }

        self.last_context += 1;
        let context = self.last_context;

        match slot.group.read_index(context, now) {
            Ok(()) => {
                let replies = std::mem::take(&mut slot.reads.waiting);
                slot.reads.attempts.insert(context, (self.ticks, replies));
            }
            Err(ConsensusError::NotLeader) => {
                let shared = slot.shared.clone();
                slot.reads.fail(|| shared.not_leader());
            }
            // No entry of this term is committed yet: the next tick tries again.
            Err(_) => {}
        }
        self.groups.touch(range);
    }

    /// Repeats attempts that have taken too long.
    pub(crate) fn retry_reads(&mut self, range: RangeId, now: MonoTime) {
        let patience = self.config.heartbeat_ticks as u64;
        let ticks = self.ticks;
        if let Some(slot) = self.groups.get_mut(range)
            && !slot.reads.is_empty()
        {
            slot.reads.retry((ticks + 1).saturating_sub(patience));
            self.start_reads(range, now);
        }
    }

    /// Passes confirmed reads to the applier, which answers them when their index is applied.
    pub(crate) fn on_reads(&mut self, range: RangeId, reads: Vec<(u64, u64)>) {
        let Some(slot) = self.groups.get_mut(range) else { return };
        let term = slot.group.term();
        for (context, index) in reads {
            let replies = slot.reads.confirmed(context);
            if !replies.is_empty() {
                self.tasks.push(ApplyTask::Read { range, index, term, replies });
            }
        }
    }
}
