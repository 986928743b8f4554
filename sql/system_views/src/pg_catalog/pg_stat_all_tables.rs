//! `pg_stat_all_tables`.

use crate::cell::{id, int8, moment, text};
use crate::own;
use crate::shape::is_view;
use crate::source::{Cell, Items, Relation, ScanRequest};
use base::BoxFuture;
use catalog::{Oid, Table};
use sql::deparse::sql_names::schema_name;
use sql::monitor::counters::{self, Counter, Counters};
use sql::resolve::statement_context::StatementContext;
use std::sync::Arc;
use types::{Datum, SqlResult};

pub(crate) static SOURCE: Relation<Row> = Relation::new(
    "pg_stat_all_tables",
    Items::Later(|view, wanted| with_counters(view, tables(view, wanted))),
    CELLS,
);

/// An object, and the counters of the cluster.
pub(super) type Counted<T> = (T, Arc<Counters>);
pub(super) type Row = Counted<Arc<Table>>;

pub(super) const CELLS: &[(&str, Cell<Row>)] = &[
    ("relid", |row, _| id(row.0.oid)),
    ("schemaname", |row, view| text(schema_name(view, row.0.schema))),
    ("relname", |row, _| text(&row.0.name)),
    ("seq_scan", |row, _| count(row, Counter::Scans)),
    ("last_seq_scan", |row, _| last_scan(&row.1, [row.0.oid])),
    ("last_idx_scan", |row, _| last_scan(&row.1, row.0.indexes.iter().map(|index| index.oid))),
    ("seq_tup_read", |row, _| count(row, Counter::RowsRead)),
    ("idx_scan", |row, _| of_indexes(row, Counter::Scans)),
    ("idx_tup_fetch", |row, _| of_indexes(row, Counter::RowsRead)),
    ("n_tup_ins", |row, _| count(row, Counter::Inserted)),
    ("n_tup_upd", |row, _| count(row, Counter::Updated)),
    ("n_tup_del", |row, _| count(row, Counter::Deleted)),
    ("n_live_tup", |row, view| int8(view.counted_rows(row.0.oid).unwrap_or(0))),
    ("last_vacuum", |row, _| time(row, Counter::LastVacuum)),
    ("last_analyze", |row, _| time(row, Counter::LastAnalysis)),
    ("vacuum_count", |row, _| count(row, Counter::Vacuums)),
    ("analyze_count", |row, _| count(row, Counter::Analyses)),
];

fn count((table, counters): &Row, counter: Counter) -> Datum {
    int8(counters.get(table.oid, counter))
}

fn time((table, counters): &Row, counter: Counter) -> Datum {
    Some(counters.get(table.oid, counter)).filter(|millis| *millis > 0).map_or(Datum::Null, moment)
}

pub(super) fn last_scan(counters: &Counters, objects: impl IntoIterator<Item = Oid>) -> Datum {
    let last = objects.into_iter().map(|object| counters.get(object, Counter::LastScan)).max();
    last.filter(|micros| *micros > 0)
        .map_or(Datum::Null, |micros| Datum::Timestamptz(micros as i64))
}

fn of_indexes((table, counters): &Row, counter: Counter) -> Datum {
    table
        .indexes
        .iter()
        .map(|index| counters.get(index.oid, counter))
        .reduce(u64::saturating_add)
        .map_or(Datum::Null, int8)
}

pub(super) fn with_counters<'a, T: Send + 'a>(
    view: &'a StatementContext,
    objects: Vec<T>,
) -> BoxFuture<'a, SqlResult<Vec<Counted<T>>>> {
    Box::pin(async move {
        let counters = Arc::new(counters::of_cluster(&view.shared).await);
        Ok(objects.into_iter().map(|object| (object, counters.clone())).collect())
    })
}

/// All tables, those of the system included.
pub(super) fn tables(view: &StatementContext, wanted: &ScanRequest<'_>) -> Vec<Arc<Table>> {
    let oids = wanted.oids("relid").or_else(|| own::relations_in(view, wanted, &["relname"]));
    let mut tables = own::tables(view, oids.as_deref());
    tables.retain(|table| !is_view(table));
    tables
}
