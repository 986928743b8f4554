//! Metrics of the process's background loops.

use super::{Metrics, role};
use node::Supervisor;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::counter::ConstCounter;
use prometheus_client::metrics::gauge::ConstGauge;
use std::fmt;
use std::sync::Arc;

impl Metrics {
    pub(crate) fn show_loops(&mut self, supervisor: Arc<Supervisor>) {
        role(&mut self.registry, "node").register_collector(Box::new(LoopMetrics(supervisor)));
    }
}

struct LoopMetrics(Arc<Supervisor>);

impl fmt::Debug for LoopMetrics {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.0.statuses()).finish()
    }
}

impl Collector for LoopMetrics {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let loops = self.0.statuses();

        let (name, help) = ("background_loop_panics", "Panics after which a loop started again.");
        let mut family = encoder.encode_descriptor(name, help, None, MetricType::Counter)?;
        for status in &loops {
            ConstCounter::new(status.panics)
                .encode(family.encode_family(&[("loop", status.name.as_str())])?)?;
        }

        let (name, help) =
            ("background_loop_success_timestamp_seconds", "When a round last succeeded.");
        let mut family = encoder.encode_descriptor(name, help, None, MetricType::Gauge)?;
        for status in &loops {
            let seconds = status.last_success.unwrap_or(0) as i64 / 1000;
            ConstGauge::new(seconds)
                .encode(family.encode_family(&[("loop", status.name.as_str())])?)?;
        }
        Ok(())
    }
}
