//! The smallest and the largest value of a column.

use super::Vector;
use std::cmp::Ordering;
use std::ops::Range;
use types::compare::cmp_float;

/// The place of the largest or the smallest value among some rows, NULLs left out, if the vector's form
/// is typed: `None` is for all others.
pub fn extreme(column: &Vector, rows: Range<usize>, largest: bool) -> Option<Option<usize>> {
    let wanted = if largest { Ordering::Greater } else { Ordering::Less };
    let rows = rows.filter(|at| !column.is_null(*at));
    Some(match column {
        Vector::Int4(v) | Vector::Date(v) => {
            best(rows, wanted, |a, b| v.values[a].cmp(&v.values[b]))
        }
        Vector::Int8(v) | Vector::Timestamp(v) | Vector::Timestamptz(v) => {
            best(rows, wanted, |a, b| v.values[a].cmp(&v.values[b]))
        }
        Vector::Float8(v) => best(rows, wanted, |a, b| cmp_float(v.values[a], v.values[b])),
        // All numbers of such a vector have one scale, so their coefficients compare alike.
        Vector::Decimal(v) => {
            best(rows, wanted, |a, b| v.values.values[a].cmp(&v.values.values[b]))
        }
        Vector::Text(v) => best(rows, wanted, |a, b| v.get(a).cmp(&v.get(b))),
        // The caller compares these values one by one.
        Vector::Bool(_) | Vector::Any(_) | Vector::Const(..) => return None,
    })
}

/// The last of the rows that none is better than.
fn best(
    rows: impl Iterator<Item = usize>,
    wanted: Ordering,
    cmp: impl Fn(usize, usize) -> Ordering,
) -> Option<usize> {
    rows.reduce(|best, at| match cmp(at, best) {
        Ordering::Equal => at,
        order if order == wanted => at,
        _ => best,
    })
}
