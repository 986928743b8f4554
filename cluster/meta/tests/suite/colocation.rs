//! Colocation on a model in which every step succeeds: what commits show, and random layouts that have to regroup.

use crate::placement::{change_non_voters, set_reads};
use base::codec::{Direction, Since, put_i32, put_i64, put_present};
use base::colocation::{
    ColocationReport, CommitSample, KeyForm, LeadingColumn, NewIndex, TableKeys,
};
use base::layout::{FIRST_BUCKET, FIRST_USER_OID, INDEX_PREFIX_LEN, index_prefix, index_span};
use base::placement::{Action, PlacementMode, Reassignment, Step};
use base::{Key, MonoTime, NodeId, RangeId, Span, SpanSet};
use meta::colocation::{Colocator, Observation, Observations, Obstacle};
use meta::placement::{Goal, Health, Layout, NodeView, Pending, RangeView, plan};
use proptest::prelude::*;
use std::collections::BTreeSet;
use std::time::Duration;

const WINDOW: Duration = Duration::from_secs(2);
const NODES: u64 = 5;
const TENANTS: i32 = 20;

/// Tables 0 to 2 have foreign keys, and 3 to 5 have none.
const TABLES: u32 = 6;

fn oid(table: u32) -> u32 {
    FIRST_USER_OID + 10 * table
}

/// Table 1 has wide integers, and table 2 descends.
fn key(table: u32, tenant: i32, row: u8) -> Key {
    let mut key = index_prefix(oid(table), 1);
    let direction = if table == 2 { Direction::Desc } else { Direction::Asc };
    put_present(&mut key, direction, |out| {
        if table == 1 { put_i64(out, tenant.into()) } else { put_i32(out, tenant) }
    });
    key.extend([1, row]);
    key.into()
}

fn table(table: u32) -> TableKeys {
    let form = if table == 1 { KeyForm::Int8 } else { KeyForm::Int4 };
    TableKeys {
        oid: oid(table),
        storage: oid(table),
        indexes: vec![(
            1,
            Some(LeadingColumn { column: 1, family: 0, form, is_descending: table == 2 }),
        )],
        references: if matches!(table, 1 | 2) {
            vec![(1, (oid(table - 1), 1))]
        } else {
            Vec::new()
        },
        ..TableKeys::default()
    }
}

struct Model {
    layout: Layout,
    goal: Goal,
    tables: Vec<TableKeys>,
    colocator: Colocator,
    observations: Observations,
    now: MonoTime,
    next_range: u64,
    /// The keys without rows.
    empty: SpanSet,
    /// Transfers that have found rows, and until when placement knows that.
    refused: Vec<(Step, MonoTime)>,
    new_indexes: Vec<NewIndex>,
    /// How many were taken.
    steps: usize,
}

impl Model {
    /// Ranges that begin at these keys, each with whether an operator has chosen that.
    fn new(mut bounds: Vec<(Key, bool)>) -> Model {
        bounds.extend([(Key::MIN, true), (Key::max(), false)]);
        bounds.sort();
        bounds.dedup_by_key(|(key, _)| key.clone());
        let ranges = (1..).zip(bounds.windows(2)).map(|(id, pair)| RangeView {
            range: RangeId(id),
            epoch: 1,
            spans: Span::new(pair[0].0.clone(), pair[1].0.clone()).into(),
            voters: (id..id + 3).map(|node| NodeId(node % NODES + 1)).collect(),
            non_voters: Vec::new(),
            outdated: None,
            is_changing: false,
            leader: NodeId(id % NODES + 1),
            bytes: 100,
            load: 0,
            is_quiet: false,
            may_merge: !pair[0].1,
            demand: Default::default(),
            leader_zone: None,
            home: Default::default(),
        });

        let nodes = (1..=NODES).map(|id| NodeView {
            id: NodeId(id),
            zone: id.to_string(),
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
            holds_meta: false,
            free_bytes: 1 << 40,
            usage: Default::default(),
        });

        Model {
            layout: Layout {
                nodes: nodes.collect(),
                ranges: ranges.collect(),
                colocation: Default::default(),
            },
            goal: Goal {
                mode: PlacementMode::Balance,
                factor: 3,
                range_bytes_max: 1000,
                colocated_bytes_max: 100_000,
                range_load_max: 1000,
                has_read_leases: true,
            },
            tables: (0..TABLES).map(table).collect(),
            colocator: Colocator::default(),
            observations: Observations::new(),
            now: MonoTime(0),
            next_range: 1 << 20,
            empty: SpanSet::default(),
            refused: Vec::new(),
            new_indexes: Vec::new(),
            steps: 0,
        }
    }

