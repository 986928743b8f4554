//! Rows that the session makes up. Virtual tables have indexes like stored ones: a condition on the
//! columns of one says which rows are made at all. All conditions are checked on the rows as well.

use super::restrictions::{equalities, restrictions};
use super::{NeededColumns, PhysicalPlanner, only_needed};
use crate::optimize::estimate;
use plan::Relation;
use plan::expr::parts::conjuncts_of;
use plan::expr::{ColId, Expr};
use plan::logical::{HostRows, JoinKind, LogicalPlan};
use plan::physical::{AggregateNode, AggregateSlot, KeyColumn, Op, PhysicalPlan};
use plan::walk::deep;
use std::collections::BTreeSet;
use types::SqlResult;

/// Making rows for one key takes as long as making so many rows at once.
const ROWS_PER_KEY: f64 = 10.0;

impl PhysicalPlanner<'_> {
    /// Lowers a relation of the session; the caller checks the conditions on it.
    pub(super) fn host_rows(
        &mut self,
        host: HostRows,
        conditions: &[Expr],
        needed: &NeededColumns,
        rows: f64,
    ) -> SqlResult<PhysicalPlan> {
        if let Some(table) = host.foreign_table().cloned() {
            return self.foreign_scan((table, host), conditions, needed, rows);
        }

        // With these keys the session makes fewer rows.
        let mut equal = keys(&host, conditions);
        for (_, key) in &mut equal {
            let values = std::mem::take(&mut key.values);
            key.values = self.exprs(values, &[])?;
        }

        let (columns, places) = only_needed(host.columns, needed);
        let HostRows { relation, alias, rows: all, .. } = host;
        let op = Op::HostRows {
            relation,
            alias,
            columns: places,
            equal,
            all,
            ignores_duplicates: false,
        };
        Ok(self.node(op, columns, rows))
    }
}

/// Tells rows of the session that only their distinct values count.
pub(super) fn ignore_duplicates(node: &mut PhysicalPlan) {
    match &mut node.op {
        Op::HostRows { ignores_duplicates, .. } => *ignores_duplicates = true,
        Op::Filter { input, predicate } if !predicate.has_volatile() => ignore_duplicates(input),
        Op::Project { input, exprs } if !exprs.iter().any(Expr::has_volatile) => {
            ignore_duplicates(input)
        }
        _ => {}
    }
}

/// The same below an aggregation whose results no duplicate changes.
pub(super) fn ignore_duplicates_below(node: &mut AggregateNode) {
    let is_idempotent = |call: &AggregateSlot| {
        call.distinct && !call.args.iter().chain(&call.filter).any(Expr::has_volatile)
    };
    if node.calls.iter().all(is_idempotent) && !node.groups.iter().any(Expr::has_volatile) {
        ignore_duplicates(&mut node.input);
    }
}

/// Columns that the conditions bind to values known before the rows are made, by their positions.
fn keys(host: &HostRows, conditions: &[Expr]) -> Vec<(usize, KeyColumn)> {
    let Relation::Table(table) = &host.relation else { return Vec::new() };
    let own: BTreeSet<ColId> = host.columns.iter().map(|(column, _)| *column).collect();
    let at = |id: ColId| host.columns.iter().find(|(c, _)| *c == id).map(|(_, place)| *place);
    equalities(table, restrictions(conditions, &own, &at, table))
}

/// True when rows are found by their value in one of these columns.
fn is_found_by(host: &HostRows, keys: &[(usize, KeyColumn)]) -> bool {
    keys.iter().any(|(place, _)| leads_index(host, *place))
}

/// True for the first column of an index.
fn leads_index(host: &HostRows, place: usize) -> bool {
    let Relation::Table(table) = &host.relation else { return false };
    let mut firsts = table.indexes.iter().filter_map(|index| index.columns.first());
    firsts.any(|first| table.position(first.column) == Some(place))
}

/// Rows of the session, and the condition on them.
fn host_and_filter(rel: &LogicalPlan) -> Option<(&HostRows, Option<&Expr>)> {
    let (LogicalPlan::Rows(host), filter) = rel.below_filter() else { return None };
    Some((host, filter))
}

/// Whether a plan is about objects of the catalog that its conditions name: then it has few rows.
pub(super) fn is_named(rel: &LogicalPlan) -> bool {
    if let Some((host, filter)) = host_and_filter(rel) {
        let conditions = conjuncts_of(filter);
        return is_found_by(host, &keys(host, &conditions));
    }

    deep(|| match rel {
        LogicalPlan::Filter { input, .. }
        | LogicalPlan::Project { input, .. }
        | LogicalPlan::Extend { input, .. }
        | LogicalPlan::ProjectSet { input, .. }
        | LogicalPlan::Distinct { input, .. }
        | LogicalPlan::Sort { input, .. } => is_named(input),
        LogicalPlan::Aggregate(aggregation) => is_named(&aggregation.input),
        LogicalPlan::Join { kind, left, right, .. } => match kind {
            JoinKind::Inner => is_named(left) || is_named(right),
            JoinKind::Left | JoinKind::Semi | JoinKind::Anti => is_named(left),
            JoinKind::Right => is_named(right),
            JoinKind::Full => false,
        },
        _ => false,
    })
}

/// Whether a hash join with these equalities tells the session which rows of the right side it wants: one of
/// them compares the first column of an index as it is.
pub(super) fn is_told_keys<'e>(
    right: &LogicalPlan,
    mut keys: impl Iterator<Item = &'e Expr>,
) -> bool {
    let Some((host, _)) = host_and_filter(right) else { return false };
    let is_key = |id: ColId| {
        host.columns.iter().any(|(column, place)| *column == id && leads_index(host, *place))
    };
    keys.any(|key| {
        let mut is_found = false;
        key.children(&mut |arg| {
            is_found |= arg.as_column().is_some_and(is_key);
        });
        is_found
    })
}

/// The right side of a join with the join's conditions on it, when its rows are better made for each
/// row of the left side.
pub(super) fn made_for_each(
    left: &LogicalPlan,
    right: &LogicalPlan,
    on: &[Expr],
) -> Option<LogicalPlan> {
    let (host, filter) = host_and_filter(right)?;
    let own = conjuncts_of(filter);
    let all: Vec<Expr> = own.iter().chain(on).cloned().collect();

    // The join's conditions have to add something.
    let is_worth = estimate(left) * ROWS_PER_KEY <= estimate(right)
        && is_found_by(host, &keys(host, &all))
        && !is_found_by(host, &keys(host, &own));
    is_worth.then(|| LogicalPlan::Filter {
        input: Box::new(LogicalPlan::Rows(host.clone())),
        predicate: Expr::and(all),
    })
}
