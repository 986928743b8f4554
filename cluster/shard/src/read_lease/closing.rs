//! Chooses the timestamps that a node's leaders close.
//!
//! A commit that arrives below the closed timestamp has to draw again, while a row written above it is read at the leader. So
//! closing lags by as much as commits turn out to need: the lag doubles with each overtaken one, and otherwise decays.

use crate::replica::Replica;
use base::{MonoTime, Timestamp};
use consensus::ClosedTimestamp;
use parking_lot::Mutex;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

const LAG_MIN: Duration = Duration::from_millis(1);
const LAG_MAX: Duration = Duration::from_millis(500);

/// The lag halves in this time, or with this many commits.
const HALF_LIFE: Duration = Duration::from_secs(20);
const HALF_LIFE_COMMITS: f64 = 200.0;

#[derive(Default)]
pub(crate) struct ClosingPolicy {
    /// No higher than the oracle's last draw. Closing needs no draws of its own.
    highest: AtomicU64,
    /// Commits that were not overtaken, since the last decay.
    commits: AtomicU64,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    lag: Duration,
    decayed_at: MonoTime,
    /// The highest timestamp at a recent moment. It becomes the target after the lag, even if no newer one follows.
    sample: (Timestamp, MonoTime),
    target: Timestamp,
}

impl ClosingPolicy {
    pub(crate) fn observe(&self, ts: Timestamp) {
        if self.highest() < ts {
            self.highest.fetch_max(ts.0, Relaxed);
        }
    }

    pub(super) fn highest(&self) -> Timestamp {
        Timestamp(self.highest.load(Relaxed))
    }

    fn target(&self, now: MonoTime) -> Timestamp {
        let (mut state, highest) = (self.state.lock(), self.highest());
        let halvings = now.since(state.decayed_at).div_duration_f64(HALF_LIFE)
            + self.commits.swap(0, Relaxed) as f64 / HALF_LIFE_COMMITS;
        (state.lag, state.decayed_at) = (state.lag.mul_f64((-halvings).exp2()), now);

        if now.since(state.sample.1) >= state.lag {
            state.target = state.target.max(state.sample.0);
            state.sample = (highest, now);
        }
        let lag = Timestamp::new(state.lag.as_millis() as u64, 0);
        state.target = state.target.max(Timestamp(highest.0.saturating_sub(lag.0)));
        state.target
    }

    /// No lag helps a commit that was paused or has waited for a lock.
    fn note_overtaken(&self, by: Duration) {
        let lag = &mut self.state.lock().lag;
        if *lag + by <= LAG_MAX {
            *lag = (2 * (*lag + by + LAG_MIN)).min(LAG_MAX);
        }
    }
}

impl Replica {
    /// See [`crate::replication::LeaseObserver::close`].
    pub(super) fn close_timestamp(&self, wanted: Timestamp, index: u64) -> Option<ClosedTimestamp> {
        let (term, policy) = (self.leadership.serving()?, &self.env.leases.closing);
        policy.observe(wanted.max(self.seen()).max(self.highest_safe_point()));
        let ts = self.sequencer.close(policy.target(self.env.clock.now()));

        // Under the lease, every later leader begins with a higher draw.
        let leads = self.replication.lead(self.env.clock.now()).is_ok_and(|own| own == term);
        leads.then(|| ClosedTimestamp { ts, index, is_free_of_intents: self.intents.is_zero(term) })
    }

    /// A commit has arrived with a timestamp that it would be costly to replace.
    pub(crate) fn adapt_closing(&self, requested: Timestamp) {
        let (closed, policy) = (self.sequencer.closed(), &self.env.leases.closing);
        if requested <= closed {
            policy.note_overtaken(Duration::from_millis(closed.millis() - requested.millis()));
        } else if closed > Timestamp::ZERO {
            policy.commits.fetch_add(1, Relaxed);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lag_follows_overtaken_commits_and_decays() {
        let policy = ClosingPolicy::default();
        let target = |highest, now| {
            policy.observe(Timestamp::new(highest, 0));
            policy.target(MonoTime(0) + Duration::from_millis(now)).millis()
        };
        assert_eq!(target(1_000, 0), 1_000);

        policy.note_overtaken(Duration::from_millis(19));
        policy.note_overtaken(Duration::from_secs(3));
        assert_eq!(target(2_000, 0), 1_960);
        target(2_000, 50);
        assert_eq!(target(2_000, 100), 2_000);
        assert_eq!(target(200_000, 200_000), 200_000);
    }
}
