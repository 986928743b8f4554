//! The node's view of its peers. `/metrics` is open to all, so it has their ids and no addresses.

use cli::report::PeerReport;
use parking_lot::Mutex;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::gauge::ConstGauge;
use std::fmt;
use std::sync::Arc;

/// The outcome of the last round of greetings.
#[derive(Clone, Debug, Default)]
pub(crate) struct PeerMetrics(Arc<Mutex<Vec<PeerReport>>>);

impl PeerMetrics {
    pub(crate) fn set(&self, peers: Vec<PeerReport>) {
        *self.0.lock() = peers;
    }

    pub(crate) fn get(&self) -> Vec<PeerReport> {
        self.0.lock().clone()
    }
}

impl Collector for PeerMetrics {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let peers = self.get();

        let (name, help) = ("peers_unreachable", "Nodes that this one cannot reach.");
        let count = peers.iter().filter(|peer| peer.error.is_some()).count();
        ConstGauge::new(count as i64).encode(encoder.encode_descriptor(
            name,
            help,
            None,
            MetricType::Gauge,
        )?)?;

        let (name, help) = ("peer_reachable", "Whether a node has answered the last greeting.");
        let mut family = encoder.encode_descriptor(name, help, None, MetricType::Gauge)?;
        for peer in &peers {
            ConstGauge::new(i64::from(peer.error.is_none()))
                .encode(family.encode_family(&[("peer", peer.node)])?)?;
        }

        let (name, help) = ("peer_round_trip_seconds", "How long that answer has taken.");
        let mut family = encoder.encode_descriptor(name, help, None, MetricType::Gauge)?;
        for peer in &peers {
            let Some(micros) = peer.round_trip_us else { continue };
            ConstGauge::new(micros as f64 / 1e6)
                .encode(family.encode_family(&[("peer", peer.node)])?)?;
        }
        Ok(())
    }
}
