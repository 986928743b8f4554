//! Runs the Raft loop and the applier on their threads.

use super::applier::{ApplySignals, SharedApplier};
use super::threads::{Notify, Poller, Round};
use crate::exit::Failure;
use base::Clock;
use shard::raft::{RaftLoop, RaftNotify};
use std::sync::Arc;

/// The functions with which the Raft loop and the applier notify each other, and use other threads.
pub(super) fn callbacks(
    raft: &Arc<Notify>,
    apply: &Arc<ApplySignals>,
    clock: Arc<dyn Clock>,
) -> RaftNotify {
    let (raft, apply) = (raft.clone(), apply.clone());
    RaftNotify {
        raft: Arc::new(move || raft.notify()),
        apply: Arc::new(move || apply.note_tasks()),
        background: Arc::new(move |job| clock.compute(job)),
    }
}

/// Starts one thread for the Raft loop and one for the applier.
pub(super) fn start_threads(
    mut raft_loop: RaftLoop,
    applier: SharedApplier,
    raft_notify: Arc<Notify>,
    clock: &Arc<dyn Clock>,
) -> Result<Vec<Poller>, Failure> {
    // On a thread of its own: a large command must not delay Raft's heartbeats.
    let own = applier.clone();
    let apply = Poller::start("apply", applier.thread_notify(), clock.clone(), move || own.poll());

    let raft_clock = clock.clone();
    let raft = Poller::start("raft", raft_notify, clock.clone(), move || {
        let poll = raft_loop.poll(|| raft_clock.now()).map_err(|e| e.to_string())?;
        applier.start_new_tasks()?;
        Ok(Round { did_work: poll.did_work, next_wake: poll.next_wake })
    });

    [raft, apply]
        .into_iter()
        .map(|thread| thread.map_err(|e| Failure::new(format!("cannot start threads: {e}"))))
        .collect()
}
