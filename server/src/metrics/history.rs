//! The node's load in the last hours, for `sharddb.samples`. It is kept in memory.

use crate::processors;
use base::ReadCounts;
use base::codec::Since;
use parking_lot::Mutex;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric};
use prometheus_client::metrics::counter::ConstCounter;
use sql::monitor::Sample;
use std::collections::VecDeque;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::{Duration, SystemTime};

/// Buckets of latencies from one power of two to the next, and in all.
const STEPS: f64 = 4.0;
const BUCKETS: usize = 128;

#[derive(Debug)]
pub(crate) struct History {
    /// Milliseconds since 1970.
    pub(crate) started: u64,
    latencies: [AtomicU64; BUCKETS],
    errors: AtomicU64,
    /// Each with the totals at the end of its last sample.
    series: Mutex<[(Totals, VecDeque<Sample>); 2]>,
}

#[derive(Clone, Debug)]
struct Totals {
    time: u64,
    latencies: [u64; BUCKETS],
    errors: u64,
    reads: ReadCounts,
    processor: Duration,
}

impl Default for History {
    fn default() -> History {
        let begin = || {
            (
                Totals {
                    time: now(),
                    latencies: [0; BUCKETS],
                    errors: 0,
                    reads: ReadCounts::default(),
                    processor: processors::time(),
                },
                VecDeque::new(),
            )
        };

        History {
            started: now(),
            latencies: [const { AtomicU64::new(0) }; BUCKETS],
            errors: AtomicU64::new(0),
            series: Mutex::new([begin(), begin()]),
        }
    }
}

impl History {
    pub(super) fn count(&self, latency: Duration, has_failed: bool) {
        let bucket = ((latency.as_secs_f64() * 1e6).log2() * STEPS) as usize;
        self.latencies[bucket.min(BUCKETS - 1)].fetch_add(1, Relaxed);
        if has_failed {
            self.errors.fetch_add(1, Relaxed);
        }
    }

    pub(crate) fn samples(&self) -> Vec<Sample> {
        self.series.lock().iter().flat_map(|(_, samples)| samples.iter().cloned()).collect()
    }

    /// Never returns. Samples end at whole multiples of their length, so that those of all nodes can be added up.
    /// `levels` has what is no count, and the total of reads.
    pub(crate) async fn keep(&self, levels: impl Fn() -> Sample, reporter: node::Reporter) {
        let step = Sample::SERIES[0].0;
        loop {
            tokio::time::sleep(Duration::from_millis(step - now() % step)).await;
            self.record((now() + step / 2) / step * step, &levels());
            reporter.succeed();
        }
    }

    fn record(&self, time: u64, levels: &Sample) {
        let latencies = self.latencies.each_ref().map(|count| count.load(Relaxed));
        let totals = Totals {
            time,
            latencies,
            errors: self.errors.load(Relaxed),
            reads: levels.reads.0,
            processor: processors::time(),
        };
        for ((before, samples), (millis, kept)) in self.series.lock().iter_mut().zip(Sample::SERIES)
        {
            if time / millis == before.time / millis {
                continue;
            }
            let counts: Vec<u64> =
                latencies.iter().zip(before.latencies).map(|(now, before)| now - before).collect();

            samples.push_back(Sample {
                time: time / millis * millis,
                millis: time.saturating_sub(before.time).max(millis),
                statements: counts.iter().sum(),
                errors: totals.errors - before.errors,
                reads: Since(totals.reads.since(before.reads)),
                median_micros: quantile(&counts, 0.5),
                p99_micros: quantile(&counts, 0.99),
                processor_micros: totals.processor.saturating_sub(before.processor).as_micros()
                    as u64,
                ..levels.clone()
            });
            samples.drain(..samples.len().saturating_sub(kept));
            *before = totals.clone();
        }
    }
}

/// The middle of its bucket, in microseconds.
fn quantile(counts: &[u64], part: f64) -> u64 {
    let (wanted, mut seen) = (counts.iter().sum::<u64>() as f64 * part, 0);
    let bucket = counts.iter().position(|count| {
        seen += count;
        seen as f64 >= wanted
    });
    ((bucket.unwrap_or(0) as f64 + 0.5) / STEPS).exp2() as u64
}

fn now() -> u64 {
    SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_millis() as u64
}

#[derive(Debug)]
pub(super) struct ProcessorTime;

impl Collector for ProcessorTime {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> std::fmt::Result {
        let counter = ConstCounter::new(processors::time().as_secs_f64());
        counter.encode(encoder.encode_descriptor(
            "processor_seconds",
            "Processor time of the process.",
            None,
            counter.metric_type(),
        )?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sample_has_its_own_statements_and_old_ones_go() {
        let (history, start) = (History::default(), now() / 60_000 * 60_000 + 60_000);
        history.record(start, &Sample::default());
        (1..=100).for_each(|millis| history.count(Duration::from_millis(millis), millis > 97));
        history.record(start + 5_000, &Sample::default());

        let sample = &history.samples()[1];
        assert_eq!((sample.statements, sample.errors, sample.millis), (100, 3, 5_000));
        assert!(
            (45_000..55_000).contains(&sample.median_micros)
                && (90_000..110_000).contains(&sample.p99_micros),
            "{sample:?}"
        );
        (2..10_000).for_each(|step| history.record(start + step * 5_000, &Sample::default()));
        assert_eq!(history.samples().len(), 180 + 360);
    }
}
