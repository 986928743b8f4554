//! The reads of one range by gateway, against its commits. Both counts decay, and more slowly the longer a copy of the range takes.

use crate::placement::ReadDemand;
use base::{MonoTime, NodeId};
use std::collections::BTreeMap;
use std::time::Duration;

/// The counts of a small range cover about so many windows.
const WINDOWS: u32 = 4;
/// So many bytes add a second.
const BYTES_PER_SECOND: u64 = 16 << 20;

/// A burst can touch two reports, a second apart.
const BURST_MAX: Duration = Duration::from_millis(1500);

/// The time constant of the decay.
pub(super) fn horizon(window: Duration, bytes: u64) -> Duration {
    window.max(Duration::from_secs(1)) * WINDOWS + Duration::from_secs(bytes / BYTES_PER_SECOND)
}

#[derive(Debug, Default)]
pub(super) struct Readers(BTreeMap<NodeId, Reader>);

#[derive(Debug, Default)]
struct Reader {
    reads: f64,
    /// Since its first read.
    commits: f64,
    first: MonoTime,
    last: MonoTime,
}

impl Readers {
    pub(super) fn add_reads(&mut self, gateway: NodeId, count: u64, now: MonoTime) {
        if count > 0 {
            let own = self.0.entry(gateway).or_insert(Reader { first: now, ..Reader::default() });
            (own.reads, own.last) = (own.reads + count as f64, now);
        }
    }

    pub(super) fn add_commits(&mut self, count: u64) {
        self.0.values_mut().for_each(|own| own.commits += count as f64);
    }

    pub(super) fn decay(&mut self, elapsed: Duration, horizon: Duration) {
        let factor = horizon.div_duration_f64(horizon + elapsed);
        self.0.retain(|_, own| {
            (own.reads, own.commits) = (own.reads * factor, own.commits * factor);
            own.reads >= 0.5
        });
    }

    pub(super) fn demands(&self) -> Vec<ReadDemand> {
        let demand = |(node, own): (&NodeId, &Reader)| ReadDemand {
            node: *node,
            reads: own.reads.round() as u64,
            commits: own.commits.round() as u64,
            is_lasting: own.last.since(own.first) > BURST_MAX,
        };
        self.0.iter().map(demand).collect()
    }
}
