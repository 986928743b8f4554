//! `pg_stat_progress_create_index`. It counts rows, since there are no blocks.

use super::pg_stat_activity::{database_name, told};
use super::pg_stat_progress_copy::{Running, running};
use crate::cell::{id, int4, int8, text};
use crate::source::{Items, source};
use sql::monitor::sessions::LongCommand;

source! {
    "pg_stat_progress_create_index", Items::Later(|view, wanted| running(view, wanted, false)), |found: Running, view| {
        pid => int4(found.0.pid),
        datid => id(found.0.database),
        datname => database_name(view, found.0.database),
        relid => told(&found.0, view, Some(id(found.1.table))),
        index_relid => told(&found.0, view, Some(id(concurrent_index(found).unwrap_or(0)))),
        command => told(&found.0, view, Some(text(concurrent_index(found).map_or("CREATE INDEX", |_| "CREATE INDEX CONCURRENTLY")))),
        phase => told(&found.0, view, Some(text("building index: scanning table"))),
        tuples_total => told(&found.0, view, Some(int8(view.counted_rows(found.1.table).unwrap_or(0).max(found.1.rows)))),
        tuples_done => told(&found.0, view, Some(int8(found.1.rows))),
    }
}

/// Other sessions do not know any other one yet.
fn concurrent_index((_, progress): &Running) -> Option<catalog::Oid> {
    match progress.command {
        LongCommand::CreateIndex { index, is_concurrent: true } => Some(index),
        _ => None,
    }
}
