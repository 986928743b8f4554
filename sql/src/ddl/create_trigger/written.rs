//! What CREATE TRIGGER says of the trigger itself.

use crate::ddl::alter::missing_column;
use crate::ddl::messages::column_named_twice;
use crate::session::names::fold;
use catalog::{Table, Trigger, TriggerTiming};
use grammar::utility::trigger::{CreateTrigger, Event, Timing, TransitionTable};
use sqlparser::ast::Ident;
use types::{SqlError, SqlResult, sqlstate};

/// What the statement says of the trigger itself: when it runs, and the names that it knows.
pub(super) fn written_trigger(create: &CreateTrigger, table: Option<&Table>) -> SqlResult<Trigger> {
    let mut trigger = Trigger {
        name: fold(&create.name),
        timing: match create.timing {
            Timing::Before => TriggerTiming::Before,
            Timing::After => TriggerTiming::After,
            Timing::InsteadOf => TriggerTiming::InsteadOf,
        },
        is_for_rows: create.is_for_rows,
        arguments: create.arguments.clone(),
        is_deferrable: create.is_deferrable,
        initially_deferred: create.initially_deferred,
        ..Trigger::default()
    };

    set_events(&mut trigger, create, table)?;
    name_tables(&mut trigger, &create.tables)?;
    Ok(trigger)
}

/// The events of a trigger, and the columns of UPDATE OF.
fn set_events(
    trigger: &mut Trigger,
    create: &CreateTrigger,
    table: Option<&Table>,
) -> SqlResult<()> {
    // `BEFORE INSERT OR UPDATE`: each event may be named once.
    for event in &create.events {
        let place = match event {
            Event::Insert => &mut trigger.on_insert,
            Event::Update(_) => &mut trigger.on_update,
            Event::Delete => &mut trigger.on_delete,
            Event::Truncate => &mut trigger.on_truncate,
        };
        if std::mem::replace(place, true) {
            return Err(SqlError::new(
                sqlstate::SYNTAX_ERROR,
                "duplicate trigger events specified",
            ));
        }

        // `UPDATE OF a`: the trigger runs only for statements that assign this column.
        if let (Event::Update(columns), Some(table)) = (event, table) {
            trigger.columns = assigned_columns(table, columns)?;
        }
    }
    Ok(())
}

fn name_tables(trigger: &mut Trigger, tables: &[TransitionTable]) -> SqlResult<()> {
    for table in tables {
        let place = if table.is_new { &mut trigger.new_table } else { &mut trigger.old_table };
        *place = Some(fold(&table.name));
    }

    // The function finds both tables by their names.
    if trigger.old_table.is_some() && trigger.old_table == trigger.new_table {
        let message = "OLD TABLE name and NEW TABLE name cannot be the same";
        return Err(SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, message));
    }
    Ok(())
}

/// UPDATE OF.
fn assigned_columns(table: &Table, names: &[Ident]) -> SqlResult<Vec<catalog::ColumnId>> {
    let mut columns = Vec::with_capacity(names.len());
    for ident in names {
        let name = fold(ident);
        let column = table.column_named(&name).ok_or_else(|| missing_column(&name, &table.name))?;
        if columns.contains(&column.id) {
            return Err(column_named_twice(&name));
        }
        columns.push(column.id);
    }
    Ok(columns)
}
