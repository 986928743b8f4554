//! Hibernation of idle groups. A hibernating group sends no heartbeats; instead, the nodes watch
//! each other for all groups together.
//!
//! This node sends heartbeats to every node with which it shares a group. If a node falls silent,
//! or restarts and has lost its memory, the groups that it led wake up and elect a new leader.

use crate::raft::events::LoopInput;
use crate::raft::raft_loop::RaftLoop;
use base::peer_api::{NodeAlive, PeerMessage};
use base::{MonoTime, NodeId, RangeDescriptor, RangeId, ReplicaKind};
use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use std::time::Duration;

/// The nodes with which this one shares groups.
#[derive(Default)]
pub(crate) struct Peers {
    nodes: BTreeMap<NodeId, Peer>,
    sequence: u64,
    /// True if descriptors have changed, so that the list is outdated.
    pub(crate) is_stale: bool,
}

struct Peer {
    /// The time of its last message.
    heard: MonoTime,
    /// The number of its last heartbeat. A lower number means that it has restarted.
    sequence: u64,
    is_lost: bool,
    /// When it has last come back, and after how long.
    returned: Option<(MonoTime, Duration)>,
}

impl Peers {
    pub(crate) fn is_any(&self) -> bool {
        !self.nodes.is_empty() || self.is_stale
    }

    pub(crate) fn is_lost(&self, node: NodeId) -> bool {
        self.nodes.get(&node).is_some_and(|peer| peer.is_lost)
    }

    /// The time since the node's last message.
    pub(crate) fn silence(&self, node: NodeId, now: MonoTime) -> Duration {
        self.nodes.get(&node).map_or(Duration::ZERO, |peer| now.since(peer.heard))
    }

    /// True while a node is away, and for as long again afterwards. Longer absences than `limit` do not count.
    /// One whose first heartbeat has not come yet is away.
    pub(crate) fn may_lag(&self, node: NodeId, limit: Duration, now: MonoTime) -> bool {
        self.nodes.get(&node).is_some_and(|peer| match peer.is_lost || peer.sequence == 0 {
            true => now.since(peer.heard) < limit,
            false => peer.returned.is_some_and(|(at, away)| away < limit && now.since(at) < away),
        })
    }
}

/// A group that statements use stays awake so many times as long: without a lease, a read waits for a quorum.
const USED_FACTOR: u64 = 15;
/// That holds while no more groups are awake, which bounds the heartbeats after a scan of very many ranges.
pub(super) const AWAKE_MAX: usize = 1_024;

/// Ticks between the elections of two replicas that have lost their leader.
const TURN_TICKS: usize = 3;

/// The order in which the replicas of a range start elections after a node is lost: this node's
/// place, and the number of places. It differs between ranges, so that one node does not get all of
/// the lost leaders.
fn turn(descriptor: &RangeDescriptor, own: NodeId, lost: NodeId) -> (usize, usize) {
    let voters = descriptor.replicas.iter().filter(|r| r.kind == ReplicaKind::Voter);
    let left: Vec<NodeId> = voters.map(|r| r.node).filter(|node| *node != lost).collect();

    let place = left.iter().position(|node| *node == own).unwrap_or(left.len());
    let turns = left.len().max(1);
    ((place + descriptor.range.0 as usize) % turns, turns)
}

impl RaftLoop {
    /// Sends heartbeats, and finds nodes that have fallen silent.
    pub(crate) fn tick_peers(&mut self, now: MonoTime) {
        if self.peers.is_stale {
            self.relist_peers(now);
        }

        // One partition speaks for the node, and only while all of them work.
        if self.partition == 0
            && self.ticks.is_multiple_of(self.config.heartbeat_ticks as u64)
            && !self.core.partitions.iter().any(|own| own.loop_stalled.load(Ordering::Relaxed))
        {
            // The receiver notices a restart of this node by a lower number.
            self.peers.sequence += 1;
            let (node, sequence) = (self.config.node, self.peers.sequence);
            for to in self.peers.nodes.keys().copied().collect::<Vec<_>>() {
                let alive = NodeAlive { node, sequence, is_reply: false };
                self.mail.push(to, PeerMessage::Alive(alive));
            }
        }

        // Any message counts as a sign of life, so a lost node has sent nothing at all.
        let patience = self.config.silence_max();
        let mut lost = Vec::new();
        for (node, peer) in &mut self.peers.nodes {
            if !peer.is_lost && now.since(peer.heard) >= patience {
                peer.is_lost = true;
                lost.push(*node);
            }
        }

        lost.into_iter().for_each(|node| self.lose_node(node, now));
    }

