//! `sharddb.statement_windows`: percentiles, failures and retries of statements, recently and since the nodes started.

use crate::cell::{array, id, int8, opt_text, text};
use crate::pg_catalog::pg_stat_activity::may_watch;
use crate::source::{Items, ScanRequest, source};
use base::BoxFuture;
use sql::monitor::statements::{Window, windows_of_cluster};
use sql::resolve::statement_context::StatementContext;
use types::{Datum, SqlResult, oid};

source! {
    "statement_windows", Items::Later(rows), |found: Window, view| {
        minutes => found.0.map_or(Datum::Null, int8),
        role_id => id(found.1.key.0),
        database_id => id(found.1.key.1),
        query_id => Datum::Int8(found.1.key.2),
        query => text(&found.1.text),
        sample => opt_text(found.1.sample.as_ref().filter(|_| view.current().has(found.1.key.0))),
        calls => int8(found.1.calls),
        rows => int8(found.1.rows),
        total_ms => Datum::Float8(found.1.total),
        median_ms => found.1.quantile(0.5).map_or(Datum::Null, Datum::Float8),
        p95_ms => found.1.quantile(0.95).map_or(Datum::Null, Datum::Float8),
        p99_ms => found.1.quantile(0.99).map_or(Datum::Null, Datum::Float8),
        max_ms => if found.1.calls == 0 { Datum::Null } else { Datum::Float8(found.1.max) },
        retries => int8(found.1.outcomes.0.retries),
        failures => int8(found.1.outcomes.0.failures.values().sum::<u64>()),
        sqlstates => array(oid::TEXT, found.1.outcomes.0.failures.keys().map(text).collect()),
        sqlstate_counts => array(oid::INT8, found.1.outcomes.0.failures.values().copied().map(int8).collect()),
        local_reads => int8(found.1.reads.0.local),
        remote_reads => int8(found.1.reads.0.remote),
        local_read_share => found.1.reads.0.local_share().map_or(Datum::Null, Datum::Float8),
        local_calls => int8(found.1.local_calls.0),
    }
}

fn rows<'a>(
    view: &'a StatementContext,
    _: &ScanRequest<'_>,
) -> BoxFuture<'a, SqlResult<Vec<Window>>> {
    Box::pin(async move {
        let mut windows = windows_of_cluster(&view.shared).await;
        windows.retain(|(_, report)| may_watch(view, report.key.0));
        Ok(windows)
    })
}
