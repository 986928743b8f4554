//! Which conditions no row of a partition satisfies.

use super::bound::holds_hash;
use super::{Bound, Edge};
use catalog::{PartitionBound, PartitionKey};
use functions::{KeyHash, partition_hash};
use std::cmp::Ordering;
use types::{Datum, SqlResult, SqlType, compare};

/// What a column of a partition can hold at all. The planner leaves out partitions that a condition
/// cannot meet.
#[derive(Clone, Debug)]
pub struct Limits {
    ty: SqlType,
    allowed: Allowed,
}

impl Limits {
    /// What the first column of the key can hold in a partition; `None` when that says nothing.
    pub fn new(bound: &PartitionBound, key: &PartitionKey) -> SqlResult<Option<Limits>> {
        let Some(first) = key.parts.first().filter(|part| part.hash == 0) else { return Ok(None) };
        let allowed = match Bound::new(bound, key)? {
            // The default partition may hold any value that the others leave.
            Bound::Default => return Ok(None),
            Bound::List { has_null: true, .. } => return Ok(None),
            Bound::List { values, has_null: false } => Allowed::Values(values),
            Bound::Range { from, to } => {
                let first_value = |edges: Vec<Edge>| edges.into_iter().next()?.into_value();
                // (1, 5) to (3, 7) holds rows whose first column is 3.
                let is_included = key.parts.len() > 1;
                let high = first_value(to).map(|high| (high, is_included));
                Allowed::Range(first_value(from), high)
            }
            Bound::Hash { modulus, remainder } if key.parts.len() == 1 => {
                Allowed::Hash(modulus, remainder)
            }
            // The hash is that of all key columns, so the first one alone decides nothing.
            Bound::Hash { .. } => return Ok(None),
        };
        Ok(Some(Limits { ty: first.ty, allowed }))
    }

    /// False when no value that the column can hold satisfies `column operator value`.
    pub fn allows(&self, operator: &str, value: &Datum) -> bool {
        let order = |a: &Datum| compare::cmp_as(self.ty.oid, a, value);
        let satisfies = |order: Ordering| match operator {
            "=" => order.is_eq(),
            "<" => order.is_lt(),
            "<=" => order.is_le(),
            ">" => order.is_gt(),
            ">=" => order.is_ge(),
            _ => true,
        };
        match (&self.allowed, operator) {
            // No comparison with NULL is true.
            (_, "=" | "<" | "<=" | ">" | ">=") if matches!(value, Datum::Null) => false,
            (Allowed::Values(values), _) => values.iter().any(|known| satisfies(order(known))),
            (Allowed::Range(low, high), _) => {
                let reaches_low = low.as_ref().is_none_or(|low| match operator {
                    "=" | "<=" => order(low).is_le(),
                    "<" => order(low).is_lt(),
                    _ => true,
                });
                let reaches_high = high.as_ref().is_none_or(|(high, is_included)| match operator {
                    "=" | ">=" if *is_included => order(high).is_ge(),
                    "=" | ">=" | ">" => order(high).is_gt(),
                    _ => true,
                });
                reaches_low && reaches_high
            }
            (Allowed::Hash(modulus, remainder), "=") => {
                let hash = partition_hash([KeyHash::Of(value.clone(), self.ty)]);
                hash.map_or(true, |hash| holds_hash(*modulus, *remainder, hash))
            }
            // Hashes do not follow the order of the values, so `<` excludes no partition.
            (Allowed::Hash(..), _) => true,
        }
    }

    /// The type of the values that it speaks of.
    pub fn ty(&self) -> SqlType {
        self.ty
    }
}

#[derive(Clone, Debug)]
enum Allowed {
    Values(Vec<Datum>),
    /// From a value on, up to another one; the second says whether the upper one is included.
    Range(Option<Datum>, Option<(Datum, bool)>),
    Hash(u32, u32),
}
