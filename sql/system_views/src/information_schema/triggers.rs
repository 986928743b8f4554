//! `information_schema.triggers`: a row for each event of a trigger.

use super::parts::is_shown;
use crate::cell::{int4, opt_text, text};
use crate::own;
use crate::source::{Items, ScanRequest, source};
use crate::trigger::{TriggerRow, triggers};
use catalog::Descriptor;
use sql::deparse::sql_names::schema_name;
use sql::resolve::statement_context::StatementContext;

/// A trigger for one of its events.
pub(crate) struct TriggerEventRow {
    found: TriggerRow,
    event: &'static str,
    /// Its place among those that run for the same event at the same time.
    place: usize,
}

impl TriggerEventRow {
    /// True when it runs at the same time as another trigger of its table does for an event.
    fn runs_with(&self, other: &TriggerRow, event: &str) -> bool {
        self.event == event
            && self.found.trigger.timing == other.trigger.timing
            && self.found.trigger.is_for_rows == other.trigger.is_for_rows
    }
}

source! {
    "triggers", Items::Now(events), |of: TriggerEventRow, view| {
        trigger_catalog => text(&view.shared.database_name),
        trigger_schema => text(schema_name(view, of.found.table.schema)),
        trigger_name => text(&of.found.trigger.name),
        event_manipulation => text(of.event),
        event_object_catalog => text(&view.shared.database_name),
        event_object_schema => text(schema_name(view, of.found.table.schema)),
        event_object_table => text(&of.found.table.name),
        action_order => int4(of.place),
        action_condition => opt_text(of.found.condition(view, false)),
        action_statement => text(of.found.action(view, false)),
        action_orientation => {
            text(if of.found.trigger.is_for_rows { "ROW" } else { "STATEMENT" })
        },
        action_timing => text(of.found.timing_words()),
        action_reference_old_table => opt_text(of.found.trigger.old_table.as_deref()),
        action_reference_new_table => opt_text(of.found.trigger.new_table.as_deref()),
    }
}

fn events(view: &StatementContext, wanted: &ScanRequest<'_>) -> Vec<TriggerEventRow> {
    let mut out: Vec<TriggerEventRow> = Vec::new();
    let tables = own::relations_in(view, wanted, &["event_object_table"]);
    let found = triggers(view, tables.as_deref()).into_iter();
    for found in found.filter(|found| is_shown(view, &Descriptor::Table(found.table.clone()))) {
        let trigger = &found.trigger;

        // The standard has no triggers for TRUNCATE.
        let events = [
            (trigger.on_insert, "INSERT"),
            (trigger.on_delete, "DELETE"),
            (trigger.on_update, "UPDATE"),
        ];

        // The standard has a row for each event.
        for (_, event) in events.into_iter().filter(|(applies, _)| *applies) {
            // Triggers are listed in the order in which they run.
            let of_table =
                out.iter().rev().take_while(|row| row.found.table.oid == found.table.oid);
            let place = of_table.filter(|other| other.runs_with(&found, event)).count() + 1;
            out.push(TriggerEventRow { found: found.clone(), event, place });
        }
    }

    out
}
