//! The share of rows by what is asked of single columns.

use super::Variable;
use super::elements::{LISTED_MAX, USUAL_ELEMENTS};
use crate::plan::expr::{Expr, ExprKind};
use crate::plan::rel::Get;
use crate::plan::{Restriction, Test};
use std::collections::BTreeMap;
use types::Datum;

/// The share of rows for conditions that restrict columns. `unknown_bound` is the one for a bound
/// whose value is not known.
pub fn share_of_restrictions<'r>(
    get: &Get,
    restrictions: impl Iterator<Item = &'r Restriction>,
    unknown_bound: f64,
) -> f64 {
    let mut share = 1.0;
    // The shares above the lower bound of each column and below the upper one.
    let mut ranges: BTreeMap<usize, (f64, f64)> = BTreeMap::new();

    for restriction in restrictions {
        let variable = Variable::at(get, restriction.position);
        let mut bound = |symbol: &str, value: &Expr| {
            let range = ranges.entry(restriction.position).or_insert((1.0, 1.0));
            match value.as_const().filter(|_| variable.known.is_some()) {
                Some(value) => {
                    let part = variable.compared(symbol, Some(value)).unwrap_or(unknown_bound);
                    let side = if symbol == ">=" { &mut range.0 } else { &mut range.1 };
                    *side = side.min(part);
                }
                None => share *= unknown_bound,
            }
        };
        match &restriction.test {
            Test::Low(value, _) => bound(">=", value),
            Test::High(value, _) => bound("<=", value),
            Test::Equal(values) => {
                let shares =
                    values.iter().take(LISTED_MAX).map(|v| variable.equal_to(v.as_const()));
                share *= shares.sum::<f64>().min(1.0);
            }
            Test::EqualAny(array) => {
                share *= share_of_any(&variable, array);
            }
        }
    }

    // Never nothing: the values may have changed since they were counted.
    share * ranges.values().map(|(low, high)| (low + high - 1.0).max(0.001)).product::<f64>()
}

/// The share of rows whose value is among the elements of an array.
fn share_of_any(variable: &Variable<'_>, array: &Expr) -> f64 {
    let equal = match &array.kind {
        ExprKind::Const(Datum::Array(array)) => {
            let values = array.values.iter().take(LISTED_MAX);
            values.map(|value| variable.equal_to(Some(value))).sum::<f64>()
        }
        // The array is not known yet, so it counts as one of the usual length.
        _ => variable.equal_to(None) * f64::from(USUAL_ELEMENTS),
    };
    equal.min(1.0)
}
