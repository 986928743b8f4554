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
/// The caller has left before anything was sent that could commit: nothing will be.
const GIVEN_UP: u8 = 2;
/// Only intents without a STAGING record were sent. They decide nothing.
const WRITING: u8 = 3;

/// What a commit has done when its caller leaves.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Progress {
    /// It has sent nothing, and will not.
    Quiet,
    /// It may still write intents, but will not commit.
    Writing,
    /// It may commit.
    Sent,
}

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
        self.advance(SENT) != GIVEN_UP
    }

    /// The same before intents that decide nothing.
    pub(super) fn write(&self) -> bool {
        self.advance(WRITING) != GIVEN_UP
    }

    /// Returns the stage before. [`SENT`] and [`GIVEN_UP`] are final.
    fn advance(&self, to: u8) -> u8 {
        let next = |stage| matches!(stage, QUIET | WRITING).then_some(to);
        let (Ok(before) | Err(before)) =
            self.progress.try_update(Ordering::AcqRel, Ordering::Acquire, next);
        before
    }

    /// Called before the commit uses a later deadline. Returns false if the caller has left: then it must not.
    pub(super) fn extend(&self, at: Timestamp, commit: Arc<()>) -> bool {
        let mut deadline = self.deadline.lock();
        if !deadline.is_final {
            *deadline = Deadline { at: Some(at), is_final: false, _commit: Some(commit) };
        }
        !deadline.is_final
    }

    /// Called once, when the caller leaves.
    pub(super) fn give_up(&self) -> Progress {
        match self.advance(GIVEN_UP) {
            QUIET => Progress::Quiet,
            WRITING => Progress::Writing,
            _ => Progress::Sent,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn either_it_is_sent_or_it_is_given_up() {
        let stage = Stage::default();
        assert!(stage.send() && stage.send(), "as often as it takes");
        assert_eq!(stage.give_up(), Progress::Sent);
        let stage = Stage::default();
        assert_eq!(stage.give_up(), Progress::Quiet);
        assert!(!stage.send() && !stage.write());
    }

    #[test]
    fn plain_intents_can_be_given_up_unless_an_earlier_attempt_could_commit() {
        let stage = Stage::default();
        assert!(stage.write());
        assert_eq!(stage.give_up(), Progress::Writing);
        assert!(!stage.send());
        let stage = Stage::default();
        assert!(stage.send() && stage.write());
        assert_eq!(stage.give_up(), Progress::Sent);
    }
}
