//! Placement on a model in which every step succeeds: golden scripts under `testdata/placement`, and
//! random clusters that have to come to rest.

use base::meta_api::DiskState;
use base::placement::{Action, PlacementMode, Step};
use base::regions::PlacementRule;
use base::{Key, NodeId, RangeId, Span};
use meta::colocation::Obstacle;
use meta::placement::{
    Goal, Health, Layout, NodeView, Pending, RangeView, ReadDemand, bottleneck, plan,
};
use proptest::prelude::*;
use std::collections::BTreeMap;
use std::path::Path;

struct Model {
    layout: Layout,
    goal: Goal,
    next_range: u64,
}

impl Model {
    fn new() -> Model {
        let goal = Goal {
            mode: PlacementMode::Balance,
            factor: 3,
            range_bytes_max: 1000,
            colocated_bytes_max: 1000,
            range_load_max: 1000,
            has_read_leases: true,
        };
        Model { layout: Layout::default(), goal, next_range: 0 }
    }

    /// Adds the next node.
    fn add_node(&mut self, zone: &str) {
        self.layout.nodes.push(NodeView {
            id: NodeId(self.layout.nodes.len() as u64 + 1),
            zone: zone.into(),
            health: Health::Live,
            is_draining: false,
            is_damaged: false,
            disk: Default::default(),
            processor_percent: 0,
            millicores: 0,
            is_delayed_by_load: false,
            is_reader: false,
            region: String::new(),
            holds_ranges: true,
            holds_meta: true,
            free_bytes: 1 << 40,
            usage: Default::default(),
        });
    }

    fn node(&mut self, id: u64) -> &mut NodeView {
        &mut self.layout.nodes[id as usize - 1]
    }

    /// Adds the next group, led by its first voter. The first one is meta.
    fn add_range(&mut self, voters: Vec<NodeId>, bytes: u64) {
        let (range, leader) = (self.new_id(), voters[0]);
        self.layout.ranges.push(RangeView {
            range,
            epoch: 1,
            spans: Span::new(key(range.0 << 32), key((range.0 + 1) << 32)).into(),
            voters,
            non_voters: Vec::new(),
            outdated: None,
            is_changing: false,
            load: 0,
            is_quiet: false,
            may_merge: false,
            demand: Default::default(),
            leader_zone: None,
            home: Default::default(),
            leader,
            bytes,
        });
    }

    fn new_id(&mut self) -> RangeId {
        self.next_range += 1;
        RangeId(self.next_range - 1)
    }

    fn place(&self, range: RangeId) -> usize {
        let (ranges, usual) = (&self.layout.ranges, range.0 as usize);
        let is_at = |place: &usize| ranges.get(*place).is_some_and(|own| own.range == range);
        std::iter::once(usual).chain(0..ranges.len()).find(is_at).expect("the range exists")
    }

    /// Plans, takes the steps, and returns them as text.
    fn round(&mut self) -> Vec<String> {
        let nodes = &self.layout.nodes;
        let is_up = |node: &NodeId| {
            matches!(
                nodes[node.0 as usize - 1].health,
                Health::Live | Health::Slow | Health::Starting
            )
        };
        for range in self.layout.ranges.iter_mut().filter(|range| !is_up(&range.leader)) {
            range.leader = range.voters.iter().copied().find(is_up).unwrap_or(range.leader);
        }

        let ranges = &self.layout.ranges;
        let meets = |at: &usize| {
            let (left, right) = (&ranges[*at - 1], &ranges[*at]);
            left.range != RangeId::META && left.spans.span_before(right.spans.start()).is_some()
        };
        self.layout.colocation.neighbours =
            (1..ranges.len()).filter(meets).map(|at| (at - 1, at)).collect();

        let steps = plan(&self.layout, &self.goal, &Pending::default());
        let show = |(step, reason): (Step, _)| {
            self.take(&step);
            format!("{} {}: {reason}", step.range, step.action)
        };
        steps.into_iter().map(show).collect()
    }

