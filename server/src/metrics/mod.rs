//! Metrics of a process, in the text format that Prometheus reads.
//!
//! There are two kinds:
//!
//! * *Recorded* metrics are counted when something happens: [`Metrics::sql`] for a statement,
//!   [`Metrics::range`] and [`Metrics::meta`] for a request of the internal API.
//! * *Sampled* metrics are numbers that other parts of the process keep anyway. The handler of
//!   `/metrics` collects them in a [`Sample`] and passes it to [`Metrics::render`].
//!
//! Every metric has a label with its role: proxy, shard, meta, or node for the process as a whole.

mod histogram;
mod history;
mod jobs;
mod latency;
mod loops;
mod operation;
mod peers;
mod proxy;
mod requests;
mod sample;

pub(crate) use history::History;
pub(crate) use operation::{local_operation, meta_operation, range_operation};
pub(crate) use peers::PeerMetrics;
pub(crate) use proxy::Protocol;
pub(crate) use sample::{NodeSample, ProxySample, Sample, ShardSample};

use prometheus_client::metrics::counter::Counter;
use prometheus_client::registry::Registry;
use proxy::ProxyMetrics;
use requests::RequestMetrics;
use sample::SampleMetrics;
use std::borrow::Cow;
use std::sync::Arc;
use std::time::Duration;

/// Upper bounds of the latency buckets, in seconds: 50 µs to 25 s.
const LATENCY_BUCKETS: [f64; 18] = [
    0.000_05, 0.000_1, 0.000_25, 0.000_5, 0.001, 0.002_5, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5,
    1.0, 2.5, 5.0, 10.0, 25.0,
];

/// All metrics of a process.
#[derive(Debug)]
pub(crate) struct Metrics {
    registry: Registry,
    proxy: ProxyMetrics,
    shard: RequestMetrics,
    meta: RequestMetrics,
    samples: SampleMetrics,
    pub(crate) history: Arc<History>,
    pub(crate) jobs: jobs::JobMetrics,
    pub(crate) peers: PeerMetrics,
    pub(crate) remote_requests: Counter,
}

impl Metrics {
    pub(crate) fn new() -> Metrics {
        let mut registry = Registry::with_prefix("sharddb");
        let proxy = ProxyMetrics::register(role(&mut registry, "proxy"));
        let shard = RequestMetrics::register(role(&mut registry, "shard"), "range");
        let meta = RequestMetrics::register(role(&mut registry, "meta"), "meta");
        let samples = SampleMetrics::register(&mut registry);
        role(&mut registry, "node").register_collector(Box::new(crate::memory::MemoryMetrics));
        role(&mut registry, "node")
            .register_collector(Box::new(crate::time_slices::AdmissionMetrics));
        role(&mut registry, "node").register_collector(Box::new(crate::log::LogMetrics));
        let history = Arc::<History>::default();
        role(&mut registry, "node").register_collector(Box::new(history::ProcessorTime));
        let jobs = jobs::JobMetrics::default();
        role(&mut registry, "proxy").register_collector(Box::new(jobs.clone()));
        let peers = PeerMetrics::default();
        role(&mut registry, "node").register_collector(Box::new(peers.clone()));

        let remote_requests = Counter::default();
        role(&mut registry, "node").register(
            "remote_requests",
            "Requests of other processes",
            remote_requests.clone(),
        );
        Metrics { registry, proxy, shard, meta, samples, history, jobs, peers, remote_requests }
    }

    /// A statement has been answered; `error` is its SQLSTATE.
    pub(crate) fn sql(&self, protocol: Protocol, latency: Duration, error: Option<&str>) {
        self.proxy.record(protocol, latency, error);
        self.history.count(latency, error.is_some());
    }

    /// A request to a range has been answered.
    pub(crate) fn range(&self, operation: &'static str, latency: Duration, is_ok: bool) {
        self.shard.record(operation, latency, is_ok);
    }

    /// A request to meta has been answered.
    pub(crate) fn meta(&self, operation: &'static str, latency: Duration, is_ok: bool) {
        self.meta.record(operation, latency, is_ok);
    }

    /// Renders all metrics as text. Metrics of roles that this process does not have stay at zero.
    pub(crate) fn render(&self, sample: &Sample) -> String {
        self.samples.update(sample);
        let mut text = String::new();
        // Writing into a string does not fail.
        let _ = prometheus_client::encoding::text::encode(&mut text, &self.registry);
        text
    }
}

/// The part of the registry for the metrics of one role.
fn role<'a>(registry: &'a mut Registry, role: &'static str) -> &'a mut Registry {
    registry.sub_registry_with_label((Cow::Borrowed("role"), Cow::Borrowed(role)))
}

#[cfg(test)]
mod tests;
