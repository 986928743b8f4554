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
use plan::expr::{ColId, Expr, SubqueryKind};
use plan::logical::{Get, JoinKind, LogicalPlan};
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
        while let LogicalPlan::Join { kind: JoinKind::Left, left, right, on, lateral: false } = rel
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
        let below = read_below(rel, read);
        rel.inputs_mut(&mut |input| take_out_of(input, &below));
    });
}

/// The columns of its inputs that an operator reads or passes on.
fn read_below(rel: &LogicalPlan, read: &BTreeSet<ColId>) -> BTreeSet<ColId> {
    let mut below = match rel {
        LogicalPlan::Project { .. } | LogicalPlan::Aggregate(_) => BTreeSet::new(),
        LogicalPlan::Filter { .. }
        | LogicalPlan::Extend { .. }
        | LogicalPlan::Barrier { .. }
        | LogicalPlan::Join { .. }
        | LogicalPlan::Sort { .. }
        | LogicalPlan::Limit { .. } => read.clone(),
        // The others compare rows, or write them.
        _ => {
            let mut all = BTreeSet::new();
            rel.inputs(&mut |input| all.extend(input.columns()));
            all
        }
    };

    rel.own_exprs(&mut |e| e.free_columns(&mut below));
    if let LogicalPlan::Join { right, lateral: true, .. } = rel {
        below.extend(right.free_columns());
    }
    below
}

/// Whether a condition names all columns of a unique key of a table, so that it finds no second row.
fn finds_one(rel: &LogicalPlan, condition: &Expr) -> bool {
    let get = match rel {
        LogicalPlan::Get(get) => get,
        LogicalPlan::Filter { input, .. } => return finds_one(input, condition),
        _ => return false,
    };
    let named = equated_columns(get, condition);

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

/// The columns of a table that a condition wants to be equal to something of the other side.
fn equated_columns(get: &Get, condition: &Expr) -> Vec<u32> {
    let own = get.own_columns();

    // Only columns count that equal a value of the other side.
    let named = |column: &Expr, value: &Expr| {
        let id = column.as_column().filter(|_| value.columns().is_disjoint(&own))?;
        Some(get.table_column(id)?.id)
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
