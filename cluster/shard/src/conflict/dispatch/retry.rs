//! Tells which failures may pass, and pauses before the next attempt.

use crate::conflict::dispatch::Dispatch;
use base::{KvError, KvResult};
use std::time::Duration;

/// First pause before a request is sent again; it doubles with every attempt.
const RETRY_PAUSE: Duration = Duration::from_millis(5);

/// Longest pause between two attempts.
const RETRY_PAUSE_MAX: Duration = Duration::from_millis(200);

/// True if another attempt may succeed.
pub(super) fn is_transient(error: &KvError) -> bool {
    error.is_reroute() || error.is_ambiguous()
}

/// Counts the attempts and pauses between them.
#[derive(Default)]
pub(super) struct Retry {
    attempts: u32,
}

impl Retry {
    /// Pauses before the next attempt, or returns the error if the time is over. The second attempt
    /// follows without a pause.
    pub(super) async fn pause(&mut self, dispatch: &Dispatch, error: KvError) -> KvResult<()> {
        let left = dispatch.deadline.since(dispatch.env.clock.now());
        if matches!(error, KvError::Shutdown) {
            return Err(error);
        }
        if left.is_zero() {
            return Err(dispatch.outage(&error));
        }

        if self.attempts > 0 {
            let pause = (RETRY_PAUSE * (1 << self.attempts.min(6))).min(RETRY_PAUSE_MAX);
            dispatch.env.clock.sleep(pause.min(left)).await;
        }
        self.attempts += 1;
        Ok(())
    }
}

impl Dispatch {
    /// The error of another range must not reach the caller as it is: that would take it for a change of leader or an
    /// unknown outcome in this one.
    fn outage(&self, error: &KvError) -> KvError {
        let waited_ms = self.env.clock.now().since(self.begun).as_millis() as u64;
        KvError::RecordUnavailable { cause: error.to_string(), waited_ms }
    }
}
