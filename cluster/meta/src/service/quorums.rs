//! Judges the majority of each group by the progress of its voters.
//!
//! **A voter counts only if its node is heard and its leader does not report it as lagging.** One in a damaged store still
//! votes, but no other node may stop in reliance on it: it may lack rows, and needs the others for its repair.

use super::MetaService;
use base::meta_api::NodeQuorum;
use base::zoo::Bug;
use base::{KvResult, NodeDescriptor, NodeId, RangeDescriptor, RangeId};
use std::collections::{BTreeMap, BTreeSet};

/// The judgement of all groups, and the facts on which it rests.
#[derive(Default)]
pub(super) struct Quorums {
    /// The nodes that are heard now, each with the lagging voters that it has reported.
    reports: BTreeMap<NodeId, BTreeSet<(RangeId, NodeId)>>,
    /// Those among them whose stores are damaged.
    damaged: BTreeSet<NodeId>,
    /// Nodes that have come back without their data, and their new ids.
    successors: BTreeMap<NodeId, NodeId>,
    /// The live nodes. A new leader of meta has not heard all of them yet.
    nodes: BTreeMap<NodeId, NodeQuorum>,
    pub(super) under_replicated: u64,
    pub(super) unavailable: u64,
}

impl Quorums {
    pub(super) fn into_nodes(self) -> Vec<NodeQuorum> {
        self.nodes.into_values().collect()
    }

    fn judge(&mut self, group: &RangeDescriptor, leader: Option<NodeId>, factor: usize) {
        let report = leader.and_then(|leader| self.reports.get(&leader));
        let lags = |node: NodeId| {
            report.is_some_and(|own| own.contains(&(group.range, node)))
                && !Bug::LaggingVoterCounts.is_planted()
        };
        let (current, behind): (Vec<NodeId>, Vec<NodeId>) =
            group.voters().partition(|node| self.reports.contains_key(node) && !lags(*node));
        let majority = group.voters().count() / 2 + 1;
        self.under_replicated += u64::from(current.len() < factor);
        self.unavailable += u64::from(current.len() < majority);

        let coming = |node: &NodeId| {
            self.nodes.get(node).map(|own| own.node).or_else(|| self.successors.get(node).copied())
        };
        let coming: Vec<NodeId> = behind.iter().filter_map(coming).collect();
        for voter in group.voters() {
            let Some(own) = self.nodes.get_mut(&voter) else { continue };
            own.lagging.extend(lags(voter).then_some(group.range));
            let others = current.iter().filter(|node| **node != voter);
            let whole = others.clone().filter(|node| !self.damaged.contains(node)).count();
            own.critical += u64::from(whole < majority);

            // A stop waits only for votes: a repair may never end.
            let others = others.count();
            let coming = coming.iter().filter(|node| **node != voter);
            if others < majority && others + coming.clone().count() >= majority {
                own.awaited.extend(coming);
                own.awaited.sort_unstable();
                own.awaited.dedup();
            }
        }
    }
}

impl MetaService {
    /// Only the leader knows them.
    pub(super) fn quorums(&self) -> KvResult<Quorums> {
        let (now, timeout) = (self.clock.now(), self.config.heartbeat_timeout);
        let nodes: Vec<NodeDescriptor> =
            self.view.read(|state| state.nodes.values().cloned().collect());

        let mut quorums = Quorums::default();
        self.in_term(self.group.lead(now)?, |leading| {
            let liveness = &leading.liveness;
            let is_up = |node: NodeId| liveness.up_for(node, now, timeout).is_some();
            for own in &nodes {
                let node = own.node;
                if let Some(successor) =
                    nodes.iter().rfind(|new| new.replaces(own) && is_up(new.node))
                {
                    quorums.successors.insert(node, successor.node);
                } else if liveness.is_live(node, now, timeout) {
                    quorums.nodes.insert(node, NodeQuorum { node, ..NodeQuorum::default() });
                    let last = liveness.last(node).filter(|_| is_up(node));
                    let condition = last.and_then(|last| last.condition.0.as_ref());
                    quorums.damaged.extend(condition.filter(|own| own.is_damaged).map(|_| node));
                    quorums
                        .reports
                        .extend(last.map(|last| (node, last.lagging.0.iter().copied().collect())));
                }
            }
        })?;

        // Timestamps and leases wait for the leader's memory, so the ranges are judged without it.
        let factor = self.goal().factor;
        if let Some(meta) = self.group.descriptor() {
            quorums.judge(&meta, self.group.leader(), factor);
        }
        self.view.read(|state| {
            state
                .ranges
                .current()
                .for_each(|own| quorums.judge(&own.descriptor, own.leader, factor));
        });
        Ok(quorums)
    }
}
