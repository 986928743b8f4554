//! Partitions of a table: which one holds a row, and which ones cannot hold what a query asks for.
//!
//! ```text
//! PARTITION BY RANGE (a):   p1 [MINVALUE, 10)   p2 [10, 20)   p3 DEFAULT      a = 12 -> p2, a = 99 -> p3
//! ```

mod bound;
mod limits;

use bound::{compare_edges, first_type, holds_hash};
use catalog::{PartitionKey, PartitionKeyPart, PartitionStrategy, Table};
use functions::{KeyHash, partition_hash};
use std::cmp::Ordering;
use std::collections::BTreeSet;
use std::sync::Arc;
use types::{Datum, SqlResult, compare};

pub use bound::{Bound, Edge};
pub use limits::Limits;

/// The bounds of all partitions of a table. Partitions are known by their places in `Table::children`.
#[derive(Debug)]
pub struct Partitions {
    key: PartitionKey,
    /// By their lower ends; they do not overlap.
    ranges: Vec<(Vec<Edge>, Vec<Edge>, usize)>,
    /// By value.
    values: Vec<(Datum, usize)>,
    of_null: Option<usize>,
    hashed: Vec<(u32, u32, usize)>,
    default: Option<usize>,
}

impl Partitions {
    /// The partitions of a table; `None` when it is not partitioned.
    pub fn of(table: &Table, children: &[Arc<Table>]) -> SqlResult<Option<Partitions>> {
        let Some(key) = table.partition_key.clone() else { return Ok(None) };
        let mut out = Partitions {
            key,
            ranges: Vec::new(),
            values: Vec::new(),
            of_null: None,
            hashed: Vec::new(),
            default: None,
        };
        for (place, child) in children.iter().enumerate() {
            let Some(bound) = &child.bound else { continue };
            match Bound::new(bound, &out.key)? {
                Bound::Default => out.default = Some(place),
                Bound::Range { from, to } => out.ranges.push((from, to, place)),
                Bound::List { values, has_null } => {
                    out.values.extend(values.into_iter().map(|value| (value, place)));
                    out.of_null = out.of_null.or(has_null.then_some(place));
                }
                Bound::Hash { modulus, remainder } => out.hashed.push((modulus, remainder, place)),
            }
        }

        // Both lists are searched by halves.
        let key = &out.key;
        out.ranges.sort_by(|(a, _, _), (b, _, _)| compare_edges(a, b, key));
        let ty = first_type(key);
        out.values.sort_by(|(a, _), (b, _)| compare::cmp_as(ty, a, b));
        Ok(Some(out))
    }

    /// The places of all partitions in the order of what they hold, the default one last.
    pub fn in_order(&self) -> Vec<usize> {
        let mut hashed = self.hashed.clone();
        hashed.sort_unstable();
        let places = self.ranges.iter().map(|(_, _, place)| *place);
        let places = places.chain(self.values.iter().map(|(_, place)| *place));
        let places = places.chain(self.of_null).chain(hashed.iter().map(|(_, _, place)| *place));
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
        let key: Vec<Edge> = key.iter().cloned().map(Edge::Value).collect();
        let begins_before = |(from, _, _): &(Vec<Edge>, Vec<Edge>, usize)| {
            compare_edges(from, &key, &self.key) != Ordering::Greater
        };
        let behind = self.ranges.partition_point(begins_before);
        let (_, to, place) = self.ranges.get(behind.checked_sub(1)?)?;
        (compare_edges(&key, to, &self.key) == Ordering::Less).then_some(*place)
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
        let mut hashed = self.hashed.iter();
        let found = hashed.find(|(modulus, remainder, _)| holds_hash(*modulus, *remainder, hash));
        Ok(found.map(|(_, _, place)| *place))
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

#[cfg(test)]
mod tests {
    use super::*;
    use catalog::{BoundKind, BoundValue, PartitionBound};
    use types::SqlType;

    fn key(strategy: PartitionStrategy, parts: usize) -> PartitionKey {
        let part = PartitionKeyPart {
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
        BoundValue { kind, text: text.to_owned() }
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
        let limits = Limits::new(&range(&["10"], &["20"]), &key).unwrap().unwrap();
        let allows = |operator: &str, n| limits.allows(operator, &Datum::Int4(n));
        assert!(allows("=", 10) && !allows("=", 20) && !allows("=", 9));
        assert!(allows("<", 11) && !allows("<", 10) && allows("<=", 10));
        assert!(allows(">", 19 - 1) && !allows(">=", 20) && allows("<>", 5));
    }
}
