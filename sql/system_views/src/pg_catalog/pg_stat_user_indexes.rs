//! `pg_stat_user_indexes`.

use super::pg_index::{IndexRow, indexes};
use super::pg_stat_all_indexes::{CELLS, Row};
use super::pg_stat_all_tables::with_counters;
use crate::source::{Items, Relation, ScanRequest};
use catalog::TableKind;
use sql::resolve::statement_context::StatementContext;

pub(crate) static SOURCE: Relation<Row> = Relation::new(
    "pg_stat_user_indexes",
    Items::Later(|view, wanted| with_counters(view, of_users(view, wanted))),
    CELLS,
);

pub(super) fn of_users(view: &StatementContext, wanted: &ScanRequest<'_>) -> Vec<IndexRow> {
    let mut found = indexes(view, wanted);
    found.retain(|found| found.table.kind != TableKind::Virtual);
    found
}
