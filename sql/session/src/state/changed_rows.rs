//! Counts how many rows transactions have committed, so that tables are looked at again (ANALYZE) once their
//! statistics are out of date. PostgreSQL's autovacuum does the same.
//!
//! A small table that every transaction updates is always out of date by that count. So after ANALYZE
//! a table rests for a minute, as in PostgreSQL. Only a load that doubles it ends the rest early.
//!
//! A node adds its counts to the cluster's ([`change_counts`]). The one whose addition passes the threshold runs ANALYZE.

use super::engine::Engine;
use super::guc::parse_bool;
use crate::common::quote;
use crate::transaction::prepared;
use base::{MonoTime, Striped};
use catalog::change_counts::{self, Report};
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

/// Until it stops, a node keeps a count to itself that is below this part of the threshold, or below so many rows.
const UNREPORTED_PART: u64 = 128;
const UNREPORTED_ROWS: u64 = 10;

/// Most tables whose counts one transaction adds.
const REPORTS_MAX: usize = 64;

/// The time between two looks for stored counts that no report would find: those of stopped nodes and dropped tables.
const REVIEW_EVERY: Duration = Duration::from_secs(3600);

/// The changed rows of a node's sessions.
#[derive(Default)]
pub(crate) struct ChangedRows {
    /// Since the last search for stale tables.
    committed: Striped<Mutex<FxHashMap<Oid, RowCounts>>>,
    /// Of prepared transactions, with the identifier of one that they wait for.
    prepared: Mutex<FxHashMap<Oid, (RowCounts, String)>>,
    /// What the cluster's counts lack, and what this node has taken out of them.
    tables: Mutex<FxHashMap<Oid, Changes>>,
    next_review: Mutex<MonoTime>,
}

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct RowCounts {
    /// Rows that were inserted, updated or deleted.
    pub changed: u64,
    /// The inserted ones among them, and the deleted ones.
    pub inserted: u64,
    pub deleted: u64,
}

impl RowCounts {
    pub(crate) fn add(&mut self, other: RowCounts) {
        self.changed += other.changed;
        self.inserted += other.inserted;
        self.deleted += other.deleted;
    }
}

/// What has happened to one table.
#[derive(Default)]
struct Changes {
    rows: RowCounts,
    rests_until: Option<MonoTime>,
}

/// A table whose statistics are out of date.
pub struct StaleTable {
    oid: Oid,
    rows: RowCounts,
    /// The database that it is in.
    pub database: String,
    /// Its name with the schema, as SQL wants it.
    pub name: String,
}

impl Engine {
    /// The tables that need ANALYZE. Their changes are forgotten.
    pub async fn take_stale_tables(&self) -> Vec<StaleTable> {
        self.gather_changes().await;
        let mut reports =
            self.changed_rows().reports(|table| self.known_rows(table), self.clock().now());
        reports.extend(self.review_counts().await);
        self.report_changes(reports).await;

        let due = self.changed_rows().take_due(|table| self.known_rows(table), self.clock().now());
        let snapshot = self.catalog().current();
        due.into_iter().filter_map(|(table, rows)| StaleTable::of(&snapshot, table, rows)).collect()
    }

    /// Hands all counts of a stopping node to the cluster.
    pub async fn save_changed_rows(&self) {
        self.gather_changes().await;
        let tables = std::mem::take(&mut *self.changed_rows().tables.lock());
        let reports = tables.into_iter().map(|(table, own)| Report {
            table,
            changed: own.rows.changed,
            threshold: u64::MAX,
        });
        self.report_changes(reports.filter(|report| report.changed > 0).collect()).await;
    }

    fn known_rows(&self, table: Oid) -> u64 {
        self.catalog().statistics(table).map_or(0, |statistics| statistics.rows)
    }

