//! Where in the statement the value of a bound is that does not go together with others.

use catalog::{BoundValue, PartitionBound, PartitionKey};
use plan::partition::Bound;
use sqlparser::ast::{Expr, ForValues, PartitionBoundValue};
use types::SqlResult;

/// The value that lies in another partition.
pub(super) fn overlapping<'v>(
    values: &'v ForValues,
    (bound, other): (&PartitionBound, &PartitionBound),
    key: &PartitionKey,
) -> SqlResult<Option<&'v Expr>> {
    Ok(match values {
        // Values that are written twice are kept once, and have other places then.
        ForValues::In(list) if list.len() == bound.values.len() => {
            let mut both = list.iter().zip(&bound.values);
            both.find(|(_, value)| other.values.contains(value)).map(|(written, _)| written)
        }
        ForValues::From { from, to } => {
            // Nothing lies between the beginning of the new range and that of the other one when the new one begins
            // within the other.
            let (begin, end) = (bound.from.clone(), other.from.clone());
            let before = PartitionBound { from: begin, to: end, ..PartitionBound::default() };
            match Bound::new(&before, key)?.is_empty(key) {
                true => different(from, &bound.from, &other.from),
                false => different(to, &bound.to, &other.from),
            }
        }
        _ => None,
    })
}

/// The first value in which two edges differ; the first of all if they are the same.
pub(super) fn different<'v>(
    written: &'v [PartitionBoundValue],
    edge: &[BoundValue],
    other: &[BoundValue],
) -> Option<&'v Expr> {
    let at = edge.iter().zip(other).position(|(one, other)| one != other);
    match written.get(at.unwrap_or(0))? {
        PartitionBoundValue::Expr(value) => Some(value),
        _ => None,
    }
}
