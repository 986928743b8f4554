//! Garbage collection: removes versions that no snapshot needs, range by range. Each node does this
//! for the ranges that it leads.

use crate::{Node, Reporter};
use base::Timestamp;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

/// The limits of garbage collection, as meta tells them with every heartbeat: the timestamp below
/// which no process reads, and the time for which versions are kept.
#[derive(Default)]
pub(crate) struct GcWatermark {
    safe_point: AtomicU64,
    drawn: AtomicU64,
    retention_ms: AtomicU64,
}

impl GcWatermark {
    /// Takes the values of meta's last answer. Answers may arrive in any order, so timestamps only
    /// grow.
    pub(crate) fn update(&self, safe_point: Timestamp, drawn: Timestamp, retention_ms: u64) {
        self.safe_point.fetch_max(safe_point.0, Ordering::AcqRel);
        self.drawn.fetch_max(drawn.0, Ordering::AcqRel);
        self.retention_ms.store(retention_ms, Ordering::Release);
    }

    /// The timestamp below which versions may be removed; zero before the first answer of meta.
    fn safe_point(&self) -> Timestamp {
        Timestamp(self.safe_point.load(Ordering::Acquire))
    }

    /// A timestamp at or below every timestamp that is drawn from now on.
    pub(crate) fn drawn(&self) -> Timestamp {
        Timestamp(self.drawn.load(Ordering::Acquire))
    }

    /// The time between two rounds: half of the retention, so a version stays at most that much longer than it must.
    fn interval(&self, (min, max): (Duration, Duration)) -> Duration {
        let retention = Duration::from_millis(self.retention_ms.load(Ordering::Acquire));
        (retention / 2).clamp(min, max)
    }
}

/// Runs garbage collection until the process ends.
pub(crate) async fn run(node: Arc<Node>, reporter: Reporter) {
    loop {
        pause(&node).await;

        let (safe_point, mut outcome) = (node.watermark.safe_point(), Ok(()));
        for range in node.store.ranges_to_collect(safe_point) {
            let collected = match node.client.begin_collection(range, safe_point).await {
                Ok(()) => node.store.collect_versions(range, safe_point).await,
                failed => failed,
            };
            outcome = outcome.and(collected.map_err(|error| format!("{range}: {error}")));
        }
        reporter.report(outcome);
    }
}

/// Waits for the next round, in steps, as the retention setting may change.
async fn pause(node: &Node) {
    let (begun, limits) = (node.clock.now(), node.intervals.gc);
    while node.clock.now().since(begun) < node.watermark.interval(limits) {
        node.clock.sleep(limits.0).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rounds_follow_the_retention() {
        let watermark = GcWatermark::default();
        let interval = |ms| {
            watermark.update(Timestamp::ZERO, Timestamp::ZERO, ms);
            watermark.interval(crate::Intervals::default().gc)
        };
        assert_eq!(interval(0), Duration::from_secs(1));
        assert_eq!(interval(10_000), Duration::from_secs(5));
        assert_eq!(interval(3_600_000), Duration::from_secs(30));
    }
}
