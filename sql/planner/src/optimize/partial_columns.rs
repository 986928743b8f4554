//! Partial indexes on expressions. The hidden column of such an index has its value only in the rows that satisfy the
//! predicate, so it stands for the expression only if the query wants no other rows of the table.

use super::filters;
use super::indexed_expressions::{self, HiddenColumns};
use plan::ColumnMeta;
use plan::expr::parts::conjuncts_of;
use plan::expr::{ColId, Expr};
use plan::logical::{Get, LogicalPlan};
use plan::simplify::{fold_expr, is_implied_by};
use plan::walk::each_rel;
use std::collections::BTreeMap;
use std::mem::discriminant;
use types::Settings;

/// Reads the columns in place of their expressions, where that is right.
pub(super) fn substitute(
    rel: &mut LogicalPlan,
    mut columns: HiddenColumns,
    metas: &mut Vec<ColumnMeta>,
    settings: &Settings,
) {
    if columns.is_empty() {
        return;
    }

    // The plan is copied below, which is in vain if it has no similar expression.
    let (shape, mut shapes) = (|expr: &Expr| (expr.ty, discriminant(&expr.kind)), Vec::new());
    rel.visit_exprs(&mut |expr| {
        if !shapes.contains(&shape(expr)) {
            shapes.push(shape(expr));
        }
    });
    columns.retain(|_, expr| {
        fold_expr(expr, settings);
        shapes.contains(&shape(expr))
    });
    if columns.is_empty() {
        return;
    }

    let uncovered = uncovered_scans(rel, &columns, settings);
    columns.retain(|column, _| uncovered.get(column) == Some(&0));
    indexed_expressions::substitute(rel, &columns, metas);

    // The predicate may have followed from a condition on the expression itself. Then it has to be spelled out.
    let uncovered = uncovered_scans(rel, &columns, settings);
    each_rel(rel, &mut |rel| {
        let LogicalPlan::Get(get) = &*rel else { return };
        let lost = uncovered.iter().filter(|(_, scans)| **scans > 0);
        let predicates: Vec<Expr> =
            lost.filter_map(|(column, _)| predicate(get, *column, settings)).collect();
        if !predicates.is_empty() {
            *rel = rel.take().filter(Expr::and(predicates));
        }
    });
}

/// For each column: how many scans of its table may return rows outside of the predicate.
fn uncovered_scans(
    rel: &LogicalPlan,
    columns: &HiddenColumns,
    settings: &Settings,
) -> BTreeMap<ColId, usize> {
    let mut pushed = filters::push(rel.clone(), Vec::new());
    each_rel(&mut pushed, &mut |rel| {
        rel.own_exprs_mut(&mut |expr| {
            expr.subqueries_mut(&mut |sub| sub.rel = filters::push(sub.rel.take(), Vec::new()));
        });
    });

    // A scan is visited before the filter above it.
    let mut scans = BTreeMap::new();
    each_rel(&mut pushed, &mut |rel| {
        let (LogicalPlan::Get(get), filter) = rel.below_filter() else { return };
        for (column, _) in get.computed.iter().filter(|(column, _)| columns.contains_key(column)) {
            let count: &mut usize = scans.entry(*column).or_default();
            if filter.is_none() {
                *count += 1;
            } else if predicate(get, *column, settings)
                .is_some_and(|own| is_implied_by(&own, &conjuncts_of(filter)))
            {
                *count -= 1;
            }
        }
    });
    scans
}

/// What is true of the rows in which a column has its value.
fn predicate(get: &Get, column: ColId, settings: &Settings) -> Option<Expr> {
    let id = get.table_column(column)?.id;
    let index = get.table.indexes.iter().find(|index| index.has_column(id))?;
    let mut predicate = get.predicate(index.id)?.clone();
    fold_expr(&mut predicate, settings);
    Some(predicate)
}