    /// What cannot be stored stays with this node, which then decides by its own counts.
    async fn report_changes(&self, mut reports: Vec<Report>) {
        reports.sort_by_key(|report| report.table);
        reports.dedup_by_key(|report| report.table);
        for some in reports.chunks(REPORTS_MAX) {
            let taken = match change_counts::add(self.client(), some).await {
                Ok(taken) => taken,
                Err(error) => {
                    tracing::debug!(?error, "counts of changed rows are not stored");
                    return;
                }
            };

            let mut tables = self.changed_rows().tables.lock();
            for (report, taken) in some.iter().zip(taken) {
                let own = &mut tables.entry(report.table).or_default().rows;
                own.changed = own.changed.saturating_sub(report.changed).saturating_add(taken);
            }
        }
    }

    /// Empty reports that take out the stored counts which are due or useless.
    async fn review_counts(&self) -> Vec<Report> {
        let (next_review, now) = (&self.changed_rows().next_review, self.clock().now());
        if now < *next_review.lock() {
            return Vec::new();
        }
        let Ok(counts) = change_counts::list(self.client()).await else { return Vec::new() };
        if !counts.is_empty() && !self.has_caught_up().await {
            return Vec::new();
        }
        *next_review.lock() = now + REVIEW_EVERY;

        let snapshot = self.catalog().current();
        let review = |(table, count): (Oid, u64)| {
            let threshold = snapshot.table(table).map_or(0, |_| threshold(self.known_rows(table)));
            (count > threshold).then_some(Report { table, changed: 0, threshold })
        };
        counts.into_iter().filter_map(review).collect()
    }

    /// Sums up what sessions have committed since the last call.
    async fn gather_changes(&self) {
        let (rows, catalog) = (self.changed_rows(), self.catalog());
        let held = std::mem::take(&mut *rows.prepared.lock());
        for (table, (counts, identifier)) in held {
            match prepared::find(self, &identifier).await {
                Ok(None) => rows.note_committed([(table, counts)]),
                _ => rows.note_prepared([(table, counts)], &identifier),
            }
        }

        // A commit may have made a table that this node's catalog does not have yet.
        let committed: Vec<_> =
            rows.committed.iter().flat_map(|own| std::mem::take(&mut *own.lock())).collect();
        if committed.iter().any(|(table, _)| catalog.current().table(*table).is_none())
            && !self.has_caught_up().await
        {
            rows.note_committed(committed);
            return;
        }

        // The rows of a partition count for the tables above it too.
        let snapshot = catalog.current();
        for (table, counts) in committed {
            let mut next = snapshot.table(table);
            while let Some(table) = next {
                rows.add(table.oid, counts);
                next = table
                    .parents
                    .first()
                    .filter(|_| table.is_partition())
                    .and_then(|parent| snapshot.table(*parent));
            }
        }

        rows.tables
            .lock()
            .retain(|table, _| snapshot.table(*table).is_some_and(|table| has_autovacuum(table)));
    }

    async fn has_caught_up(&self) -> bool {
        let Ok(now) = self.client().now().await else { return false };
        self.catalog().adopt(now, None).await.is_ok()
    }

    /// ANALYZE has failed, so the table is due again: after its rest, or with the next search if it was only locked.
    pub fn keep_stale(&self, table: &StaleTable, was_locked: bool) {
        let mut tables = self.changed_rows().tables.lock();
        let changes = tables.entry(table.oid).or_default();
        changes.rows.changed += table.rows.changed;
        changes.rests_until.take_if(|_| was_locked);
    }
}

impl ChangedRows {
    pub(crate) fn note_committed(&self, tables: impl IntoIterator<Item = (Oid, RowCounts)>) {
        let mut committed = self.committed.local().lock();
        tables.into_iter().for_each(|(table, rows)| committed.entry(table).or_default().add(rows));
    }

    /// Any node may end a prepared transaction, so its rows count once it is gone.
    pub(crate) fn note_prepared(
        &self,
        tables: impl IntoIterator<Item = (Oid, RowCounts)>,
        identifier: &str,
    ) {
        let mut prepared = self.prepared.lock();
        for (table, rows) in tables {
            let (held, awaited) = prepared.entry(table).or_default();
            if rows.changed >= held.changed {
                identifier.clone_into(awaited);
            }
            held.add(rows);
        }
    }