    fn take(&mut self, step: &Step) {
        let place = self.place(step.range);
        let range = &mut self.layout.ranges[place];
        assert_eq!((range.epoch, range.leader), (step.epoch, step.leader), "one step a range");
        match &step.action {
            Action::Change { add, remove } => {
                let outdated = range.outdated.take_if(|node| remove.contains(node));
                let least = range.voters.len().min(self.goal.factor) - outdated.iter().count();
                assert!(add.iter().all(|node| !range.voters.contains(node)));
                range.voters.retain(|node| !remove.contains(node));
                range.voters.extend(add);
                range.non_voters.retain(|node| !add.contains(node));
                assert!(range.voters.len() >= least, "{step:?} loses a voter");
                range.epoch += 1;
                if remove.contains(&range.leader) {
                    range.leader = range.voters[0];
                }
            }
            Action::Transfer(node) => {
                assert!(range.voters.contains(node));
                range.leader = *node;
            }
            Action::NonVoters { add, remove } => change_non_voters(range, add, remove),
            Action::Divide(_) => {
                (range.bytes, range.load) = (range.bytes / 2, range.load / 2);
                let Span { start, end } = range.spans.hull();
                let [low, high] = [&start, &end]
                    .map(|key| u64::from_be_bytes(key[..].try_into().expect("a number")));
                let middle = key(low.midpoint(high));
                range.spans = Span::new(start, middle.clone()).into();

                let right = RangeView {
                    may_merge: true,
                    spans: Span::new(middle, end).into(),
                    ..range.clone()
                };
                let range = self.new_id();
                self.layout.ranges.insert(place + 1, RangeView { range, ..right });
            }
            Action::Merge { right, .. } => {
                let (gone, left) =
                    (self.layout.ranges.remove(place + 1), &mut self.layout.ranges[place]);
                assert!(
                    gone.range == *right
                        && gone.voters.iter().all(|node| left.voters.contains(node))
                );
                assert_eq!(left.non_voters, gone.non_voters);
                left.bytes += gone.bytes;
                left.spans = left.spans.union(&gone.spans);
            }
            Action::SplitOff(_) | Action::Reassign(_) => {
                panic!("{step:?} without colocation")
            }
        }
    }

    /// Takes steps until there are none. Returns the numbers of rounds and steps.
    fn settle(&mut self) -> (usize, usize) {
        let rounds: Vec<usize> =
            (0..100_000).map(|_| self.round().len()).take_while(|steps| *steps > 0).collect();
        assert!(rounds.len() < 100_000, "it does not come to rest");
        (rounds.len(), rounds.iter().sum())
    }

    /// Replicas and leaders of each node.
    fn counts(&self) -> BTreeMap<NodeId, (usize, usize)> {
        let mut counts: BTreeMap<_, _> =
            self.layout.nodes.iter().map(|node| (node.id, (0, 0))).collect();
        for range in &self.layout.ranges[1..] {
            range.voters.iter().for_each(|node| counts.entry(*node).or_default().0 += 1);
            counts.entry(range.leader).or_default().1 += 1;
        }
        counts
    }
}

pub(crate) fn change_non_voters(range: &mut RangeView, add: &[NodeId], remove: &[NodeId]) {
    assert!(
        add.iter().all(|node| !range.voters.contains(node) && !range.non_voters.contains(node))
    );
    range.non_voters.retain(|node| !remove.contains(node));
    range.non_voters.extend(add);
    range.non_voters.sort_unstable();
}

pub(crate) fn set_reads(range: &mut RangeView, node: NodeId, reads: u64, commits: u64) {
    range.demand.knows_readers = true;
    range.demand.reads.retain(|own| own.node != node);
    range.demand.reads.push(ReadDemand { node, reads, commits, is_lasting: true });
}

fn key(number: u64) -> Key {
    Key::copy_from(&number.to_be_bytes())
}

fn number(text: &str) -> u64 {
    text.parse().unwrap_or_else(|_| panic!("{text} is no number"))
}

fn ids(list: &str) -> Vec<NodeId> {
    list.split(',').map(|id| NodeId(number(id))).collect()
}

