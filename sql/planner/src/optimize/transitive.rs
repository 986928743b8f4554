//! Comparisons with values cross the equalities of joins, so that they prune partitions on both sides:
//!
//! ```text
//! a JOIN b ON a.day = b.day WHERE a.day = $1        also b.day = $1
//! ```

use super::filters::push;
use plan::bounds::key_compatible;
use plan::expr::equal::same_expr;
use plan::expr::{ColId, Expr, ExprKind, turned};
use plan::logical::{JoinKind, LogicalPlan};
use plan::walk::{deep, each_rel};
use types::collation::Rules;

/// A round takes a condition up through all joins, but down through only one.
const ROUNDS_MAX: usize = 8;

/// Adds the conditions that follow, to a plan whose own have moved down. It cannot run then: operators keep their operand types.
pub(crate) fn derive_conditions(rel: &mut LogicalPlan) {
    for _ in 0..ROUNDS_MAX {
        let mut has_changed = false;
        each_rel(rel, &mut |rel| {
            let LogicalPlan::Join { kind, left, right, on, .. } = rel else { return };
            let equalities = on.and_parts().iter().filter_map(Expr::as_equality);

            // Only a side whose rows without a partner are dropped can lose them earlier.
            for (a, b) in equalities.flat_map(|(a, b)| [(a, b), (b, a)]) {
                has_changed |= kind.starts_from_left_rows() && transfer((left, a), (right, b));
                has_changed |= matches!(kind, JoinKind::Inner | JoinKind::Semi)
                    && transfer((right, b), (left, a));
            }
        });
        if !has_changed {
            return;
        }
    }
}

/// Restricts a column of one side as the equal column of the other is restricted. False if that is nothing new.
fn transfer(
    (source, from): (&LogicalPlan, &Expr),
    (target, to): (&mut LogicalPlan, &Expr),
) -> bool {
    let (Some(known), Some(wanted)) = (from.uncast().as_column(), to.uncast().as_column()) else {
        return false;
    };
    if !key_compatible(from.ty.oid, to.ty.oid)
        || Rules::of(from.ty.oid).is_some()
        || !source.columns().contains(&known)
        || !target.columns().contains(&wanted)
    {
        return false;
    }

    let (mut derived, mut present) = (Vec::new(), Vec::new());
    comparisons(source, known, to, &mut derived);
    comparisons(target, wanted, to, &mut present);
    derived.retain(|new| !present.iter().any(|old| same_expr(old, new)));
    !derived.is_empty() && {
        *target = push(target.take(), derived);
        true
    }
}

/// The comparisons that all values of a column pass, except NULL, with `operand` in its place.
fn comparisons(rel: &LogicalPlan, column: ColId, operand: &Expr, out: &mut Vec<Expr>) {
    deep(|| match rel {
        LogicalPlan::Filter { input, predicate } if input.columns().contains(&column) => {
            out.extend(
                predicate.and_parts().iter().filter_map(|part| with_operand(part, column, operand)),
            );
            comparisons(input, column, operand, out);
        }
        LogicalPlan::Project { input, exprs } | LogicalPlan::Extend { input, exprs } => {
            let made = exprs.iter().find(|(id, _)| *id == column);
            if let Some(below) = made.map_or(Some(column), |(_, expr)| expr.as_column()) {
                comparisons(input, below, operand, out);
            }
        }

        LogicalPlan::Join { .. }
        | LogicalPlan::Sort { .. }
        | LogicalPlan::Limit { .. }
        | LogicalPlan::Distinct { .. }
        | LogicalPlan::Window { .. }
        | LogicalPlan::Lock { .. } => {
            rel.inputs(&mut |input| comparisons(input, column, operand, out))
        }
        _ => {}
    });
}

fn with_operand(condition: &Expr, column: ColId, operand: &Expr) -> Option<Expr> {
    turned(match &condition.kind {
        ExprKind::InList { eq: op, .. } | ExprKind::AnyAll { op, .. } => op.symbol,
        _ => condition.as_binary()?.0.symbol,
    })?;

    let (mut derived, mut replaced, mut has_values) = (condition.clone(), 0, true);
    derived.children_mut(&mut |part| {
        if part.uncast().as_column() == Some(column) && key_compatible(part.ty.oid, operand.ty.oid)
        {
            (*part, replaced) = (operand.clone(), replaced + 1);
        } else {
            has_values &= part.columns().is_empty() && !part.waits() && !part.has_volatile();
        }
    });
    (replaced == 1 && has_values).then_some(derived)
}
