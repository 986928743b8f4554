//! How many different values there are: by unique keys, and by what ANALYZE has found in its sample.

use super::estimate::table_rows;
use crate::plan::expr::{ColId, Expr, ExprKind};
use crate::plan::rel::{Get, Rel};
use crate::plan::walk::deep;
use catalog::{ColumnId, IndexColumn, Table};

/// About how many different values an expression has in the tables that a plan reads, whatever its
/// filters leave of them. `None` when that is not known.
pub(super) fn distinct_values(rel: &Rel, expr: &Expr) -> Option<f64> {
    match &expr.kind {
        ExprKind::Column(column, _) => deep(|| of_column(rel, *column)),
        ExprKind::Cast { arg, .. } => distinct_values(rel, arg),
        _ => None,
    }
}

fn of_column(rel: &Rel, column: ColId) -> Option<f64> {
    let made_by = |exprs: &[(ColId, Expr)]| exprs.iter().position(|(made, _)| *made == column);

    match rel {
        Rel::Get(get) => of_stored(get, column),
        Rel::Project { input, exprs } => distinct_values(input, &exprs[made_by(exprs)?].1),
        Rel::Extend { input, exprs } => match made_by(exprs) {
            Some(at) => distinct_values(input, &exprs[at].1),
            None => of_column(input, column),
        },
        // GROUP BY keeps every value of the columns that it groups by.
        Rel::Aggregate(aggregation) => {
            let group = &aggregation.groups[made_by(&aggregation.groups)?].1;
            distinct_values(&aggregation.input, group)
        }
        // A join makes no new values.
        Rel::Join { left, right, .. } => {
            of_column(left, column).or_else(|| of_column(right, column))
        }
        Rel::Filter { input, .. }
        | Rel::Window { input, .. }
        | Rel::Sort { input, .. }
        | Rel::Limit { input, .. }
        | Rel::Distinct { input, .. }
        | Rel::Lock { input, .. } => of_column(input, column),
        Rel::With { body, .. } => of_column(body, column),
        // For example, a UNION has values of two columns, which may be the same ones.
        _ => None,
    }
}

/// The same for a column of a stored table.
pub(super) fn of_stored(get: &Get, column: ColId) -> Option<f64> {
    let wanted = get.table_column(column)?.id;

    // In a unique column every row has another value.
    if is_unique(&get.table, wanted) {
        return Some(table_rows(get.rows()));
    }

    let found = get.statistics.as_ref()?.column(wanted)?;
    Some((found.distinct as f64).max(1.0))
}

/// True for a column that is a unique key by itself: it has a value for each row.
pub(super) fn is_unique(table: &Table, column: ColumnId) -> bool {
    let is_alone = |key: &[IndexColumn]| matches!(key, [only] if only.column == column);
    let mut indexes = table.indexes.iter();
    is_alone(&table.key)
        || indexes.any(|i| i.is_unique && i.predicate.is_none() && is_alone(&i.columns))
}
