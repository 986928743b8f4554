//! Partitions of a table: which one holds a row, and which ones cannot hold what a query asks for.
//!
//! ```text
//! PARTITION BY RANGE (a):   p1 [MINVALUE, 10)   p2 [10, 20)   p3 DEFAULT      a = 12 -> p2, a = 99 -> p3
//! ```

use crate::pruning::Values;
use functions::{KeyHash, partition_hash};
use schema::{
    BoundKind, BoundValue, PartitionBound, PartitionKey, PartitionKeyPart, PartitionStrategy, Table,
};
use std::cmp::Ordering;
use std::collections::BTreeSet;
use std::ops::Bound::{Excluded, Included};
use std::sync::Arc;
use types::{Datum, Oid, SqlResult, SqlType, compare};

/// The bounds of all partitions of a table. Partitions are known by their places in `Table::children`.
#[derive(Debug)]
pub struct Partitions {
    key: PartitionKey,
    /// By their lower ends; they do not overlap.
    ranges: Vec<(Vec<Edge>, Vec<Edge>, usize)>,
    /// By value.
    values: Vec<(Datum, usize)>,
    of_null: Option<usize>,
    /// By modulus and remainder.
    hashed: Vec<(u32, u32, usize)>,
    default: Option<usize>,
}

impl Partitions {
    /// The partitions of a table; `None` when it is not partitioned.
    pub fn of(table: &Table, children: &[Arc<Table>]) -> SqlResult<Option<Partitions>> {
        let Some(key) = table.partition_key.clone() else { return Ok(None) };
        let mut bounds = Vec::with_capacity(children.len());
        for (place, child) in children.iter().enumerate() {
            let Some(bound) = &child.bound else { continue };
            bounds.push((place, Bound::new(bound, &key)?));
        }
        Ok(Some(Partitions::of_bounds(key, bounds)))
    }

    /// Some partitions, each with its place.
    pub(crate) fn of_bounds(
        key: PartitionKey,
        bounds: impl IntoIterator<Item = (usize, Bound)>,
    ) -> Partitions {
        let mut out = Partitions {
            key,
            ranges: Vec::new(),
            values: Vec::new(),
            of_null: None,
            hashed: Vec::new(),
            default: None,
        };
        for (place, bound) in bounds {
            match bound {
                Bound::Default => out.default = Some(place),
                Bound::Range { from, to } => out.ranges.push((from, to, place)),
                Bound::List { values, has_null } => {
                    out.values.extend(values.into_iter().map(|value| (value, place)));
                    out.of_null = out.of_null.or(has_null.then_some(place));
                }
                Bound::Hash { modulus, remainder } => out.hashed.push((modulus, remainder, place)),
            }
        }

        // The lists are searched by halves.
        out.hashed.sort_unstable();
        let key = &out.key;
        out.ranges.sort_by(|(a, _, _), (b, _, _)| compare_edges(a, b, key));
        let ty = first_type(key);
        out.values.sort_by(|(a, _), (b, _)| compare::cmp_as(ty, a, b));
        out
    }

    /// The places of all partitions in the order of what they hold, the default one last.
    pub fn in_order(&self) -> Vec<usize> {
        let places = self.ranges.iter().map(|(_, _, place)| *place);
        let places = places.chain(self.values.iter().map(|(_, place)| *place));
        let places =
            places.chain(self.of_null).chain(self.hashed.iter().map(|(_, _, place)| *place));
        let mut seen = BTreeSet::new();
        places.chain(self.default).filter(|place| seen.insert(*place)).collect()
    }

    /// The partition that holds rows with this key, a value for each part of it.
    pub fn find(&self, key: &[Datum]) -> SqlResult<Option<usize>> {
        let found = match self.key.strategy {
            PartitionStrategy::Range => self.find_range(key),
            PartitionStrategy::List => self.find_value(key),
            PartitionStrategy::Hash => return self.find_hash(key),
        };
        Ok(found.or(self.default))
    }

    fn find_range(&self, key: &[Datum]) -> Option<usize> {
        if key.iter().any(|value| matches!(value, Datum::Null)) {
            return None;
        }
        match key {
            [value] => self.find_between(&[Edge::Value(value.clone())]),
            _ => self.find_between(&key.iter().cloned().map(Edge::Value).collect::<Vec<_>>()),
        }
    }

