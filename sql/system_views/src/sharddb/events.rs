//! `sharddb.events`: the latest steps of placement, and changes of nodes, roles and settings.

use crate::cell::{int8, moment, opt_text, text};
use crate::source::{Items, ScanRequest, source};
use base::BoxFuture;
use base::codec::from_message;
use base::meta_api::{MetaRequest, MetaResponse};
use base::placement::{EVENTS, Event, EventKind};
use catalog::PG_READ_ALL_STATS;
use sql::resolve::statement_context::StatementContext;
use sql::state::errors;
use types::{Datum, SqlResult};

source! {
    "events", Items::Later(events), |event: Event, view| {
        event_id => int8(event.id),
        time => moment(event.at_millis),
        range_id => event.range().map_or(Datum::Null, |range| int8(range.0)),
        action => text(&event.action),
        reason => text(&event.reason),
        error => opt_text(event.error.as_ref()),
        kind => text(event.kind.0.name()),
    }
}

fn events<'a>(
    view: &'a StatementContext,
    _: &ScanRequest<'_>,
) -> BoxFuture<'a, SqlResult<Vec<Event>>> {
    Box::pin(async move {
        let request = MetaRequest::GetSettings { prefix: EVENTS.into() };
        let answer = view.shared.engine.client().meta(request).await;
        let answer = answer.map_err(|error| errors::from_kv(error, &view.catalog))?;
        let MetaResponse::Settings(stored) = answer else { return Ok(Vec::new()) };

        let mut events: Vec<Event> =
            stored.iter().filter_map(|(_, value)| from_message(value).ok()).collect();
        if !view.current().has(PG_READ_ALL_STATS) {
            // The other kinds tell what other roles have done.
            events.retain(|event| matches!(event.kind.0, EventKind::Range | EventKind::Node));
        }
        events.sort_by_key(|event| event.id);
        Ok(events)
    })
}
