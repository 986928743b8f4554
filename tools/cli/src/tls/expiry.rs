//! The end of the node's certificate, in `/metrics` and in the log.

use super::Certificates;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric};
use prometheus_client::metrics::gauge::ConstGauge;
use std::sync::Arc;
use x509_parser::time::ASN1Time;

/// With fewer days left, there is a warning.
const WARNING_DAYS: i64 = 30;

impl Certificates {
    pub fn has_expired(&self) -> bool {
        self.current().end < ASN1Time::now().timestamp()
    }

    pub fn warn_of_expiry(&self) {
        let days = (self.current().end - ASN1Time::now().timestamp()) / 86_400;
        if days < WARNING_DAYS {
            // Log filters name the program, not this crate.
            tracing::warn!(
                target: "sharddb::tls::expiry",
                "the node's certificate or its authority ends in {days} days"
            );
        }
    }
}

#[derive(Debug)]
pub struct ExpiryMetric(pub Arc<Certificates>);

impl Collector for ExpiryMetric {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> std::fmt::Result {
        let name = "tls_certificate_expiry_seconds";
        let help = "When the node's certificate or its authority ends, in seconds since 1970.";
        let end = ConstGauge::new(self.0.current().end);
        end.encode(encoder.encode_descriptor(name, help, None, end.metric_type())?)
    }
}
