//! Names what limits the cluster now: a disk, then the writes of one leader, then processors.

use super::layout::{Goal, Health, Layout, NodeView};
use base::meta_api::DiskState;
use base::placement::{Bottleneck, Resource};

/// A node that uses so many percent of its processors is saturated.
const SATURATED: u8 = 80;
/// It stands out with so many more than the mean of the others.
const MARGIN: usize = 20;

/// The most urgent limit.
pub fn bottleneck(layout: &Layout, goal: &Goal) -> Bottleneck {
    disk(layout)
        .or_else(|| leader_writes(layout, goal))
        .or_else(|| processor(layout))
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

fn leader_writes(layout: &Layout, goal: &Goal) -> Option<Bottleneck> {
    let range = layout.ranges.iter().max_by_key(|range| range.demand.write_load)?;
    let leader = layout.nodes.iter().find(|node| node.id == range.leader && node.is_up())?;
    let (writes, is_saturated) = (range.demand.write_load, leader.processor_percent >= SATURATED);

    // The setting may be too high for the machine. But a leader can also be busy with its own clients' queries.
    let led: u64 =
        layout.ranges.iter().filter(|own| own.leader == leader.id).map(|own| own.load).sum();
    let fills_node = is_saturated
        && stands_out(layout, leader)
        && writes > (led / 2).max(goal.range_load_max / 20);

    let hint = match layout.shards() >= goal.factor && writes < 2 * layout.write_share() {
        true => "The writes are spread over the nodes: add some.",
        false => "Move clients off that node, take larger nodes, or begin the keys with a tenant.",
    };
    (writes > goal.range_load_max || fills_node).then(|| Bottleneck {
        resource: Resource::LeaderWrites,
        node: Some(leader.id),
        range: Some(range.range),
        detail: format!(
            "Range {} takes {writes} locks and commits a second, and its leader, node {}, uses {} % of its processors.",
            range.range.0, leader.id.0, leader.processor_percent
        ),
        hint: Some(hint.into()),
    })
}

fn processor(layout: &Layout) -> Option<Bottleneck> {
    let node = layout
        .nodes
        .iter()
        .filter(|node| node.is_up())
        .max_by_key(|node| node.processor_percent)?;
    let detail = format!(
        "The busiest node, {}, uses {} % of its processors.",
        node.id.0, node.processor_percent
    );
    if node.processor_percent < SATURATED {
        return Some(Bottleneck { detail, ..Bottleneck::default() });
    }

    let hint = match stands_out(layout, node) {
        true => "Spread the clients over all nodes.",
        false => "Add nodes, and spread the clients over them.",
    };
    Some(Bottleneck {
        resource: Resource::Processor,
        node: Some(node.id),
        range: None,
        detail,
        hint: Some(hint.into()),
    })
}

fn stands_out(layout: &Layout, node: &NodeView) -> bool {
    let others = layout.nodes.iter().filter(|other| other.id != node.id && other.is_up());
    let sum: usize = others.clone().map(|other| usize::from(other.processor_percent)).sum();
    sum.checked_div(others.count())
        .is_some_and(|mean| usize::from(node.processor_percent) >= mean + MARGIN)
}