    fn find_between(&self, key: &[Edge]) -> Option<usize> {
        let begins_before = |(from, _, _): &(Vec<Edge>, Vec<Edge>, usize)| {
            compare_edges(from, key, &self.key) != Ordering::Greater
        };
        let behind = self.ranges.partition_point(begins_before);
        let (_, to, place) = self.ranges.get(behind.checked_sub(1)?)?;
        (compare_edges(key, to, &self.key) == Ordering::Less).then_some(*place)
    }

    fn find_value(&self, key: &[Datum]) -> Option<usize> {
        let wanted = key.first()?;
        if matches!(wanted, Datum::Null) {
            return self.of_null;
        }
        let ty = first_type(&self.key);
        let found = self.values.binary_search_by(|(value, _)| compare::cmp_as(ty, value, wanted));
        found.ok().map(|at| self.values[at].1)
    }

    fn find_hash(&self, key: &[Datum]) -> SqlResult<Option<usize>> {
        let parts = key.iter().cloned().zip(&self.key.parts);
        let hash = partition_hash(parts.map(|(value, part)| key_hash(value, part)))?;
        let mut rest = &self.hashed[..];
        while let Some(&(modulus, ..)) = rest.first() {
            let wanted = (modulus, (hash % u64::from(modulus).max(1)) as u32);
            if let Ok(at) = rest.binary_search_by_key(&wanted, |own| (own.0, own.1)) {
                return Ok(Some(rest[at].2));
            }
            rest = &rest[rest.partition_point(|own| own.0 == modulus)..];
        }
        Ok(None)
    }
}

/// What a value adds to the hash of its key.
fn key_hash(value: Datum, part: &PartitionKeyPart) -> KeyHash {
    match (part.hash, value) {
        (0, value) => KeyHash::Of(value, part.ty),
        // The function of a user has hashed it already.
        (_, Datum::Int8(hash)) => KeyHash::Known(hash as u64),
        _ => KeyHash::Of(Datum::Null, part.ty),
    }
}

// What a partition holds, as the catalog says.

/// What a partition holds, with values in place of their texts.
#[derive(Clone, Debug)]
pub enum Bound {
    /// All that no other partition holds.
    Default,
    /// Rows whose key is one of these.
    List { values: Vec<Datum>, has_null: bool },
    /// Rows from one key on, up to another one, which is not included.
    Range { from: Vec<Edge>, to: Vec<Edge> },
    /// Rows by the hash of their key.
    Hash { modulus: u32, remainder: u32 },
}

impl Bound {
    /// Reads a bound of the catalog.
    pub fn new(bound: &PartitionBound, key: &PartitionKey) -> SqlResult<Bound> {
        if bound.is_default {
            return Ok(Bound::Default);
        }

        let value = BoundValue::value;
        let edges = |values: &[BoundValue]| -> SqlResult<Vec<Edge>> {
            let edge = |(edge, part): (&BoundValue, &schema::PartitionKeyPart)| match edge.kind {
                BoundKind::MinValue => Ok(Edge::Min),
                BoundKind::MaxValue => Ok(Edge::Max),
                BoundKind::Value | BoundKind::Null => value(edge, part.ty).map(Edge::Value),
            };
            values.iter().zip(&key.parts).map(edge).collect()
        };

        Ok(match key.strategy {
            PartitionStrategy::Range => {
                Bound::Range { from: edges(&bound.from)?, to: edges(&bound.to)? }
            }
            PartitionStrategy::List => {
                // PostgreSQL allows only one column in the key of LIST partitions.
                let ty = key.parts.first().map_or(SqlType::TEXT, |part| part.ty);
                let present = bound.values.iter().filter(|value| value.kind == BoundKind::Value);
                Bound::List {
                    values: present.map(|text| value(text, ty)).collect::<SqlResult<_>>()?,
                    has_null: bound.values.iter().any(|value| value.kind == BoundKind::Null),
                }
            }
            PartitionStrategy::Hash => {
                Bound::Hash { modulus: bound.modulus, remainder: bound.remainder }
            }
        })
    }

