//! A histogram of latencies that threads fill without a lock.

use super::LATENCY_BUCKETS;
use base::Striped;
use prometheus_client::encoding::{EncodeMetric, MetricEncoder, NoLabelSet};
use prometheus_client::metrics::MetricType;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

/// Clones share their numbers.
#[derive(Clone, Debug, Default)]
pub(super) struct LatencyHistogram(Arc<Striped<Counts>>);

#[derive(Debug, Default)]
struct Counts {
    nanos: AtomicU64,
    buckets: [AtomicU64; LATENCY_BUCKETS.len() + 1],
}

impl LatencyHistogram {
    pub(super) fn observe(&self, latency: Duration) {
        let (counts, seconds) = (self.0.local(), latency.as_secs_f64());
        counts.nanos.fetch_add(latency.as_nanos() as u64, Relaxed);
        counts.buckets[LATENCY_BUCKETS.iter().take_while(|bound| **bound < seconds).count()]
            .fetch_add(1, Relaxed);
    }
}

impl EncodeMetric for LatencyHistogram {
    fn encode(&self, mut encoder: MetricEncoder<'_>) -> std::fmt::Result {
        let count_of =
            |bucket: usize| self.0.iter().map(|own| own.buckets[bucket].load(Relaxed)).sum::<u64>();
        let bounds = LATENCY_BUCKETS.into_iter().chain([f64::INFINITY]);
        let buckets: Vec<(f64, u64)> = bounds.zip((0..).map(count_of)).collect();

        let seconds = self.0.iter().map(|own| own.nanos.load(Relaxed) as f64).sum::<f64>() / 1e9;
        let count = buckets.iter().map(|(_, count)| count).sum();
        encoder.encode_histogram::<NoLabelSet>(seconds, count, &buckets, None)
    }

    fn metric_type(&self) -> MetricType {
        MetricType::Histogram
    }
}
