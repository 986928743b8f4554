//! `sharddb.ddl_log`: the latest DDL statements of each node.

use crate::cell::{id, int8, moment, opt_text, text, yes};
use crate::pg_catalog::pg_stat_activity::may_watch;
use crate::source::{Items, ScanRequest, source};
use base::{BoxFuture, NodeId};
use sql::monitor::ddl_log::DdlEntry;
use sql::monitor::{Answer, Question, gather};
use sql::resolve::statement_context::StatementContext;
use types::{Datum, SqlResult};

source! {
    "ddl_log", Items::Later(rows), |found: (NodeId, DdlEntry), view| {
        node_id => int8(found.0.0),
        time => moment(found.1.time),
        role_id => id(found.1.role),
        database_id => id(found.1.database),
        query => text(&found.1.text),
        duration_ms => Datum::Float8(found.1.millis),
        sqlstate => opt_text(found.1.failure.as_ref()),
        in_transaction => yes(found.1.is_in_transaction),
    }
}

fn rows<'a>(
    view: &'a StatementContext,
    _: &ScanRequest<'_>,
) -> BoxFuture<'a, SqlResult<Vec<(NodeId, DdlEntry)>>> {
    Box::pin(async move {
        let mut rows = Vec::new();
        for (node, answer) in gather(&view.shared, Question::DdlLog).await {
            let Answer::DdlLog(entries) = answer else { continue };
            let visible = entries.into_iter().filter(|entry| may_watch(view, entry.role));
            rows.extend(visible.map(|entry| (node, entry)));
        }
        Ok(rows)
    })
}
