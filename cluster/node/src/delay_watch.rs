//! Measures what this node adds to a request: by pauses of its process, by its disk, or by a network that has become
//! slow. It also measures the node's use of its processors, since a CPU limit pauses a process that has too much to do.
//! Meta compares the nodes (`docs/design/replication.md#lasting-faults`).

use crate::reach::probe;
use crate::{Node, ProcessorUse, Reporter};
use base::NodeId;
use base::meta_api::NodeHeartbeat;
use futures::future::{join, join_all};
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

/// A sample has so many looks at the clock and the disk.
const LOOKS: u32 = 20;
const LOOK_EVERY: Duration = Duration::from_millis(50);

/// A timer that is less late is no sign of a pause.
const PAUSE_MIN: Duration = Duration::from_millis(30);

/// The delay is the median of so many samples.
const SAMPLES: usize = 5;

/// It outlasts its cause by so many, so that leaders do not go back and forth.
const SAMPLES_AFTERWARDS: usize = 60;

/// What the heartbeats tell meta. See [`NodeHeartbeat`].
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Pace {
    pub(crate) delay: Duration,
    pub(crate) is_delayed_by_load: bool,
    pub(crate) processor_percent: u8,
    pub(crate) millicores: u32,
}

/// The delay in one second.
#[derive(Clone, Copy, Default)]
struct Sample {
    all: Duration,
    /// The part that is due to the disk. A CPU limit can explain the rest, since a pause also delays round trips.
    disk: Duration,
}

/// The latest samples of a delay.
#[derive(Default)]
struct Delays {
    samples: [Duration; SAMPLES],
    medians: VecDeque<Duration>,
}

impl Delays {
    /// Answers the delay to report.
    fn add(&mut self, sample: Duration) -> Duration {
        self.samples.rotate_left(1);
        self.samples[SAMPLES - 1] = sample;
        let mut sorted = self.samples;
        sorted.sort_unstable();

        self.medians.push_front(sorted[SAMPLES / 2]);
        self.medians.truncate(SAMPLES_AFTERWARDS);
        self.medians.iter().copied().max().unwrap_or_default()
    }
}

#[derive(Default)]
struct DelayWatch {
    all: Delays,
    /// Here only the disk counts while the node saturates its processors.
    unsaturated: Delays,
    percents: [u8; SAMPLES],
    /// The shortest round trip to each node. Distance is no fault.
    distances: BTreeMap<NodeId, Duration>,
}

impl DelayWatch {
    /// What all round trips have taken beyond their shortest. A single long one is the other node's fault.
    fn network_delay(&mut self, round_trips: impl Iterator<Item = (NodeId, Duration)>) -> Duration {
        let excess = |(node, took): (NodeId, Duration)| {
            let distance = self.distances.entry(node).or_insert(took);
            *distance = took.min(*distance);
            took - *distance
        };
        round_trips.map(excess).min().unwrap_or_default()
    }

    /// Takes a sample that has lasted for `elapsed`, with the processor time that was used in it.
    fn add(&mut self, sample: Sample, elapsed: Duration, used: ProcessorUse) -> Pace {
        let allowed = (elapsed * used.millicores / 1000).as_micros();
        let percent =
            (100 * used.time.as_micros()).checked_div(allowed).unwrap_or(0).min(100) as u8;
        self.percents.rotate_left(1);
        self.percents[SAMPLES - 1] = percent;

        let delay = self.all.add(sample.all);
        let is_saturated = percent >= NodeHeartbeat::SATURATED;
        let unsaturated = self.unsaturated.add(if is_saturated { sample.disk } else { sample.all });
        let percents: usize = self.percents.into_iter().map(usize::from).sum();
        Pace {
            delay,
            is_delayed_by_load: 2 * unsaturated < delay,
            processor_percent: (percents / SAMPLES) as u8,
            millicores: used.millicores,
        }
    }
}

