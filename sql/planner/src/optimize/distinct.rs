//! How many different values there are: by unique keys, and by what ANALYZE has found in its sample.

use super::estimate::{estimate, table_rows};
use super::selectivity::{Object, Variable};
use plan::expr::equal::same_expr;
use plan::expr::parts::{replace, stays_small};
use plan::expr::{ColId, Expr, ExprKind};
use plan::logical::{Get, LogicalPlan};
use plan::walk::deep;
use schema::{ColumnId, IndexColumn, Table};
use types::SqlType;

/// About how many different values an expression has in the tables that a plan reads, whatever its
/// filters leave of them. `None` when that is not known.
pub(super) fn distinct_values(rel: &LogicalPlan, expr: &Expr) -> Option<f64> {
    match &expr.kind {
        ExprKind::Column(column, _) => deep(|| of_column(rel, *column)),
        ExprKind::Cast { arg, .. } => distinct_values(rel, arg),
        _ => None,
    }
}

fn of_column(rel: &LogicalPlan, column: ColId) -> Option<f64> {
    let made_by = |exprs: &[(ColId, Expr)]| exprs.iter().position(|(made, _)| *made == column);

    match rel {
        LogicalPlan::Get(get) => of_stored(get, column),
        LogicalPlan::Project { input, exprs } => distinct_values(input, &exprs[made_by(exprs)?].1),
        LogicalPlan::Extend { input, exprs } => match made_by(exprs) {
            Some(at) => distinct_values(input, &exprs[at].1),
            None => of_column(input, column),
        },
        // GROUP BY keeps every value of the columns that it groups by.
        LogicalPlan::Aggregate(aggregation) => {
            let group = &aggregation.groups[made_by(&aggregation.groups)?].1;
            distinct_values(&aggregation.input, group)
        }
        // A join makes no new values.
        LogicalPlan::Join { left, right, .. } => {
            of_column(left, column).or_else(|| of_column(right, column))
        }
        LogicalPlan::Filter { input, .. }
        | LogicalPlan::Window { input, .. }
        | LogicalPlan::Sort { input, .. }
        | LogicalPlan::Limit { input, .. }
        | LogicalPlan::Distinct { input, .. }
        | LogicalPlan::Lock { input, .. } => of_column(input, column),
        LogicalPlan::With { body, .. } => of_column(body, column),
        LogicalPlan::SetOp(op) if op.is_union_all() => {
            of_branches(rel, column).map(|(values, _)| values)
        }
        _ => None,
    }
}

/// The same for partitions and UNION ALL, and whether hardly any value repeats. If none does within a branch, none is
/// expected to between them. Otherwise all are expected to have the same ones.
fn of_branches(rel: &LogicalPlan, column: ColId) -> Option<(f64, bool)> {
    if let LogicalPlan::SetOp(op) = rel
        && op.is_union_all()
    {
        let at = op.columns.iter().position(|id| *id == column)?;
        let left = deep(|| of_branches(&op.left, op.left_columns[at]))?;
        let right = deep(|| of_branches(&op.right, op.right_columns[at]))?;
        return Some(if left.1 && right.1 {
            (left.0 + right.0, true)
        } else {
            (left.0.max(right.0), false)
        });
    }

    let mut rows = 0.0_f64;
    rel.visit(&mut |rel| {
        if let LogicalPlan::Get(get) = rel {
            rows = rows.max(table_rows(get.rows()));
        }
    });

    // An empty partition has no statistics of its columns.
    let values = of_column(rel, column).or((rows == 1.0).then_some(1.0))?;
    Some((values, values >= 0.9 * rows))
}

/// The same for a column of a stored table.
fn of_stored(get: &Get, column: ColId) -> Option<f64> {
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

// How many groups GROUP BY and DISTINCT make. PostgreSQL's rules: columns of one table are expected to go
// together, those of several tables to have nothing to do with each other.

/// A table below, and what is grouped by there.
struct Source<'a> {
    get: &'a Get,
    /// How many of its rows its filter lets pass.
    rows: f64,
    /// Columns and expressions with the number of their different values.
    grouped: Vec<(Expr, f64)>,
}

/// The number of groups of an input with so many rows; `None` if a table below was never looked at.
pub(crate) fn groups(
    input: &LogicalPlan,
    rows: f64,
    by: impl Iterator<Item = Expr>,
) -> Option<f64> {
    let mut sources = Vec::new();
    collect(input, &mut sources);
    let mut count = 1.0;

    for mut group in by {
        resolve(input, &mut group);
        if let ExprKind::Column(id, _) = group.kind {
            group.ty = type_of(&sources, id).unwrap_or(group.ty);
        }

        // As in PostgreSQL, a boolean counts as two values, whatever ANALYZE has found.
        if group.ty == SqlType::BOOL {
            count *= 2.0;
            continue;
        }

        // A volatile expression may have another value for each row.
        if group.has_volatile() {
            return Some(rows);
        }

        // An expression counts as a whole if something is known of it, else by its columns.
        if let Some((at, distinct)) = known(&sources, &group) {
            add(&mut sources[at], group, distinct);
            continue;
        }
        for (column, ty) in group.typed_columns() {
            let column = Expr::column(column, ty);
            let (at, distinct) = known(&sources, &column)?;
            add(&mut sources[at], column, distinct);
        }
    }

    let tables = sources.into_iter().filter(|source| !source.grouped.is_empty());
    count *= tables.map(Source::groups).product::<f64>();

    // There are no more groups than rows.
    Some(count.ceil().min(rows).max(1.0))
}