    /// True when a row could belong to both.
    pub fn overlaps(&self, other: &Bound, key: &PartitionKey) -> bool {
        match (self, other) {
            (Bound::Default, Bound::Default) => true,
            (Bound::List { values, has_null }, Bound::List { values: others, has_null: other }) => {
                let ty = first_type(key);
                let is_there = |value: &Datum| others.iter().any(|o| compare::eq_as(ty, o, value));
                (*has_null && *other) || values.iter().any(is_there)
            }
            // The upper bound is outside of its range: `FROM (1) TO (5)` and `FROM (5) TO (9)` do
            // not overlap.
            (Bound::Range { from, to }, Bound::Range { from: other_from, to: other_to }) => {
                compare_edges(from, other_to, key) == Ordering::Less
                    && compare_edges(other_from, to, key) == Ordering::Less
            }
            (
                Bound::Hash { modulus, remainder },
                Bound::Hash { modulus: other, remainder: other_remainder },
            ) => {
                // Of two moduli one is a multiple of the other.
                let common = (*modulus).min(*other).max(1);
                remainder % common == other_remainder % common
            }
            // The default partition takes only rows that belong to no other one.
            _ => false,
        }
    }

    /// True when the range holds nothing: it ends where it begins, or before.
    pub fn is_empty(&self, key: &PartitionKey) -> bool {
        match self {
            Bound::Range { from, to } => compare_edges(from, to, key) != Ordering::Less,
            _ => false,
        }
    }
}

/// One part of the end of a range.
#[derive(Clone, Debug)]
pub enum Edge {
    /// MINVALUE: lower than any value.
    Min,
    Value(Datum),
    /// MAXVALUE: higher than any value.
    Max,
}

/// The type of the first part of a key: the values of LIST partitions have it.
fn first_type(key: &PartitionKey) -> Oid {
    key.parts.first().map_or(0, |part| part.compared_as().oid)
}

/// Whether a HASH partition holds rows with this hash.
fn holds_hash(modulus: u32, remainder: u32, hash: u64) -> bool {
    hash % u64::from(modulus).max(1) == u64::from(remainder)
}

fn compare_edges(a: &[Edge], b: &[Edge], key: &PartitionKey) -> Ordering {
    for ((a, b), part) in a.iter().zip(b).zip(&key.parts) {
        let order = match (a, b) {
            // What follows MINVALUE or MAXVALUE does not matter.
            (Edge::Min, Edge::Min) | (Edge::Max, Edge::Max) => return Ordering::Equal,
            (Edge::Min, _) | (_, Edge::Max) => Ordering::Less,
            (Edge::Max, _) | (_, Edge::Min) => Ordering::Greater,
            (Edge::Value(a), Edge::Value(b)) => compare::cmp_as(part.compared_as().oid, a, b),
        };
        if order != Ordering::Equal {
            return order;
        }
    }

    // MAXVALUE behind a whole key stands for the place right after it.
    let is_after = |edges: &[Edge]| edges.len() > key.parts.len();
    is_after(a).cmp(&is_after(b))
}

// Which conditions no row of a partition satisfies.

/// Which keys a partition can hold.
#[derive(Debug)]
pub struct Limits {
    pub(crate) key: PartitionKey,
    pub(crate) bound: Bound,
    /// For the default partition: what the others hold.
    siblings: Option<Arc<Partitions>>,
}

impl Limits {
    pub fn new(
        bound: &PartitionBound,
        key: &PartitionKey,
        siblings: Option<Arc<Partitions>>,
    ) -> SqlResult<Limits> {
        Ok(Limits { key: key.clone(), bound: Bound::new(bound, key)?, siblings })
    }

    /// Those that hold every key.
    pub fn unbounded(key: &PartitionKey) -> Limits {
        Limits { key: key.clone(), bound: Bound::Default, siblings: None }
    }

    /// False if it holds no key whose parts are among these values.
    pub(crate) fn may_hold(&self, wanted: &[Values]) -> bool {
        let key = &self.key;
        match &self.bound {
            Bound::List { values, has_null } => {
                (*has_null && wanted[0].has_null())
                    || values.iter().any(|value| wanted[0].contains(value, first_type(key)))
            }
            Bound::Range { from, to } => {
                !wanted.iter().any(|values| matches!(values, Values::Null))
                    && compare_edges(&end_of(wanted, true), to, key).is_lt()
                    && compare_edges(from, &end_of(wanted, false), key).is_lt()
            }
            Bound::Hash { modulus, remainder } => {
                let hashes = wanted.iter().zip(&key.parts).map(|(values, part)| {
                    Some(key_hash(values.single(part.compared_as().oid)?, part))
                });
                let hash =
                    hashes.collect::<Option<Vec<_>>>().and_then(|all| partition_hash(all).ok());
                hash.is_none_or(|hash| holds_hash(*modulus, *remainder, hash))
            }
            Bound::Default => self.siblings.as_ref().is_none_or(|others| !others.hold_all(wanted)),
        }
    }

