//! The RangeMap against the true history of a key space: splits, merges and moves reported late,
//! twice, or never.

use crate::support::report;
use base::meta_api::RangeReport;
use base::{Key, NodeId, RangeId, Span, SpanSet};
use meta::RangeMap;
use proptest::prelude::*;

#[derive(Clone, Debug)]
enum Op {
    /// Splits off the n-th range's keys between two keys.
    Split(usize, u8, u8),
    /// One range absorbs another.
    Merge(usize, usize),
    /// Changes the n-th range's replicas.
    Move(usize),
    /// The n-th range gets another leader.
    Elect(usize),
    /// One of all reports ever made arrives.
    Deliver(prop::sample::Index),
}

fn op() -> impl Strategy<Value = Op> {
    prop_oneof![
        3 => (0..8usize, 1..30u8, 1..30u8).prop_map(|(n, key, len)| Op::Split(n, key, key + len)),
        1 => (0..8usize, 0..8usize).prop_map(|(n, other)| Op::Merge(n, other)),
        2 => (0..8usize).prop_map(Op::Move),
        2 => (0..8usize).prop_map(Op::Elect),
        8 => any::<prop::sample::Index>().prop_map(Op::Deliver),
    ]
}

fn key(byte: u8) -> Key {
    Key::copy_from(&[byte])
}

/// No overlaps, no gaps, and persisted pieces give the same map.
fn check(map: &RangeMap) {
    let mut from = Key::MIN;
    let mut spans: Vec<&Span> = map.entries().flat_map(|entry| &entry.descriptor.spans).collect();
    spans.sort_by_key(|span| span.start.clone());
    for span in spans {
        assert_eq!(span.start, from);
        from = span.end.clone();
    }
    assert_eq!(from, Key::max());
}

/// The true ranges, and every report that was ever made of them.
struct Truth {
    ranges: Vec<RangeReport>,
    reports: Vec<RangeReport>,
    next_range: u64,
}

impl Truth {
    fn run(&mut self, op: &Op) {
        let count = self.ranges.len();
        match op {
            Op::Split(n, from, to) => self.split(n % count, Span::new(key(*from), key(*to))),
            Op::Merge(n, other) if n % count != other % count => {
                self.merge(n % count, other % count)
            }
            Op::Move(n) => {
                self.ranges[n % count].descriptor.epoch += 1;
                self.publish(n % count);
            }
            Op::Elect(n) => {
                let range = &mut self.ranges[n % count];
                range.term += 1;
                range.leader = NodeId(range.term % 3 + 1);
                self.publish(n % count);
            }
            Op::Merge(..) | Op::Deliver(_) => {}
        }
    }

    fn split(&mut self, n: usize, span: Span) {
        let left = &mut self.ranges[n];
        let taken = left.descriptor.spans.intersect(&span.into());
        if taken.is_empty() || taken == left.descriptor.spans {
            return;
        }
        left.descriptor.epoch += 1;
        let mut right = left.clone();
        right.descriptor.range = RangeId(self.next_range);
        self.next_range += 1;
        right.term = 1;
        left.descriptor.spans = left.descriptor.spans.subtract(&taken);
        right.descriptor.spans = taken;
        self.ranges.insert(n + 1, right);
        self.publish(n);
        self.publish(n + 1);
    }

    fn merge(&mut self, n: usize, other: usize) {
        let absorbed = self.ranges.remove(other);
        let n = n - usize::from(other < n);
        let merged = &mut self.ranges[n];
        let epoch = merged.descriptor.epoch.max(absorbed.descriptor.epoch);
        merged.descriptor.epoch = epoch + 1;
        merged.descriptor.spans = merged.descriptor.spans.union(&absorbed.descriptor.spans);
        self.publish(n);
    }

    fn publish(&mut self, n: usize) {
        self.reports.push(self.ranges[n].clone());
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 1000, ..ProptestConfig::default() })]

    #[test]
    fn the_map_covers_all_and_ends_with_the_truth(ops in prop::collection::vec(op(), 1..60)) {
        let first = report(1, 1, Key::MIN, Key::max(), 1, 1);
        let mut truth =
            Truth { ranges: vec![first.clone()], reports: vec![first.clone()], next_range: 2 };
        let mut map = RangeMap::default();
        let mut persisted = std::collections::BTreeMap::new();
        let mut deliver = |map: &mut RangeMap, report: &RangeReport| {
            let changes = map.update(report);
            for id in changes.into_keys() {
                match map.entry(id) {
                    Some(entry) => persisted.insert(id, entry.clone()),
                    None => persisted.remove(&id),
                };
            }
            check(map);
            let pieces = persisted.values().cloned();
            assert_eq!(&RangeMap::from_pieces(pieces), map, "as read back");
        };
        deliver(&mut map, &first);
        for op in &ops {
            truth.run(op);
            if let Op::Deliver(index) = op {
                let report = index.get(&truth.reports).clone();
                deliver(&mut map, &report);
            }
        }
        // At last every leader reports, in any order.
        let mut last = truth.ranges.clone();
        last.sort_by_key(|report| report.descriptor.range.0 % 3);
        for report in &last {
            deliver(&mut map, report);
        }
        truth.ranges.sort_by_key(|report| report.descriptor.range);
        let current: Vec<_> = map.current().collect();
        prop_assert_eq!(current.len(), truth.ranges.len());
        for (piece, report) in current.iter().zip(&truth.ranges) {
            prop_assert_eq!(&piece.descriptor, &report.descriptor);
            prop_assert_eq!((piece.leader, piece.term), (Some(report.leader), report.term));
            let found = map.find(report.descriptor.range);
            prop_assert_eq!(found, Some(*piece));
        }
    }

    #[test]
    fn splits_and_merges_are_whole(cuts in prop::collection::vec(1..40u8, 1..10)) {
        let mut truth = Truth {
            ranges: vec![report(1, 1, Key::MIN, Key::max(), 1, 1)],
            reports: Vec::new(),
            next_range: 2,
        };
        let mut map = RangeMap::default();
        map.update(&truth.ranges[0].clone());
        for cut in &cuts {
            let holder = map.get(&key(*cut)).expect("covered").descriptor.range;
            let n = truth.ranges.iter().position(|r| r.descriptor.range == holder).expect("known");
            let before = truth.ranges.len();
            truth.split(n, Span::new(key(*cut), Key::max()));
            if truth.ranges.len() > before {
                map.update_all(&truth.ranges[n..n + 2]);
            }
            check(&map);
            prop_assert_eq!(map.current().count(), truth.ranges.len());
        }
        while truth.ranges.len() > 1 {
            let absorbed = truth.ranges[1].descriptor.range;
            truth.ranges[1].descriptor.epoch += 5;
            map.update(&truth.ranges[1]);
            truth.merge(0, 1);
            map.update(&truth.ranges[0]);
            let read_back = RangeMap::from_pieces(map.entries().cloned());
            prop_assert_eq!(&read_back, &map);
            check(&map);
            prop_assert_eq!(map.find(absorbed), None);
            prop_assert_eq!(map.current().count(), truth.ranges.len());
        }
        prop_assert_eq!(&map.get(&key(7)).expect("covered").descriptor.spans, &SpanSet::all());
    }
}
