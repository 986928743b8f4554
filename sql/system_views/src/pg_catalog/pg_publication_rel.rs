//! `pg_publication_rel`: the tables that publications name.

use crate::cell::{id, int2, opt_text};
use crate::source::{Items, ScanRequest, source};
use catalog::PublishedTable;
use replication::publication::{of_database, table_entries};
use sql::common::values::vector;
use sql::resolve::statement_context::StatementContext;
use std::sync::Arc;
use types::{Datum, oid};

source! {
    "pg_publication_rel", Items::Now(entries), |entry: Arc<PublishedTable>, view| {
        oid => id(entry.oid),
        prpubid => id(entry.publication),
        prrelid => id(entry.table),
        prqual => opt_text(entry.filter.as_ref()),
        prattrs => numbers(entry, view),
    }
}

fn entries(view: &StatementContext, _: &ScanRequest<'_>) -> Vec<Arc<PublishedTable>> {
    let publications = of_database(&view.catalog, view.shared.database);
    publications.flat_map(|own| table_entries(&view.catalog, own.oid)).cloned().collect()
}

fn numbers(entry: &PublishedTable, view: &StatementContext) -> Datum {
    let Some(table) = view.catalog.table(entry.table).filter(|_| !entry.columns.is_empty()) else {
        return Datum::Null;
    };
    vector(
        oid::INT2,
        entry.columns.iter().filter_map(|id| Some(int2(table.column(*id)?.attnum))).collect(),
    )
}
