//! Names what limits the cluster now: a disk, then the writes of one leader, then processors. The hint says whether
//! another node would raise the rate, and what stands in the way.

use super::layout::{Goal, Health, Layout, NodeView, RangeView};
use crate::colocation::Obstacle;
use base::meta_api::DiskState;
use base::placement::{Bottleneck, PlacementMode, Resource};

/// Finds what keeps the writes of a range on one leader.
type FindObstacle<'a> = &'a dyn Fn(&RangeView) -> Option<Obstacle>;

/// The most urgent limit.
pub fn bottleneck(layout: &Layout, goal: &Goal, obstacle: FindObstacle<'_>) -> Bottleneck {
    disk(layout)
        .or_else(|| leader_writes(layout, goal, obstacle))
        .or_else(|| processor(layout, obstacle))
        .unwrap_or_default()
}

fn disk(layout: &Layout) -> Option<Bottleneck> {
    let sick = layout.nodes.iter().filter(|node| match node.disk {
        DiskState::Healthy => false,
        DiskState::Stalled => node.health != Health::Dead,
        DiskState::Low | DiskState::Full => node.is_up(),
    });
    let node = sick.min_by_key(|node| node.disk.can_lead())?;

    let hint = match node.disk {
        DiskState::Stalled => "Check or replace the disk.",
        _ => "Free some space, enlarge the disk, or add nodes.",
    };
    Some(Bottleneck {
        resource: Resource::Disk,
        node: Some(node.id),
        range: None,
        detail: format!("The disk of node {} is {}.", node.id.0, node.disk.name()),
        hint: Some(hint.into()),
    })
}

fn leader_writes(layout: &Layout, goal: &Goal, obstacle: FindObstacle<'_>) -> Option<Bottleneck> {
    let range = layout.ranges.iter().max_by_key(|range| range.demand.write_load)?;
    let leader = layout.nodes.iter().find(|node| node.id == range.leader && node.is_up())?;
    let (writes, is_saturated) = (range.demand.write_load, leader.is_saturated());

    // The setting may be too high for the machine. But a leader can also be busy with its own clients' queries.
    let led: u64 =
        layout.ranges.iter().filter(|own| own.leader == leader.id).map(|own| own.load).sum();
    let least = match leader.millicores {
        millicores @ 1..1000 => goal.range_load_max / 20 * u64::from(millicores) / 1000,
        _ => goal.range_load_max / 20,
    };
    let fills_node = is_saturated && stands_out(layout, leader) && writes > least.max(led / 2);

    (writes > goal.range_load_max || fills_node).then(|| Bottleneck {
        resource: Resource::LeaderWrites,
        node: Some(leader.id),
        range: Some(range.range),
        detail: format!(
            "Range {} takes {writes} locks and commits a second, and its leader, node {}, uses {} % of its processors.",
            range.range.0, leader.id.0, leader.processor_percent
        ),
        hint: Some(hint_for_writes(layout, goal, range, obstacle)),
    })
}

fn hint_for_writes(
    layout: &Layout,
    goal: &Goal,
    range: &RangeView,
    obstacle: FindObstacle<'_>,
) -> String {
    // Among fewer than three nodes, twice a node's share would be all writes.
    let writes: u64 = layout.ranges.iter().map(|own| own.demand.write_load).sum();
    let share = layout.write_share().min(writes / 3);
    let is_spread = layout.shards() >= goal.factor && range.demand.write_load < 2 * share;

    // Where each node has its share, the parts of an affinity set or of an index are no obstacle. A hot row and a tail have no parts.
    let is_in_way = |found: &Obstacle| {
        !is_spread || matches!(found, Obstacle::HotRow { .. } | Obstacle::Tail { .. })
    };
    if let Some(obstacle) = obstacle(range).filter(is_in_way) {
        return format!(
            "Another node would raise the rate of writes only by taking clients off node {}. {}",
            range.leader.0,
            explain(obstacle)
        );
    }

    let hint = if goal.mode != PlacementMode::Balance {
        "Another node would get no writes until placement.mode is balance."
    } else if is_spread {
        "Another node would raise the rate of writes, which are spread over all nodes."
    } else if range.demand.write_load <= goal.range_load_max {
        "Another node would get none of these writes until the range is split. Lower range.max_load."
    } else if layout.shards() < goal.factor {
        "Further nodes would raise the rate of writes once there are more nodes than replicas of a range."
    } else {
        "Another node would raise the rate of writes once the range is split. If it stays whole, see sharddb.events."
    };
    hint.into()
}

fn explain(obstacle: Obstacle) -> String {
    match obstacle {
        Obstacle::HotRow { table } => format!(
            "Most commits write the same row of the table with OID {table}. Divide that row into several."
        ),
        Obstacle::Tail { table } => format!(
            "Most commits of the cluster write several ranges, and insert at one end of an index of the table with OID {table}, \
            which lies in this range. Begin the keys with a tenant, or take larger nodes."
        ),
        Obstacle::NoCommonKey => {
            "The range's tables are written together without a common key, so a split would make \
            most commits cross ranges. Begin their keys with a tenant, or take larger nodes."
                .into()
        }
        Obstacle::OneTenant => {
            "Most commits write rows with the same first key column. Begin the keys with a column \
            that has more values, or take larger nodes."
                .into()
        }
        Obstacle::AscendingKeys { table } => format!(
            "Most commits insert at one end of an index of the table with OID {table}. Give that index hash buckets, or more of them."
        ),
    }
}

fn processor(layout: &Layout, obstacle: FindObstacle<'_>) -> Option<Bottleneck> {
    let node = layout
        .nodes
        .iter()
        .filter(|node| node.is_up())
        .max_by_key(|node| node.processor_percent)?;
    let detail = format!(
        "The busiest node, {}, uses {} % of its processors.",
        node.id.0, node.processor_percent
    );
    if !node.is_saturated() {
        return Some(Bottleneck { detail, ..Bottleneck::default() });
    }

    let mut hint = String::from(match stands_out(layout, node) {
        true => "Spread the clients over all nodes.",
        false => "Add nodes, and spread the clients over them.",
    });
    let writes: u64 = layout.ranges.iter().map(|range| range.demand.write_load).sum();
    if let Some(range) = layout.ranges.iter().find(|range| 2 * range.demand.write_load > writes)
        && let Some(obstacle) = obstacle(range)
    {
        hint += &format!(
            " Writes will level off at what the leader of range {} can commit. {}",
            range.range.0,
            explain(obstacle)
        );
    }
    Some(Bottleneck {
        resource: Resource::Processor,
        node: Some(node.id),
        range: None,
        detail,
        hint: Some(hint),
    })
}

fn stands_out(layout: &Layout, node: &NodeView) -> bool {
    let others = layout.nodes.iter().filter(|other| other.id != node.id && other.is_up());
    let sum: usize = others.clone().map(|other| usize::from(other.processor_percent)).sum();
    sum.checked_div(others.count()).is_some_and(|mean| {
        usize::from(node.processor_percent) >= mean + usize::from(NodeView::PERCENT_MARGIN)
    })
}
