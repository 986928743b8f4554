//! Connects [`node::recovery`] with processes, directories and the terminal.

pub(crate) mod command;
pub(super) mod fence;
pub(crate) mod offline;
mod report;
pub(super) mod survivor;

use super::local_state::LocalState;
use crate::exit::Failure;
use base::{ClusterId, Timestamp};
use node::control::Identity;
use node::recovery::{Coordinator, KnownNodes, Outcome, Plan, Report};
use std::time::{SystemTime, UNIX_EPOCH};

fn known(local: &LocalState) -> Result<KnownNodes, Failure> {
    Ok(KnownNodes { members: local.addresses()?.into_keys().collect(), removed: local.removed()? })
}

/// Leaves a node the survivors as its only peers. The founders go too, or a new process could claim the id of one.
fn adopt(local: &LocalState, plan: &Plan) -> Result<(), Failure> {
    let (mut removed, survivors) = (local.removed()?, plan.report.survivor_ids());
    removed.retain(|own| !survivors.contains(&own.node));
    local.set_removed(&removed)?;

    local.set_addresses(
        &plan.report.survivors.iter().map(|own| (own.node, own.rpc_addr.clone())).collect(),
    )?;
    local.set_meta_nodes(&plan.meta_nodes())?;
    local
        .identity()?
        .map_or(Ok(()), |own| local.set_identity(&Identity { members: Vec::new(), ..own }))
}

async fn recover(coordinator: Coordinator<'_>) -> Outcome<Report> {
    let wall = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    let cluster = ClusterId(rand::random());
    coordinator.recover(cluster, Timestamp::ZERO.plus(wall)).await
}
