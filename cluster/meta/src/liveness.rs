//! The leader's knowledge of the other nodes: which are alive, and which snapshots they still read.
//!
//! It lives in memory only. A new leader has heard no heartbeats yet, so it waits for one timeout
//! before it treats any node as dead.

use crate::placement::RangeView;
use base::meta_api::{DiskState, NodeHeartbeat};
use base::safe_points::SafePoints;
use base::zoo::Bug;
use base::{MonoTime, NodeId, RangeId};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// A gap of this length between two heartbeats is a silence, though not yet a death.
const SILENCE: Duration = Duration::from_secs(3);

/// A node is unreachable once it has been heard for so long without answering.
const UNANSWERED_MAX: Duration = Duration::from_secs(2);

/// A disk is nearly full when no more is free than this, or than a tenth of what the store takes.
const FREE_BYTES_MIN: u64 = 1 << 30;

/// The heartbeats that the leader of one term has received.
#[derive(Debug, Default)]
pub(crate) struct Liveness {
    since: MonoTime,
    /// When each node has last sent a heartbeat or renewed its lease.
    heard: BTreeMap<NodeId, MonoTime>,
    heartbeats: BTreeMap<NodeId, NodeHeartbeat>,
    /// When each node was first heard after a silence.
    returned: BTreeMap<NodeId, MonoTime>,
    /// Since when these nodes have told that their disks stall.
    stalled: BTreeMap<NodeId, MonoTime>,
    /// For each leader, since when it has reported these voters as lagging.
    lagging: BTreeMap<NodeId, BTreeMap<(RangeId, NodeId), MonoTime>>,
    /// When the first probe was sent of those that a node has missed in a row.
    unanswered: BTreeMap<NodeId, MonoTime>,
    /// The nodes that have announced their stop.
    stopped: BTreeSet<NodeId>,
    /// The last reported size of each range and its spans. Sizes change all the time, so they are not replicated.
    bytes: BTreeMap<RangeId, (u64, Vec<u64>)>,
    /// The highest safe points announced; none ever goes back.
    safe_points: SafePoints,
}

impl Liveness {
    /// Starts a term without any heartbeat.
    pub(crate) fn start(now: MonoTime) -> Liveness {
        Liveness { since: now, ..Liveness::default() }
    }

    /// Records a heartbeat: the node is alive, and reports its ranges and snapshots.
    pub(crate) fn hear(&mut self, heartbeat: &NodeHeartbeat, now: MonoTime) {
        for report in &heartbeat.leads {
            self.bytes.insert(report.descriptor.range, (report.bytes, report.span_bytes.0.clone()));
        }

        if heartbeat.condition.0.as_ref().is_some_and(|own| own.disk.0 == DiskState::Stalled) {
            self.stalled.entry(heartbeat.node).or_insert(now);
        } else {
            self.stalled.remove(&heartbeat.node);
        }

        let lagging = self.lagging.entry(heartbeat.node).or_default();
        let since = |voter: &(RangeId, NodeId)| (*voter, *lagging.get(voter).unwrap_or(&now));
        *lagging = heartbeat.lagging.0.iter().map(since).collect();

        // The reports go into the RangeMap; keeping them here as well would only take memory.
        let mut heartbeat = heartbeat.clone();
        (heartbeat.leads, heartbeat.traffic) = Default::default();
        self.hear_of(heartbeat.node, now);
        self.heartbeats.insert(heartbeat.node, heartbeat);
    }

    /// Records that the node is alive.
    pub(crate) fn hear_of(&mut self, node: NodeId, now: MonoTime) {
        if self.heard.insert(node, now).is_none_or(|before| now.since(before) >= SILENCE) {
            self.returned.insert(node, now);
        }
    }

    /// For how long the node has been heard without a silence; `None` if it is not heard now.
    pub(crate) fn up_for(
        &self,
        node: NodeId,
        now: MonoTime,
        timeout: Duration,
    ) -> Option<Duration> {
        let is_heard = now.since(*self.heard.get(&node)?) < timeout.min(SILENCE);
        self.returned.get(&node).filter(|_| is_heard).map(|returned| now.since(*returned))
    }

    pub(crate) fn stalled_for(&self, node: NodeId, now: MonoTime) -> Duration {
        self.stalled.get(&node).map_or(Duration::ZERO, |since| now.since(*since))
    }

    /// See [`RangeView::outdated`].
    pub(crate) fn outdated(
        &self,
        range: &RangeView,
        now: MonoTime,
        patience: Duration,
    ) -> Option<NodeId> {
        let all = (range.range, NodeId(0))..=(range.range, NodeId(u64::MAX));
        let mut lagging = self.lagging.get(&range.leader)?.range(all);
        let ((_, node), since) = lagging.next()?;
        (lagging.next().is_none() && now.since(*since) > patience && range.voters.contains(node))
            .then_some(*node)
    }

    /// The node has started anew.
    pub(crate) fn hear_start(&mut self, node: NodeId, now: MonoTime) {
        self.returned.insert(node, now);
        self.stopped.remove(&node);
    }

    pub(crate) fn hear_stop(&mut self, node: NodeId) {
        self.stopped.insert(node);
    }

    pub(crate) fn has_stopped(&self, node: NodeId) -> bool {
        self.stopped.contains(&node)
    }

