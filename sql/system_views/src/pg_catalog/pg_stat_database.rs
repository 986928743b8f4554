//! `pg_stat_database`.

use super::pg_database::databases;
use super::pg_stat_all_tables::{Counted, time_of, with_counters};
use super::pg_stat_database_conflicts::conflicts;
use crate::cell::{id, int4, int8, text};
use crate::source::{Items, ScanRequest, source};
use base::BoxFuture;
use catalog::Database;
use sql::monitor::counters::Counter;
use sql::monitor::sessions;
use sql::resolve::statement_context::StatementContext;
use std::sync::Arc;
use types::{Datum, SqlResult};

source! {
    "pg_stat_database", Items::Later(rows), |found: Row, view| {
        datid => id(found.0.0.oid),
        datname => text(&found.0.0.name),
        numbackends => int4(found.1),
        xact_commit => int8(count(found, Counter::Commits)),
        xact_rollback => int8(count(found, Counter::Rollbacks)),
        tup_returned => int8(count(found, Counter::RowsRead)),
        tup_fetched => int8(count(found, Counter::RowsFetched)),
        tup_inserted => int8(count(found, Counter::Inserted)),
        tup_updated => int8(count(found, Counter::Updated)),
        tup_deleted => int8(count(found, Counter::Deleted)),
        conflicts => conflicts(view),
        stats_reset => time_of(&found.0.1, found.0.0.oid, Counter::LastReset),
        deadlocks => int8(count(found, Counter::Deadlocks)),
        active_time => Datum::Float8(count(found, Counter::ActiveMicros) as f64 / 1000.0),
        sessions => int8(count(found, Counter::Sessions)),

        // These are not counted. But for one NULL among them, current releases of postgres_exporter drop the whole row.
        blks_read => int8(0),
        blks_hit => int8(0),
        blk_read_time => Datum::Float8(0.0),
        blk_write_time => Datum::Float8(0.0),
        temp_files => int8(0),
        temp_bytes => int8(0),
    }
}

/// With the number of its sessions.
type Row = (Counted<Arc<Database>>, usize);

fn count(((database, counters), _): &Row, counter: Counter) -> u64 {
    counters.get(database.oid, counter)
}

fn rows<'a>(
    view: &'a StatementContext,
    wanted: &ScanRequest<'_>,
) -> BoxFuture<'a, SqlResult<Vec<Row>>> {
    let counted = with_counters(view, databases(view, wanted));
    let counts_sessions = wanted.reads("numbackends") || wanted.values("numbackends").is_some();
    Box::pin(async move {
        let all = match counts_sessions {
            true => sessions::for_view(&view.shared, false).await.all.clone(),
            false => Vec::new(),
        };
        let row = |own: Counted<Arc<Database>>| {
            let sessions = all.iter().filter(|session| session.database == own.0.oid).count();
            (own, sessions)
        };
        Ok(counted.await?.into_iter().map(row).collect())
    })
}
