//! `pg_stat_user_tables`.

use super::pg_stat_all_tables::{CELLS, Row, with_counters};
use crate::own;
use crate::source::{Items, Relation, ScanRequest};
use catalog::{Table, TableKind};
use sql::resolve::statement_context::StatementContext;
use std::sync::Arc;

pub(crate) static SOURCE: Relation<Row> = Relation::new(
    "pg_stat_user_tables",
    Items::Later(|view, wanted| with_counters(view, tables(view, wanted))),
    CELLS,
);

pub(super) fn tables(view: &StatementContext, wanted: &ScanRequest<'_>) -> Vec<Arc<Table>> {
    let oids = wanted.oids("relid").or_else(|| own::relations_in(view, wanted, &["relname"]));
    let mut tables = own::tables(view, oids.as_deref());
    tables.retain(|table| table.kind != TableKind::Virtual && !table.is_foreign());
    tables
}
