//! Requests about nodes and ranges, and the reports that keep the answers up to date.

use super::{MetaService, drain_setting, unexpected};
use crate::command::{Applied, Command};
use crate::state::MetaState;
use base::codec::Since;
use base::meta_api::{MetaResponse, NodeHeartbeat, NodeStatus, RangeReport};
use base::{ClusterId, KvError, KvResult, MonoTime, NodeDescriptor};

impl MetaService {
    /// Admits a node, or a new address of a known one, and returns all nodes.
    pub(super) async fn join(
        &self,
        node: NodeDescriptor,
        cluster: Option<ClusterId>,
    ) -> KvResult<MetaResponse> {
        let own = self.cluster().ok_or_else(|| KvError::Unavailable("no cluster yet".into()))?;
        if let Some(theirs) = cluster.filter(|theirs| *theirs != own) {
            return Err(KvError::Fatal(format!(
                "node belongs to cluster {:032x}, this is cluster {:032x}",
                theirs.0, own.0
            )));
        }

        self.check_not_removed(node.node)?;

        // A restarted node usually reports the same descriptor: that needs no entry in the log.
        let is_known = self.view.read(|state| state.nodes.get(&node.node) == Some(&node));
        let id = if is_known {
            node.node
        } else {
            match self.propose(Command::Join { node }).await? {
                Applied::Joined(id) => id,
                other => return Err(unexpected(&other)),
            }
        };

        self.leading.lock().liveness.hear_start(id, self.clock.now());
        let nodes = self.descriptors();
        Ok(MetaResponse::Joined { node: id, cluster: own, nodes })
    }

    /// Records a node's heartbeat and answers with the news for it.
    pub(super) async fn heartbeat(
        &self,
        term: u64,
        heartbeat: NodeHeartbeat,
    ) -> KvResult<MetaResponse> {
        let node = heartbeat.node;
        self.check_not_removed(node)?;
        if !self.view.read(|state| state.nodes.contains_key(&node)) {
            return Err(KvError::Fatal(format!("node {node} has not joined this cluster")));
        }

        // No replica comes to a node before its region is known.
        self.note_region(&heartbeat).await?;
        let (window, load_max) = (self.load_window(), self.goal().range_load_max);
        self.in_term(term, |leading| {
            leading.liveness.hear(&heartbeat, self.clock.now());
            leading.usage.hear(&heartbeat.traffic.0, self.clock.now(), window, load_max);

            // A new leader may have no wait to report.
            for report in &heartbeat.leads {
                leading.detector.see_term(report.descriptor.range, report.term);
            }
        })?;

        self.report(heartbeat.leads).await?;
        self.forget_removed(term).await?;

        let now = self.clock.now();
        if self.group.leader() == Some(node) {
            self.recount_dead(now);
        }
        let nodes = self.nodes(now);
        let safe_points = self.safe_points(now);
        let safe_point = safe_points.lowest();
        let by_database = Since(Some(safe_points).filter(|own| own.highest() > safe_point));
        let (drawn, gc_retention_ms) = (self.oracle.drawn(), self.retention_millis(now));
        let removed = Since(self.view.read(|state| state.removed.values().copied().collect()));
        Ok(MetaResponse::Heartbeat {
            nodes,
            safe_point,
            drawn,
            gc_retention_ms,
            removed,
            by_database,
        })
    }

    /// A dead node cannot tell that its replicas were replaced.
    fn recount_dead(&self, now: MonoTime) {
        let dead = self.leading.lock().liveness.dead_holders(now, self.config.heartbeat_timeout);
        for node in dead {
            let held = self.view.read(|state| {
                state.ranges.current().filter_map(|piece| piece.descriptor.replica_on(node)).count()
            });
            self.leading.lock().liveness.set_dead_replicas(node, held as u64);
        }
    }

    /// True if the replica in this process has applied the registration of this start of a node.
    pub fn has_applied_start(&self, node: &NodeDescriptor) -> bool {
        self.view.read(|state| state.nodes.get(&node.node).is_some_and(|own| own.life >= node.life))
    }

    /// Replicates the reports that change the RangeMap. Most repeat what is known.
    pub(super) async fn report(&self, reports: Vec<RangeReport>) -> KvResult<()> {
        let reports: Vec<RangeReport> = self.view.read(|state| {
            reports.into_iter().filter(|report| state.ranges.is_news(report)).collect()
        });
        if !reports.is_empty() {
            self.propose(Command::ReportRanges { reports }).await?;
        }
        Ok(())
    }

    /// Replicates a split, unless a heartbeat has already reported both halves.
    pub(super) async fn report_split(
        &self,
        left: Box<RangeReport>,
        right: Box<RangeReport>,
    ) -> KvResult<()> {
        let is_news =
            |state: &MetaState| state.ranges.is_news(&left) || state.ranges.is_news(&right);
        if self.view.read(is_news) {
            self.propose(Command::ReportSplit { left, right }).await?;
        }
        Ok(())
    }

    /// All nodes. Of those with the role meta, only the members of the group keep that mark.
    fn descriptors(&self) -> Vec<NodeDescriptor> {
        let mut nodes: Vec<NodeDescriptor> =
            self.view.read(|state| state.nodes.values().cloned().collect());
        if let Some(group) = self.group.descriptor() {
            nodes.iter_mut().for_each(|node| node.is_meta = group.replica_on(node.node).is_some());
        }
        nodes
    }

    /// All nodes with the state that their heartbeats have reported.
    pub(super) fn nodes(&self, now: MonoTime) -> Vec<NodeStatus> {
        let leader = self.group.leader();
        let descriptors = self.descriptors();

        let leading = self.leading.lock();
        let status = |descriptor: NodeDescriptor| {
            let id = descriptor.node;

            // A node that this leader has not heard from shows zeros.
            let last = leading.liveness.last(id);
            NodeStatus {
                is_live: self.is_live(&leading, id, now),
                replicas: last.map_or(0, |heartbeat| heartbeat.replicas),
                leaders: last.map_or(0, |heartbeat| heartbeat.leaders),
                bytes: last.map_or(0, |heartbeat| heartbeat.bytes),
                leads_meta: leader == Some(id),
                condition: Since(
                    last.and_then(|last| last.condition.0.clone()).unwrap_or_default(),
                ),
                is_draining: Since(self.setting(&drain_setting(id)).is_some()),
                descriptor,
            }
        };

        let mut nodes: Vec<NodeStatus> = descriptors.into_iter().map(status).collect();
        drop(leading);
        self.add_regions(&mut nodes);
        nodes
    }
}
