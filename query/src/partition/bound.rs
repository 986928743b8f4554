//! What a partition holds, as the catalog says.

use catalog::{BoundKind, BoundValue, PartitionBound, PartitionKey, PartitionStrategy};
use std::cmp::Ordering;
use types::{Datum, Oid, Settings, SqlResult, SqlType, compare};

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

        // The catalog keeps values as texts that mean the same under any settings.
        let value = |value: &BoundValue, ty: SqlType| {
            types::text::parse(ty, &value.text, &Settings::default())
        };
        let edges = |values: &[BoundValue]| -> SqlResult<Vec<Edge>> {
            let edge = |(edge, part): (&BoundValue, &catalog::PartitionKeyPart)| match edge.kind {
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

impl Edge {
    /// The value, unless it is MINVALUE or MAXVALUE.
    pub(super) fn into_value(self) -> Option<Datum> {
        match self {
            Edge::Value(value) => Some(value),
            Edge::Min | Edge::Max => None,
        }
    }
}

/// The type of the first part of a key: the values of LIST partitions have it.
pub(super) fn first_type(key: &PartitionKey) -> Oid {
    key.parts.first().map_or(0, |part| part.ty.oid)
}

/// Whether a HASH partition holds rows with this hash.
pub(super) fn holds_hash(modulus: u32, remainder: u32, hash: u64) -> bool {
    hash % u64::from(modulus).max(1) == u64::from(remainder)
}

pub(super) fn compare_edges(a: &[Edge], b: &[Edge], key: &PartitionKey) -> Ordering {
    for ((a, b), part) in a.iter().zip(b).zip(&key.parts) {
        let order = match (a, b) {
            // What follows MINVALUE or MAXVALUE does not matter.
            (Edge::Min, Edge::Min) | (Edge::Max, Edge::Max) => return Ordering::Equal,
            (Edge::Min, _) | (_, Edge::Max) => Ordering::Less,
            (Edge::Max, _) | (_, Edge::Min) => Ordering::Greater,
            (Edge::Value(a), Edge::Value(b)) => compare::cmp_as(part.ty.oid, a, b),
        };
        if order != Ordering::Equal {
            return order;
        }
    }
    Ordering::Equal
}
