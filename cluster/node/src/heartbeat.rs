//! Heartbeats to meta. The answers bring news for this node: the other nodes and their restarts,
//! and the limits of garbage collection.

use crate::{Node, Reporter};
use base::codec::Since;
use base::meta_api::{
    LEASE_DURATION, MetaRequest, MetaResponse, NodeCondition, NodeHeartbeat, NodeStatus, Traffic,
};
use base::safe_points::SafePoints;
use base::{KvError, KvResult, MonoTime, NodeId, Version};
use shard::Survey;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

/// Time between two heartbeats.
const INTERVAL: Duration = Duration::from_millis(1000);

/// Interval of the checks whether this node has started to lead a range.
const LOOK_EVERY: Duration = Duration::from_millis(100);

/// For so long after the start heartbeats come more often.
const START: Duration = Duration::from_secs(2);

/// Knowledge that is kept from one heartbeat to the next.
#[derive(Default)]
struct Memory {
    survey: Survey,
    /// The leader of meta that has the reports so far.
    meta_leader: Option<NodeId>,
    /// The last known start of each node.
    lives: BTreeMap<NodeId, u64>,
}

/// The time of the last contact with meta.
#[derive(Default)]
pub(crate) struct MetaContact(AtomicU64);

impl MetaContact {
    /// Records an answer to a heartbeat that was sent at this time.
    fn record(&self, at: MonoTime) {
        self.0.store(at.0.max(1), Ordering::Release);
    }

    /// True if meta has answered recently.
    fn is_recent(&self, now: MonoTime) -> bool {
        let last = self.0.load(Ordering::Acquire);
        last > 0 && now.since(MonoTime(last)) < LEASE_DURATION
    }
}

/// Sends heartbeats until the process ends.
pub(crate) async fn run(node: Arc<Node>, reporter: Reporter) {
    let (mut memory, started) = (Memory::default(), node.clock.now());
    loop {
        let begun = node.clock.now();
        reporter.report(node.send_heartbeat(&mut memory).await);

        if begun.since(started) < START {
            node.clock.sleep(node.intervals.first_heartbeats).await;
        } else if node.clock.now().since(begun) < INTERVAL {
            // A heartbeat that took longer than this is followed by the next one at once.
            node.await_next_heartbeat().await;
        }
    }
}

impl Node {
    /// True if meta has answered a heartbeat recently.
    pub fn reaches_meta(&self) -> bool {
        self.meta_contact.is_recent(self.clock.now())
    }

    /// Waits until the next heartbeat is due. It is due early when this node has started to
    /// lead a range, as other nodes may be looking for the leader.
    async fn await_next_heartbeat(&self) {
        let before = self.raft.elections_won();
        for _ in 0..INTERVAL.as_millis() / LOOK_EVERY.as_millis() {
            self.clock.sleep(LOOK_EVERY).await;
            if self.raft.elections_won() != before {
                return;
            }
        }
    }

