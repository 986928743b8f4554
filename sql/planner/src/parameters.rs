//! Generic and custom plans. A plan that does not know the values of its parameters serves any number of runs. Where
//! the values decide the way to the rows, each run gets a plan of its own:
//!
//! ```text
//! $1 IS NULL OR a = $1        the value decides what the condition is
//! a LIKE $1                   … whether the pattern has a prefix
//! state = $1                  … whether a partial index has the rows, or whether the value is a frequent one
//! at > $1,  LIMIT $1          … how many rows there are, where that decides between indexes or joins
//! ```
//!
//! None of this counts for a small table, or beside a value for a whole unique key.

use crate::optimize::{has_frequent_keys, is_skewed, table_rows};
use crate::physical::{Test, column_of, restrictions};
use plan::BoundStatement;
use plan::expr::{ColId, Expr, ExprKind};
use plan::logical::{Get, LogicalPlan, SortKey};
use plan::walk::each_rel;
use schema::IndexColumn;
use types::Datum;

/// Any way to the rows of a smaller table is good enough.
const LARGE_ROWS: f64 = 1000.0;

/// The statement with values in the place of the parameters in its conditions, sort keys and limits.
pub fn with_values(bound: &BoundStatement, values: &[Datum]) -> BoundStatement {
    let mut put_in = |expr: &mut Expr| {
        if let ExprKind::Param(at) = expr.kind
            && let Some(value) = values.get(at).filter(|value| !functions::is_large(value))
        {
            expr.kind = ExprKind::Const(value.clone());
        }
    };

    let mut bound = bound.clone();
    each_rel(&mut bound.rel, &mut |rel| {
        if matches!(
            rel,
            LogicalPlan::Filter { .. } | LogicalPlan::Join { .. } | LogicalPlan::Limit { .. }
        ) {
            rel.own_exprs_mut(&mut |expr| expr.rewrite(&mut put_in));
        }
        if let LogicalPlan::Sort { input, keys } = rel
            && let LogicalPlan::Project { exprs, .. } = &mut **input
        {
            let switches = exprs.iter_mut().filter(|output| is_sorted_switch(output, keys));
            switches.for_each(|(_, expr)| expr.rewrite(&mut put_in));
        }
    });
    bound
}

/// Whether the values of its parameters may lead to a much better plan than an optimised one has.
pub(crate) fn values_matter(rel: &LogicalPlan) -> bool {
    let mut matter = matter_in(rel);
    rel.visit_exprs(&mut |expr| {
        if let ExprKind::Subquery(sub) = &expr.kind {
            matter = matter || matter_in(&sub.rel);
        }
    });
    matter
}

/// The same without its subqueries.
fn matter_in(query: &LogicalPlan) -> bool {
    let (mut has_join, mut has_sort, mut has_large) = (false, false, false);
    query.visit(&mut |rel| match rel {
        LogicalPlan::Join { .. } => has_join = true,
        LogicalPlan::Sort { .. } => has_sort = true,
        LogicalPlan::Get(get) => has_large |= table_rows(get.rows()) >= LARGE_ROWS,
        _ => {}
    });

    let mut matter = false;
    query.visit(&mut |rel| {
        matter = matter
            || has_large
                && match (rel, rel.below_filter()) {
                    (_, (LogicalPlan::Get(get), Some(filter))) => {
                        matter_for_table(get, filter.and_parts(), has_join, has_sort)
                    }
                    (
                        LogicalPlan::Filter { predicate, .. }
                        | LogicalPlan::Join { on: predicate, .. },
                        _,
                    ) => predicate.any(&is_switch),
                    (LogicalPlan::Sort { input, keys }, _) => match &**input {
                        LogicalPlan::Project { exprs, .. } => {
                            exprs.iter().any(|output| is_sorted_switch(output, keys))
                        }
                        _ => false,
                    },
                    (LogicalPlan::Limit { limit, offset, .. }, _) => {
                        (has_join || has_sort) && limit.iter().chain(offset).any(has_parameter)
                    }
                    _ => false,
                };
    });
    matter
}

