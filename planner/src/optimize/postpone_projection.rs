//! What a sorted query computes late: volatile expressions, so that `nextval` counts in the order of
//! the result, and with a LIMIT everything that has to be waited for, so that only the rows that are
//! wanted wait.
//!
//! ```text
//! Sort (day)                                   Project (nextval('s'), day)
//!   Project (nextval('s'), day)                  Sort (day)
//! ```
//!
//! It does not hold for an expression that is sorted by.

use plan::expr::parts::read_by;
use plan::expr::{ColId, Expr};
use plan::logical::{LogicalPlan, SortKey};
use plan::walk::deep;

/// Moves such expressions above sorts throughout a plan.
pub(super) fn postpone(rel: LogicalPlan) -> LogicalPlan {
    deep(|| {
        let mut rel = match rel {
            LogicalPlan::Limit { input, limit, offset, ties } => match *input {
                // Above the limit, only the wanted rows are computed.
                LogicalPlan::Sort { input, keys } => {
                    let (sorted, outputs) = sort(*input, keys, true);
                    let input = Box::new(sorted);
                    shown(LogicalPlan::Limit { input, limit, offset, ties }, outputs)
                }
                other => LogicalPlan::Limit { input: Box::new(other), limit, offset, ties },
            },
            // Volatile expressions are computed in the order of the result.
            LogicalPlan::Sort { input, keys } => {
                let (sorted, outputs) = sort(*input, keys, false);
                shown(sorted, outputs)
            }
            other => other,
        };

        rel.inputs_mut(&mut |input| *input = postpone(input.take()));
        rel
    })
}

/// The outputs of a projection.
type Outputs = Vec<(ColId, Expr)>;

/// A sort, and the projection that has to follow where some expressions are late.
fn sort(
    input: LogicalPlan,
    keys: Vec<SortKey>,
    is_limited: bool,
) -> (LogicalPlan, Option<Outputs>) {
    let LogicalPlan::Project { input, exprs } = input else {
        return (LogicalPlan::Sort { input: Box::new(input), keys }, None);
    };

    // What the rows are sorted by is needed before the sort.
    let used = read_by(keys.iter().map(|key| &key.expr));
    let is_late = |(column, expr): &(ColId, Expr)| {
        !used.contains(column) && (expr.has_volatile() || (is_limited && expr.waits()))
    };
    if !exprs.iter().any(is_late) {
        return (
            LogicalPlan::Sort { input: Box::new(LogicalPlan::Project { input, exprs }), keys },
            None,
        );
    }

    let mut early = Vec::new();
    let mut outputs = Vec::with_capacity(exprs.len());
    for output in exprs {
        if is_late(&output) {
            outputs.push(output);
        } else {
            let (column, expr) = output;
            outputs.push((column, Expr::column(column, expr.ty)));
            early.push((column, expr));
        }
    }

    // The expressions above the sort read columns of the input, so these stay in sight.
    let input = Box::new(LogicalPlan::Extend { input, exprs: early });
    (LogicalPlan::Sort { input, keys }, Some(outputs))
}

fn shown(rel: LogicalPlan, outputs: Option<Outputs>) -> LogicalPlan {
    match outputs {
        Some(exprs) => LogicalPlan::Project { input: Box::new(rel), exprs },
        None => rel,
    }
}
