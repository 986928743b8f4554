//! The simulated network: delays, losses, partitions, hosts that answer nothing, and requests that
//! arrive when their sender has long given up.
//!
//! It keeps to the bounds and times of the internal protocol ([`base::limits`]): how long a
//! connection may take, what fits in a frame, when a silent connection ends. Raft traffic may lose
//! any message but keeps its order.

mod call;
mod calls;
mod line;

pub(crate) use call::within;

use crate::executor::{Executor, Owner};
use crate::trap::Traps;
use crate::upgrade::Installed;
use base::codec::{message_version, to_message};
use base::peer_api::PeerMessage;
use base::{NodeId, RangeId, limits};
use calls::Calls;
use consensus::{Envelope, Payload};
use line::Line;
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

/// What can be reached of a node that is up.
#[derive(Clone)]
pub(crate) struct Endpoint {
    pub(crate) owner: Owner,
    pub(crate) node: Arc<node::Node>,
}

/// How bad the network is.
#[derive(Clone, Debug)]
pub struct Weather {
    /// Probability that a message or an answer is lost.
    pub loss: f64,
    /// Probability that a message takes long.
    pub slow: f64,
    /// Probability that a lost request arrives much later all the same.
    pub zombie: f64,
}

impl Weather {
    /// Nothing is lost, nothing is slow.
    pub const CALM: Weather = Weather { loss: 0.0, slow: 0.0, zombie: 0.0 };
}

struct State {
    endpoints: BTreeMap<NodeId, Endpoint>,
    /// Since when nothing gets from one node to another.
    blocked: BTreeMap<(NodeId, NodeId), u64>,
    /// Ways on which no connection is made, as behind a firewall. Answers to the other side's requests pass.
    barred: BTreeSet<(NodeId, NodeId)>,
    /// What all messages from and to a node take in addition.
    latencies: BTreeMap<NodeId, Duration>,
    /// What all messages between two nodes take in addition.
    distances: BTreeMap<(NodeId, NodeId), Duration>,
    /// The bytes a second of Raft traffic that reach a node from each other one.
    bandwidths: BTreeMap<NodeId, u64>,
    /// Ways on which only Raft traffic is lost.
    misaddressed: BTreeSet<(NodeId, NodeId)>,
    /// Since when a node that is up does nothing.
    paused: BTreeMap<NodeId, u64>,
    weather: Weather,
    /// What all Raft messages take in addition.
    raft_latency: Duration,
    /// The same for those with entries.
    sync_time: Duration,
    /// Until when such a message holds up the later ones of its group to a node.
    syncing: BTreeMap<(RangeId, NodeId), u64>,
    /// When the last Raft traffic between two nodes arrives.
    last_arrival: BTreeMap<(NodeId, NodeId), u64>,
    /// When the last request does: they have a connection of their own.
    last_request: BTreeMap<(NodeId, NodeId), u64>,
    lines: BTreeMap<(NodeId, NodeId), Line>,
    calls: Calls,
}

/// All connections. Clones are the same network.
#[derive(Clone)]
pub struct Network {
    executor: Executor,
    frame_bytes_max: usize,
    installed: Installed,
    pub(crate) traps: Traps,
    state: Arc<Mutex<State>>,
}

impl Network {
    pub(crate) fn new(executor: Executor, frame_bytes_max: usize, installed: Installed) -> Network {
        let state = State {
            endpoints: BTreeMap::new(),
            blocked: BTreeMap::new(),
            barred: BTreeSet::new(),
            latencies: BTreeMap::new(),
            distances: BTreeMap::new(),
            bandwidths: BTreeMap::new(),
            misaddressed: BTreeSet::new(),
            paused: BTreeMap::new(),
            weather: Weather::CALM,
            raft_latency: Duration::ZERO,
            sync_time: Duration::ZERO,
            syncing: BTreeMap::new(),
            last_arrival: BTreeMap::new(),
            last_request: BTreeMap::new(),
            lines: BTreeMap::new(),
            calls: Calls::default(),
        };

        Network {
            executor,
            frame_bytes_max,
            installed,
            traps: Traps::default(),
            state: Arc::new(Mutex::new(state)),
        }
    }

    pub(crate) fn executor(&self) -> &Executor {
        &self.executor
    }

    /// Encodes a message. Panics if some node could still run a program that cannot read it.
    fn encode<T: bincode::Encode + std::fmt::Debug>(&self, message: &T) -> Vec<u8> {
        let bytes = to_message(message);
        let agreed = self.installed.lock().values().map(|versions| versions.min).min();
        assert!(message_version(&bytes) <= agreed, "sent while a node can go back: {message:?}");
        bytes
    }