    /// Each table in two ranges, which meet inside a tenant of its own.
    fn split_apart() -> Model {
        Model::new(
            (0..TABLES)
                .flat_map(|table| {
                    [index_prefix(oid(table), 1).into(), key(table, 5 + table as i32, 5)]
                })
                .map(|key| (key, false))
                .collect(),
        )
    }

    /// A second with so many commits.
    fn commit(&mut self, count: i32, written: impl Fn(i32) -> Vec<Key>) {
        self.now = self.now + Duration::from_secs(1);
        let commits = (0..count)
            .map(|n| CommitSample { weight: 1, written: written(n), checked: Vec::new() })
            .collect();
        let (tables, catalog_version) = (Some(self.tables.clone()), base::Timestamp(self.now.0));
        self.colocator.hear(
            ColocationReport {
                tables,
                commits,
                catalog_version,
                new_indexes: Since(self.new_indexes.clone()),
                ..Default::default()
            },
            self.now,
        );
        self.colocator.learn(&mut self.observations, (self.now, WINDOW), 0);
    }

    /// False if there was no step. Leaders find no cuts of their own here.
    fn round(&mut self) -> bool {
        self.commit(0, |_| Vec::new());
        let mut layout = self.layout.clone();
        self.colocator.annotate(&mut layout, &self.goal, &self.observations, (self.now, WINDOW));
        let (probes, time) = (self.colocator.begin_probes(self.now), (self.now, WINDOW));
        for index in &probes {
            self.colocator.end_probe(
                *index,
                self.empty.covers(&index_span(index.0, index.1)),
                time,
            );
        }
        if !probes.is_empty() {
            self.colocator.annotate(&mut layout, &self.goal, &self.observations, time);
        }

        let unsplit = layout.ranges.iter().map(|range| range.range).collect();
        let mut pending = Pending { unsplit, ..Pending::default() };
        self.refused.retain(|(_, until)| self.now <= *until);
        self.refused.iter().for_each(|(step, _)| pending.note_failure(step));

        let steps = plan(&layout, &self.goal, &pending);
        steps.iter().for_each(|(step, _)| self.take(step));
        self.layout.ranges.sort_by_key(|range| range.spans.start().clone());
        self.steps += steps.len();
        !steps.is_empty()
    }

    fn settle(&mut self) {
        assert!((0..300).any(|_| !self.round()), "it does not come to rest");
    }

    fn remove(&mut self, range: RangeId, epoch: u64) -> RangeView {
        let place =
            self.layout.ranges.iter().position(|own| (own.range, own.epoch) == (range, epoch));
        self.layout.ranges.remove(place.expect("one step a range"))
    }

    /// False if the ranges would refuse.
    fn transfer(&mut self, Reassignment { from, to, keys }: &Reassignment) -> bool {
        if !self.empty.is_superset(keys) {
            return false;
        }
        let ranges = &mut self.layout.ranges;
        let [Some(from), Some(to)] =
            [from, to].map(|id| ranges.iter().position(|own| own.range == *id))
        else {
            return false;
        };

        let changed =
            [(from, ranges[from].spans.subtract(keys)), (to, ranges[to].spans.union(keys))];
        let is_allowed = changed.iter().all(|(at, spans)| {
            !spans.is_empty()
                && (ranges[*at].may_merge || spans.start() == ranges[*at].spans.start())
        });
        for (at, spans) in changed.into_iter().filter(|_| is_allowed) {
            ranges[at].spans = spans;
        }
        is_allowed
    }

