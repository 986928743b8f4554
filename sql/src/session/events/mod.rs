//! Event triggers: functions that run for commands that change the catalog.
//!
//! ```text
//! ddl_command_start    the command    sql_drop, if something is gone    ddl_command_end
//! ```

mod commands;
mod dropped;
mod kinds;

use super::firing::fires;
use super::language;
use super::session::make_view;
use super::shared::Shared;
use super::transaction::Transaction;
use super::view::SessionView;
use catalog::{DdlEvent, EventTrigger, Schema};
use commands::commands;
use dropped::dropped;
pub(crate) use kinds::{is_command, is_told};
use std::sync::Arc;
use types::{Array, Datum, Record, RowType, SqlError, SqlResult, oid, sqlstate};

/// What functions can ask while an event trigger runs.
#[derive(Default)]
pub(crate) struct Happened {
    event: DdlEvent,
    /// Rows of `pg_event_trigger_ddl_commands`.
    commands: Vec<Vec<Datum>>,
    /// Rows of `pg_event_trigger_dropped_objects`.
    dropped: Vec<Vec<Datum>>,
}

/// A command that event triggers wait for.
pub(crate) struct Watch {
    triggers: Vec<Arc<EventTrigger>>,
    before: SessionView,
}

/// Runs the event triggers that come before a command; `None` when there are none for it at all.
pub(crate) async fn begin(
    shared: &Arc<Shared>,
    tx: &mut Transaction,
    tag: &str,
) -> SqlResult<Option<Watch>> {
    // Commands such as SELECT have no event triggers, so they do without a view of the catalog.
    if !is_told(tag) {
        return Ok(None);
    }
    let before = make_view(shared, Some(tx));
    let triggers = triggers(&before, tag);
    if triggers.is_empty() {
        return Ok(None);
    }
    fire(shared, tx, &triggers, tag, Happened::default(), DdlEvent::CommandStart).await?;

    // From here on, DROP notes what the statement has named.
    tx.named_drops = Some(Vec::new());
    Ok(Some(Watch { triggers, before }))
}

impl Watch {
    /// Runs those that come after it.
    pub(crate) async fn finish(
        self,
        shared: &Arc<Shared>,
        tx: &mut Transaction,
        tag: &str,
    ) -> SqlResult<()> {
        let Watch { triggers, before } = self;

        // What the command has done is the difference between the catalogs before and after it.
        let after = make_view(shared, Some(tx));
        let changed = tx.changes.changed_since(&before.catalog, &after.catalog);
        let named = tx.named_drops.take().unwrap_or_default();
        let dropped = dropped(&before, &after, &changed, &named);
        let happened = |event| Happened {
            event,
            commands: commands(&before, &after, &changed, tag),
            dropped: dropped.clone(),
        };

        // PostgreSQL runs `sql_drop` before `ddl_command_end`, and only if something is gone.
        let (gone, end) = (happened(DdlEvent::Drop), happened(DdlEvent::CommandEnd));
        if !gone.dropped.is_empty() {
            fire(shared, tx, &triggers, tag, gone, DdlEvent::Drop).await?;
        }
        fire(shared, tx, &triggers, tag, end, DdlEvent::CommandEnd).await
    }
}

/// The event triggers of the database that run for a command, by name.
fn triggers(view: &SessionView, tag: &str) -> Vec<Arc<EventTrigger>> {
    let is_replica = view.is_replica();
    let runs =
        |trigger: &&Arc<EventTrigger>| fires(trigger.firing, is_replica) && is_for(trigger, tag);
    view.catalog.event_triggers(view.shared.database).filter(runs).cloned().collect()
}

/// A trigger without tags is for all commands.
fn is_for(trigger: &EventTrigger, tag: &str) -> bool {
    trigger.tags.is_empty() || trigger.tags.iter().any(|known| known == tag)
}

async fn fire(
    shared: &Arc<Shared>,
    tx: &mut Transaction,
    triggers: &[Arc<EventTrigger>],
    tag: &str,
    happened: Happened,
    event: DdlEvent,
) -> SqlResult<()> {
    let happened = Arc::new(happened);
    for trigger in triggers.iter().filter(|trigger| trigger.event == event) {
        // A trigger may cause others by what it does.
        let outer = shared.happened.lock().replace(happened.clone());
        let result = language::fire_event(shared, tx, trigger.function, event.name(), tag).await;

        // After an error, too, the outer trigger may go on and ask again.
        *shared.happened.lock() = outer;
        result?;
    }
    Ok(())
}

/// The answer to the functions that ask what has happened, as an array of records.
pub(crate) fn told(shared: &Shared, function: &str) -> Option<SqlResult<Datum>> {
    let happened = shared.happened.lock().clone();
    let refuse = |what: &str| {
        let message = format!("{function}() can only be called in {what} event trigger function");
        let code = sqlstate::E_R_I_E_EVENT_TRIGGER_PROTOCOL_VIOLATED;
        Some(Err(SqlError::new(code, message)))
    };
    match (function, happened) {
        ("pg_event_trigger_ddl_commands", Some(happened)) => Some(Ok(records(&happened.commands))),
        ("pg_event_trigger_ddl_commands", None) => refuse("an"),
        // Only the triggers for `sql_drop` may ask what was dropped.
        ("pg_event_trigger_dropped_objects", Some(happened))
            if happened.event == DdlEvent::Drop =>
        {
            Some(Ok(records(&happened.dropped)))
        }
        ("pg_event_trigger_dropped_objects", _) => refuse("a sql_drop"),
        _ => None,
    }
}

/// Rows as one value.
pub(crate) fn records(rows: &[Vec<Datum>]) -> Datum {
    let row_type = Arc::new(RowType { fields: Vec::new() });
    let record = |values: &Vec<Datum>| {
        Datum::Record(Arc::new(Record { row_type: row_type.clone(), values: values.clone() }))
    };
    Datum::Array(Arc::new(Array::one_dimensional(oid::RECORD, rows.iter().map(record).collect())))
}

/// True for the schema of any session's temporary objects.
fn is_temp_schema(schema: &Schema) -> bool {
    schema.name.starts_with("pg_temp")
}

fn text(text: impl AsRef<str>) -> Datum {
    Datum::Text(text.as_ref().into())
}

fn opt(value: Option<&String>) -> Datum {
    value.map_or(Datum::Null, text)
}

/// Names as an array.
pub(crate) fn texts(names: &[String]) -> Datum {
    let values = names.iter().map(text).collect();
    Datum::Array(Arc::new(Array::one_dimensional(oid::TEXT, values)))
}