    pub(crate) fn plug(&self, node: NodeId, endpoint: Endpoint) {
        self.state.lock().endpoints.insert(node, endpoint);
    }

    /// The node's process is gone: its connections end at once, and everybody learns it.
    pub(crate) fn unplug(&self, node: NodeId) {
        let endpoint = {
            let mut state = self.state.lock();
            state.paused.remove(&node);
            state.endpoints.remove(&node)
        };
        self.hang_up(|(from, to)| from == node || to == node);
        // Not under the lock: a destructor may use the network.
        drop(endpoint);
    }

    pub(crate) fn endpoint(&self, node: NodeId) -> Option<Endpoint> {
        self.state.lock().endpoints.get(&node).cloned()
    }

    /// Nothing from one node reaches the other any more.
    pub fn block(&self, from: NodeId, to: NodeId) {
        let now = self.executor.now();
        self.state.lock().blocked.entry((from, to)).or_insert(now);
        self.end_silent_lines();
    }

    /// The way from one node to the other is open again.
    pub fn unblock(&self, from: NodeId, to: NodeId) {
        self.state.lock().blocked.remove(&(from, to));
    }

    /// One node sends its Raft traffic to an old address of the other, whose requests it still answers.
    pub(crate) fn misaddress(&self, from: NodeId, to: NodeId) {
        self.state.lock().misaddressed.insert((from, to));
    }

    /// One node cannot connect to the other any more, and its connection ends in silence.
    pub(crate) fn bar(&self, from: NodeId, to: NodeId) {
        self.state.lock().barred.insert((from, to));
        let network = self.clone();
        self.executor.after(limits::SILENCE_MAX, move || network.hang_up(|way| way == (from, to)));
    }

    pub(crate) fn set_latency(&self, node: NodeId, time: Duration) {
        self.state.lock().latencies.insert(node, time);
    }

    /// Sets the time of both ways.
    pub(crate) fn set_distance(&self, one: NodeId, other: NodeId, time: Duration) {
        self.state.lock().distances.extend([((one, other), time), ((other, one), time)]);
    }

    pub(crate) fn set_bandwidth(&self, node: NodeId, bytes_per_second: u64) {
        self.state.lock().bandwidths.insert(node, bytes_per_second);
    }

    /// All partitions end.
    pub fn heal(&self) {
        self.state.lock().blocked.clear();
        self.state.lock().barred.clear();
        self.state.lock().misaddressed.clear();
    }

    /// The node's process stops, or goes on. What is sent to it waits in its sockets.
    pub(crate) fn pause(&self, node: NodeId, is_paused: bool) {
        let now = self.executor.now();
        if is_paused {
            self.state.lock().paused.entry(node).or_insert(now);
            self.end_silent_lines();
        } else {
            self.state.lock().paused.remove(&node);
        }
    }

    pub(crate) fn is_paused(&self, node: NodeId) -> bool {
        self.state.lock().paused.contains_key(&node)
    }

    /// Changes the weather.
    pub fn set_weather(&self, weather: Weather) {
        self.state.lock().weather = weather;
    }

    /// Moves the replicas apart. Requests stay fast.
    pub(crate) fn set_raft_latency(&self, time: Duration) {
        self.state.lock().raft_latency = time;
    }

    /// Makes every entry take this long to commit, as slow disks would.
    pub(crate) fn set_sync_time(&self, time: Duration) {
        self.state.lock().sync_time = time;
    }

    /// Raft traffic. False when some of it is known not to leave: no process listens there, or a
    /// message fits in no frame.
    pub(crate) fn send_peer(
        &self,
        from: NodeId,
        to: NodeId,
        mut messages: Vec<PeerMessage>,
    ) -> bool {
        if self.endpoint(to).is_none() {
            return false;
        }
        let count = messages.len();
        // One large message must not keep back the others.
        let bytes = self.encode(&messages);
        self.executor.mark(&bytes);
        if bytes.len() > self.frame_bytes_max {
            messages.retain(|message| to_message(&[message]).len() <= self.frame_bytes_max);
        }
        let all_fit = messages.len() == count;

        // A loss on the way is not noticed here.
        let loss = self.state.lock().weather.loss;
        messages.retain(|_| !self.executor.chance(loss));
        messages.retain(|message| !self.hold_for_sync(from, to, message));
        if !messages.is_empty() && !self.is_blocked(from, to) {
            self.deliver_peer(from, to, messages);
        }
        all_fit
    }

