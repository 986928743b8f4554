//! Metrics of SQL statements and logins.

use super::latency::LatencyHistogram;
use super::{Metrics, role};
use crate::tls::ExpiryMetric;
use prometheus_client::encoding::EncodeLabelSet;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::registry::Registry;
use std::time::Duration;

/// The protocol by which a client sent a statement.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Protocol {
    /// A Query message with the text of the statement.
    Simple,
    /// Parse, Bind and Execute messages.
    Extended,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct ProtocolLabels {
    protocol: &'static str,
}

/// The class of an SQLSTATE, its first two characters. A label for every code would create too many
/// series.
#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct ErrorLabels {
    class: String,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct LoginLabels {
    reason: &'static str,
}

impl Metrics {
    /// A client was not let in.
    pub(crate) fn login_failed(&self, reason: &'static str) {
        self.proxy.login_failures.get_or_create(&LoginLabels { reason }).inc();
    }

    pub(crate) fn show_spans(&mut self, counts: &crate::traces::SpanCounts) {
        let registry = role(&mut self.registry, "proxy");
        registry.register(
            "spans_sent",
            "Spans that the collector of traces has taken",
            counts.sent.clone(),
        );
        registry.register(
            "spans_dropped",
            "Spans that found the queue full, or were not taken",
            counts.dropped.clone(),
        );
    }

    /// Adds the end of the node's certificate.
    pub(crate) fn show_expiry(&mut self, expiry: ExpiryMetric) {
        role(&mut self.registry, "node").register_collector(Box::new(expiry));
    }
}

#[derive(Debug)]
pub(super) struct ProxyMetrics {
    simple: Counter,
    extended: Counter,
    errors: Family<ErrorLabels, Counter>,
    latency: LatencyHistogram,
    login_failures: Family<LoginLabels, Counter>,
}

impl ProxyMetrics {
    pub(super) fn register(registry: &mut Registry) -> ProxyMetrics {
        let statements = Family::<ProtocolLabels, Counter>::default();
        let counter = |protocol| statements.get_or_create(&ProtocolLabels { protocol }).clone();

        // Keep the two counters themselves, to avoid a look-up by label for every statement.
        let (simple, extended) = (counter("simple"), counter("extended"));

        let metrics = ProxyMetrics {
            simple,
            extended,
            errors: Family::default(),
            latency: LatencyHistogram::default(),
            login_failures: Family::default(),
        };

        registry.register("sql_requests", "Statements answered", statements);
        let help = "Statements that failed, by class of SQLSTATE";
        registry.register("sql_errors", help, metrics.errors.clone());
        let help = "Time to the answer of a statement";
        registry.register("sql_latency_seconds", help, metrics.latency.clone());
        let help = "Clients that were not let in, by reason";
        registry.register("sql_login_failures", help, metrics.login_failures.clone());
        metrics
    }

    pub(super) fn record(&self, protocol: Protocol, latency: Duration, error: Option<&str>) {
        match protocol {
            Protocol::Simple => self.simple.inc(),
            Protocol::Extended => self.extended.inc(),
        };
        if let Some(code) = error {
            let class = code.chars().take(2).collect();
            self.errors.get_or_create(&ErrorLabels { class }).inc();
        }
        self.latency.observe(latency);
    }
}
