//! `sharddb.processes`: what each live node says of its own process.

use crate::cell::{int8, moment, text};
use crate::source::{Items, ScanRequest, source};
use base::{BoxFuture, NodeId};
use sql::monitor::{Answer, ProcessReport, Question, gather};
use sql::resolve::statement_context::StatementContext;
use types::SqlResult;

source! {
    "processes", Items::Later(rows), |found: (NodeId, ProcessReport), view| {
        node_id => int8(found.0.0),
        version => text(&found.1.version),
        started => moment(found.1.started),
        free_bytes => int8(found.1.free_bytes),
    }
}

fn rows<'a>(
    view: &'a StatementContext,
    _: &ScanRequest<'_>,
) -> BoxFuture<'a, SqlResult<Vec<(NodeId, ProcessReport)>>> {
    let of_node = |(node, answer)| match answer {
        Answer::Process(report) => Some((node, report)),
        _ => None,
    };
    Box::pin(async move {
        Ok(gather(&view.shared, Question::Process).await.into_iter().filter_map(of_node).collect())
    })
}