fn run(model: &mut Model, words: &[&str]) -> String {
    match words {
        ["nodes", zones @ ..] => {
            zones.iter().for_each(|zone| model.add_node(zone.trim_matches('-')))
        }
        ["meta", voters] => model.add_range(ids(voters), 0),
        ["ranges", count, "on", voters, "of", bytes] => {
            (0..number(count)).for_each(|_| model.add_range(ids(voters), number(bytes)));
        }
        ["node", id, state] => {
            let node = model.node(number(id));
            match *state {
                "live" => node.health = Health::Live,
                "slow" => node.health = Health::Slow,
                "starting" => node.health = Health::Starting,
                "silent" => node.health = Health::Silent,
                "dead" => node.health = Health::Dead,
                "draining" => node.is_draining = true,
                "damaged" => node.is_damaged = true,
                "full" => node.free_bytes = 0,
                "low" => node.disk = DiskState::Low,
                "saturated" => node.processor_percent = 95,
                "idle" => node.processor_percent = 0,
                "delayed-by-load" => node.is_delayed_by_load = true,
                "reader" => {
                    (node.is_reader, node.holds_ranges, node.holds_meta) = (true, false, false)
                }
                "without-meta" => node.holds_meta = false,
                other => panic!("unknown state {other}"),
            }
        }
        ["millicores", each @ ..] => {
            for (node, own) in model.layout.nodes.iter_mut().zip(each) {
                node.millicores = number(own) as u32;
            }
        }
        ["disk", id, state, used, "used", free, "free"] => {
            let node = model.node(number(id));
            let [used_bytes, free_bytes] = [used, free].map(|megabytes| number(megabytes) << 20);
            node.usage = meta::placement::SpaceUsage { used_bytes, free_bytes };
            (node.disk, node.free_bytes) = match *state {
                "full" => (DiskState::Full, 0),
                "low" => (DiskState::Low, 0),
                _ => (DiskState::Healthy, free_bytes),
            };
        }
        ["range", list, facts @ ..] => {
            for id in list.split(',') {
                let place = model.place(RangeId(number(id)));
                let range = &mut model.layout.ranges[place];
                match facts {
                    ["load", load] => range.load = number(load),
                    ["writes", load] => {
                        (range.load, range.demand.write_load) = (number(load), number(load))
                    }
                    ["reads", reads, "commits", commits, "on", nodes] => {
                        for node in ids(nodes) {
                            set_reads(range, node, number(reads), number(commits));
                        }
                    }
                    ["system"] => {
                        range.spans = Span::new(Key::MIN, key((range.range.0 + 1) << 32)).into()
                    }
                    ["megabytes", size] => range.bytes = number(size) << 20,
                    ["outdated", node] => range.outdated = Some(NodeId(number(node))),
                    ["quiet"] => range.is_quiet = true,
                    ["automatic"] => range.may_merge = true,
                    ["caller", node] => range.demand.caller = Some(NodeId(number(node))),
                    ["unmeasured"] => range.demand.is_unmeasured = true,
                    ["shared"] => range.demand.is_shared = true,
                    ["zone", zone] => range.leader_zone = Some((*zone).into()),
                    ["variance", variance] => range.demand.variance = number(variance),
                    ["leader", node] => range.leader = NodeId(number(node)),
                    other => panic!("unknown facts {other:?}"),
                }
            }
        }
        ["factor", factor] => model.goal.factor = number(factor) as usize,
        ["mode", mode] => model.goal.mode = PlacementMode::parse(mode.as_bytes()).expect("a mode"),
        ["leases", "off"] => model.goal.has_read_leases = false,
        ["bottleneck", obstacle @ ..] => {
            let obstacle = obstacle.first().map(|name| match *name {
                "hot_row" => Obstacle::HotRow { table: 16384 },
                "tail" => Obstacle::Tail { table: 16384 },
                "no_common_key" => Obstacle::NoCommonKey,
                "one_tenant" => Obstacle::OneTenant,
                "ascending_keys" => Obstacle::AscendingKeys { table: 16384 },
                other => panic!("no such obstacle: {other}"),
            });
            let found = bottleneck(&model.layout, &model.goal, &|_| obstacle);
            let lines = [format!("{}: {}", found.resource.name(), found.detail)]
                .into_iter()
                .chain(found.hint);
            return lines.collect::<Vec<_>>().join("\n");
        }
        ["loads"] => {
            let mut loads = vec![0; model.layout.nodes.len()];
            model
                .layout
                .ranges
                .iter()
                .for_each(|range| loads[range.leader.0 as usize - 1] += range.load);
            return format!("{loads:?}");
        }
        ["round"] => {
            let steps = model.round();
            return if steps.is_empty() { "nothing".into() } else { steps.join("\n") };
        }
        ["settle"] => {
            let steps = model.settle().1;
            let show = |(node, (replicas, leaders))| format!("{node} {replicas}/{leaders}");
            let counts: Vec<String> = model.counts().into_iter().map(show).collect();
            let meta: Vec<u64> = model.layout.ranges[0].voters.iter().map(|node| node.0).collect();
            return format!("{steps} steps; replicas/leaders {}; meta {meta:?}", counts.join(", "));
        }
        words => panic!("unknown command {words:?}"),
    }
    String::new()
}

