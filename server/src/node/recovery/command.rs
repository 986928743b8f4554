//! `sharddb cluster recover`: finds the survivors, and takes them through a recovery.

use super::report;
use crate::control_client::{ask, greet, policy_of};
use crate::exit::{Failure, print_line};
use base::{BoxFuture, ClusterId, NodeId};
use cli::{ClusterRecoverArgs, Recovered, TargetArgs};
use futures::future::join_all;
use node::control::{ControlRequest, ControlResponse};
use node::recovery::{Coordinator, Inventory, Outcome, Report, Request, Response, Survivors};
use rpc::Policy;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

/// Time limit for a step of one node, and for its restart.
const PATIENCE: Duration = Duration::from_secs(600);
const LOOK_EVERY: Duration = Duration::from_millis(100);

/// Prints what may be lost and, if that is accepted, recovers the cluster.
pub(crate) async fn run(
    target: &TargetArgs,
    args: &ClusterRecoverArgs,
) -> Result<Recovered, Failure> {
    let mut nodes = RemoteNodes { policy: policy_of(target)?, addresses: BTreeMap::new() };
    nodes.discover(&target.join).await.map_err(Failure::new)?;
    let report = recover(&nodes, args).await.map_err(Failure::new)?;
    print_line(&report::text(&report));

    let sql_address =
        report.survivors.iter().find(|own| own.is_proxy).map(|own| own.sql_addr.clone());
    Ok(Recovered { json: report::json(&report), sql_address })
}

async fn recover(nodes: &RemoteNodes, args: &ClusterRecoverArgs) -> Outcome<Report> {
    let ids = nodes.addresses.keys().copied().collect();
    let coordinator = Coordinator::inspect(nodes, ids).await?;
    if let Some(NodeId(node)) = coordinator.missing_survivor().filter(|_| args.lost.is_empty()) {
        return Err(format!(
            "node {node} took part in an earlier run and does not answer: start it, or name all lost nodes with --lost"
        ));
    }

    let forecast = coordinator.forecast().await?;
    if !coordinator.is_under_way() && (forecast.lost.is_empty() || !forecast.is_needed) {
        if let Some(last) = coordinator.last_report() {
            print_line(&format!("The last recovery is complete:\n{}", report::text(last)));
        }
        return Err(
            "nothing to recover: the nodes that answer have a majority of meta and of every range"
                .into(),
        );
    }

    let silent: BTreeSet<u64> = forecast
        .lost
        .iter()
        .copied()
        .chain(coordinator.missing_survivor())
        .map(|node| node.0)
        .collect();
    if !args.lost.is_empty() && silent != BTreeSet::from_iter(args.lost.iter().copied()) {
        let silent: Vec<NodeId> = silent.into_iter().map(NodeId).collect();
        return Err(format!(
            "--lost differs from the nodes that do not answer: {}",
            report::list(&silent)
        ));
    }
    coordinator.check_silent(&forecast.lost).await?;
    if !args.accept_loss {
        return Ok(forecast);
    }

    print_line("The survivors restart twice. If this is interrupted, run it again.");
    super::recover(coordinator).await
}

/// The nodes that answer.
struct RemoteNodes {
    policy: Arc<Policy>,
    addresses: BTreeMap<NodeId, String>,
}

impl RemoteNodes {
    /// Asks at these addresses, and at all that their nodes know. The first to answer says which cluster is meant.
    async fn discover(&mut self, join: &[String]) -> Outcome<()> {
        let (mut next, mut asked) = (join.to_vec(), BTreeSet::new());
        let (mut first, mut reasons) = (None::<Box<Inventory>>, Vec::new());
        while !next.is_empty() {
            let round: Vec<String> =
                next.drain(..).filter(|address| asked.insert(address.clone())).collect();
            let greetings: Vec<_> =
                round.iter().map(|address| greet(address, &self.policy)).collect();
            let greetings = join_all(greetings).await;

            for (address, greeting) in round.into_iter().zip(greetings) {
                let Ok((_, known)) = greeting.map_err(|reason| reasons.push(reason)) else {
                    continue;
                };
                let inventory = self.inspect(&address).await.map_err(|reason| {
                    format!("the node at {address} cannot take part: {reason}")
                })?;
                if are_related(first.get_or_insert_with(|| inventory.clone()), &inventory) {
                    self.addresses.entry(inventory.node.node).or_insert(address);
                    next.extend(known);
                }
            }
        }
        first.map(drop).ok_or_else(|| format!("no node answers: {}", reasons.join("; ")))
    }

    /// Each request has a connection of its own: processes restart, and change their cluster. The inner error is a refusal.
    async fn send(&self, address: &str, request: Request) -> Outcome<Outcome<Response>> {
        let (peer, _) = greet(address, &self.policy).await?;
        Ok(match ask(&peer, ControlRequest::Recovery(request), PATIENCE).await? {
            ControlResponse::Recovery(response) => Ok(response),
            ControlResponse::Failed(reason) => Err(reason),
            _ => Err(cli::unexpected().to_string()),
        })
    }

    async fn inspect(&self, address: &str) -> Outcome<Box<Inventory>> {
        match self.send(address, Request::Inspect).await?? {
            Response::Inventory(inventory) => Ok(inventory),
            _ => Err(cli::unexpected().to_string()),
        }
    }

    /// Repeats a request until the node has restarted: into this cluster, or without one into its halt.
    async fn restart(
        &self,
        address: &str,
        request: Request,
        cluster: Option<ClusterId>,
    ) -> Outcome<Response> {
        let (begun, mut is_sent) = (Instant::now(), false);
        while begun.elapsed() < PATIENCE {
            if !is_sent && let Ok(answer) = self.send(address, request.clone()).await {
                answer?;
                is_sent = true;
            }

            if is_sent
                && let Ok(now) = self.inspect(address).await
                && (!now.is_halted).then_some(now.cluster) == cluster
            {
                return Ok(Response::Done);
            }
            tokio::time::sleep(LOOK_EVERY).await;
        }
        Err("it has not restarted: see its log".into())
    }
}

impl Survivors for RemoteNodes {
    fn call(&self, node: NodeId, request: Request) -> BoxFuture<'_, Outcome<Response>> {
        let address = &self.addresses[&node];
        let cluster = match &request {
            Request::Halt(..) => None,
            Request::Apply(plan) => Some(plan.cluster),
            _ => return Box::pin(async move { self.send(address, request).await? }),
        };
        Box::pin(self.restart(address, request, cluster))
    }
}

/// True for nodes of one cluster, also if only one of them has applied the plan of its recovery.
fn are_related(one: &Inventory, other: &Inventory) -> bool {
    let follows = |new: &Inventory, old: &Inventory| {
        new.record.plan.as_ref().is_some_and(|plan| plan.former == old.cluster)
    };
    one.cluster == other.cluster || follows(one, other) || follows(other, one)
}
