//! `sharddb.round_trips`: the usual round trip from each node with a region to each other live node.

use crate::cell::int8;
use crate::source::{Items, ScanRequest, source};
use base::{BoxFuture, NodeId};
use sql::monitor::{Answer, Question, gather};
use sql::resolve::statement_context::StatementContext;
use types::{Datum, SqlResult};

/// From where to where, and the microseconds.
type RoundTrip = (NodeId, NodeId, u64);

source! {
    "round_trips", Items::Later(rows), |found: RoundTrip, view| {
        node_id => int8(found.0.0),
        other_node_id => int8(found.1.0),
        ms => Datum::Float8(found.2 as f64 / 1000.0),
    }
}

fn rows<'a>(
    view: &'a StatementContext,
    _: &ScanRequest<'_>,
) -> BoxFuture<'a, SqlResult<Vec<RoundTrip>>> {
    Box::pin(async move {
        let mut rows = Vec::new();
        if view.shared.engine.client().has_regions() {
            for (node, answer) in gather(&view.shared, Question::RoundTrips).await {
                let Answer::RoundTrips(all) = answer else { continue };
                rows.extend(all.into_iter().map(|(other, micros)| (node, other, micros)));
            }
        }
        Ok(rows)
    })
}
