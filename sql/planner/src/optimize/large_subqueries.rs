//! Each partition gets its own copy of a condition, with the subqueries in it. One that has many partitions itself becomes
//! a WITH query first, or planning would cost the square of their number:
//!
//! ```text
//! SELECT * FROM events WHERE day = (SELECT max(day) FROM events)
//! ```

use crate::physical::read_ctes;
use plan::expr::{Subquery, SubqueryKind};
use plan::logical::{Cte, LogicalPlan};
use plan::volatility::is_pure;
use plan::walk::deep;

/// A smaller subquery is copied.
const TABLES_MIN: usize = 16;

/// Far from the numbers of the binder, and from those of shared writes.
const FIRST_CTE: usize = usize::MAX / 2;

/// Precedes the move of conditions into the branches of set operations.
pub(super) fn extract(mut rel: LogicalPlan) -> LogicalPlan {
    let mut ctes = Vec::new();
    if !rel.writes() {
        search(&mut rel, &mut ctes);
    }
    if ctes.is_empty() { rel } else { LogicalPlan::With { ctes, body: Box::new(rel) } }
}

fn search(rel: &mut LogicalPlan, ctes: &mut Vec<Cte>) {
    rel.own_exprs_mut(&mut |expr| {
        expr.subqueries_mut(&mut |sub| {
            let is_moved = is_large_constant(sub);
            deep(|| search(&mut sub.rel, ctes));
            if is_moved {
                move_out(&mut sub.rel, ctes);
            }
        });
    });
    deep(|| rel.inputs_mut(&mut |input| search(input, ctes)));
}

fn is_large_constant(sub: &Subquery) -> bool {
    let mut tables = 0;
    sub.rel.visit(&mut |rel| tables += usize::from(matches!(rel, LogicalPlan::Get(_))));
    tables >= TABLES_MIN
        && matches!(sub.kind, SubqueryKind::Scalar | SubqueryKind::Array)
        && sub.rel.free_columns().is_empty()
        && read_ctes(&sub.rel).is_empty()
        && is_pure(&sub.rel)
}

fn move_out(rel: &mut LogicalPlan, ctes: &mut Vec<Cte>) {
    let (cte, name) = (FIRST_CTE + ctes.len(), format!("subquery_{}", ctes.len() + 1));
    let columns = rel.columns();
    let reference = LogicalPlan::CteRef {
        cte,
        name: name.clone(),
        columns: columns.iter().copied().zip(0..).collect(),
        rows: None,
        group: None,
    };
    let rel = std::mem::replace(rel, reference);
    ctes.push(Cte { cte, name, rel, columns, is_materialized: true });
}
