//! `sharddb.statements`, which `pg_stat_statements` shows in PostgreSQL's form.

use crate::cell::{id, int8, opt_text, text};
use crate::pg_catalog::pg_stat_activity::{HIDDEN, may_watch};
use crate::source::{Items, ScanRequest, source};
use base::BoxFuture;
use sql::monitor::statements::{self, StatementReport};
use sql::resolve::statement_context::StatementContext;
use types::{Datum, SqlResult};

source! {
    "statements", Items::Later(rows), |found: (StatementReport, u64), view| {
        role_id => id(found.0.key.0),
        database_id => id(found.0.key.1),
        query_id => if may_watch(view, found.0.key.0) { Datum::Int8(found.0.key.2) } else { Datum::Null },
        query => text(if may_watch(view, found.0.key.0) { &found.0.text } else { HIDDEN }),
        sample => opt_text(found.0.sample.as_ref().filter(|_| view.current().has(found.0.key.0))),
        calls => int8(found.0.calls),
        rows => int8(found.0.rows),
        total_ms => Datum::Float8(found.0.total),
        min_ms => Datum::Float8(found.0.min),
        max_ms => Datum::Float8(found.0.max),
        mean_ms => Datum::Float8(found.0.mean()),
        stddev_ms => Datum::Float8(found.0.deviation()),
        evictions => int8(found.1),
        mean_round_trips => Datum::Float8(found.0.round_trips.0 as f64 / found.0.calls as f64),
        commits => int8(found.0.commits.0),
        distributed_share => found.0.distributed_share().map_or(Datum::Null, Datum::Float8),
        local_reads => int8(found.0.reads.0.local),
        remote_reads => int8(found.0.reads.0.remote),
        local_read_share => found.0.reads.0.local_share().map_or(Datum::Null, Datum::Float8),
        local_calls => int8(found.0.local_calls.0),
    }
}

fn rows<'a>(
    view: &'a StatementContext,
    _: &ScanRequest<'_>,
) -> BoxFuture<'a, SqlResult<Vec<(StatementReport, u64)>>> {
    Box::pin(async {
        let (reports, evictions) = statements::of_cluster(&view.shared).await;
        Ok(reports.into_iter().map(|report| (report, evictions)).collect())
    })
}
