//! Metrics of requests of the internal API, by operation: number, latency and errors.

use super::latency::LatencyHistogram;
use base::Striped;
use parking_lot::Mutex;
use prometheus_client::encoding::EncodeLabelSet;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::registry::Registry;
use std::time::Duration;

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct Labels {
    operation: &'static str,
}

/// The metrics of one service.
#[derive(Debug)]
pub(super) struct RequestMetrics {
    requests: Family<Labels, Counter>,
    /// Those of its counters that a thread has used: the family would hash the label under a lock.
    known: Striped<Mutex<Vec<(&'static str, Counter)>>>,
    errors: Family<Labels, Counter>,
    latency: LatencyHistogram,
}

impl RequestMetrics {
    /// Registers the metrics. Their names begin with `service`.
    pub(super) fn register(registry: &mut Registry, service: &str) -> RequestMetrics {
        let metrics = RequestMetrics {
            requests: Family::default(),
            known: Striped::default(),
            errors: Family::default(),
            latency: LatencyHistogram::default(),
        };

        let name = |what: &str| format!("{service}_{what}");

        // The registry gets clones, which share their numbers with these metrics.
        registry.register(name("requests"), "Requests answered", metrics.requests.clone());
        let help = "Requests answered with an error";
        registry.register(name("errors"), help, metrics.errors.clone());
        let help = "Time to the answer of a request";
        registry.register(name("latency_seconds"), help, metrics.latency.clone());
        metrics
    }

    pub(super) fn record(&self, operation: &'static str, latency: Duration, is_ok: bool) {
        let mut known = self.known.local().lock();
        let place = known
            .iter()
            .position(|(name, _)| std::ptr::eq(*name, operation))
            .unwrap_or(known.len());
        if place == known.len() {
            known.push((operation, self.requests.get_or_create(&Labels { operation }).clone()));
        }
        known[place].1.inc();

        if !is_ok {
            self.errors.get_or_create(&Labels { operation }).inc();
        }
        self.latency.observe(latency);
    }
}
