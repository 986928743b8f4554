//! Columns that nothing reads are taken out. What they are made of may be all that ties a subquery to the rows
//! around it:
//!
//! ```text
//! EXISTS (SELECT o.a FROM x)                           EXISTS (SELECT FROM x)
//! (SELECT max(s.b) FROM (SELECT o.a, x.b FROM x) s)    (SELECT max(s.b) FROM (SELECT x.b FROM x) s)
//! ```
//!
//! It does not hold for columns that are compared, as those of DISTINCT and UNION, nor for volatile ones.
//!
//! So is an outer join that finds one row at most, of which nothing is read:
//!
//! ```text
//! SELECT o.id FROM o LEFT JOIN c ON c.id = o.c         SELECT o.id FROM o
//! ```

use super::unnest::without_output;
use crate::physical::column_of;
use plan::expr::{ColId, Expr, SubqueryKind};
use plan::logical::{Get, JoinKind, LogicalPlan};
use plan::volatility::is_pure;
use plan::walk::deep;
use schema::descriptor::IndexColumn;
use std::collections::BTreeSet;

/// Takes them out of a query, all columns of which are read.
pub(super) fn prune(rel: &mut LogicalPlan) {
    let read = rel.column_set();
    take_out_of(rel, &read);
}

fn take_out_of(rel: &mut LogicalPlan, read: &BTreeSet<ColId>) {
    deep(|| {
        while let LogicalPlan::Join { kind: JoinKind::Left, left, right, on, .. } = rel
            && !right.columns().iter().any(|column| read.contains(column))
            && finds_one(right, on)
        {
            *rel = left.take();
        }

        let is_kept = |(column, expr): &(ColId, Expr)| read.contains(column) || expr.has_volatile();
        match rel {
            LogicalPlan::Project { exprs, .. } | LogicalPlan::Extend { exprs, .. } => {
                exprs.retain(is_kept)
            }
            _ => {}
        }

        // A subquery without its unread columns may read fewer of the columns below.
        rel.own_exprs_mut(&mut take_out_of_subqueries);
        let below = rel.read_below(read);
        rel.inputs_mut(&mut |input| take_out_of(input, &below));
    });
}

/// Whether a condition finds no second row of a plan, which need not run for its effects either.
fn finds_one(rel: &LogicalPlan, condition: &Expr) -> bool {
    is_unique_by(rel, &equated_columns(rel, condition)) && is_pure(rel)
}

/// Whether no two rows have equal values in all of these columns.
fn is_unique_by(rel: &LogicalPlan, columns: &BTreeSet<ColId>) -> bool {
    deep(|| match rel {
        LogicalPlan::Get(get) => has_unique_key(get, columns),
        LogicalPlan::Filter { input, predicate } => {
            is_unique_by(input, &(columns | &equated_columns(input, predicate)))
        }
        LogicalPlan::Sort { input, .. }
        | LogicalPlan::Limit { input, .. }
        | LogicalPlan::Barrier { input }
        | LogicalPlan::Extend { input, .. }
        | LogicalPlan::Window { input, .. } => is_unique_by(input, columns),
        LogicalPlan::Project { input, exprs } => {
            let named = exprs.iter().filter(|(id, _)| columns.contains(id));
            is_unique_by(input, &named.filter_map(|(_, expr)| expr.as_column()).collect())
        }

        LogicalPlan::Aggregate(aggregation) => {
            aggregation.sets.is_none()
                && aggregation.groups.iter().all(|(id, _)| columns.contains(id))
        }
        LogicalPlan::Distinct { on, .. } => on.iter().all(|id| columns.contains(id)),
        LogicalPlan::SetOp(op) => !op.all && op.columns.iter().all(|id| columns.contains(id)),
        LogicalPlan::Join { kind: JoinKind::Left, left, right, on, lateral: false } => {
            is_unique_by(left, columns) && is_unique_by(right, &equated_columns(right, on))
        }
        _ => false,
    })
}

fn has_unique_key(get: &Get, columns: &BTreeSet<ColId>) -> bool {
    let named: Vec<u32> = columns.iter().filter_map(|id| Some(get.table_column(*id)?.id)).collect();

    let is_named = |key: &[IndexColumn]| {
        !key.is_empty() && key.iter().all(|column| named.contains(&column.column))
    };
    let mut unique = get
        .table
        .indexes
        .iter()
        .filter(|index| index.is_unique && index.predicate.is_none() && index.is_readable());
    get.lock.is_none() && (is_named(&get.table.key) || unique.any(|index| is_named(&index.columns)))
}

/// The columns of a plan that a condition wants to be equal to something from outside.
fn equated_columns(rel: &LogicalPlan, condition: &Expr) -> BTreeSet<ColId> {
    let own = rel.column_set();

    // Only columns count that equal a value of the other side.
    let named = |column: &Expr, value: &Expr| {
        column_of(column).filter(|id| own.contains(id) && value.columns().is_disjoint(&own))
    };
    let steady = condition.and_parts().iter().filter(|part| !part.has_volatile());
    let equalities = steady.filter_map(Expr::as_equality);
    equalities.filter_map(|(a, b)| named(a, b).or_else(|| named(b, a))).collect()
}

fn take_out_of_subqueries(expr: &mut Expr) {
    expr.subqueries_mut(&mut |sub| {
        // Only the existence of rows counts.
        if matches!(sub.kind, SubqueryKind::Exists) {
            sub.rel = without_output(sub.rel.take());
            take_out_of(&mut sub.rel, &BTreeSet::new());
        } else {
            prune(&mut sub.rel);
        }
    });
}
