//! Counts how many rows statements change, so that tables are looked at again (ANALYZE) once their
//! statistics are out of date. PostgreSQL's autovacuum does the same.
//!
//! A small table that every transaction updates is always out of date by that count. So after ANALYZE
//! a table rests for a minute, as in PostgreSQL. Only a load that doubles it ends the rest early.

use super::guc::parse_bool;
use crate::common::quote;
use base::MonoTime;
use catalog::{Catalog, CatalogSnapshot, Index, IndexMethod, Oid, Table, TableKind};
use parking_lot::Mutex;
use rustc_hash::FxHashMap;
use std::time::Duration;
use types::extension::quantizer::Quantizer;

/// Fewer changed rows than this make no difference to plans.
const CHANGED_MIN: u64 = 50;

/// A table is looked at again when this part of its rows has changed: one in ten.
const CHANGED_PART: u64 = 10;

/// The time for which a table rests after ANALYZE.
const REST: Duration = Duration::from_secs(60);

/// Changed rows by table, since the table was last looked at. Those of transactions that are rolled back
/// count, too.
#[derive(Default)]
pub(crate) struct ChangedRows(Mutex<FxHashMap<Oid, Changes>>);

/// What has happened to one table.
#[derive(Default)]
pub(crate) struct Changes {
    /// Rows that were inserted, updated or deleted.
    changed: u64,
    /// The inserted ones among them.
    inserted: u64,
    rests_until: Option<MonoTime>,
}

/// A table whose statistics are out of date.
pub struct StaleTable {
    oid: Oid,
    /// The database that it is in.
    pub database: String,
    /// Its name with the schema, as SQL wants it.
    pub name: String,
}

impl ChangedRows {
    /// A statement has updated or deleted so many rows of a table.
    pub(crate) fn note_changed(&self, table: Oid, rows: u64) {
        if rows > 0 {
            self.0.lock().entry(table).or_default().changed += rows;
        }
    }

    /// A statement has inserted so many rows into a table.
    pub(crate) fn note_inserted(&self, table: Oid, rows: u64) {
        if rows > 0 {
            let mut tables = self.0.lock();
            let changes = tables.entry(table).or_default();
            changes.changed += rows;
            changes.inserted += rows;
        }
    }

    /// The tables to look at now. Their changes are forgotten.
    pub(crate) fn take_stale(&self, catalog: &Catalog, now: MonoTime) -> Vec<StaleTable> {
        // The count starts again from 0, also for tables that are left out below.
        let known_rows = |table| catalog.statistics(table).map_or(0, |statistics| statistics.rows);
        let stale = self.take_due(known_rows, now);

        let snapshot = catalog.current();
        stale.into_iter().filter_map(|table| StaleTable::of(&snapshot, table)).collect()
    }

    /// The tables whose statistics are out of date. Their rest begins.
    fn take_due(&self, known_rows: impl Fn(Oid) -> u64, now: MonoTime) -> Vec<Oid> {
        let mut tables = self.0.lock();
        tables.retain(|_, changes| changes.changed > 0 || changes.is_resting(now));

        let mut due = Vec::new();
        for (table, changes) in tables.iter_mut() {
            if changes.is_due(known_rows(*table), now) {
                *changes = Changes { rests_until: Some(now + REST), ..Changes::default() };
                due.push(*table);
            }
        }
        due
    }
}

impl Changes {
    fn is_resting(&self, now: MonoTime) -> bool {
        self.rests_until.is_some_and(|end| now < end)
    }

    fn is_due(&self, known_rows: u64, now: MonoTime) -> bool {
        // Small tables change by a large part all the time, so a fixed number of rows comes on top.
        match self.is_resting(now) {
            true => self.inserted > CHANGED_MIN + known_rows,
            false => self.changed > CHANGED_MIN + known_rows / CHANGED_PART,
        }
    }
}

impl StaleTable {
    /// `None` for a table that is gone, or that is not looked at unasked.
    fn of(catalog: &CatalogSnapshot, table: Oid) -> Option<StaleTable> {
        let table = catalog.table(table).filter(|table| has_autovacuum(table))?;
        let schema = catalog.schema(table.schema)?;
        let database = catalog.database(schema.database)?.name.clone();
        Some(StaleTable {
            oid: table.oid,
            database,
            name: quote::qualified(&schema.name, &table.name),
        })
    }

    /// The names of its `hnsw` indexes that have too few lists for its rows, as SQL wants them.
    pub fn outgrown_indexes(&self, catalog: &Catalog) -> Vec<String> {
        let (snapshot, statistics) = (catalog.current(), catalog.statistics(self.oid));

        // Another node may be at it.
        let table = snapshot.table(self.oid).filter(|_| snapshot.fences().get(&self.oid).is_none());
        let Some((table, statistics)) = table.zip(statistics) else { return Vec::new() };
        let vectors = |index: &Index| {
            let id = index.columns.first()?.column;
            let column = statistics.columns.iter().find(|column| column.column == id)?;
            Some((statistics.rows as f64 * (1.0 - column.share_of_nulls())) as usize)
        };

        let is_outgrown = |index: &&Index| {
            let found = Quantizer::of(&index.quantizer).zip(vectors(index));
            index.method == IndexMethod::Hnsw
                && index.is_valid()
                && found.is_some_and(|(quantizer, vectors)| quantizer.is_outgrown_by(vectors))
        };
        let schema = snapshot.schema(table.schema).map_or("", |schema| &schema.name);
        table
            .indexes
            .iter()
            .filter(is_outgrown)
            .map(|index| quote::qualified(schema, &index.name))
            .collect()
    }
}

fn has_autovacuum(table: &Table) -> bool {
    // Temporary tables belong to their sessions, and some are looked at on demand alone.
    let mut values = table.options.iter().filter_map(|o| o.strip_prefix("autovacuum_enabled="));
    table.kind == TableKind::Ordinary && !values.any(|value| parse_bool(value) == Some(false))
}

#[cfg(test)]
mod tests {
    use super::*;

    const TABLE: Oid = 20_000;

    /// Whether a table of 1,000 rows is due so many seconds after the start.
    fn is_due_at(rows: &ChangedRows, seconds: u64) -> bool {
        rows.take_due(|_| 1_000, MonoTime(0) + Duration::from_secs(seconds)) == [TABLE]
    }

    #[test]
    fn a_table_that_is_updated_all_the_time_is_due_once_a_minute() {
        let rows = ChangedRows::default();
        let due = (0..=130).step_by(10).filter(|seconds| {
            rows.note_changed(TABLE, 30_000);
            is_due_at(&rows, *seconds)
        });
        assert_eq!(due.collect::<Vec<_>>(), [0, 60, 120]);
    }

    #[test]
    fn a_load_that_doubles_a_table_ends_its_rest() {
        let rows = ChangedRows::default();
        rows.note_inserted(TABLE, 1_000);
        assert!(is_due_at(&rows, 0));

        rows.note_inserted(TABLE, 600);
        assert!(!is_due_at(&rows, 10));
        rows.note_inserted(TABLE, 600);
        assert!(is_due_at(&rows, 20));
    }

    #[test]
    fn changes_during_the_rest_count_after_it() {
        let rows = ChangedRows::default();
        rows.note_changed(TABLE, 200);
        assert!(is_due_at(&rows, 0));

        rows.note_changed(TABLE, 200);
        assert!(!is_due_at(&rows, 10));
        assert!(is_due_at(&rows, 60));

        // A table without changes is forgotten when its rest is over.
        assert!(!is_due_at(&rows, 120));
        assert!(rows.0.lock().is_empty());
    }
}
