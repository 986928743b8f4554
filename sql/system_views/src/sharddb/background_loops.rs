//! `sharddb.background_loops`: how the supervised loops of each node fare.

use crate::cell::{int8, moment, opt_text, text};
use crate::source::{Items, ScanRequest, source};
use base::{BoxFuture, NodeId};
use catalog::PG_READ_ALL_STATS;
use sql::monitor::{Answer, LoopStatus, Question, gather};
use sql::resolve::statement_context::StatementContext;
use types::{Datum, SqlResult};

source! {
    "background_loops", Items::Later(rows), |found: Row, view| {
        node_id => int8(found.0.0),
        name => text(&found.1.name),
        last_success => found.1.last_success.map_or(Datum::Null, moment),
        last_error_time => found.1.last_error.as_ref().map_or(Datum::Null, |(time, _)| moment(*time)),
        last_error => last_error(view, &found.1),
        panics => int8(found.1.panics),
    }
}

type Row = (NodeId, LoopStatus);

/// An error may quote keys, which are users' data.
fn last_error(view: &StatementContext, status: &LoopStatus) -> Datum {
    let may_read = view.current().has(PG_READ_ALL_STATS);
    opt_text(
        status
            .last_error
            .as_ref()
            .map(|(_, error)| if may_read { error.as_str() } else { "<insufficient privilege>" }),
    )
}

fn rows<'a>(view: &'a StatementContext, _: &ScanRequest<'_>) -> BoxFuture<'a, SqlResult<Vec<Row>>> {
    let of_node = |(node, answer)| match answer {
        Answer::Loops(loops) => loops.into_iter().map(|status| (node, status)).collect(),
        _ => Vec::new(),
    };
    Box::pin(async move {
        Ok(gather(&view.shared, Question::Loops).await.into_iter().flat_map(of_node).collect())
    })
}