    fn take(&mut self, step: &Step) {
        if let Action::Reassign(parts) = &step.action {
            if parts.iter().filter(|part| self.transfer(part)).count() == 0 {
                self.refused.push((step.clone(), self.now + Duration::from_secs(10)));
            }
            return;
        }

        let mut range = self.remove(step.range, step.epoch);
        range.epoch += 1;
        match &step.action {
            Action::Transfer(node) => {
                assert!(range.voters.contains(node));
                range.leader = *node;
            }
            Action::NonVoters { add, remove } => change_non_voters(&mut range, add, remove),
            Action::Change { add, remove } => {
                range.voters.retain(|node| !remove.contains(node));
                range.voters.extend(add);
                range.non_voters.retain(|node| !add.contains(node));
                range.leader =
                    if remove.contains(&range.leader) { range.voters[0] } else { range.leader };
            }

            Action::SplitOff(keys) => {
                self.next_range += 1;
                (range.bytes, range.load) = (range.bytes / 2, 0);
                let takes_start = keys.start() == range.spans.start();
                let may_merge = range.may_merge || !takes_start;
                self.layout.ranges.push(RangeView {
                    range: RangeId(self.next_range),
                    spans: keys.clone(),
                    may_merge,
                    ..range.clone()
                });
                range.spans = range.spans.subtract(keys);
                range.may_merge |= takes_start;
            }

            Action::Merge { right, epoch } => {
                let gone = self.remove(*right, *epoch);
                assert!(gone.voters.iter().all(|node| range.voters.contains(node)));
                range.spans = range.spans.union(&gone.spans);
                assert_eq!(range.non_voters, gone.non_voters);
                range.bytes += gone.bytes;
                range.may_merge &= gone.may_merge;
            }
            other => panic!("{other:?}"),
        }
        self.layout.ranges.push(range);
    }

    /// The ranges with rows of these tables and tenants.
    fn holders(&self, tables: &[u32], tenants: std::ops::Range<i32>) -> BTreeSet<RangeId> {
        let rows = tenants.flat_map(|tenant| {
            tables.iter().flat_map(move |table| (0..10).map(move |row| key(*table, tenant, row)))
        });
        let rows: SpanSet = rows.map(Span::point).collect();
        self.layout
            .ranges
            .iter()
            .filter(|range| !range.spans.is_disjoint(&rows))
            .map(|range| range.range)
            .collect()
    }

    fn is_aligned(&self, tables: &[u32]) -> bool {
        (0..TENANTS).all(|tenant| self.holders(tables, tenant..tenant + 1).len() == 1)
    }

    fn fixed_bounds(&self) -> Vec<Key> {
        self.layout
            .ranges
            .iter()
            .filter(|range| !range.may_merge)
            .map(|range| range.spans.start().clone())
            .collect()
    }

    fn observed(&self) -> Vec<Observation> {
        self.observations.keys().copied().collect()
    }
}

fn unrelated_keys(n: i32) -> Vec<Key> {
    vec![key(3, n % TENANTS, 0), key(4, (7 * n + 3) % TENANTS, 0)]
}

#[test]
fn a_common_key_is_learnt_from_commits_until_they_contradict_it() {
    let mut model = Model::split_apart();
    model.commit(20, |n| vec![key(1, n, 0), key(3, n, 0)]);
    model.settle();
    assert_eq!(model.observed(), [Observation::SameKey((oid(1), 1), (oid(3), 1))]);
    assert!(model.is_aligned(&[0, 1, 2, 3]) && model.holders(&[3], 0..TENANTS).len() == 2);

    model.colocator = Colocator::default();
    assert!(!model.round(), "a new leader undoes nothing");
    model.commit(40, |n| vec![key(1, n, 0), key(3, n + 1, 0)]);
    assert_eq!(model.observed(), [Observation::Affinity((oid(1), 1), (oid(3), 1))]);
}

