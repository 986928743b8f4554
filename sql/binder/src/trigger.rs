//! WHEN of triggers: conditions over the row as it was, `old`, and as it is going to be, `new`.

use crate::deparse::{self, Style};
use crate::query::{Clause, Level};
use crate::scope::{Item, Scope};
use crate::{BindContext, Binder, StoredPart};
use grammar::ast;
use plan::expr::ColId;
use schema::{Column, ColumnId, Table, Trigger, TriggerTiming};
use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;
use types::{SqlError, SqlResult, SqlType, sqlstate};

/// A trigger for the rows of a partitioned table as a table below it has it: its columns have other numbers
/// there.
/// `path`: the partition, and those between it and `above`.
pub fn trigger_below(
    trigger: &Trigger,
    above: &Table,
    table: &Table,
    path: &[types::Oid],
) -> Trigger {
    let here = |id: &ColumnId| {
        let name = &above.column(*id)?.name;
        table.column_named(name).map(|column| column.id)
    };
    let columns = trigger.columns.iter().filter_map(here).collect();

    // The kept condition names columns by their numbers, which differ between the two tables.
    let number_here = |number: i16| {
        let column = above.visible_columns().find(|column| column.attnum == number)?;
        table.column_named(&column.name).map(|column| column.attnum)
    };
    let condition = trigger.condition.as_ref();
    let condition = condition.and_then(|kept| grammar::renumbered(kept, number_here));
    let (firing, partition_firings) = (trigger.firing_on(path), Vec::new());
    Trigger { columns, condition, firing, partition_firings, ..trigger.clone() }
}

/// Checks the condition of a new trigger.
pub fn check_trigger_condition(
    condition: &ast::Expr,
    table: &Arc<Table>,
    trigger: &Trigger,
    context: &BindContext<'_>,
) -> SqlResult<()> {
    let mut binder = Binder::new(context);
    let scope = binder.rows_in_sight(table)?;
    binder.push_level(Clause::Trigger(trigger.timing));
    let bound = binder.condition(condition, "WHEN", &scope)?;
    let invalid = |message: &str| Err(SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, message));
    if bound.has_subquery() {
        return Err(SqlError::not_supported("cannot use subquery in trigger WHEN condition"));
    }

    let mut used = BTreeSet::new();
    bound.free_columns(&mut used);
    let reads = |item: &Item| item.has_any(&used);
    let [old, new] = scope.items.as_slice() else { return Ok(()) };
    if !trigger.is_for_rows && (reads(old) || reads(new)) {
        return invalid("statement trigger's WHEN condition cannot reference column values");
    }

    // A trigger for several events may read only rows that all of them have.
    if trigger.on_insert && reads(old) {
        return invalid("INSERT trigger's WHEN condition cannot reference OLD values");
    }
    if trigger.on_delete && reads(new) {
        return invalid("DELETE trigger's WHEN condition cannot reference NEW values");
    }

    // Generated columns are computed after the triggers that run BEFORE the write.
    if trigger.timing == TriggerTiming::Before
        && let Some(column) = generated_column(new, table, &used)
    {
        return invalid("BEFORE trigger's WHEN condition cannot reference NEW generated columns")
            .map_err(|error| {
                error.with_detail(format!("Column \"{}\" is a generated column.", column.name))
            });
    }
    Ok(())
}

/// A generated column of a new row that a condition reads.
fn generated_column<'t>(
    new: &Item,
    table: &'t Table,
    used: &BTreeSet<ColId>,
) -> Option<&'t Column> {
    let is_generated = |id: &ColId| {
        let at = new.columns.iter().position(|column| column.id == *id)?;
        table.visible_columns().nth(at).filter(|column| column.generated.is_some())
    };
    used.iter().find_map(is_generated)
}

/// What does not stay as it is in the text of a condition that was checked before: see
/// [`parts_of`](crate::parts_of).
pub fn parts_of_condition(
    table: &Arc<Table>,
    context: &BindContext<'_>,
) -> SqlResult<Vec<(Range<usize>, StoredPart)>> {
    let mut binder = Binder::new(context);
    let scope = binder.rows_in_sight(table)?;
    binder.levels.push(Level::default());
    binder.parts(&scope, Some(SqlType::BOOL))
}

/// The condition of a trigger, which is the context's text, as PostgreSQL prints it.
pub fn print_trigger_condition(
    table: &Arc<Table>,
    context: &BindContext<'_>,
    style: &Style<'_>,
) -> SqlResult<String> {
    let ast = grammar::parse_expression(context.sql)?;
    let mut binder = Binder::recording(context);
    binder.push_level(Clause::Select);
    let scope = binder.rows_in_sight(table)?;
    let bound = binder.expr(&ast, &scope)?;
    let bound = binder.decided(bound)?;
    let written = binder.recorded();

    // The columns are printed with `old` or `new` in front.
    let columns: Vec<_> = scope.items.iter().flat_map(Item::qualified_names).collect();
    Ok(deparse::qualified_expression(&bound, columns, &written, style))
}

impl Binder<'_> {
    /// `old` and `new`.
    pub(crate) fn rows_in_sight(&mut self, table: &Arc<Table>) -> SqlResult<Scope<'static>> {
        let (old, _) = self.row_columns(table, "old")?;
        let (new, _) = self.row_columns(table, "new")?;
        Ok(Scope::of(vec![old, new]))
    }
}
