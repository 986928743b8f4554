//! `pg_event_trigger`: functions that run for commands that change the catalog.

use crate::cell::{id, letter, text};
use crate::source::{Items, ScanRequest, source};
use catalog::EventTrigger;
use sql::resolve::statement_context::StatementContext;
use sql::routine::events::texts;
use std::sync::Arc;
use types::Datum;

source! {
    "pg_event_trigger", Items::Now(triggers), |trigger: Arc<EventTrigger>, _view| {
        oid => id(trigger.oid),
        evtname => text(&trigger.name),
        evtevent => text(trigger.event.name()),
        evtowner => id(trigger.owner),
        evtfoid => id(trigger.function),
        evtenabled => letter(trigger.firing.letter()),
        evttags => match trigger.tags.is_empty() {
            true => Datum::Null,
            false => texts(&trigger.tags),
        },
    }
}

fn triggers(view: &StatementContext, _: &ScanRequest<'_>) -> Vec<Arc<EventTrigger>> {
    view.catalog.event_triggers(view.shared.database).cloned().collect()
}