/// The tables below, with their filters.
fn collect<'a>(rel: &'a LogicalPlan, out: &mut Vec<Source<'a>>) {
    deep(|| match rel {
        LogicalPlan::Get(get) => {
            out.push(Source { get, rows: table_rows(get.rows()), grouped: Vec::new() });
        }
        LogicalPlan::Filter { input, .. } => {
            let before = out.len();
            collect(input, out);

            // Only a filter right above the table says how many of its rows are left.
            if matches!(**input, LogicalPlan::Get(_)) {
                out[before].rows = estimate(rel);
            }
        }
        LogicalPlan::Join { left, right, .. } => {
            collect(left, out);
            collect(right, out);
        }
        LogicalPlan::Project { input, .. }
        | LogicalPlan::Extend { input, .. }
        | LogicalPlan::Sort { input, .. }
        | LogicalPlan::Lock { input, .. }
        | LogicalPlan::Barrier { input } => collect(input, out),
        _ => {}
    });
}

/// Puts what columns stand for in their place, down to the tables.
fn resolve(rel: &LogicalPlan, expr: &mut Expr) {
    deep(|| match rel {
        LogicalPlan::Project { input, exprs } | LogicalPlan::Extend { input, exprs } => {
            let made = |id: ColId| exprs.iter().find(|(made, _)| *made == id).map(|(_, expr)| expr);

            // What becomes very large is known to no statistics.
            if stays_small(expr, &made) {
                replace(expr, &made);
                resolve(input, expr);
            }
        }
        // Each column comes from one side, and the other side leaves it as it is.
        LogicalPlan::Join { left, right, .. } => {
            resolve(left, expr);
            resolve(right, expr);
        }
        LogicalPlan::Filter { input, .. }
        | LogicalPlan::Sort { input, .. }
        | LogicalPlan::Lock { input, .. }
        | LogicalPlan::Barrier { input } => resolve(input, expr),
        _ => {}
    });
}

/// The table of a column or an expression, and how many different values it has there, if that is known.
fn known(sources: &[Source<'_>], expr: &Expr) -> Option<(usize, f64)> {
    let used = expr.columns();
    let has_all = |source: &Source<'_>| used.iter().all(|id| source.get.has_column(*id));
    let at = sources.iter().position(has_all).filter(|_| !used.is_empty())?;
    let variable = Variable::of(sources[at].get, expr);
    variable.is_known().then(|| (at, variable.distinct()))
}

fn type_of(sources: &[Source<'_>], column: ColId) -> Option<SqlType> {
    sources.iter().find_map(|source| source.get.table_column(column)).map(|found| found.ty)
}

fn add(source: &mut Source<'_>, expr: Expr, distinct: f64) {
    if source.grouped.iter().all(|(known, _)| !same_expr(known, &expr)) {
        source.grouped.push((expr, distinct));
    }
}

impl Source<'_> {
    fn groups(mut self) -> f64 {
        let all = table_rows(self.get.rows());
        let (mut count, mut most, mut factors) = (1.0f64, 1.0f64, 0);
        let objects = Object::of(self.get);
        while let Some(together) = self.take_together(&objects) {
            (count, most, factors) = (count * together, most.max(together), factors + 1);
        }
        for (_, distinct) in &self.grouped {
            (count, most, factors) = (count * distinct, most.max(*distinct), factors + 1);
        }

        // Several columns are expected to go together in some way that is not known.
        let limit = if factors > 1 { (all * 0.1).max(most).min(all) } else { all };
        count = count.min(limit);

        // A part of the rows has a part of the values.
        if self.rows < all {
            count *= 1.0 - ((all - self.rows) / all).powf(all / count);
        }
        count.round_ties_even().max(1.0)
    }

    /// Takes out what a statistics object knows together; how many combinations of values there are.
    fn take_together(&mut self, objects: &[Object<'_>]) -> Option<f64> {
        let matched = |object: &Object<'_>| {
            let parts = self.grouped_parts(object);
            let expressions = parts.iter().filter(|at| **at >= object.known.columns.len()).count();
            (expressions, parts.len() - expressions)
        };

        // The object that covers most expressions, then most columns.
        let mut best: Option<(&Object<'_>, (usize, usize))> = None;
        for object in objects.iter().filter(|object| !object.known.distinct.is_empty()) {
            let covered = matched(object);
            if covered.0 + covered.1 >= 2 && best.as_ref().is_none_or(|(_, most)| covered > *most) {
                best = Some((object, covered));
            }
        }
        let (object, _) = best?;

        let mut parts: Vec<u16> =
            self.grouped_parts(object).into_iter().map(|at| at as u16).collect();
        parts.sort_unstable();

        // The object must know the number for exactly these parts.
        let found = object.known.distinct.iter().find(|known| known.parts == parts)?.count;
        self.grouped.retain(|(expr, _)| object.part(self.get, expr).is_none());
        Some(found as f64)
    }

    /// The parts of a statistics object that are grouped by.
    fn grouped_parts(&self, object: &Object<'_>) -> Vec<usize> {
        self.grouped.iter().filter_map(|(expr, _)| object.part(self.get, expr)).collect()
    }
}