#[test]
fn a_global_index_holds_a_group_together_only_if_many_commits_write_it() {
    for (every, ranges) in [(2, 1), (10, 2)] {
        let mut model = Model::split_apart();
        model.commit(200, |n| {
            [key(0, n, 0), key(1, n, 0)]
                .into_iter()
                .chain((n % every == 0).then(|| key(5, -1, 0)))
                .collect()
        });
        model.settle();
        assert_eq!(model.holders(&[0, 1, 2], 0..TENANTS).len(), ranges);
    }
}

#[test]
fn a_set_is_gathered_unless_disk_or_load_forbid_it() {
    let ranges_with = |change: fn(&mut Model)| {
        let mut model = Model::split_apart();
        model.goal.range_bytes_max = 200;
        change(&mut model);
        model.commit(100, unrelated_keys);
        model.settle();
        model.holders(&[3, 4], 0..TENANTS).len()
    };

    assert_eq!(ranges_with(|_| {}), 1);
    assert_eq!(
        ranges_with(|model| model.goal.range_load_max = 10),
        1,
        "one leader has less to do than each of four"
    );
    assert_eq!(
        ranges_with(|model| model.layout.ranges.iter_mut().for_each(|range| range.load = 900)),
        1,
        "mostly reads"
    );
    assert_eq!(
        ranges_with(|model| model
            .layout
            .ranges
            .iter_mut()
            .for_each(|range| range.demand.write_load = 5000)),
        4,
        "writes that seldom cross"
    );

    assert_eq!(ranges_with(|model| model.goal.colocated_bytes_max = 700), 4);
    assert_eq!(
        ranges_with(|model| model.layout.nodes.iter_mut().for_each(|node| node.free_bytes = 2000)),
        4
    );
}

#[test]
fn a_busy_set_stays_apart_only_on_enough_nodes() {
    let ranges_on = |nodes: u64| {
        let mut model = Model::split_apart();
        (model.goal.range_bytes_max, model.goal.range_load_max) = (200, 10);
        let node = model.layout.nodes[0].clone();
        let node = |id: u64| NodeView { id: NodeId(id), zone: id.to_string(), ..node.clone() };
        model.layout.nodes = (1..=nodes).map(node).collect();

        // Each commit takes a few locks, and writes three of six ranges.
        model.layout.ranges.iter_mut().for_each(|range| range.demand.write_load = 305);
        for _ in 0..40 {
            model.commit(200, |n| {
                [unrelated_keys(n), vec![key(5, (3 * n + n / TENANTS) % TENANTS, 0)]].concat()
            });
            model.round();
        }
        model.holders(&[3, 4, 5], 0..TENANTS).len()
    };

    assert_eq!(ranges_on(5), 1);
    assert!(ranges_on(9) >= 3);
}

