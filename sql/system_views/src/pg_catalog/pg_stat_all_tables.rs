//! `pg_stat_all_tables`.

use crate::cell::{id, int8, moment, text};
use crate::own;
use crate::shape::is_view;
use crate::source::{Cell, Items, Relation, ScanRequest};
use base::BoxFuture;
use catalog::{Oid, Table, TableKind};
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
    ("n_live_tup", live_rows),
    // Garbage collection does not count by table. So this is known only where no version was ever replaced.
    ("n_dead_tup", |row, _| sum_unless(row, &[], &[Counter::Updated, Counter::Deleted])),
    ("n_mod_since_analyze", |row, _| {
        let changes = [Counter::Inserted, Counter::Updated, Counter::Deleted];
        sum_unless(row, &changes, &[Counter::Analyses, Counter::AutoAnalyses])
    }),
    ("n_ins_since_vacuum", |row, _| sum_unless(row, &[Counter::Inserted], &[Counter::Vacuums])),
    ("last_vacuum", |row, _| time(row, Counter::LastVacuum)),
    ("last_analyze", |row, _| time(row, Counter::LastAnalysis)),
    ("last_autoanalyze", |row, _| time(row, Counter::LastAutoAnalysis)),
    ("autoanalyze_count", |row, _| count(row, Counter::AutoAnalyses)),
    ("vacuum_count", |row, _| count(row, Counter::Vacuums)),
    ("analyze_count", |row, _| count(row, Counter::Analyses)),
];

/// The uses of relations of the catalog are not counted.
pub(super) fn counted(table: &Table, count: u64) -> Datum {
    if table.kind == TableKind::Virtual { Datum::Null } else { int8(count) }
}

fn count((table, counters): &Row, counter: Counter) -> Datum {
    counted(table, counters.get(table.oid, counter))
}

/// The sum of some counters; NULL once any of the others has counted something.
fn sum_unless((table, counters): &Row, summed: &[Counter], others: &[Counter]) -> Datum {
    let sum = |all: &[Counter]| all.iter().map(|own| counters.get(table.oid, *own)).sum::<u64>();
    if sum(others) > 0 { Datum::Null } else { counted(table, sum(summed)) }
}

/// Until ANALYZE has counted the rows, the writes that were not rolled back are the best estimate.
fn live_rows((table, counters): &Row, view: &StatementContext) -> Datum {
    let kept =
        |all, undone| counters.get(table.oid, all).saturating_sub(counters.get(table.oid, undone));
    let inserted = kept(Counter::Inserted, Counter::UndoneInserts);
    let deleted = kept(Counter::Deleted, Counter::UndoneDeletes);
    counted(table, view.counted_rows(table.oid).unwrap_or(inserted.saturating_sub(deleted)))
}

fn time((table, counters): &Row, counter: Counter) -> Datum {
    time_of(counters, table.oid, counter)
}

pub(super) fn time_of(counters: &Counters, object: Oid, counter: Counter) -> Datum {
    Some(counters.get(object, counter)).filter(|millis| *millis > 0).map_or(Datum::Null, moment)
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
        .map_or(Datum::Null, |count| counted(table, count))
}

pub(super) fn with_counters<'a, T: Send + 'a>(
    view: &'a StatementContext,
    objects: Vec<T>,
) -> BoxFuture<'a, SqlResult<Vec<Counted<T>>>> {
    Box::pin(async move {
        let counters = counters::of_statement(&view.shared).await;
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
