//! `pg_stat_all_tables`.

use crate::resolve::statement_context::StatementContext;
use crate::system_views::cell::{id, int8, text};
use crate::system_views::own::{self, schema_name};
use crate::system_views::shape::is_view;
use crate::system_views::source::{Items, ScanRequest, source};
use catalog::Table;
use std::sync::Arc;

source! {
    "pg_stat_all_tables", Items::Now(tables), |table: Arc<Table>, view| {
        relid => id(table.oid),
        schemaname => text(schema_name(view, table.schema)),
        relname => text(&table.name),
        n_live_tup => int8(view.counted_rows(table.oid).unwrap_or(0)),
    }
}

/// All tables, those of the system included.
pub(super) fn tables(view: &StatementContext, wanted: &ScanRequest<'_>) -> Vec<Arc<Table>> {
    let oids = wanted.oids("relid").or_else(|| own::relations_in(view, wanted, &["relname"]));
    let mut tables = own::tables(view, oids.as_deref());
    tables.retain(|table| !is_view(table));
    tables
}