#[test]
fn the_obstacle_to_more_writes_is_found() {
    let obstacle = |written: fn(i32) -> Vec<Key>| {
        let mut model = Model::split_apart();
        model.commit(100, written);
        model.round();
        model.colocator.obstacle(&SpanSet::all())
    };

    let with_counter = |n| vec![key(0, n % TENANTS, 0), key(5, 1, 0)];
    assert_eq!(obstacle(with_counter), Some(Obstacle::HotRow { table: oid(5) }));
    assert_eq!(obstacle(unrelated_keys), Some(Obstacle::NoCommonKey));
    assert_eq!(
        obstacle(|n| vec![key(0, 7, n as u8), key(1, 7, n as u8)]),
        Some(Obstacle::OneTenant)
    );

    let ascending = Some(Obstacle::AscendingKeys { table: oid(3) });
    assert_eq!(obstacle(|n| vec![key(3, n, 0)]), ascending);
    assert_eq!(obstacle(|n| vec![key(3, -n, 0)]), ascending);
    assert_eq!(obstacle(|n| vec![key(3, n * 37 % 100, 0)]), None);

    // Each commit also writes another range.
    let mut model = Model::split_apart();
    model.commit(100, |n| vec![key(3, n, 0), key(5, n % TENANTS, 0)]);
    model.round();
    let of_table = |table| {
        let index = Key::copy_from(&key(table, 0, 0)[..INDEX_PREFIX_LEN]);
        model.colocator.obstacle(&base::Span::prefix(index).into())
    };
    assert_eq!(of_table(3), Some(Obstacle::Tail { table: oid(3) }));
    assert!(!matches!(of_table(5), Some(Obstacle::Tail { .. })));

    fn in_bucket(bucket: u8, n: i32) -> Key {
        let mut bytes = key(3, n, 0).to_vec();
        bytes.insert(INDEX_PREFIX_LEN, FIRST_BUCKET + bucket);
        bytes.into()
    }
    assert_eq!(obstacle(|n| vec![in_bucket(1, n)]), ascending);
    assert_eq!(obstacle(|n| vec![in_bucket(0, n), in_bucket(1, n)]), None);
    assert_eq!(obstacle(|n| vec![key(0, n % TENANTS, 0), key(1, n % TENANTS, n as u8)]), None);
}

#[test]
fn disks_divide_no_set_where_every_node_stores_all() {
    let mut model = Model::split_apart();
    model.goal.range_bytes_max = 200;
    model.layout.nodes.truncate(3);
    model.layout.nodes.iter_mut().for_each(|node| node.free_bytes = 2000);
    for range in &mut model.layout.ranges {
        (range.voters, range.leader) = ([1, 2, 3].map(NodeId).into(), NodeId(1));
    }

    model.commit(100, unrelated_keys);
    model.settle();
    assert_eq!(model.holders(&[3, 4], 0..TENANTS).len(), 1);
}

#[test]
fn the_written_parts_of_an_oversized_set_are_gathered() {
    let mut model = Model::split_apart();
    (model.goal.range_bytes_max, model.goal.colocated_bytes_max) = (200, 700);
    model.commit(100, |n| vec![key(3, 10 + n % 5, 0), key(4, 15 + n % 5, 0)]);
    model.settle();
    assert_eq!(model.holders(&[3, 4], 10..TENANTS).len(), 1);
    assert_eq!(model.holders(&[3, 4], 0..TENANTS).len(), 3);
}

#[test]
fn the_ranges_of_a_set_pay_for_non_voters_together() {
    let mut model = Model::split_apart();
    (model.goal.range_bytes_max, model.goal.colocated_bytes_max) = (200, 200);
    let (set, tail) = (model.holders(&[3, 4], 0..TENANTS), model.holders(&[4], 19..TENANTS));
    for range in &mut model.layout.ranges {
        let reads =
            if set.contains(&range.range) && !tail.contains(&range.range) { 300 } else { 20 };
        (1..=NODES).for_each(|node| set_reads(range, NodeId(node), reads, 100));
    }

    model.commit(100, unrelated_keys);
    model.settle();
    for range in &model.layout.ranges {
        assert_eq!(range.non_voters.len(), if set.contains(&range.range) { 2 } else { 0 });
    }
}

#[test]
fn a_tenant_beyond_the_limit_stays_divided() {
    for (bytes_max, is_aligned) in [(100_000, true), (1000, false)] {
        let mut model = Model::new((1..10).map(|row| (key(0, 3, row), false)).collect());
        model.goal.colocated_bytes_max = bytes_max;
        model.settle();
        assert_eq!(model.is_aligned(&[0, 1, 2]), is_aligned);
    }
}

