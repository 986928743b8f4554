//! A cluster that places its replicas by itself. It grows from one node, or loses or drains one.
//!
//! * No group ever has fewer voters than it has had, up to three. Only a new range of a tablespace rather gives up one abroad.
//! * Afterwards it comes to rest: each group has three voters in three zones, on nodes that stay.

use crate::clients::Clients;
use base::meta_api::MetaRequest;
use base::placement::{
    LOAD_WINDOW_MS, NumberSetting, RANGE_MAX_BYTES, RANGE_MAX_LOAD, REPAIR_AFTER_MS,
};
use base::regions::DEFAULT_TABLESPACE;
use base::{NodeId, RangeId};
use meta::placement::{Health, Layout};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// Nodes of the cluster. Each zone but the last has two, so one of the first four may go.
pub(crate) const NODES: u64 = 5;

/// Time between two rounds of the balancer, and between two looks at what it has done.
pub(crate) const ROUND: Duration = Duration::from_millis(300);
/// The cluster is at rest when nothing has changed for so many looks.
const QUIET_ROUNDS: usize = 40;

pub(crate) fn zone(node: NodeId) -> String {
    node.0.div_ceil(2).to_string()
}

/// Gives the cluster settings that keep the balancer busy.
pub(crate) async fn switch_on(clients: Clients) {
    let world = &clients.cluster.executor;
    let set = |setting: &NumberSetting, value: u64| MetaRequest::SetSetting {
        name: setting.name.into(),
        value: Some(value.to_string().into_bytes().into()),
    };
    let bytes = world.pick(&[20_000, 200_000, 1 << 30]);
    for request in [
        set(&REPAIR_AFTER_MS, 6_000),
        set(&RANGE_MAX_BYTES, bytes),
        set(&RANGE_MAX_LOAD, world.pick(&[100, 10_000, 1_000_000])),
        set(&LOAD_WINDOW_MS, world.pick(&[500, 2_000])),
    ] {
        while !ask(&clients, request.clone()).await {
            world.sleep(ROUND).await;
        }
    }
}

async fn ask(clients: &Clients, request: MetaRequest) -> bool {
    let run =
        clients.through_some_node(|client| Box::pin(async move { client.meta(request).await }));
    matches!(run.await, Some(Ok(_)))
}

/// Drains a node or loses it, at some time before `end`, and watches the voters until then.
pub(crate) async fn disturb(clients: Clients, can_lose: bool, end: u64) {
    let (cluster, world) = (&clients.cluster, &clients.cluster.executor);
    let node = NodeId(world.pick(&[1, 2, 3, 4]));
    let is_lost = can_lose && world.chance(0.6);
    let delay = world.between(Duration::ZERO, Duration::from_secs(15));
    let mut due = Some(world.now() + delay.as_nanos() as u64);

    let mut most = BTreeMap::new();
    while world.now() < end {
        world.sleep(ROUND).await;
        if due.take_if(|at| *at <= world.now()).is_some() {
            world.note(|| {
                format!("{node} is {}", if is_lost { "lost for good" } else { "drained" })
            });
            match is_lost {
                true => cluster.lose(node),
                false => {
                    ask(&clients, MetaRequest::DrainNode { node, is_draining: true }).await;
                }
            }
        }

        for range in layout(&clients).unwrap_or_default().ranges {
            let (epoch, before) = most.entry(range.range).or_insert((0, 0));
            if range.epoch > *epoch && range.voters.len() < *before {
                clients.violation(format!("{} has lost a voter: {:?}", range.range, range.voters));
            }
            // A single replica has a second one beside it while it moves.
            let voters = if range.voters.len() < 3 { 1 } else { 3 };
            (*epoch, *before) = (range.epoch.max(*epoch), voters.max(*before));
            if range.home.is_being_placed && range.home.tablespace != DEFAULT_TABLESPACE {
                *before = 0;
            }
        }
    }
}

/// Waits until the cluster is as it should be, and changes no more.
pub(crate) async fn come_to_rest(clients: Clients) {
    let world = &clients.cluster.executor;
    let (mut last, mut quiet) = (Vec::new(), 0);
    while quiet < QUIET_ROUNDS {
        world.sleep(ROUND).await;
        let Some(layout) = layout(&clients) else { continue };
        let state: Vec<(RangeId, u64, NodeId)> =
            layout.ranges.iter().map(|range| (range.range, range.epoch, range.leader)).collect();
        quiet = if state == last && is_sound(&layout) { quiet + 1 } else { 0 };
        world.detail(|| format!("quiet for {quiet} rounds: {layout:?}"));
        last = state;
    }
}

fn is_sound(layout: &Layout) -> bool {
    let staying =
        layout.nodes.iter().filter(|node| node.health == Health::Live && !node.is_draining);
    let zones: BTreeMap<NodeId, &str> = staying.map(|node| (node.id, node.zone.as_str())).collect();
    layout.ranges.iter().all(|range| {
        let own: BTreeSet<&&str> = range.voters.iter().filter_map(|node| zones.get(node)).collect();
        range.voters.len() == 3
            && own.len() == 3
            && !range.is_changing
            && crate::regions::follows_rule(layout, range)
            && range.non_voters.iter().all(|node| zones.contains_key(node))
    })
}

/// The layout as the leader of meta sees it, if there is one.
pub(crate) fn layout(clients: &Clients) -> Option<Layout> {
    let cluster = &clients.cluster;
    cluster
        .answering()
        .into_iter()
        .find_map(|id| cluster.network.endpoint(id)?.node.meta.as_ref()?.layout().ok())
}