    /// True if the first parts of all its keys are below those of another partition.
    pub fn precede(&self, other: &Limits) -> bool {
        let (Bound::Range { to, .. }, Bound::Range { from, .. }) = (&self.bound, &other.bound)
        else {
            return false;
        };
        let ([Edge::Value(high), more @ ..], [Edge::Value(low), ..]) = (&to[..], &from[..]) else {
            return false;
        };

        // (1, 5) to (3, 7) holds rows whose first part is 3.
        let order = compare::cmp_as(first_type(&self.key), high, low);
        order.is_lt() || (order.is_eq() && more.is_empty())
    }

    /// The type as which the first part is compared.
    pub fn ty(&self) -> SqlType {
        SqlType::new(first_type(&self.key))
    }
}

impl Partitions {
    /// The partitions that may hold a key of one of these regions.
    pub(crate) fn meeting(&self, regions: &[Vec<Values>]) -> BTreeSet<usize> {
        let mut places = BTreeSet::new();
        for wanted in regions {
            match self.key.strategy {
                PartitionStrategy::Range => self.meet_ranges(wanted, &mut places),
                PartitionStrategy::List => self.meet_values(&wanted[0], &mut places),
                PartitionStrategy::Hash => self.meet_hashes(wanted, &mut places),
            }
            places.extend(self.default.filter(|_| !self.hold_all(wanted)));
        }
        places
    }

    fn meet_ranges(&self, wanted: &[Values], places: &mut BTreeSet<usize>) {
        if wanted.iter().any(|values| matches!(values, Values::Null)) {
            return;
        }
        let (low, high, key) = (end_of(wanted, true), end_of(wanted, false), &self.key);
        let first = self.ranges.partition_point(|(_, to, _)| compare_edges(&low, to, key).is_ge());
        let met = self.ranges[first..]
            .iter()
            .take_while(|(from, ..)| compare_edges(from, &high, key).is_lt());
        places.extend(met.map(|(.., place)| *place));
    }

    fn meet_values(&self, wanted: &Values, places: &mut BTreeSet<usize>) {
        let ty = first_type(&self.key);
        let first = self.values.partition_point(|(value, _)| match wanted {
            Values::Between(Included(low), _) => compare::cmp_as(ty, value, low).is_lt(),
            Values::Between(Excluded(low), _) => compare::cmp_as(ty, value, low).is_le(),
            _ => false,
        });
        let met = self.values[first..].iter().take_while(|(value, _)| wanted.contains(value, ty));
        places
            .extend(met.map(|(_, place)| *place).chain(self.of_null.filter(|_| wanted.has_null())));
    }

    fn meet_hashes(&self, wanted: &[Values], places: &mut BTreeSet<usize>) {
        let key = wanted
            .iter()
            .zip(&self.key.parts)
            .map(|(values, part)| values.single(part.compared_as().oid));
        match key.collect::<Option<Vec<_>>>().and_then(|key| self.find_hash(&key).ok()) {
            Some(place) => places.extend(place),
            None if places.len() == self.hashed.len() => {}
            None => places.extend(self.hashed.iter().map(|(.., place)| *place)),
        }
    }

    /// True if no key whose parts are among these values is left to the default partition.
    fn hold_all(&self, wanted: &[Values]) -> bool {
        let key = &self.key;
        if matches!(key.strategy, PartitionStrategy::List) {
            let value = wanted[0].single(first_type(key));
            return value.is_some_and(|value| self.find_value(&[value]).is_some());
        }
        if wanted.iter().any(Values::has_null) {
            return false;
        }

        // Ranges have to follow each other without a gap.
        let (low, high) = (end_of(wanted, true), end_of(wanted, false));
        let first = self.ranges.partition_point(|(_, to, _)| compare_edges(to, &low, key).is_le());
        let mut reached = &low;
        for (from, to, _) in &self.ranges[first..] {
            if compare_edges(from, reached, key).is_gt() {
                return false;
            }
            if compare_edges(to, &high, key).is_ge() {
                return true;
            }
            reached = to;
        }
        false
    }
}