#[test]
fn a_dropped_member_leaves_no_spans() {
    let mut model = Model::new((1..6).map(|tenant| (key(0, 3 * tenant, 0), false)).collect());
    model.settle();
    assert_eq!(model.holders(&[1], 4..14).len(), 4);

    model.tables.remove(1);
    model.settle();
    let dropped = model.holders(&[1], 4..14);
    model
        .layout
        .ranges
        .iter_mut()
        .for_each(|range| range.is_quiet = dropped.contains(&range.range));
    model.settle();
    assert_eq!(model.holders(&[1], 4..14).len(), 1);
}

#[test]
fn an_empty_index_comes_and_goes_without_a_split() {
    let mut model = Model::new((1..6).map(|tenant| (key(0, 3 * tenant, 0), false)).collect());
    model.settle();
    let pieces = |model: &Model| {
        model
            .layout
            .ranges
            .iter()
            .filter(|range| range.spans.overlaps(&index_span(oid(1), 2)))
            .count()
    };

    // A donor whose transfer has just found rows would be split.
    model.now = model.now + Duration::from_secs(60);
    let last_range = model.next_range;
    model.add_empty_index(1);
    model.settle();
    assert_eq!((pieces(&model), model.next_range), (6, last_range));

    // An open transaction keeps it, although no table shows it.
    let (index, key) = model.tables[1].indexes.pop().expect("the index");
    model.new_indexes.push(NewIndex { storage: oid(1), index, key: key.expect("a key") });
    assert!((0..60).all(|_| !model.round()));

    model.new_indexes.clear();
    model.now = model.now + Duration::from_secs(60);
    model.settle();
    assert_eq!((pieces(&model), model.next_range), (1, last_range));
}

#[test]
fn in_a_large_group_only_the_slice_of_the_first_row_is_split_off() {
    let mut model = Model::of_groups(1, 200, 50);
    model.settle();
    let last_range = model.next_range;
    model.add_empty_index(11);
    assert!((0..10).all(|_| !model.round()));

    model.add_first_entry(11);
    model.settle();
    let index = index_span(oid(11), 2);
    let holders = model.layout.ranges.iter().filter(|range| range.spans.overlaps(&index));
    assert_eq!((holders.count(), model.next_range), (50, last_range + 1));
}

impl Model {
    /// The next round finds it.
    fn add_first_entry(&mut self, table: u32) {
        let mut entry = index_prefix(oid(table), 2);
        put_present(&mut entry, Direction::Asc, |out| put_i32(out, 15));
        self.empty = self.empty.subtract(&Span::point(entry.into()).into());
        self.now = self.now + WINDOW;
    }

    fn add_empty_index(&mut self, table: u32) {
        let indexes = &mut self.tables[table as usize].indexes;
        indexes.push((2, indexes[0].1));
        self.empty =
            Span::new(index_prefix(oid(table), 2).into(), index_prefix(oid(table + 1), 1).into())
                .into();
    }

    /// Aligned groups of tables, with one range for each of their tenants, on 50 nodes.
    fn of_groups(groups: u32, tables: u32, tenants: i32) -> Model {
        let mut model = Model::new(vec![(index_prefix(oid(10), 1).into(), false)]);
        let (node, pattern) = (model.layout.nodes[0].clone(), model.layout.ranges.remove(1));
        model.layout.nodes = (1..=50)
            .map(|id| NodeView { id: NodeId(id), zone: id.to_string(), ..node.clone() })
            .collect();
        let end = 10 + groups * tables;
        model.tables = (0..end).map(table).collect();

        let bound = |table: u32, tenant: i32| match tenant {
            0 => index_prefix(oid(table), 1).into(),
            _ if tenant < tenants => Key::copy_from(&key(table, 10 * tenant, 0)[..12]),
            _ if table + 1 < end => index_prefix(oid(table + 1), 1).into(),
            _ => Key::max(),
        };
        for first in (10..end).step_by(tables as usize) {
            for table in first + 1..first + tables {
                model.tables[table as usize].references.push((1, (oid(first), 1)));
            }

            for tenant in 0..tenants {
                let id = model.layout.ranges.len() as u64 + 1;
                let span = |table| Span::new(bound(table, tenant), bound(table, tenant + 1));
                model.layout.ranges.push(RangeView {
                    range: RangeId(id),
                    spans: (first..first + tables).map(span).collect(),
                    voters: (id..id + 3).map(|node| NodeId(node % 50 + 1)).collect(),
                    leader: NodeId(id % 50 + 1),
                    ..pattern.clone()
                });
            }
        }
        model
    }
}