    /// Records the outcome of a probe that was sent at this time.
    pub(crate) fn note_probe(&mut self, node: NodeId, sent: MonoTime, is_answered: bool) {
        if is_answered {
            self.unanswered.remove(&node);
        } else {
            self.unanswered.entry(node).or_insert(sent);
        }
    }

    /// For how long the node has been heard without answering, if that makes it unreachable. Probes that it has missed
    /// while it was down or paused do not count.
    pub(crate) fn unreachable_for(&self, node: NodeId) -> Option<Duration> {
        let since = *self.unanswered.get(&node)?.max(self.returned.get(&node)?);
        Some(self.heard.get(&node)?.since(since)).filter(|time| *time >= UNANSWERED_MAX)
    }

    /// See [`base::meta_api::NodeCondition::is_slow`].
    pub(crate) fn is_slow(&self, node: NodeId, now: MonoTime, timeout: Duration) -> bool {
        let others = self.heartbeats.values().filter(|other| {
            other.node != node && other.replicas > 0 && self.is_live(other.node, now, timeout)
        });
        let own = self.last(node).and_then(|last| last.condition.0.as_ref());
        own.is_some_and(|own| own.is_slow(others.filter_map(|other| other.condition.0.as_ref())))
    }

    /// A range's size as last reported in this term.
    pub(crate) fn bytes(&self, range: RangeId) -> Option<u64> {
        self.bytes.get(&range).map(|(bytes, _)| *bytes)
    }

    /// The same for its spans.
    pub(crate) fn span_bytes(&self, range: RangeId) -> Vec<u64> {
        self.bytes.get(&range).map(|(_, spans)| spans.clone()).unwrap_or_default()
    }

    /// True when the node was heard within the timeout, or this leader has not waited that long
    /// itself.
    pub(crate) fn is_live(&self, node: NodeId, now: MonoTime, timeout: Duration) -> bool {
        let last = self.heard.get(&node).copied().unwrap_or(self.since);
        now.since(last) < timeout
    }

    /// The node's last heartbeat.
    pub(crate) fn last(&self, node: NodeId) -> Option<&NodeHeartbeat> {
        self.heartbeats.get(&node)
    }

    /// The dead nodes that are still said to hold replicas.
    pub(crate) fn dead_holders(&self, now: MonoTime, timeout: Duration) -> Vec<NodeId> {
        let holders = self.heartbeats.values().filter(|last| last.replicas > 0);
        holders.map(|last| last.node).filter(|node| !self.is_live(*node, now, timeout)).collect()
    }

    /// Corrects the last heartbeat of a dead node.
    pub(crate) fn set_dead_replicas(&mut self, node: NodeId, replicas: u64) {
        if let Some(last) = self.heartbeats.get_mut(&node) {
            (last.replicas, last.leaders) = (replicas, 0);
        }
    }

    /// True if the disk of a live node with replicas is nearly full.
    pub(crate) fn lacks_space(&self, now: MonoTime, timeout: Duration) -> bool {
        let mut stores = self.heartbeats.values().filter(|last| last.replicas > 0);
        stores.any(|last| {
            last.free_bytes < FREE_BYTES_MIN.max(last.bytes / 10)
                && self.is_live(last.node, now, timeout)
        })
    }

    /// The highest safe points of this term.
    pub(crate) fn announced(&self) -> &SafePoints {
        &self.safe_points
    }

    /// For each database, the timestamp below which no snapshot is needed any more. It is at most its `limit` and at most
    /// the lowest snapshot that a live node reads there. None moves until every node has had time to report.
    pub(crate) fn safe_points(
        &mut self,
        nodes: impl Iterator<Item = NodeId>,
        limit: SafePoints,
        now: MonoTime,
        timeout: Duration,
    ) -> SafePoints {
        let mut lowest = limit;
        for node in nodes {
            match self.heartbeats.get(&node) {
                Some(last) if self.is_live(node, now, timeout) => match &last.snapshots.0 {
                    Some(own) if Bug::DatabaseHoldIgnored.is_planted() => {
                        lowest.hold(None, own.highest())
                    }
                    Some(own) => lowest.lower(own),
                    None => lowest.hold(None, last.min_snapshot),
                },
                // A dead node does not hold the safe point back. If it was only disconnected, the
                // ranges refuse its old snapshots when it returns.
                _ if now.since(self.since) >= timeout => {}
                // This node may be alive and has not reported its snapshots to us yet.
                _ => return self.safe_points.clone(),
            }
        }

        self.safe_points.raise(&lowest);
        self.safe_points.clone()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NODE: NodeId = NodeId(2);

    fn at(seconds: u64) -> MonoTime {
        MonoTime::default() + Duration::from_secs(seconds)
    }

    #[test]
    fn only_a_node_that_is_heard_while_it_misses_probes_is_unreachable() {
        let mut liveness = Liveness::start(at(0));
        liveness.hear_of(NODE, at(0));
        liveness.note_probe(NODE, at(1), false);

        // It returns from a pause.
        let found = [10, 11, 12].map(|second| {
            liveness.hear_of(NODE, at(second));
            liveness.unreachable_for(NODE).is_some()
        });
        assert_eq!(found, [false, false, true]);

        liveness.note_probe(NODE, at(12), true);
        assert_eq!(liveness.unreachable_for(NODE), None);
    }
}
