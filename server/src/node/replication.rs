//! Runs the Raft loops, the appliers and the syncer on their threads.
//!
//! ```text
//!   a small commit on a small machine:   raft ─► session
//!   on a large one:                      raft ─► sync ─► raft ─► session
//!   many commands, or a large one:       … raft ─► apply ─► session
//! ```
//!
//! Each arrow wakes a thread, which takes about as long as applying a small command.

use super::threads::{Notify, Poller};
use base::Clock;
use shard::raft::{Poll, RaftNotify, RaftWorkers};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// What wakes the replication threads.
pub(super) struct Signals {
    partitions: Vec<PartitionSignals>,
    /// `None` if the thread of the only loop syncs.
    sync: Option<Arc<Notify>>,
}

#[derive(Clone, Default)]
struct PartitionSignals {
    raft: Arc<Notify>,
    apply: Arc<Notify>,
    /// Set during a poll of the Raft loop, and read after it by the same thread.
    has_new_tasks: Arc<AtomicBool>,
}

impl Signals {
    pub(super) fn new(partitions: usize, has_sync_thread: bool) -> Signals {
        assert!(partitions == 1 || has_sync_thread, "several loops need a thread that syncs");
        Signals {
            partitions: (0..partitions).map(|_| PartitionSignals::default()).collect(),
            sync: has_sync_thread.then(Arc::default),
        }
    }

    /// The functions with which the workers notify each other, and use other threads.
    pub(super) fn callbacks(&self, clock: &Arc<dyn Clock>) -> Vec<RaftNotify> {
        let of = |PartitionSignals { raft, has_new_tasks, .. }| {
            let (sync, clock) = (self.sync.clone(), clock.clone());
            RaftNotify {
                raft: Arc::new(move || raft.notify_or_lend()),
                apply: Arc::new(move || has_new_tasks.store(true, Ordering::Relaxed)),
                sync: Arc::new(move || sync.iter().for_each(Notify::notify_or_lend)),
                background: Arc::new(move |job| clock.compute(job)),
            }
        };
        self.partitions.iter().cloned().map(of).collect()
    }

    pub(super) fn start_threads(
        self,
        workers: RaftWorkers,
        clock: &Arc<dyn Clock>,
    ) -> std::io::Result<Vec<Poller>> {
        let (mut threads, mut syncer) = (Vec::new(), Some(workers.syncer));
        if let Some(notify) = self.sync
            && let Some(mut syncer) = syncer.take()
        {
            let poll = move |_: &dyn Clock| Ok(Poll { did_work: syncer.poll()?, next_wake: None });
            threads.push(Poller::start("sync", notify, clock.clone(), poll)?);
        }

        for (signals, (mut raft_loop, applier)) in
            self.partitions.into_iter().zip(workers.partitions)
        {
            let (own, apply, mut syncer) = (applier.clone(), signals.apply.clone(), syncer.take());
            let poll = move |clock: &dyn Clock| {
                let mut poll = raft_loop.poll(|| clock.now())?;
                if signals.has_new_tasks.swap(false, Ordering::Relaxed)
                    && !own.poll_short(clock.now())?
                {
                    apply.notify();
                }
                if let Some(syncer) = &mut syncer {
                    poll.did_work |= syncer.poll()?;
                }
                Ok(poll)
            };
            threads.push(Poller::start("raft", signals.raft, clock.clone(), poll)?);

            // On a thread of its own: a large command must not delay Raft's heartbeats.
            let poll = move |clock: &dyn Clock| applier.poll(clock.now());
            threads.push(Poller::start("apply", signals.apply, clock.clone(), poll)?);
        }
        Ok(threads)
    }
}
