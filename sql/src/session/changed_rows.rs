//! Counts how many rows statements change, so that tables are looked at again (ANALYZE) once their
//! statistics are out of date. PostgreSQL's autovacuum does the same.

use super::guc::parse_bool;
use super::quote;
use catalog::{Catalog, CatalogSnapshot, Oid, Table, TableKind};
use parking_lot::Mutex;
use rustc_hash::FxHashMap;

/// Fewer changed rows than this make no difference to plans.
const CHANGED_MIN: u64 = 50;

/// A table is looked at again when this part of its rows has changed: one in ten.
const CHANGED_PART: u64 = 10;

/// Changed rows by table, since the table was last looked at. Those of transactions that are rolled back
/// count, too.
#[derive(Default)]
pub(crate) struct ChangedRows(Mutex<FxHashMap<Oid, u64>>);

/// A table whose statistics are out of date.
pub struct StaleTable {
    /// The database that it is in.
    pub database: String,
    /// Its name with the schema, as SQL wants it.
    pub name: String,
}

impl ChangedRows {
    /// A statement has changed so many rows of a table.
    pub(crate) fn note(&self, table: Oid, rows: u64) {
        if rows > 0 {
            *self.0.lock().entry(table).or_default() += rows;
        }
    }

    /// The tables to look at now. Their changes are forgotten.
    pub(crate) fn take_stale(&self, catalog: &Catalog) -> Vec<StaleTable> {
        // The count starts again from 0, also for tables that are left out below.
        let is_due = |table: &Oid, changed: &mut u64| is_stale(catalog, *table, *changed);
        let stale: Vec<Oid> = self.0.lock().extract_if(is_due).map(|(table, _)| table).collect();

        let snapshot = catalog.current();
        stale.into_iter().filter_map(|table| StaleTable::of(&snapshot, table)).collect()
    }
}

impl StaleTable {
    /// `None` for a table that is gone, or that is not looked at unasked.
    fn of(catalog: &CatalogSnapshot, table: Oid) -> Option<StaleTable> {
        let table = catalog.table(table).filter(|table| has_autovacuum(table))?;
        let schema = catalog.schema(table.schema)?;
        let database = catalog.database(schema.database)?.name.clone();
        Some(StaleTable { database, name: quote::qualified(&schema.name, &table.name) })
    }
}

fn is_stale(catalog: &Catalog, table: Oid, changed: u64) -> bool {
    // Small tables change by a large part all the time, so a fixed number of rows comes on top.
    let known = catalog.statistics(table).map_or(0, |statistics| statistics.rows);
    changed > CHANGED_MIN + known / CHANGED_PART
}

fn has_autovacuum(table: &Table) -> bool {
    // Temporary tables belong to their sessions, and some are looked at on demand alone.
    let mut values = table.options.iter().filter_map(|o| o.strip_prefix("autovacuum_enabled="));
    table.kind == TableKind::Ordinary && !values.any(|value| parse_bool(value) == Some(false))
}