#[test]
fn scripts() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../testdata/placement");
    testkit::run_scripts(&folder, Model::new, run);
}

proptest! {
    #[test]
    fn any_cluster_comes_to_rest_with_its_voters_in_as_many_zones_as_there_are(
        zones in prop::collection::vec("[a-d]?", 4..9),
        ranges in prop::collection::vec((0..9_usize, prop::sample::select(&[1_usize, 3][..]), 0..3000_u64), 1..40),
        leaving in 0..9_usize,
        uses in prop::collection::vec((any::<bool>(), 0..3000_u64), 40),
        wishes in prop::collection::vec((prop::option::of(1..9_u64), prop::option::weighted(0.2, "[a-d]")), 0..40),
        readers in prop::collection::vec((1..40_usize, 1..5_u64, 0..300_u64), 0..60),
    ) {
        let mut model = Model::new();
        zones.iter().for_each(|zone| model.add_node(zone));
        for (first, count, bytes) in ranges {
            let voters = (first..first + count).map(|at| NodeId((at % zones.len()) as u64 + 1));
            model.add_range(voters.collect(), if model.layout.ranges.is_empty() { 0 } else { bytes });
        }
        for (range, (is_quiet, load)) in model.layout.ranges.iter_mut().skip(1).zip(uses) {
            (range.is_quiet, range.may_merge, range.load) = (is_quiet, true, if is_quiet { 0 } else { load });
            range.bytes /= if is_quiet { 20 } else { 1 };
        }
        for (range, (caller, zone)) in model.layout.ranges.iter_mut().skip(1).zip(wishes) {
            (range.demand.caller, range.leader_zone) = (caller.map(NodeId), zone);
            range.demand.is_shared = caller.is_none();
        }
        let leaving = NodeId((leaving % zones.len()) as u64 + 1);
        for (at, node, reads) in readers {
            if let Some(range) = model.layout.ranges.get_mut(at) {
                set_reads(range, NodeId(node), reads, 100);
            }
        }
        model.round();
        model.node(leaving.0).is_draining = true;
        model.settle();

        let zones_of = |nodes: &[NodeId]| {
            let zone = |node: &NodeId| match &zones[node.0 as usize - 1] {
                zone if zone.is_empty() => node.to_string(),
                zone => zone.clone(),
            };
            nodes.iter().map(zone).collect::<std::collections::BTreeSet<_>>().len()
        };
        let staying: Vec<NodeId> = model.counts().into_keys().filter(|node| *node != leaving).collect();
        for range in &model.layout.ranges {
            prop_assert!(range.voters.len() == 3 && !range.voters.contains(&leaving) && range.bytes <= 1000);
            prop_assert_eq!(zones_of(&range.voters), zones_of(&staying).min(3));
            prop_assert!(!range.non_voters.contains(&leaving));
            for own in range.demand.reads.iter().filter(|own| own.node != leaving && !range.voters.contains(&own.node)) {
                let has_replica = range.non_voters.contains(&own.node);
                prop_assert!((has_replica || own.reads < 150) && (!has_replica || own.reads > 50));
            }
            let is_preferred = |node: &NodeId| range.leader_zone.as_ref() == Some(&zones[node.0 as usize - 1]);
            prop_assert_eq!(is_preferred(&range.leader), staying.iter().any(is_preferred));
        }
    }
}

