//! Pauses between the attempts of an operation, and the time limit for all of them.

use crate::client::TxnEnv;
use base::{BoxFuture, Clock, KvError, KvResult, MonoTime};
use std::future::poll_fn;
use std::task::Poll;
use std::time::Duration;

/// Most attempts in a row without a pause. They are allowed when the last answer named the node to
/// ask.
const QUICK_ATTEMPTS_MAX: u32 = 3;

/// The retries of one operation: the pause grows with every failed attempt, and the time limit ends
/// them.
#[derive(Debug, Default)]
pub(crate) struct Backoff {
    since: Option<MonoTime>,
    pause: Duration,
    quick: u32,
}

impl Backoff {
    /// For an operation that has waited since `begun`.
    pub(crate) fn since(begun: MonoTime) -> Backoff {
        Backoff { since: Some(begun), ..Backoff::default() }
    }

    /// Call this after a failed attempt. It pauses, or fails with `Unavailable` if the outage has
    /// lasted too long. With `quick` it skips the pause a few times.
    pub(crate) async fn wait(&mut self, env: &TxnEnv, quick: bool, why: &KvError) -> KvResult<()> {
        let now = env.clock.now();
        let since = *self.since.get_or_insert(now);
        if now.since(since) >= env.config.outage {
            // For the caller it is an outage, whatever the last error was.
            return Err(match why {
                KvError::Unavailable(_) => why.clone(),
                other => KvError::Unavailable(other.to_string()),
            });
        }

        // The last answer has told what to do next, so there is nothing to wait for.
        if quick && self.quick < QUICK_ATTEMPTS_MAX {
            self.quick += 1;
            return Ok(());
        }

        // After a pause, the next hint is news again.
        self.quick = self.quick.min(QUICK_ATTEMPTS_MAX - 1);

        // Most outages are planned changes of leader, and take a few syncs. The last pause should not be longer.
        self.pause = (self.pause * 3 / 2).clamp(env.config.backoff_min, env.config.backoff_max);
        let _still_open = crate::costs::RoundTrip::begin();
        env.clock.sleep(self.pause).await;
        Ok(())
    }

    /// Call this when the bounds of a range have changed during the operation. The first times it
    /// does not pause.
    pub(crate) async fn recut(&mut self, env: &TxnEnv) -> KvResult<()> {
        self.wait(env, true, &KvError::Unavailable("ranges keep changing".into())).await
    }

    /// The outage has begun at this time, unless an earlier attempt has met it.
    pub(crate) fn backdate(&mut self, begun: MonoTime) {
        self.since.get_or_insert(begun);
    }

    /// Starts again from zero. Call this after an attempt that shows that there is no outage.
    pub(crate) fn restart(&mut self) {
        *self = Backoff::default();
    }
}

/// Limits the time of a future: `None` if it is over first. The timer is created only when the
/// future has to wait, so that a local call that completes at once needs none.
pub(crate) async fn within<T>(
    clock: &dyn Clock,
    limit: Duration,
    mut future: BoxFuture<'_, T>,
) -> Option<T> {
    let mut timer = None;
    poll_fn(move |cx| {
        if let Poll::Ready(value) = future.as_mut().poll(cx) {
            return Poll::Ready(Some(value));
        }
        let timer = timer.get_or_insert_with(|| clock.sleep(limit));
        timer.as_mut().poll(cx).map(|()| None)
    })
    .await
}