    /// Sends one heartbeat and processes the answer.
    async fn send_heartbeat(&self, memory: &mut Memory) -> KvResult<()> {
        let sent = self.clock.now();
        let heartbeat = self.measure(memory);
        match self.client.meta(MetaRequest::Heartbeat(heartbeat)).await {
            Ok(MetaResponse::Heartbeat {
                nodes,
                safe_point,
                drawn,
                gc_retention_ms,
                removed,
                by_database,
            }) => {
                // Count from the time of sending: the answer may have been on its way for long.
                self.meta_contact.record(sent);
                let is_member = |id: NodeId| removed.0.iter().all(|removed| removed.node != id);
                let members: Vec<_> = nodes
                    .iter()
                    .map(|n| &n.descriptor)
                    .filter(|n| is_member(n.node))
                    .cloned()
                    .collect();
                self.host.see_members(&members, &removed.0);
                self.client.note_recent(drawn.prev());
                let safe_points = by_database.0.unwrap_or_else(|| SafePoints::uniform(safe_point));
                self.watermark.update(&safe_points, drawn, gc_retention_ms);
                self.release_stale_locks(memory, &nodes);
                self.store.see_nodes(&nodes);
                self.store.begin_forfeits();
                self.see_delegates(&nodes);
                self.store.disks().see_nodes(self.id, &nodes);
                self.see_join_workers(&nodes);
                self.see_own_pace(&nodes);
                self.is_alone.store(nodes.len() == 1, Ordering::Relaxed);
                self.client.see_regions(&nodes);
                self.distances.see_nodes(self.id, &nodes);

                // Sizes are in the memory of meta's leader alone.
                let leader =
                    nodes.iter().find(|node| node.leads_meta).map(|node| node.descriptor.node);
                if std::mem::replace(&mut memory.meta_leader, leader) != leader {
                    memory.survey.forget_reports();
                }
                self.client.learn_seen_regions(&nodes).await
            }
            Ok(_) => Err(KvError::Fatal("meta gave an unexpected answer".into())),
            Err(error) => {
                // Meta may not have received the reports: send all of them again.
                memory.survey.forget_reports();
                Err(error)
            }
        }
    }

    fn see_own_pace(&self, nodes: &[NodeStatus]) {
        if let Some(engine) = &self.engine {
            let own = nodes.iter().find(|own| own.descriptor.node == self.id);
            catalog::advisory::set_slow(
                engine.catalog(),
                own.is_some_and(|own| own.is_slow(nodes)),
            );
        }
    }

    /// Releases the locks of transactions whose coordinator has restarted. It has forgotten them
    /// and will never release the locks itself.
    fn release_stale_locks(&self, memory: &mut Memory, nodes: &[NodeStatus]) {
        for node in nodes.iter().map(|status| &status.descriptor) {
            // A node that is new to this process may have restarted before, so it counts too.
            if memory.lives.insert(node.node, node.life) != Some(node.life) {
                self.store.release_locks_of(node.node, node.life);
            }
        }
    }

    /// Collects the numbers for a heartbeat, and reports of the ranges that have changed.
    fn measure(&self, memory: &mut Memory) -> NodeHeartbeat {
        let (usage, found) = (self.host.disk_usage(), memory.survey.round(&self.store));
        let pace = *self.pace.lock();
        let condition = NodeCondition {
            zone: self.zone.clone(),
            is_damaged: self.disk.is_damaged(),
            disk: Since(self.store.disks().own()),
            is_reader: Since(self.is_reader),
            delay_ms: Since(pace.delay.as_millis() as u32),
            region: Since(self.region.clone()),
            ..NodeCondition::default()
        };
        let [calls, reads] = self.client.take_calls();
        let traffic = Traffic {
            calls: Since(calls),
            requests: found.traffic,
            commits: Vec::new(),
            reads: Since(reads),
            writes: Since(found.writes),
        };

        // A statement that starts later reads at a newer timestamp than the last answer has named.
        let mut snapshots = self.client.oldest_snapshots();
        snapshots.hold(None, self.watermark.drawn());
        let is_by_database = snapshots.lowest() < snapshots.highest()
            && self.client.active_version() >= Version::DATABASE_SAFE_POINTS;
        let tells_limit = self.client.active_version() >= Version::CPU_LIMITS;

        NodeHeartbeat {
            node: self.id,
            lagging: Since(self.raft.lagging_voters()),
            condition: Since(Some(condition)),
            traffic: Since(traffic),
            replicas: found.replicas,
            bytes: usage.used_bytes,
            free_bytes: usage.free_bytes,
            min_snapshot: snapshots.lowest(),
            snapshots: Since(is_by_database.then_some(snapshots)),
            leads: found.reports,
            leaders: found.leaders,
            processor_percent: Since(pace.processor_percent),
            millicores: Since(if tells_limit { pace.millicores } else { 0 }),
            is_delayed_by_load: Since(tells_limit && pace.is_delayed_by_load),
        }
    }
}