pub(crate) async fn run(node: Arc<Node>, reporter: Reporter) {
    let mut watch = DelayWatch::default();
    let mut before = node.host.processor_use().time;
    loop {
        let begun = node.clock.now();
        let sample = sample_delay(&node, &mut watch).await;

        let total = node.host.processor_use();
        let used = ProcessorUse { time: total.time.saturating_sub(before), ..total };
        before = total.time;
        *node.pace.lock() = watch.add(sample, node.clock.now().since(begun), used);
        reporter.succeed();
    }
}

async fn sample_delay(node: &Node, watch: &mut DelayWatch) -> Sample {
    // A node is slow only in comparison with others.
    if node.is_alone.load(Ordering::Relaxed) {
        node.clock.sleep(LOOKS * LOOK_EVERY).await;
        return Sample::default();
    }

    let mut probes = Vec::new();
    for other in node.host.meta_nodes().into_iter().filter(|other| *other != node.id) {
        probes.push(round_trip(node, other));
    }
    let (local, round_trips) = join(local_delay(node), join_all(probes)).await;
    let network = watch.network_delay(round_trips.into_iter().flatten());
    Sample { all: local.all.max(network), ..local }
}

async fn round_trip(node: &Node, other: NodeId) -> Option<(NodeId, Duration)> {
    let sent = node.clock.now();
    let is_answered = probe(&*node.host, other, LOOKS * LOOK_EVERY).await;
    is_answered.then(|| (other, node.clock.now().since(sent)))
}

/// A share of the time in which the process has stood still, or has waited for one write or sync.
async fn local_delay(node: &Node) -> Sample {
    let (mut paused, mut waited) = (Duration::ZERO, Duration::ZERO);
    for _ in 0..LOOKS {
        let (begun, before) = (node.clock.now(), node.raft.disk_waits());
        node.clock.sleep(LOOK_EVERY).await;

        let late = node.clock.now().since(begun).saturating_sub(LOOK_EVERY);
        let after = node.raft.disk_waits();
        if late >= PAUSE_MIN {
            paused += late;
        } else if before.into_iter().zip(after).any(|(one, other)| one.is_some() && one == other) {
            waited += LOOK_EVERY;
        }
    }
    Sample { all: paused / 2 + waited / 4, disk: waited / 4 }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_lasting_delay_counts_and_it_is_remembered() {
        let mut delays = Delays::default();
        let mut add = |millis| delays.add(Duration::from_millis(millis)).as_millis();
        assert_eq!([9_000, 0, 0, 0, 0, 80, 80, 80].map(&mut add), [0, 0, 0, 0, 0, 0, 0, 80]);
        assert_eq!((0..100).find(|_| add(0) == 0), Some(SAMPLES_AFTERWARDS + 1));
    }

    #[test]
    fn a_delay_is_blamed_on_load_only_if_it_arose_at_the_cpu_limit() {
        let mut watch = DelayWatch::default();
        let mut for_seconds = |seconds, (all, disk), used| {
            let [all, disk, time, elapsed] = [all, disk, used, 1000].map(Duration::from_millis);
            let (sample, used) = (Sample { all, disk }, ProcessorUse { time, millicores: 200 });
            let pace = (0..seconds).fold(Pace::default(), |_, _| watch.add(sample, elapsed, used));
            (pace.delay.as_millis(), pace.is_delayed_by_load, pace.processor_percent)
        };
        assert_eq!(for_seconds(5, (0, 0), 20), (0, false, 10));
        assert_eq!(for_seconds(3, (90, 0), 200), (90, true, 64));
        assert_eq!(for_seconds(10, (0, 0), 0), (90, true, 0));
        assert_eq!(for_seconds(3, (80, 0), 100), (90, false, 30));
        assert_eq!(for_seconds(70, (90, 0), 200), (90, true, 100));
        assert_eq!(for_seconds(3, (90, 80), 200), (90, false, 100));
    }

    #[test]
    fn neither_distance_nor_one_slow_peer_is_a_delay() {
        let mut watch = DelayWatch::default();
        let delay = |millis: [u64; 2]| {
            let round_trips = (1..).map(NodeId).zip(millis.map(Duration::from_millis));
            watch.network_delay(round_trips).as_millis()
        };
        assert_eq!([[80, 90], [80, 500], [130, 150]].map(delay), [0, 0, 50]);
    }
}
