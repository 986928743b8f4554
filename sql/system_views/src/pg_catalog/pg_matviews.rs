//! `pg_matviews`: materialised views with their queries.

use crate::cell::{opt_text, text, yes};
use crate::own::{self, role_name};
use crate::source::{Items, ScanRequest, source};
use crate::view_text::view_definition;
use catalog::Table;
use sql::deparse::sql_names::schema_name;
use sql::resolve::statement_context::StatementContext;
use sql::resolve::stored::defining_view;
use std::sync::Arc;

source! {
    "pg_matviews", Items::Now(matviews), |found: Arc<Table>, view| {
        schemaname => text(schema_name(view, found.schema)),
        matviewname => text(&found.name),
        matviewowner => opt_text(role_name(view, found.owner)),
        tablespace => opt_text(own::tablespace_name(view, found)),
        hasindexes => yes(found.all_indexes().next().is_some()),
        ispopulated => yes(found.materialized.as_ref().is_some_and(|m| m.is_populated)),
        definition => opt_text(defining_view(found).map(|v| view_definition(view, &v, false, 0))),
    }
}

fn matviews(view: &StatementContext, wanted: &ScanRequest<'_>) -> Vec<Arc<Table>> {
    let mut tables =
        own::tables(view, own::relations_in(view, wanted, &["matviewname"]).as_deref());
    tables.retain(|table| table.materialized.is_some());
    tables
}