    /// True if the message has to wait for a slow sync. It is delivered after that.
    fn hold_for_sync(&self, from: NodeId, to: NodeId, message: &PeerMessage) -> bool {
        let PeerMessage::Raft(raft) = message else { return false };
        let (now, mut state) = (self.executor.now(), self.state.lock());
        let has_entries = |envelope: Envelope| matches!(envelope.payload, Payload::Raft(sent) if !sent.entries.is_empty());
        let is_slow =
            !state.sync_time.is_zero() && Envelope::decode(&raft.message).is_ok_and(has_entries);
        if !is_slow && state.syncing.get(&(raft.range, to)).is_none_or(|until| *until < now) {
            return false;
        }

        let time = if is_slow { state.sync_time } else { Duration::ZERO };
        let delay = self.in_order(time, state.syncing.entry((raft.range, to)).or_default());
        let (network, message) = (self.clone(), message.clone());
        self.executor.after(delay, move || network.deliver_peer(from, to, vec![message]));
        true
    }

    fn deliver_peer(&self, from: NodeId, to: NodeId, messages: Vec<PeerMessage>) {
        let latency = self.state.lock().raft_latency;
        let delay = self.delay((from, to)) + latency + self.queueing_time((from, to), &messages);
        let delay =
            self.in_order(delay, self.state.lock().last_arrival.entry((from, to)).or_default());
        let network = self.clone();
        self.executor.after(delay, move || {
            // Raft itself repeats what is lost, so nothing waits here for the end of the partition.
            if network.is_blocked(from, to)
                || network.state.lock().misaddressed.contains(&(from, to))
            {
                return;
            }
            if let Some(endpoint) = network.endpoint(to) {
                network.executor.detail(|| format!("{from} -> {to} raft x{}", messages.len()));
                endpoint.node.raft.receive(from, messages);
            }
        });
    }

    /// How long Raft traffic needs for a line with little bandwidth, behind what is on it.
    fn queueing_time(&self, way: (NodeId, NodeId), messages: &[PeerMessage]) -> Duration {
        let (now, state) = (self.executor.now(), self.state.lock());
        let Some(bandwidth) = state.bandwidths.get(&way.1) else { return Duration::ZERO };
        let ahead = state.last_arrival.get(&way).map_or(0, |last| last.saturating_sub(now));
        Duration::from_nanos(ahead + to_message(&messages).len() as u64 * 1_000_000_000 / bandwidth)
    }

    /// For all but answers.
    fn is_blocked(&self, from: NodeId, to: NodeId) -> bool {
        let state = self.state.lock();
        state.blocked.contains_key(&(from, to)) || state.barred.contains(&(from, to))
    }

    /// The delay with which something arrives behind what was sent before it.
    fn in_order(&self, delay: Duration, last: &mut u64) -> Duration {
        let now = self.executor.now();

        // At least one nanosecond behind the message before, which it must not overtake.
        *last = (*last + 1).max(now + delay.as_nanos() as u64);
        Duration::from_nanos(*last - now)
    }

    fn delay(&self, way: (NodeId, NodeId)) -> Duration {
        let slow = self.state.lock().weather.slow;
        let longest = if self.executor.chance(slow) {
            Duration::from_millis(200)
        } else {
            Duration::from_micros(800)
        };
        let latency = |node| self.state.lock().latencies.get(&node).copied().unwrap_or_default();
        let distance = self.state.lock().distances.get(&way).copied().unwrap_or_default();
        self.executor.between(Duration::from_micros(50), longest)
            + distance
            + latency(way.0)
            + latency(way.1)
    }

    /// Later, ends the connections over which nothing has come since now.
    fn end_silent_lines(&self) {
        let network = self.clone();
        self.executor.after(limits::SILENCE_MAX, move || {
            let now = network.executor.now();
            let is_long = |since: &u64| now - since >= limits::SILENCE_MAX.as_nanos() as u64;
            let (blocked, paused) = {
                let state = network.state.lock();
                (state.blocked.clone(), state.paused.clone())
            };
            // Without the way there the question is lost, without the way back the answer.
            network.hang_up(|(from, to)| {
                blocked.get(&(from, to)).is_some_and(is_long)
                    || blocked.get(&(to, from)).is_some_and(is_long)
                    || paused.get(&to).is_some_and(is_long)
            });
        });
    }
}
