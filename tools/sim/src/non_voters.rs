//! Adds, removes and promotes non-voting replicas at random, beside faults, splits and merges.

use crate::clients::Clients;
use crate::model::Fate;
use crate::nemesis::{descriptor_at, random_key};
use crate::regions::ABROAD;
use crate::theme::Theme;
use base::api::RangeOp;
use base::api::admin::ChangeReplicasRequest;
use base::{NodeId, RangeDescriptor};
use std::time::Duration;

/// Keeps at it until then.
pub(crate) async fn run(clients: Clients, end: u64) {
    let world = clients.world();
    while world.now() < end {
        if let Some(range) = descriptor_at(&clients, random_key(&clients.cluster)).await
            && let Some((name, request)) = next_change(&clients, &range)
        {
            let (range, op) = (range.range, RangeOp::ChangeReplicas(request));
            let run = clients
                .through_some_node(|client| Box::pin(async move { client.admin(range, op).await }));
            let result = run.await;

            world.note(|| format!("{name} in {range}: {result:?}"));
            clients.model.count(
                name,
                if matches!(result, Some(Ok(_))) { Fate::Done } else { Fate::Unknown },
            );
        }
        world.sleep(world.between(Duration::ZERO, Duration::from_millis(100))).await;
    }
}

/// Most ranges have replicas on all nodes most of the time, so that they can merge.
fn next_change(
    clients: &Clients,
    range: &RangeDescriptor,
) -> Option<(&'static str, ChangeReplicasRequest)> {
    let (world, mut free) = (clients.world(), clients.cluster.ids());
    free.retain(|node| range.replica_on(*node).is_none());
    // Only placement knows which ranges may have a replica there.
    if clients.cluster.themes().has(Theme::Regions) {
        free.retain(|node| *node != ABROAD);
    }
    if !free.is_empty() {
        return Some(("new non-voter", ChangeReplicasRequest::non_voters(free, Vec::new())));
    }

    let node = range.non_voters().next()?;
    if world.chance(0.02) && !clients.cluster.themes().places() {
        let voter = world.pick(&range.voters().collect::<Vec<NodeId>>());
        return Some((
            "promoted non-voter",
            ChangeReplicasRequest::voters(vec![node], vec![voter]),
        ));
    }
    world
        .chance(0.05)
        .then(|| ("removed non-voter", ChangeReplicasRequest::non_voters(Vec::new(), vec![node])))
}
