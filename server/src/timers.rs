//! Keeps the timers of sessions cheap.
//!
//! A new timer that is due before all others of its runtime must wake the thread that waits for
//! events, which costs a system call and a change of threads. A statement that waits starts such
//! timers, and an otherwise idle runtime has no others. A single writing client would pay twice for
//! each transaction.

use std::time::Duration;
use tokio::runtime::Handle;
use tokio::task::JoinHandle;

/// Shorter than the timers that an ordinary statement starts.
const TICK: Duration = Duration::from_millis(50);

/// Keeps one timer of this runtime due soon, so that later ones wake no thread, until the task is aborted.
pub(crate) fn keep_one_due(runtime: &Handle) -> JoinHandle<()> {
    runtime.spawn(async {
        loop {
            tokio::time::sleep(TICK).await;
        }
    })
}
