//! How many rows joins have.

use super::distinct::distinct_values;
use super::estimate::selectivity;
use super::ors::restriction;
use crate::plan::expr::{ColId, Expr};
use crate::plan::rel::Rel;
use std::collections::BTreeSet;

/// An input of a join, and how many rows it has.
pub(super) type Side<'a> = (&'a Rel, f64);

/// The fraction of all pairs of rows that a join's condition lets pass.
///
/// Of several equalities only the most selective one counts: mostly they are the columns of one key.
pub(super) fn share_of_pairs(left: Side<'_>, right: Side<'_>, on: &Expr) -> f64 {
    let (mut equal, mut others) = (1.0f64, 1.0f64);
    for part in on.and_parts() {
        match share_of_equal(left, right, part) {
            Some(share) => equal = equal.min(share),
            None => others *= share_of_other(part, &[left.0.column_set(), right.0.column_set()]),
        }
    }
    equal * others
}

/// The same for a condition that is no equality, over inputs with these columns. What it says of the rows of
/// one input alone has become a condition on that input, so all pairs satisfy that much.
///
/// `(a.n = 'x' AND b.n = 'y') OR (a.n = 'y' AND b.n = 'x')`: half of the pairs whose `n` are x and y.
pub(super) fn share_of_other(part: &Expr, inputs: &[BTreeSet<ColId>]) -> f64 {
    let known = inputs.iter().filter_map(|own| restriction(part, &|arm| arm.reads_only(own)));
    let known: f64 = known.map(|restriction| selectivity(&restriction)).product();
    (selectivity(part) / known.max(f64::MIN_POSITIVE)).min(1.0)
}

/// The same for `left value = right value`; `None` for other conditions. Each value of the side with
/// fewer different ones is expected to be on the other side, too.
pub(super) fn share_of_equal(left: Side<'_>, right: Side<'_>, part: &Expr) -> Option<f64> {
    let (a, b) = part.as_equality()?;
    if a.columns().is_empty() || b.columns().is_empty() {
        return None;
    }

    // Each operand may belong to either input.
    let values = |e: &Expr| distinct_values(left.0, e).or_else(|| distinct_values(right.0, e));
    let different = match (values(a), values(b)) {
        (Some(a), Some(b)) => a.max(b),
        (Some(known), None) | (None, Some(known)) => known,
        (None, None) => left.1.min(right.1),
    };
    Some(1.0 / different.max(1.0))
}
