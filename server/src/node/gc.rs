//! Garbage collection: removes versions that no snapshot needs, range by range. Each node does this
//! for the ranges that it leads.

use base::{Clock, Timestamp};
use shard::Collection;
use shard::Store;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use txn::TxnClient;

/// Shortest and longest time between two rounds. Between these limits it is half of the retention
/// time, so a version stays at most that much longer than it must.
const INTERVAL_MIN: Duration = Duration::from_secs(1);
const INTERVAL_MAX: Duration = Duration::from_secs(30);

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

    /// The time between two rounds.
    fn interval(&self) -> Duration {
        let retention = Duration::from_millis(self.retention_ms.load(Ordering::Acquire));
        (retention / 2).clamp(INTERVAL_MIN, INTERVAL_MAX)
    }
}

/// Runs garbage collection until the process ends.
pub(crate) async fn collect(
    store: Arc<Store>,
    client: TxnClient,
    clock: Arc<dyn Clock>,
    watermark: Arc<GcWatermark>,
) {
    loop {
        pause(&*clock, &watermark).await;
        let safe_point = watermark.safe_point();
        for Collection { range, spans } in store.take_garbage(safe_point) {
            if let Err(error) = client.collect_spans(range, &spans, safe_point).await {
                tracing::debug!(%error, %range, "garbage collection");
                store.return_garbage(range);
            }
        }
    }
}

/// Waits for the next round. It looks at the interval every second, as the retention setting may
/// change.
async fn pause(clock: &dyn Clock, watermark: &GcWatermark) {
    let begun = clock.now();
    while clock.now().since(begun) < watermark.interval() {
        clock.sleep(INTERVAL_MIN).await;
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
            watermark.interval()
        };
        assert_eq!(interval(0), Duration::from_secs(1));
        assert_eq!(interval(10_000), Duration::from_secs(5));
        assert_eq!(interval(3_600_000), Duration::from_secs(30));
    }
}