proptest! {
    #[test]
    fn ranges_come_to_rest_in_the_regions_of_their_rules(
        more in prop::collection::vec("[a-d]", 0..5),
        ranges in prop::collection::vec((0..12_usize, 0..4_usize, 0..3000_u64, 1..9_u64), 1..30),
        dead in 0..12_usize,
    ) {
        let mut model = Model::new();
        let regions: Vec<&str> = "a b c a b c a a".split(' ').chain(more.iter().map(String::as_str)).collect();
        for (id, region) in (1..).zip(&regions) {
            model.add_node(&id.to_string());
            model.node(id).region = (*region).to_owned();
        }
        let rules = ["b,c,a", "a", "c,a", "a,b,c"].map(|list| list.split(',').map(str::to_owned).collect::<Vec<_>>());
        model.add_range(ids("1,2,3"), 0);
        for (first, tablespace, load, reader) in ranges {
            model.add_range((first..first + 3).map(|at| NodeId((at % regions.len()) as u64 + 1)).collect(), 100);
            let range = model.layout.ranges.last_mut().unwrap();
            let rule = PlacementRule { regions: rules[tablespace].clone(), ..PlacementRule::default() };
            (range.home.tablespace, range.home.rule, range.load) = (tablespace as u32, Some(rule.into()), load);
            set_reads(range, NodeId(reader), 300, 100);
        }
        model.settle();
        let dead = NodeId((dead % regions.len()) as u64 + 1);
        model.node(dead.0).health = Health::Dead;
        model.settle();

        let region = |node: &NodeId| regions[node.0 as usize - 1];
        for range in &model.layout.ranges[1..] {
            let rule = range.home.rule.as_ref().unwrap();
            let used: std::collections::BTreeSet<&str> = range.voters.iter().map(region).collect();
            prop_assert_eq!(used, rule.regions.iter().map(String::as_str).collect(), "{:?}", range);
            prop_assert!(range.voters.len() == 3 && !range.voters.contains(&dead));
            prop_assert!(range.non_voters.iter().chain([&range.leader]).all(|node| region(node) == rule.regions[0]), "{range:?}");
        }
    }
}

#[test]
fn the_first_node_with_a_region_attracts_no_replicas() {
    let mut model = Model::new();
    (0..6).for_each(|_| model.add_node(""));
    (0..13).for_each(|at| model.add_range(ids(["1,2,3", "4,5,6"][at % 2]), 100));
    model.settle();
    model.node(1).region = "east".into();
    assert_eq!(model.settle().1, 0);
}

#[test]
fn a_range_with_too_many_storages_of_another_tablespace_is_halved_first() {
    let mut model = Model::new();
    (0..3).for_each(|_| model.add_node(""));
    (0..2).for_each(|_| model.add_range(ids("1,2,3"), 100));
    let storage = |at: u64| Span::new(key((1 << 32) + 2 * at + 1), key((1 << 32) + 2 * at + 2));
    model.layout.ranges[1].home.foreign = (0..9000).map(storage).collect();
    let steps = plan(&model.layout, &model.goal, &Pending::default());
    assert!(
        matches!(&steps[0].0.action, Action::SplitOff(keys) if keys.len() == 1 && *keys.start() == storage(4500).start)
    );
}

/// Prints the figures of `make placement`.
#[test]
#[ignore = "a model of 200 nodes: `make placement`"]
#[expect(clippy::disallowed_methods, reason = "it measures")]
fn a_large_cluster() {
    let mut model = Model::new();
    (0..190).for_each(|node| model.add_node(["a", "b", "c", "d", "e"][node % 5]));
    for range in 0..=100_000_u64 {
        model.add_range((0..3).map(|at| NodeId((range + at) % 190 + 1)).collect(), 500);
    }

    let settle = |model: &mut Model, what: &str| {
        let start = std::time::Instant::now();
        let (rounds, steps) = model.settle();
        println!(
            "{what}: {steps} steps in {rounds} rounds of {:?}",
            start.elapsed() / (rounds as u32 + 1)
        );
    };
    settle(&mut model, "at rest");
    model.node(7).health = Health::Dead;
    settle(&mut model, "a node is dead");
    (0..10).for_each(|node| model.add_node(["a", "b", "c", "d", "e"][node % 5]));
    settle(&mut model, "ten nodes join");

    let counts: Vec<_> = model.counts().into_values().filter(|counts| counts.0 > 0).collect();
    let (replicas, leaders) = (100_000 * 3 / 199, 100_000 / 199);
    assert_eq!(counts.len(), 199);
    assert!(counts.iter().all(
        |own| own.0.abs_diff(replicas) < replicas / 4 && own.1.abs_diff(leaders) < leaders / 4
    ));
}