    /// Updates the list of nodes from the descriptors.
    fn relist_peers(&mut self, now: MonoTime) {
        self.peers.is_stale = false;
        let mut nodes = BTreeMap::new();
        for descriptor in self.core.directory.descriptors() {
            for replica in &descriptor.replicas {
                if replica.node != self.config.node && !nodes.contains_key(&replica.node) {
                    // A known node keeps the time of its last message. Otherwise a dead one would
                    // seem to be alive.
                    let new = || Peer { heard: now, sequence: 0, is_lost: false, returned: None };
                    let peer = self.peers.nodes.remove(&replica.node).unwrap_or_else(new);
                    nodes.insert(replica.node, peer);
                }
            }
        }
        self.peers.nodes = nodes;

        if self.partition != 0 {
            self.core.partitions[0].inbox.push(LoopInput::PeersChanged);
        }
    }

    /// Records that a node is alive. Any message shows it.
    pub(crate) fn heard(&mut self, node: NodeId, now: MonoTime) {
        let Some(peer) = self.peers.nodes.get_mut(&node) else { return };
        let before = std::mem::replace(&mut peer.heard, now);
        if std::mem::take(&mut peer.is_lost) {
            peer.returned = Some((now, now.since(before)));
            self.node_returned(node, now);
        }
    }

    /// Handles a heartbeat.
    pub(crate) fn on_alive(&mut self, alive: &NodeAlive, now: MonoTime) {
        if self.partition == 0 {
            self.core.stats.heard.lock().insert(alive.node, now);
        }
        let Some(peer) = self.peers.nodes.get_mut(&alive.node) else { return };
        let has_restarted = alive.sequence < peer.sequence;
        peer.sequence = alive.sequence;
        if has_restarted {
            self.lose_node(alive.node, now);
        }
    }

    /// Handles the exit of a node's process. There is no need to wait for its silence.
    pub(crate) fn on_node_exited(&mut self, node: NodeId, now: MonoTime) {
        let Some(peer) = self.peers.nodes.get_mut(&node) else { return };
        if !std::mem::replace(&mut peer.is_lost, true) {
            self.lose_node(node, now);
        }
    }

    /// Starts elections in the groups that the lost node has led. All their replicas notice the
    /// loss at about the same time. So they take turns: otherwise each would vote for itself.
    fn lose_node(&mut self, node: NodeId, now: MonoTime) {
        if self.partition == 0 {
            tracing::info!(%node, "node has exited, is silent, or has restarted");
        }
        for range in self.groups.ranges() {
            let Some(slot) = self.groups.get_mut(range) else { continue };
            if slot.shared.leader().is_none_or(|leader| leader.node != node) {
                continue;
            }

            let (turn, turns) = turn(&slot.shared.descriptor(), self.config.node, node);
            slot.group.lose_leader(1 + turn * TURN_TICKS, turns * TURN_TICKS, now);
            self.groups.touch(range);
        }
    }

    /// Wakes the groups that hibernated without the node, so that its replicas catch up.
    fn node_returned(&mut self, node: NodeId, now: MonoTime) {
        for range in self.groups.ranges() {
            let Some(slot) = self.groups.get_mut(range) else { continue };
            let shares = slot.shared.descriptor().replica_on(node).is_some();

            // Followers wake up with the first heartbeat of their leader.
            if shares && slot.group.is_leader() && slot.group.is_hibernating() {
                slot.group.wake(now);
                self.groups.touch(range);
            }
        }
    }

    /// Makes an idle group hibernate. A hibernating group gets no ticks.
    pub(crate) fn maybe_hibernate(&mut self, range: RangeId) {
        let factor = if self.groups.awake().len() <= AWAKE_MAX { USED_FACTOR } else { 1 };
        let Some(slot) = self.groups.get_mut(range) else { return };
        if slot.shared.take_use() {
            slot.used_at = Some(self.ticks);
        }
        let is_in_use =
            slot.used_at.is_some_and(|at| self.ticks - at < factor * self.config.hibernate_ticks);

        let is_calm = slot.is_calm();
        if slot.group.is_hibernating() {
            if is_calm {
                self.groups.let_sleep(range);
            }
            return;
        }

        let descriptor = slot.shared.descriptor();
        let peers = &self.peers;
        let is_away = |replica: u64| {
            descriptor.node_of(base::ReplicaId(replica)).is_some_and(|node| peers.is_lost(node))
        };

        if !is_calm || !slot.group.is_idle(is_away) {
            slot.idle_ticks = 0;
            return;
        }

        slot.idle_ticks += 1;

        // A single member has no other replicas to tell.
        let is_lone = slot.group.membership().is_lone(slot.shared.replica.0)
            && slot.group.membership().learners.is_empty();

        // Wait if a heartbeat is about to leave: it would arrive after the message about
        // hibernation and wake all replicas.
        let is_time = is_lone || (!is_in_use && slot.idle_ticks >= self.config.hibernate_ticks);
        if is_time && !slot.group.has_ready() {
            slot.idle_ticks = 0;
            let messages = slot.group.hibernate();
            self.groups.let_sleep(range);
            self.send_all(range, messages);
        }
    }
}
