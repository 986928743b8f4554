//! What `pg_stat_statements` lacks: the distribution of a statement's times, its failures and its retries.

use super::Measurement;
use bincode::{Decode, Encode};
use std::collections::BTreeMap;

/// Buckets from one power of two to the next. A percentile is thus right within 9 %.
const STEPS: f64 = 4.0;

/// How the calls of one statement have ended.
#[derive(Clone, Debug, Default, PartialEq, Encode, Decode)]
pub struct Outcomes {
    /// Successful calls, by the logarithm of their microseconds.
    latencies: BTreeMap<u8, u64>,
    /// By SQLSTATE. Messages may quote rows, and are not kept.
    pub failures: BTreeMap<String, u64>,
    pub retries: u64,
}

impl Outcomes {
    pub(super) fn count(&mut self, call: &Measurement) {
        self.retries += call.costs.retries;
        let count = match call.failure {
            Some(code) => self.failures_of(code),
            None => self.latencies.entry(((call.millis * 1e3).log2() * STEPS) as u8).or_default(),
        };
        *count += 1;
    }

    pub(super) fn add(&mut self, other: &Outcomes) {
        self.retries += other.retries;
        for (bucket, count) in &other.latencies {
            *self.latencies.entry(*bucket).or_default() += count;
        }
        for (code, count) in &other.failures {
            *self.failures_of(code) += count;
        }
    }

    /// RAISE can make up any number of codes.
    fn failures_of(&mut self, code: &str) -> &mut u64 {
        const CODES_MAX: usize = 8;
        let fits = self.failures.len() < CODES_MAX || self.failures.contains_key(code);
        self.failures.entry(if fits { code } else { "other" }.to_owned()).or_default()
    }

    /// The middle of its bucket, in milliseconds.
    pub(super) fn quantile(&self, part: f64) -> Option<f64> {
        let (wanted, mut seen) = (self.latencies.values().sum::<u64>() as f64 * part, 0u64);
        let (bucket, _) = self.latencies.iter().find(|(_, count)| {
            seen += **count;
            seen as f64 >= wanted
        })?;
        Some(((f64::from(*bucket) + 0.5) / STEPS).exp2() / 1e3)
    }
}
