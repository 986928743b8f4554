//! `pg_stat_user_indexes`. Scans are not counted by index.

use super::pg_index::{IndexRow, indexes};
use crate::resolve::statement_context::StatementContext;
use crate::system_views::cell::{id, text};
use crate::system_views::own::schema_name;
use crate::system_views::source::{Items, ScanRequest, source};
use catalog::TableKind;

source! {
    "pg_stat_user_indexes", Items::Now(of_users), |found: IndexRow, view| {
        relid => id(found.table.oid),
        indexrelid => id(found.index().oid),
        schemaname => text(schema_name(view, found.table.schema)),
        relname => text(&found.table.name),
        indexrelname => text(&found.index().name),
    }
}

fn of_users(view: &StatementContext, wanted: &ScanRequest<'_>) -> Vec<IndexRow> {
    let mut found = indexes(view, wanted);
    found.retain(|found| found.table.kind != TableKind::Virtual);
    found
}
