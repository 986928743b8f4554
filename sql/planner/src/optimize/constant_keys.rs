//! Constants that folding has left in sort keys and conditions, where they would hide an index.
//!
//! ```text
//! ORDER BY 'x'::text, at LIMIT 5        ORDER BY at LIMIT 5
//! WHERE NULL OR a = 5                   WHERE a = 5
//! ```

use plan::expr::{ColId, Expr, ExprKind};
use plan::logical::{JoinKind, LogicalPlan};
use plan::walk::{deep, each_rel};

pub(super) fn remove(rel: &mut LogicalPlan) {
    // WITH TIES and DISTINCT ON count the keys of their sorts.
    remove_sort_keys(rel);
    each_rel(rel, &mut |rel| match rel {
        LogicalPlan::Limit { input, ties: 0, .. } => remove_sort_keys(input),
        LogicalPlan::Filter { predicate, .. } | LogicalPlan::Join { on: predicate, .. } => {
            remove_null_arms(predicate)
        }
        _ => {}
    });
}

fn remove_sort_keys(rel: &mut LogicalPlan) {
    if let LogicalPlan::Project { input, .. } | LogicalPlan::Lock { input, .. } = rel {
        return deep(|| remove_sort_keys(input));
    }
    let LogicalPlan::Sort { input, keys } = rel else { return };
    keys.retain(|key| !is_constant(input, &key.expr));
    if keys.is_empty() {
        *rel = input.take();
    }
}

fn is_constant(rel: &LogicalPlan, expr: &Expr) -> bool {
    match expr.kind {
        ExprKind::Const(_) | ExprKind::Param(_) => true,
        ExprKind::Column(id, _) => is_constant_column(rel, id),
        _ => false,
    }
}

fn is_constant_column(rel: &LogicalPlan, column: ColId) -> bool {
    deep(|| match rel {
        LogicalPlan::Project { input, exprs } | LogicalPlan::Extend { input, exprs } => {
            match exprs.iter().find(|(id, _)| *id == column) {
                Some((_, expr)) => is_constant(input, expr),
                None => is_constant_column(input, column),
            }
        }
        LogicalPlan::Filter { input, .. } => is_constant_column(input, column),

        // An outer join adds NULLs.
        LogicalPlan::Join { kind, left, right, .. } => {
            kind.starts_from_left_rows() && is_constant_column(left, column)
                || *kind == JoinKind::Inner && is_constant_column(right, column)
        }
        _ => false,
    })
}

/// For a condition of which only TRUE counts.
fn remove_null_arms(condition: &mut Expr) {
    deep(|| match &mut condition.kind {
        ExprKind::And(parts) => {
            parts.iter_mut().for_each(remove_null_arms);
            *condition = Expr::and(std::mem::take(parts));
        }
        ExprKind::Or(arms) => {
            arms.retain(|arm| !arm.and_parts().iter().any(Expr::is_null_const));
            if arms.len() < 2 {
                *condition = arms.pop().unwrap_or(Expr::bool(false));
            }
        }
        _ => {}
    });
}