fn matter_for_table(get: &Get, parts: &[Expr], has_join: bool, has_sort: bool) -> bool {
    let table = &get.table;
    let found = restrictions(parts, &get.own_columns(), &|id| get.position(id), table);
    let is_equal = |column: &IndexColumn| {
        found.iter().any(|r| {
            table.columns[r.position].id == column.column && matches!(r.test, Test::Equal(_))
        })
    };
    let unique = table.indexes.iter().filter(|index| index.is_unique && index.predicate.is_none());
    let mut keys = unique.map(|index| &index.columns).chain([&table.key]);
    if table_rows(get.rows()) < LARGE_ROWS || keys.any(|key| key.iter().all(is_equal)) {
        return false;
    }

    let has = |columns: &[IndexColumn], position: usize| {
        columns.iter().any(|own| own.column == table.columns[position].id)
    };
    let is_in_index =
        |position: usize| table.secondary_indexes().any(|index| has(&index.columns, position));
    let has_choice = |position: usize| {
        let has_rival = has_sort && table.secondary_indexes().next().is_some();
        get.rows().is_some() && (has_join || has_rival || is_in_index(position))
    };
    let is_decisive = |position: usize, test: &Test| match test {
        Test::Low(..) | Test::High(..) => has_choice(position),
        Test::Equal(_) | Test::Same(_) | Test::EqualAny(_) if is_skewed(get, position) => {
            has_choice(position)
        }
        Test::Same(_) => is_in_index(position),
        Test::EqualAny(_) => has_join,
        Test::Equal(_) | Test::Present => false,
    };

    let is_pattern = |part: &Expr| {
        let ExprKind::Call(callee, args) = &part.kind else { return false };
        let position = args.first().and_then(column_of).and_then(|id| get.position(id));
        matches!(callee.name(), "~~" | "~~*" | "~" | "^@" | "starts_with")
            && args.last().is_some_and(has_parameter)
            && position.is_some_and(|position| is_in_index(position) || has(&table.key, position))
    };
    let is_in_range = |part: &Expr| {
        let Some((op, a, b)) = part.as_binary() else { return false };
        let (column, range) = if op.symbol == "<@" { (a, b) } else { (b, a) };
        let position = column_of(column).and_then(|id| get.position(id));
        types::subtype_of(range.ty.oid) == Some(column.ty.oid)
            && position.is_some_and(|position| is_in_index(position) || has(&table.key, position))
    };
    let is_in_predicate = |part: &Expr| {
        get.predicates.iter().any(|(_, holds)| !holds.columns().is_disjoint(&part.columns()))
    };
    let has_other_path = has_sort || found.iter().any(|r| is_in_index(r.position));
    let mut open = parts.iter().enumerate().filter(|(_, part)| has_parameter(part));
    open.any(|(at, part)| {
        part.any(&is_switch)
            || part.any(&is_pattern)
            || is_in_range(part)
            || has_other_path && has_frequent_keys(get, part)
            || is_in_predicate(part)
            || matches!(part.kind, ExprKind::Or(_)) && get.rows().is_some()
            || found.iter().any(|r| r.part == at && is_decisive(r.position, &r.test))
    })
}

/// `ORDER BY CASE WHEN $1 = 'day' THEN day END`
fn is_sorted_switch((column, expr): &(ColId, Expr), keys: &[SortKey]) -> bool {
    keys.iter().any(|key| key.expr.as_column() == Some(*column)) && expr.any(&is_switch)
}

fn has_parameter(expr: &Expr) -> bool {
    expr.any(&|e| matches!(e.kind, ExprKind::Param(_)))
}

/// A choice among conditions or columns that parameters alone make.
fn is_switch(expr: &Expr) -> bool {
    if !matches!(expr.kind, ExprKind::Or(_) | ExprKind::Case { .. } | ExprKind::Coalesce(_))
        || expr.columns().is_empty()
    {
        return false;
    }
    let decides = |part: &Expr| has_parameter(part) && part.columns().is_empty();
    let mut found = false;
    expr.children(&mut |operand| found |= operand.and_parts().iter().any(decides));
    found
}
