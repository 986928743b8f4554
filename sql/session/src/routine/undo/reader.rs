//! Reads the rows that commits have changed in some tables.
//!
//! Most changes are versions in a table's storage. CREATE TABLE and TRUNCATE give a table new storage, which may have been loaded
//! before the commit, and leave no versions in the old one. There the changes are all rows of both.

use super::period::reader_at;
use crate::resolve::statement_context::StatementContext;
use crate::state::errors::{from_catalog, from_job};
use base::chunks::has_references;
use base::layout::{INDEX_PREFIX_LEN, PRIMARY_INDEX, index_prefix, table_of};
use base::{Key, Span, Timestamp};
use bytes::Bytes;
use catalog::large_values::references;
use catalog::layout::{RowReader, row_span};
use catalog::{CatalogSnapshot, Oid, Table, TableKind};
use executor::ExecResult;
use plan::batch::BATCH_ROWS;
use replication::{Catalogs, is_backfill};
use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;
use txn::{ChangedRow, RowFeed, Txn, TxnClient, TxnScan};
use types::Datum;

/// About how many bytes of large values the rows of a portion have.
const PORTION_BYTES: usize = 8 << 20;

/// A part of a period, with each of its catalogs.
pub(super) struct Window<'a> {
    pub(super) view: &'a StatementContext,
    pub(super) catalogs: Catalogs,
    pub(super) after: Timestamp,
    pub(super) upto: Timestamp,
}

/// Changed rows, each with its table.
pub(super) type Portion = Vec<(Oid, ChangedRow)>;

pub(super) struct ChangeReader<'a> {
    window: &'a Window<'a>,
    feed: RowFeed,
    scans: VecDeque<StorageScan>,
    ready: VecDeque<(Oid, ChangedRow)>,
}

/// The unread rows of a storage that a commit has given a table, or taken from it.
struct StorageScan {
    table: Oid,
    commit: Timestamp,
    rest: Span,
    is_new: bool,
    /// The table's other storage. A key that both have counts as one updated row.
    other: Option<u32>,
}

impl<'a> Window<'a> {
    /// It ends earlier if it would have too many catalogs.
    pub(super) async fn open(
        view: &'a StatementContext,
        after: Timestamp,
        upto: Timestamp,
    ) -> ExecResult<Window<'a>> {
        let engine = &view.shared.engine;
        let first = engine.catalog().known_as_of(after).await;
        let first = first.map_err(|error| from_catalog(error, &view.catalog))?;
        let read = Catalogs::read(engine.client(), first, after, upto).await;
        let (catalogs, upto) = read.map_err(from_job)?;
        Ok(Window { view, catalogs, after, upto })
    }

    pub(super) fn client(&self) -> &TxnClient {
        self.view.shared.engine.client()
    }

    /// True for a lasting table of the session's database.
    pub(super) fn has(&self, catalog: &CatalogSnapshot, table: &Table) -> bool {
        let database = catalog.schema(table.schema).map(|schema| schema.database);
        table.kind == TableKind::Ordinary
            && !table.is_foreign()
            && database == Some(self.view.shared.database)
    }

    /// Each version of these tables, with its catalog.
    pub(super) fn tables(&self) -> impl Iterator<Item = (&CatalogSnapshot, &Arc<Table>)> {
        let first = &**self.catalogs.at(self.after);
        let later = self.catalogs.commits().flat_map(move |commit| {
            let catalog = &**self.catalogs.at(commit);
            self.catalogs.changed_tables(commit).map(move |table| (catalog, table))
        });
        let all = first.tables().map(move |table| (first, table)).chain(later);
        all.filter(move |(catalog, table)| self.has(catalog, table))
    }

    /// The values that a row has had at a timestamp.
    pub(super) async fn values(
        &self,
        reader: &RowReader,
        (key, row): &(Key, Bytes),
        at: Timestamp,
    ) -> ExecResult<Vec<Datum>> {
        match has_references(row) {
            true => Box::pin(values(reader, key, row, &mut reader_at(self.view, at))).await,
            false => Ok(reader.read(row)?),
        }
    }
}

/// The values of a row that a transaction has read or locked.
pub(super) async fn values(
    reader: &RowReader,
    key: &Key,
    row: &Bytes,
    txn: &mut Txn,
) -> ExecResult<Vec<Datum>> {
    let (storage, mut row) = (table_of(key).unwrap_or_default(), row.clone());
    executor::large_values::resolve(storage, [&mut row], || reader.columns(), txn).await?;
    Ok(reader.read(&row)?)
}

/// True for a table itself, its partitions and the tables that inherit from it.
pub(super) fn is_below(catalog: &CatalogSnapshot, table: &Table, top: Oid) -> bool {
    let mut parents = table.parents.iter().filter_map(|parent| catalog.table(*parent));
    table.oid == top || parents.any(|parent| is_below(catalog, parent, top))
}

