//! `sharddb.waits`: the node of each session, and `pg_blocking_pids` for all of them at one moment.

use crate::cell::{array, int4, int8};
use crate::source::{Items, ScanRequest, source};
use base::{BoxFuture, NodeId};
use sql::monitor::sessions;
use sql::resolve::statement_context::StatementContext;
use types::{Datum, SqlResult, oid};

source! {
    "waits", Items::Later(rows), |found: Row, view| {
        pid => int4(found.0),
        node_id => int8(found.1.0),
        blocked_by => array(oid::INT4, found.2.iter().copied().map(Datum::Int4).collect()),
    }
}

type Row = (i32, NodeId, Vec<i32>);

fn rows<'a>(view: &'a StatementContext, _: &ScanRequest<'_>) -> BoxFuture<'a, SqlResult<Vec<Row>>> {
    Box::pin(async move {
        let (all, catalog) =
            (sessions::for_view(&view.shared, true).await, view.shared.engine.catalog().current());
        Ok(all.all.iter().map(|own| (own.pid, own.id.0, all.blockers(own, &catalog))).collect())
    })
}
