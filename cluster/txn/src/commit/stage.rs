//! Records whether a commit was sent, and with which deadline, so that a caller who leaves early knows
//! whether it may still succeed, and until when.

use crate::client::Core;
use base::Timestamp;
use parking_lot::Mutex;
use std::sync::Arc;
use std::sync::atomic::{AtomicU8, Ordering};

/// Nothing was sent yet that could commit.
const QUIET: u8 = 0;
/// The commit was sent: its outcome is unknown until it ends.
const SENT: u8 = 1;
/// The caller has left before anything was sent: nothing will be.
const GIVEN_UP: u8 = 2;

/// The stage of a commit, shared with its caller.
#[derive(Debug, Default)]
pub(super) struct Stage {
    progress: AtomicU8,
    deadline: Mutex<Deadline>,
}

/// The highest timestamp at which a commit that rests on the lease may happen.
#[derive(Debug, Default)]
struct Deadline {
    at: Option<Timestamp>,
    /// The caller has left, and gives up its rights when the oracle has passed `at`.
    is_final: bool,
    /// Keeps the process from returning its lease.
    _commit: Option<Arc<()>>,
}

/// Held by a caller until it knows the outcome. If it is dropped before, the process remembers until when
/// the commit may still happen.
pub(super) struct OpenOutcome(Option<(Arc<Core>, Arc<Stage>)>);

impl OpenOutcome {
    pub(super) fn new(core: &Arc<Core>, stage: &Arc<Stage>) -> OpenOutcome {
        OpenOutcome(Some((core.clone(), stage.clone())))
    }

    /// The commit has happened, or never will.
    pub(super) fn close(mut self) {
        self.0 = None;
    }
}

impl Drop for OpenOutcome {
    fn drop(&mut self) {
        let Some((core, stage)) = &self.0 else { return };
        let mut deadline = stage.deadline.lock();
        deadline.is_final = true;
        deadline.at.into_iter().for_each(|at| core.lease.note_unsettled(at));
    }
}

impl Stage {
    /// Called before the commit is sent. Returns false if the caller has left: then it must not be
    /// sent.
    pub(super) fn send(&self) -> bool {
        let sent = self.progress.compare_exchange(QUIET, SENT, Ordering::AcqRel, Ordering::Acquire);
        sent != Err(GIVEN_UP)
    }

    /// Called before the commit uses a later deadline. Returns false if the caller has left: then it must not.
    pub(super) fn extend(&self, at: Timestamp, commit: Arc<()>) -> bool {
        let mut deadline = self.deadline.lock();
        if !deadline.is_final {
            *deadline = Deadline { at: Some(at), is_final: false, _commit: Some(commit) };
        }
        !deadline.is_final
    }

    /// Called when the caller leaves. Returns true if nothing was sent and nothing will be.
    pub(super) fn give_up(&self) -> bool {
        self.progress.compare_exchange(QUIET, GIVEN_UP, Ordering::AcqRel, Ordering::Acquire).is_ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn either_it_is_sent_or_it_is_given_up() {
        let stage = Stage::default();
        assert!(stage.send() && stage.send(), "as often as it takes");
        assert!(!stage.give_up());
        let stage = Stage::default();
        assert!(stage.give_up());
        assert!(!stage.send());
    }
}