impl<'a> ChangeReader<'a> {
    /// `tables`: all their versions in the window.
    pub(super) async fn open(
        window: &'a Window<'a>,
        tables: &[&Arc<Table>],
    ) -> ExecResult<ChangeReader<'a>> {
        let stored = tables.iter().filter(|table| table.has_rows());
        let storages: BTreeSet<u32> = stored.map(|table| table.storage_id).collect();

        let mut scans = VecDeque::new();
        for commit in window.catalogs.commits() {
            let earlier = window.catalogs.at(commit.prev());
            for table in window.catalogs.changed_tables(commit) {
                if storages.contains(&table.storage_id) {
                    scans.extend(StorageScan::all(earlier.table(table.oid), table, commit));
                }
            }
        }

        let feed = window.client().row_feed(&storages, window.after, window.upto).await?;
        Ok(ChangeReader { window, feed, scans, ready: VecDeque::new() })
    }

    /// The next rows; none at the end.
    pub(super) async fn next(&mut self) -> ExecResult<Portion> {
        while self.ready.is_empty() {
            self.window.view.shared.interrupted().map_or(Ok(()), Err)?;
            if let Some(rows) = self.feed.next().await? {
                for row in rows {
                    self.add_version(row)?;
                }
            } else if let Some(scan) = self.scans.pop_front() {
                self.scan(scan).await?;
            } else {
                break;
            }
        }

        let (mut portion, mut bytes) = (Vec::new(), 0);
        while portion.len() < BATCH_ROWS
            && bytes < PORTION_BYTES
            && let Some((table, row)) = self.ready.pop_front()
        {
            for (_, stored) in row.old.iter().chain(&row.new).filter(|own| has_references(&own.1)) {
                bytes += references(stored)?.iter().map(|value| value.bytes).sum::<usize>();
            }
            portion.push((table, row));
        }
        Ok(portion)
    }

    fn add_version(&mut self, row: ChangedRow) -> ExecResult<()> {
        let key = row.old.as_ref().or(row.new.as_ref()).map(|(key, _)| key);
        let storage = key.and_then(table_of).unwrap_or_default();
        let Some((catalog, table)) = self.window.catalogs.table(storage, row.ts) else {
            return Ok(());
        };

        if let (Some((_, old)), Some((_, new))) = (&row.old, &row.new)
            && is_backfill(catalog, table, old, new)?
        {
            return Ok(());
        }
        self.ready.push_back((table.oid, row));
        Ok(())
    }

    /// Reads one page.
    async fn scan(&mut self, scan: StorageScan) -> ExecResult<()> {
        let (view, ts) = (self.window.view, scan.commit);
        let (own, other) = if scan.is_new { (ts, ts.prev()) } else { (ts.prev(), ts) };
        let page = reader_at(view, own).scan(TxnScan::forward(scan.rest.clone())).await?;

        let mut counterparts = vec![None; page.rows.len()];
        if let Some(storage) = scan.other.filter(|_| !page.rows.is_empty()) {
            let prefix = index_prefix(storage, PRIMARY_INDEX);
            let there = |key: &Key| Key::from([&prefix[..], &key[INDEX_PREFIX_LEN..]].concat());
            let keys: Vec<Key> = page.rows.iter().map(|(key, _)| there(key)).collect();
            let found = reader_at(view, other).get(&keys).await?;
            counterparts =
                keys.into_iter().zip(found).map(|(key, row)| Some((key, row?))).collect();
        }

        for (row, counterpart) in page.rows.into_iter().zip(counterparts) {
            let change = match (scan.is_new, counterpart) {
                (true, old) => ChangedRow { ts, old, new: Some(row), ..ChangedRow::default() },
                (false, Some(_)) => continue,
                (false, None) => {
                    ChangedRow { ts, old: Some(row), is_vacated: true, ..ChangedRow::default() }
                }
            };
            self.ready.push_back((scan.table, change));
        }
        if let Some(rest) = page.resume {
            self.scans.push_front(StorageScan { rest, ..scan });
        }
        Ok(())
    }
}

impl StorageScan {
    /// What a commit's change of a table's descriptor means for its rows. A rewrite only copies them.
    fn all(before: Option<&Arc<Table>>, after: &Table, commit: Timestamp) -> Vec<StorageScan> {
        let scan = |table: &Table, is_new, other| StorageScan {
            table: table.oid,
            commit,
            rest: row_span(table),
            is_new,
            other,
        };
        let Some(before) = before else { return vec![scan(after, true, None)] };
        if before.truncations == after.truncations {
            return Vec::new();
        }

        // Row ids begin anew, and mean nothing across storages.
        let has_same_keys = after.row_id().is_none() && before.key == after.key;
        let other = |table: &Table| has_same_keys.then_some(table.storage_id);
        vec![scan(after, true, other(before)), scan(before, false, other(after))]
    }
}
