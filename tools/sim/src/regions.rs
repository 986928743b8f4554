//! A cluster in three regions that are far apart, and lose their links now and then.
//!
//! * **No value of a pinned table is ever stored outside its regions**, in a log or in a table.
//! * No read in any region is older than what another has seen.
//! * At rest, all other ranges have a voter in each region, and each range is led from the first region of its rule.

use crate::clients::Clients;
use crate::cluster::Cluster;
use crate::model::Fate;
use crate::nemesis::lasting;
use crate::placement::{ROUND, layout};
use crate::theme::{Theme, Themes};
use crate::workload::statements::pinned::{self, SECRET};
use base::NodeId;
use meta::placement::{Layout, RangeView};
use std::time::Duration;
use storage::{Engine, Keyspace, StorageResult};

/// That of each node. One of the first four may be lost.
const REGIONS: [&str; 5] = ["east", "east", "west", "west", "south"];

/// The node outside the regions of the pinned tables.
pub(crate) const ABROAD: NodeId = NodeId(5);

/// The round trips between two regions, in milliseconds.
const ROUND_TRIPS: [u64; 5] = [10, 30, 70, 150, 300];

fn region(node: NodeId) -> &'static str {
    REGIONS[node.0 as usize - 1]
}

/// Empty in a run without regions.
pub(crate) fn of(themes: Themes, node: NodeId) -> String {
    if themes.has(Theme::Regions) { region(node).to_owned() } else { String::new() }
}

/// The ways from the nodes of one region to those of others.
fn ways(cluster: &Cluster, from: &str, leads_to: impl Fn(&str) -> bool) -> Vec<(NodeId, NodeId)> {
    let ids = cluster.ids();
    let all = ids.iter().flat_map(|one| ids.iter().map(|other| (*one, *other)));
    all.filter(|(one, other)| region(*one) == from && leads_to(region(*other))).collect()
}

/// Gives the cluster its rules, and moves the regions apart.
pub(crate) async fn begin(clients: Clients) {
    let cluster = &clients.cluster;
    pinned::set_up(&clients).await;
    for (one, other) in [("east", "west"), ("east", "south"), ("west", "south")] {
        let delay = Duration::from_millis(clients.world().pick(&ROUND_TRIPS)) / 2;
        clients.world().note(|| format!("{one} and {other} are {delay:?} apart"));
        for (from, to) in ways(cluster, one, |region| region == other) {
            cluster.network.set_distance(from, to, delay);
        }
    }
}

/// Cuts regions off until then: in both directions, or in one.
pub(crate) async fn cut_off(clients: Clients, end: u64) {
    let (cluster, world) = (&clients.cluster, clients.world());
    loop {
        world.sleep(world.between(Duration::ZERO, Duration::from_secs(16))).await;
        if world.now() >= end {
            return;
        }
        let lost = world.pick(&REGIONS);
        let (outbound, inbound) = world.pick(&[(true, true), (true, false), (false, true)]);
        world.note(|| format!("{lost} is cut off: outbound {outbound}, inbound {inbound}"));
        let both = |(from, to)| [outbound.then_some((from, to)), inbound.then_some((to, from))];
        let cut = ways(cluster, lost, |other| other != lost).into_iter().flat_map(both);
        let cut: Vec<(NodeId, NodeId)> = cut.flatten().collect();

        cut.iter().for_each(|(from, to)| cluster.network.block(*from, *to));
        world.sleep(lasting(world)).await;
        cut.iter().for_each(|(from, to)| cluster.network.unblock(*from, *to));
        clients.model.count("lost region", Fate::Done);
    }
}

/// Searches the disk abroad until then.
pub(crate) async fn watch(clients: Clients, end: u64) {
    while clients.world().now() < end && !has_leaked(&clients) {
        clients.world().sleep(ROUND * 3).await;
    }
}

fn has_leaked(clients: &Clients) -> bool {
    let Some(life) = clients.cluster.life(ABROAD) else { return false };
    let found = find_secret(&life.node.disk).ok().flatten();
    found.map(|place| clients.violation(format!("{ABROAD} has a pinned value: {place}"))).is_some()
}

fn find_secret(disk: &Engine) -> StorageResult<Option<String>> {
    for keyspace in Keyspace::ALL {
        let mut iter = disk.iter(keyspace, &[], &[u8::MAX; 8]);
        let mut is_valid = iter.seek_to_first()?;
        while is_valid {
            if iter.value().windows(SECRET.len()).any(|part| part == SECRET.as_bytes()) {
                return Ok(Some(format!("{keyspace:?} {}", iter.key().escape_ascii())));
            }
            is_valid = iter.next()?;
        }
    }
    Ok(None)
}

/// True if a range lies as its rule says. In a cluster with regions each has one.
pub(crate) fn follows_rule(layout: &Layout, range: &RangeView) -> bool {
    let Some(rule) = &range.home.rule else { return layout.nodes[0].region.is_empty() };
    let has_voter = |own: &String| range.voters.iter().any(|node| region(*node) == own);
    range.home.foreign.is_empty()
        && range.voters.iter().all(|node| rule.rank(region(*node)).is_some())
        && range.non_voters.iter().all(|node| rule.may_store(region(*node)))
        && rule.regions.iter().all(has_voter)
        && region(range.leader) == rule.regions[0]
}

pub(crate) async fn check_at_rest(clients: Clients) {
    let is_pinned = |range: &RangeView| range.home.tablespace != base::regions::DEFAULT_TABLESPACE;
    if layout(&clients).is_some_and(|layout| !layout.ranges.iter().any(is_pinned)) {
        clients.violation("the pinned tables have no range of their own".into());
    }
    has_leaked(&clients);
}
