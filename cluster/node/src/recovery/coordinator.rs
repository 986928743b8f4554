//! Takes the survivors through the steps of a recovery. It stores nothing, so another one can take over at any point.

use super::claims::Replicas;
use super::plan::Draft;
use super::{Inventory, Outcome, Plan, Report, Request, Response, Stage};
use base::{BoxFuture, ClusterId, NodeId, Timestamp};
use futures::future::try_join_all;
use shard::raft::recover::Replay;
use std::collections::BTreeMap;

/// The way to the survivors.
pub trait Survivors: Sync {
    /// Has a node's [`super::Participant`] answer. After a request that restarts a process, the next one reaches the new process.
    fn call(&self, node: NodeId, request: Request) -> BoxFuture<'_, Outcome<Response>>;
}

/// One run of the command.
pub struct Coordinator<'a> {
    survivors: &'a dyn Survivors,
    /// In ascending order, like their inventories.
    nodes: Vec<NodeId>,
    inventories: Vec<Inventory>,
}

impl<'a> Coordinator<'a> {
    /// Looks at the nodes that answer. All others count as lost.
    pub async fn inspect(
        survivors: &'a dyn Survivors,
        mut nodes: Vec<NodeId>,
    ) -> Outcome<Coordinator<'a>> {
        nodes.sort_unstable();
        let mut own = Coordinator { survivors, nodes, inventories: Vec::new() };
        own.refresh().await?;

        let mut chosen = Vec::from_iter(own.unfinished().map(|plan| plan.report.survivor_ids()));
        for inventory in &own.inventories {
            if let Stage::Replayed(survivors) = &inventory.record.stage {
                chosen.push(survivors.clone());
            }
        }
        match own.nodes.iter().copied().find(|node| chosen.iter().any(|own| !own.contains(node))) {
            Some(node) => Err(format!(
                "an earlier run has given node {} up: stop it, and run the command again",
                node.0
            )),
            None => Ok(own),
        }
    }

    /// True if an earlier run was interrupted.
    pub fn is_under_way(&self) -> bool {
        self.inventories.iter().any(|own| own.record.stage != Stage::Serving)
    }

    /// A survivor of that run which does not answer now. It may only be restarting.
    pub fn missing_survivor(&self) -> Option<NodeId> {
        self.inventories.iter().find_map(|own| match &own.record.stage {
            Stage::Halted(nodes) | Stage::Replayed(nodes) => {
                nodes.iter().copied().find(|node| !self.nodes.contains(node))
            }
            Stage::Serving | Stage::Lost => None,
        })
    }

    /// What the last completed recovery has reported.
    pub fn last_report(&self) -> Option<&Report> {
        self.inventories.iter().find_map(|own| own.record.plan.as_ref()).map(|plan| &plan.report)
    }

    /// What a recovery would do. It changes nothing, so it does not see what logs have yet to apply.
    pub async fn forecast(&self) -> Outcome<Report> {
        match self.unfinished() {
            Some(plan) => Ok(plan.report.clone()),
            None => Ok(self.plan(ClusterId::default(), Timestamp::ZERO).await?.report),
        }
    }

    /// Fails if a survivor reaches one of these nodes, which the command does not.
    pub async fn check_silent(&self, lost: &[NodeId]) -> Outcome<()> {
        let answers = self.call_all(|_| Request::Probe(lost.to_vec())).await?;
        for (node, answer) in self.nodes.iter().zip(answers) {
            let Response::Reached(reached) = answer else { return Err(unexpected()) };
            if let Some(other) = reached.first() {
                return Err(format!(
                    "node {} still answers node {}: name its address in --join, or stop it",
                    other.0, node.0
                ));
            }
        }
        Ok(())
    }

    /// Makes the survivors the cluster with this new id, unless an earlier run has chosen one. `wall` is the time of day.
    pub async fn recover(mut self, cluster: ClusterId, wall: Timestamp) -> Outcome<Report> {
        let plan = match self.unfinished().cloned() {
            Some(plan) => plan,
            None => {
                let former = self.inventories[0].cluster;
                self.call_all(|_| Request::Halt(former, self.nodes.clone())).await?;
                self.replay().await?;
                self.plan(cluster, wall).await?
            }
        };

        // One after the other: the first node decides between two commands.
        for node in &self.nodes {
            self.call(*node, Request::Apply(Box::new(plan.clone()))).await?;
        }
        Ok(plan.report)
    }

    /// A plan that some nodes have applied and others have not.
    fn unfinished(&self) -> Option<&Plan> {
        let mut plans = self.inventories.iter().filter_map(|own| own.record.plan.as_deref());
        plans.find(|plan| self.inventories.iter().any(|own| own.cluster == plan.former))
    }

    /// The first round only completes snapshots. Each later one may bring new replicas, by splits.
    async fn replay(&mut self) -> Outcome<()> {
        let mut logs: Vec<(NodeId, Replay)> = Vec::new();
        loop {
            let request = |node: NodeId| Request::Replay {
                survivors: self.nodes.clone(),
                logs: logs.iter().filter(|(own, _)| *own == node).map(|(_, log)| *log).collect(),
            };
            self.call_all(request).await?;
            self.refresh().await?;

            logs = Replicas::of(&self.inventories).replays();
            if logs.is_empty() {
                return Ok(());
            }
        }
    }

    async fn plan(&self, cluster: ClusterId, wall: Timestamp) -> Outcome<Plan> {
        let (draft, mut rows) = (Draft::of(&self.inventories)?, BTreeMap::new());
        for (node, mut span) in draft.reads() {
            loop {
                let Response::Rows(page, next) =
                    self.call(node, Request::Read(span.clone())).await?
                else {
                    return Err(unexpected());
                };
                rows.extend(page);
                let Some(next) = next else { break };
                span.start = next;
            }
        }
        draft.complete(&rows, cluster, wall)
    }

    async fn refresh(&mut self) -> Outcome<()> {
        let answers = self.call_all(|_| Request::Inspect).await?;
        self.inventories.clear();
        for answer in answers {
            let Response::Inventory(inventory) = answer else { return Err(unexpected()) };
            self.inventories.push(*inventory);
        }
        Ok(())
    }

    async fn call_all(&self, request: impl Fn(NodeId) -> Request) -> Outcome<Vec<Response>> {
        let calls: Vec<_> =
            self.nodes.iter().map(|node| self.call(*node, request(*node))).collect();
        try_join_all(calls).await
    }

    async fn call(&self, node: NodeId, request: Request) -> Outcome<Response> {
        self.survivors
            .call(node, request)
            .await
            .map_err(|error| format!("node {}: {error}", node.0))
    }
}

fn unexpected() -> String {
    "a node gave an unexpected answer".to_owned()
}
