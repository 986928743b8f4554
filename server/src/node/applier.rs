//! Chooses the thread that applies committed entries.
//!
//! ```text
//!   a few small commands, while the applier's thread is idle:   raft ─► session
//!   everything else:                                            raft ─► apply ─► session
//! ```
//!
//! Each arrow wakes a thread, which takes about as long as applying a small command.

use super::threads::{Notify, Round};
use base::Clock;
use parking_lot::Mutex;
use shard::raft::Applier;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// How the Raft loop tells the applier of new tasks.
#[derive(Default)]
pub(super) struct ApplySignals {
    /// Set during a poll of the Raft loop, and read after it by the same thread.
    has_new_tasks: AtomicBool,
    thread: Arc<Notify>,
}

impl ApplySignals {
    /// The Raft loop has queued tasks. It starts them when its poll is over.
    pub(super) fn note_tasks(&self) {
        self.has_new_tasks.store(true, Ordering::Relaxed);
    }
}

/// The applier, for both replication threads. One of them polls it at a time.
#[derive(Clone)]
pub(super) struct SharedApplier {
    applier: Arc<Mutex<Applier>>,
    signals: Arc<ApplySignals>,
    clock: Arc<dyn Clock>,
}

impl SharedApplier {
    pub(super) fn new(
        applier: Applier,
        signals: Arc<ApplySignals>,
        clock: Arc<dyn Clock>,
    ) -> SharedApplier {
        SharedApplier { applier: Arc::new(Mutex::new(applier)), signals, clock }
    }

    /// The signal on which the applier's own thread waits.
    pub(super) fn thread_notify(&self) -> Arc<Notify> {
        self.signals.thread.clone()
    }

    /// One round of the applier's own thread.
    pub(super) fn poll(&self) -> Result<Round, String> {
        let mut applier = self.applier.lock();
        let did_work = applier.poll(self.clock.now()).map_err(|e| e.to_string())?;
        Ok(Round { did_work, next_wake: applier.next_wake() })
    }

    /// Carries out the tasks that the Raft loop has queued, or wakes the applier's thread for them.
    /// The loop's thread must call this after every poll. It never waits for the other thread.
    pub(super) fn start_new_tasks(&self) -> Result<(), String> {
        if !self.signals.has_new_tasks.swap(false, Ordering::Relaxed) {
            return Ok(());
        }

        // If the other thread holds the applier, it may be in the middle of long work.
        if let Some(mut applier) = self.applier.try_lock()
            && applier.has_only_short_work()
        {
            return applier.poll(self.clock.now()).map(drop).map_err(|e| e.to_string());
        }

        self.signals.thread.notify();
        Ok(())
    }
}