/// The start or the end of a range that has all keys whose parts are among these values.
fn end_of(wanted: &[Values], is_low: bool) -> Vec<Edge> {
    let (mut edges, mut is_after) = (Vec::with_capacity(wanted.len() + 1), !is_low);
    for values in wanted {
        let Values::Between(low, high) = values else { break };
        let bound = if is_low { low } else { high };
        let (Included(value) | Excluded(value)) = bound else { break };
        edges.push(Edge::Value(value.clone()));
        if matches!(bound, Excluded(_)) {
            is_after = is_low;
            break;
        }
    }

    if is_after {
        edges.push(Edge::Max);
    } else if edges.len() < wanted.len() {
        edges.push(Edge::Min);
    }
    edges
}

#[cfg(test)]
mod tests {
    use super::*;
    use schema::{BoundKind, BoundValue, PartitionBound};
    use types::SqlType;

    fn key(strategy: PartitionStrategy, parts: usize) -> PartitionKey {
        let part = PartitionKeyPart {
            collation: 0,
            order: Default::default(),
            pattern_class: 0,
            column: 1,
            expression: None,
            ty: SqlType::INT4,
            hash: 0,
            unknown: Default::default(),
        };
        PartitionKey { strategy, parts: vec![part; parts], ..PartitionKey::default() }
    }

    fn value(text: &str) -> BoundValue {
        let kind = match text {
            "min" => BoundKind::MinValue,
            "max" => BoundKind::MaxValue,
            "null" => BoundKind::Null,
            _ => BoundKind::Value,
        };
        BoundValue { kind, text: text.to_owned(), encoded: None }
    }

    fn range(from: &[&str], to: &[&str]) -> PartitionBound {
        let values = |texts: &[&str]| texts.iter().map(|text| value(text)).collect();
        PartitionBound { from: values(from), to: values(to), ..PartitionBound::default() }
    }

    fn partitions(key: PartitionKey, bounds: Vec<PartitionBound>) -> Partitions {
        let child = |bound| Arc::new(Table { bound: Some(bound), ..Table::default() });
        let children: Vec<_> = bounds.into_iter().map(child).collect();
        let table = Table { partition_key: Some(key), ..Table::default() };
        Partitions::of(&table, &children).unwrap().unwrap()
    }

    #[test]
    fn ranges_include_their_begin_and_not_their_end() {
        let bounds = vec![range(&["10"], &["20"]), range(&["min"], &["10"])];
        let partitions = partitions(key(PartitionStrategy::Range, 1), bounds);
        let find = |n| partitions.find(&[Datum::Int4(n)]).unwrap();
        assert_eq!([find(9), find(10), find(19), find(20)], [Some(1), Some(0), Some(0), None]);
        assert_eq!(partitions.find(&[Datum::Null]).unwrap(), None);
    }

    #[test]
    fn later_columns_decide_where_earlier_ones_are_equal() {
        let bounds = vec![range(&["1", "5"], &["3", "7"]), range(&["3", "7"], &["max", "max"])];
        let partitions = partitions(key(PartitionStrategy::Range, 2), bounds);
        let find = |a, b| partitions.find(&[Datum::Int4(a), Datum::Int4(b)]).unwrap();
        assert_eq!(
            [find(1, 4), find(2, 0), find(3, 6), find(3, 7)],
            [None, Some(0), Some(0), Some(1)]
        );
    }

    #[test]
    fn limits_tell_what_a_partition_cannot_hold() {
        let key = key(PartitionStrategy::Range, 1);
        let limits = Limits::new(&range(&["10"], &["20"]), &key, None).unwrap();
        let holds = |low: std::ops::Bound<i32>, high: std::ops::Bound<i32>| {
            limits.may_hold(&[Values::Between(low.map(Datum::Int4), high.map(Datum::Int4))])
        };
        assert!(holds(Included(0), Included(10)) && !holds(Included(0), Excluded(10)));
        assert!(holds(Excluded(18), Included(30)) && !holds(Included(20), Included(30)));
        assert!(limits.may_hold(&[Values::Any]) && !limits.may_hold(&[Values::Null]));
    }
}
