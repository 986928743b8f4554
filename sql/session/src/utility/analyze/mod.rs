//! ANALYZE: how many rows a table has, and by a sample which values are in its columns: how many
//! different ones, the frequent ones, and how the others are spread. For CREATE STATISTICS it looks at
//! expressions and at how several columns go together.

mod blocks;
mod collapse;
mod column;
mod joint;
mod large_values;
mod sample;

use crate::common::quote::identifier;
use crate::resolve::statement_context::StatementContext;
use crate::resolve::stored::computed_text;
use crate::state::session_state::SessionState;
use crate::transaction::Transaction;
use catalog::{Statistics, StatisticsObject, Table, statistics};
use column::Values;
use std::sync::Arc;
use types::{SqlResult, SqlType};

/// Most frequent values that are kept, and parts into which the others are cut, where no other number was
/// said.
const TARGET: usize = 100;

/// Looks at a table.
pub(super) async fn analyze(
    shared: &Arc<SessionState>,
    tx: &mut Transaction,
    view: &Arc<StatementContext>,
    table: &Arc<Table>,
) -> SqlResult<()> {
    // A materialised view has no rows before its first REFRESH.
    if table.materialized.as_ref().is_some_and(|materialized| !materialized.is_populated) {
        return Ok(());
    }

    let parts = parts(table);
    let mut seen: Vec<Values> = parts.iter().map(|part| Values::new(part.ty)).collect();
    let rows = sample::look(shared, tx, view, table, &parts, &mut seen).await?;
    let mut found = Statistics::of_rows(rows);
    if rows > 0 {
        // With SET STATISTICS 0 a column has no statistics.
        let columns = parts.iter().zip(&seen).filter(|(part, _)| part.target > 0);
        let columns = columns
            .filter_map(|(part, values)| Some(values.statistics(part.column?, rows, part.target)));
        found.columns = columns.collect();
        let joint = table.statistics.iter().filter_map(|o| together(o, &parts, &seen, rows));
        found.joint = joint.collect();
        found.joint.sort_by_key(|joint| joint.object);
    }
    if view.catalog.has_confined_rows(table) {
        found.forget_values();
    }
    statistics::put(&mut tx.txn, &mut tx.changes, table.oid, found);
    Ok(())
}

/// What is looked at in each row.
struct Part {
    /// The column, if it is one.
    column: Option<u32>,
    /// As the catalog keeps it; empty for a plain column.
    stored: String,
    /// As a query names it.
    text: String,
    ty: SqlType,
    /// How many values are kept.
    target: usize,
}

/// The columns of a table, those behind indexes on expressions, and the expressions of its statistics
/// objects.
fn parts(table: &Table) -> Vec<Part> {
    let mut parts = Vec::new();
    for column in table.columns.iter().filter(|column| !column.is_dropped) {
        // A hidden column holds the values of an index on an expression.
        let stored = column.generated.clone().filter(|_| column.is_hidden);
        let text = match &stored {
            Some(_) if table.is_unfilled(column) => continue,
            Some(_) => computed_text(table, column),
            // This is the row number of a table without a primary key.
            None if column.is_hidden => continue,
            None if column.is_virtual => continue,
            None => identifier(&column.name),
        };
        let target = column.statistics_target.map_or(TARGET, |target| target.max(0) as usize);

        // A statistics object wants the values of all rows.
        let stored = stored.filter(|_| !column.is_partial);
        let (column, stored, ty) = (Some(column.id), stored.unwrap_or_default(), column.ty);
        parts.push(Part { column, stored, text, ty, target });
    }

    for expression in table.statistics.iter().flat_map(|object| &object.expressions) {
        // An index, or another statistics object, may have the same expression.
        if parts.iter().all(|part| part.stored != expression.text) {
            let text = grammar::expression_reference(&expression.text);
            let (stored, ty) = (expression.text.clone(), expression.ty);
            parts.push(Part { column: None, stored, text, ty, target: TARGET });
        }
    }
    parts
}

/// What a statistics object asks for.
fn together(
    object: &StatisticsObject,
    parts: &[Part],
    seen: &[Values],
    rows: u64,
) -> Option<catalog::JointStatistics> {
    // The parts that were read have all columns and expressions of the object.
    let of_columns =
        object.columns.iter().map(|id| parts.iter().position(|p| p.column == Some(*id)));
    let of_expressions =
        object.expressions.iter().map(|e| parts.iter().position(|part| part.stored == e.text));
    let places: Vec<usize> = of_columns.chain(of_expressions).collect::<Option<_>>()?;

    // Without a number of its own the object keeps as much as the column that keeps most.
    let targets = places.iter().map(|at| parts[*at].target);
    let target = object.target.map(|target| target.max(0) as usize).or(targets.max())?;
    if target == 0 {
        return None;
    }
    let values: Vec<&Values> = places.iter().map(|at| &seen[*at]).collect();
    let mut found = joint::statistics(&object.kinds, &values, rows, target);
    found.object = object.oid;
    found.columns.clone_from(&object.columns);

    // An expression has statistics as a column has them.
    found.expressions = values[object.columns.len()..]
        .iter()
        .map(|values| values.statistics(0, rows, target))
        .collect();
    Some(found)
}
