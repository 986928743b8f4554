//! `pg_stat_progress_copy`.

use super::pg_stat_activity::{all, database_name, told};
use crate::cell::{id, int4, int8, text};
use crate::source::{Items, ScanRequest, source};
use base::BoxFuture;
use sql::monitor::sessions::{LongCommand, Progress, SessionReport};
use sql::resolve::statement_context::StatementContext;
use std::sync::Arc;
use types::SqlResult;

source! {
    "pg_stat_progress_copy", Items::Later(|view, wanted| running(view, wanted, true)), |found: Running, view| {
        pid => int4(found.0.pid),
        datid => id(found.0.database),
        datname => database_name(view, found.0.database),
        relid => told(&found.0, view, Some(id(found.1.table))),
        command => told(&found.0, view, Some(text(if found.1.command == LongCommand::CopyTo { "COPY TO" } else { "COPY FROM" }))),
        r#type => told(&found.0, view, Some(text("PIPE"))),
        bytes_processed => told(&found.0, view, Some(int8(found.1.bytes))),
        bytes_total => told(&found.0, view, Some(int8(0))),
        tuples_processed => told(&found.0, view, Some(int8(found.1.rows))),
        tuples_skipped => told(&found.0, view, Some(int8(found.0.skipped_rows.0))),
    }
}

pub(super) type Running = (Arc<SessionReport>, Progress);

/// The sessions that copy, or those that build an index.
pub(super) fn running<'a>(
    view: &'a StatementContext,
    wanted: &ScanRequest<'_>,
    copies: bool,
) -> BoxFuture<'a, SqlResult<Vec<Running>>> {
    let all = all(view, wanted);
    let is_meant = move |progress: &Progress| {
        matches!(progress.command, LongCommand::CreateIndex { .. }) != copies
    };
    Box::pin(async move {
        Ok(all
            .await?
            .into_iter()
            .filter_map(|own| own.progress.filter(is_meant).map(|progress| (own, progress)))
            .collect())
    })
}