/// Prints the figures of `make placement`.
#[test]
#[ignore = "a model of 4 million spans: `make placement`"]
#[expect(clippy::disallowed_methods, reason = "it measures")]
fn a_large_cluster_of_colocated_groups() {
    let mut model = Model::of_groups(20, 500, 400);
    let settle = |model: &mut Model, what: &str| {
        let start = std::time::Instant::now();
        let rounds = (1..2000).find(|_| !model.round()).expect("it comes to rest");
        let steps = std::mem::take(&mut model.steps);
        println!(
            "groups, {what}: {steps} steps in {rounds} rounds of {:?}",
            start.elapsed() / rounds
        );
        steps
    };

    settle(&mut model, "a new leader of meta");
    assert_eq!(settle(&mut model, "at rest"), 0);
    model.add_empty_index(11);
    assert_eq!(settle(&mut model, "an empty index"), 0);
    model.add_first_entry(11);
    assert!(settle(&mut model, "its first entry") > 0);

    model.add_empty_index(12);
    model.empty = SpanSet::default();
    assert!(settle(&mut model, "a member with rows") > 0);
    model.layout.nodes[6].is_draining = true;
    settle(&mut model, "a node drains");

    assert_eq!(model.layout.ranges.len(), 20 * 400 + 1);
    assert!(model.is_aligned(&[10, 11, 509]));
}

proptest! {
    #[test]
    fn any_layout_is_regrouped_and_comes_to_rest(
        bounds in prop::collection::vec((0..TABLES, 0..TENANTS, 0..10_u8, any::<bool>()), 0..25),
        has_operator in any::<bool>(),
        is_quiet in any::<bool>(),
        first_term in 0..8,
        empty in prop::collection::vec(0..TABLES, 0..4),
        readers in prop::collection::vec(1..=NODES, 0..25),
    ) {
        let bounds = bounds.into_iter().map(|(table, tenant, row, by_hand)| (key(table, tenant, row), by_hand && has_operator));
        let mut model = Model::new(bounds.collect());
        model.tables[5].leader_zone = Some("2".into());
        model.layout.ranges.iter_mut().for_each(|range| range.is_quiet = is_quiet);
        model.layout.ranges.iter_mut().zip(readers).for_each(|(range, node)| set_reads(range, NodeId(node), 100, 0));
        model.empty = empty.into_iter().map(|table| Span::new(index_prefix(oid(table), 1).into(), index_prefix(oid(table + 1), 1).into())).collect();
        let fixed = model.fixed_bounds();

        model.commit(20, unrelated_keys);
        for _ in 0..first_term {
            model.round();
        }
        model.colocator = Colocator::default();
        model.commit(20, unrelated_keys);
        model.settle();

        prop_assert_eq!(model.fixed_bounds(), fixed);
        prop_assert!(model.holders(&[5], 0..TENANTS).is_disjoint(&model.holders(&[0, 1, 2, 3, 4], 0..TENANTS)));
        prop_assert!(has_operator || model.is_aligned(&[0, 1, 2]));
        prop_assert!(has_operator || model.holders(&[3, 4], 0..TENANTS).len() == 1);
    }
}