    /// Takes out what this node has not added to the cluster's count.
    pub(crate) fn take(&self, table: Oid) -> RowCounts {
        let gathered = self.tables.lock().get_mut(&table).map(|own| std::mem::take(&mut own.rows));
        let mut rows = gathered.unwrap_or_default();
        self.committed
            .iter()
            .filter_map(|own| own.lock().remove(&table))
            .for_each(|own| rows.add(own));
        rows
    }

    fn add(&self, table: Oid, rows: RowCounts) {
        self.tables.lock().entry(table).or_default().rows.add(rows);
    }

    /// The counts that are worth a commit. Those of a resting table wait, since this node would not act on them.
    fn reports(&self, known_rows: impl Fn(Oid) -> u64, now: MonoTime) -> Vec<Report> {
        let report = |(&table, own): (&Oid, &Changes)| {
            let (changed, threshold) = (own.rows.changed, threshold(known_rows(table)));
            let matters = changed >= UNREPORTED_ROWS.max(threshold / UNREPORTED_PART);
            (matters && !own.is_resting(now)).then_some(Report { table, changed, threshold })
        };
        self.tables.lock().iter().filter_map(report).collect()
    }

    /// The tables whose statistics are out of date. Their rest begins.
    fn take_due(&self, known_rows: impl Fn(Oid) -> u64, now: MonoTime) -> Vec<(Oid, RowCounts)> {
        let mut tables = self.tables.lock();
        tables.retain(|_, changes| changes.rows.changed > 0 || changes.is_resting(now));

        let mut due = Vec::new();
        for (table, changes) in tables.iter_mut() {
            if changes.is_due(known_rows(*table), now) {
                due.push((*table, changes.rows));
                *changes = Changes { rests_until: Some(now + REST), ..Changes::default() };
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
        match self.is_resting(now) {
            true => self.rows.inserted > CHANGED_MIN + known_rows,
            false => self.rows.changed > threshold(known_rows),
        }
    }
}

/// Small tables change by a large part all the time, so a fixed number of rows comes on top.
fn threshold(known_rows: u64) -> u64 {
    CHANGED_MIN + known_rows / CHANGED_PART
}

impl StaleTable {
    /// `None` for a table that is gone, or that is not looked at unasked.
    fn of(catalog: &CatalogSnapshot, table: Oid, rows: RowCounts) -> Option<StaleTable> {
        let table = catalog.table(table).filter(|table| has_autovacuum(table))?;
        let schema = catalog.schema(table.schema)?;
        let database = catalog.database(schema.database)?.name.clone();
        Some(StaleTable {
            oid: table.oid,
            rows,
            database,
            name: quote::qualified(&schema.name, &table.name),
        })
    }

    /// Makes jobs that rebuild its `hnsw` indexes, if they have too few lists for its rows.
    pub async fn rebuild_outgrown_indexes(&self, engine: &Engine) -> types::SqlResult<()> {
        for index in self.outgrown_indexes(engine.catalog()) {
            engine
                .ddl
                .queue_reindex(engine, self.oid, index)
                .await
                .map_err(super::errors::from_job)?;
        }
        Ok(())
    }

    fn outgrown_indexes(&self, catalog: &Catalog) -> Vec<Oid> {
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
        table.indexes.iter().filter(is_outgrown).map(|index| index.oid).collect()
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

    impl ChangedRows {
        fn note_changed(&self, table: Oid, changed: u64) {
            self.add(table, RowCounts { changed, ..RowCounts::default() });
        }

        fn note_inserted(&self, table: Oid, inserted: u64) {
            self.add(table, RowCounts { changed: inserted, inserted, deleted: 0 });
        }
    }

    /// Whether a table of 1,000 rows is due so many seconds after the start.
    fn is_due_at(rows: &ChangedRows, seconds: u64) -> bool {
        rows.take_due(|_| 1_000, MonoTime(0) + Duration::from_secs(seconds)).len() == 1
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
        assert!(rows.tables.lock().is_empty());
    }
}
