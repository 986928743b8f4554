//! `sharddb.range_requests`: what each replica has served since its process started.

use crate::cell::int8;
use crate::source::{Items, ScanRequest, source};
use base::{BoxFuture, NodeId, RangeId};
use sql::monitor::{Answer, Question, gather};
use sql::resolve::statement_context::StatementContext;
use types::SqlResult;

source! {
    "range_requests", Items::Later(rows), |found: Row, view| {
        range_id => int8(found.1.0.0),
        node_id => int8(found.0.0),
        reads => int8(found.1.1),
        writes => int8(found.1.2),
    }
}

type Row = (NodeId, (RangeId, u64, u64));

fn rows<'a>(view: &'a StatementContext, _: &ScanRequest<'_>) -> BoxFuture<'a, SqlResult<Vec<Row>>> {
    let of_node = |(node, answer)| match answer {
        Answer::Requests(ranges) => ranges.into_iter().map(|range| (node, range)).collect(),
        _ => Vec::new(),
    };
    Box::pin(async move {
        Ok(gather(&view.shared, Question::Requests).await.into_iter().flat_map(of_node).collect())
    })
}
