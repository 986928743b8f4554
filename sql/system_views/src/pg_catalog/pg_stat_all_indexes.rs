//! `pg_stat_all_indexes`.

use super::pg_index::{IndexRow, indexes};
use super::pg_stat_all_tables::{Counted, counted, last_scan, with_counters};
use crate::cell::{id, text};
use crate::source::{Cell, Items, Relation};
use sql::deparse::sql_names::schema_name;
use sql::monitor::counters::Counter;

pub(crate) static SOURCE: Relation<Row> = Relation::new(
    "pg_stat_all_indexes",
    Items::Later(|view, wanted| with_counters(view, indexes(view, wanted))),
    CELLS,
);

pub(super) type Row = Counted<IndexRow>;

pub(super) const CELLS: &[(&str, Cell<Row>)] = &[
    ("relid", |row, _| id(row.0.table.oid)),
    ("indexrelid", |row, _| id(row.0.index().oid)),
    ("schemaname", |row, view| text(schema_name(view, row.0.table.schema))),
    ("relname", |row, _| text(&row.0.table.name)),
    ("indexrelname", |row, _| text(&row.0.index().name)),
    ("idx_scan", |row, _| counted(&row.0.table, row.1.get(row.0.index().oid, Counter::Scans))),
    ("last_idx_scan", |row, _| last_scan(&row.1, [row.0.index().oid])),
    ("idx_tup_read", |row, _| {
        counted(&row.0.table, row.1.get(row.0.index().oid, Counter::RowsRead))
    }),
    ("idx_tup_fetch", |row, _| {
        counted(&row.0.table, row.1.get(row.0.index().oid, Counter::RowsRead))
    }),
];
