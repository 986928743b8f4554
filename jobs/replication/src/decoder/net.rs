//! Gathers the versions of rows, for transactions without a change log.
//!
//! Most of those have one change. Of the others versions tell only the net effect: deletions come first, then updates,
//! then insertions.

use super::Options;
use super::catalogs::{Catalogs, types_of};
use super::route::is_watched;
use super::sorter::{Record, Sorter, Step};
use super::unique::UniqueKeys;
use base::Timestamp;
use base::api::changes::Change;
use base::layout::table_of;
use catalog::large_values::with_deferred_values;
use catalog::layout::{RowReader, STAMP};
use catalog::{CatalogSnapshot, Oid, Table};
use std::collections::BTreeMap;
use std::sync::Arc;
use types::{Datum, SqlResult, tuple};

/// So many commits with a log are remembered. The versions of further ones are sorted in vain.
const LOGGED_MAX: usize = 200_000;

/// What is known of the versions in a window.
#[derive(Default)]
pub(super) struct NetChanges {
    pub unique: UniqueKeys,
    /// Commits with a log, and the tables that it leaves out.
    logged: BTreeMap<Timestamp, Vec<Oid>>,
    /// By catalog and table.
    is_published: BTreeMap<(u64, Oid), bool>,
    /// The records of each commit in the present page.
    counts: BTreeMap<Timestamp, u32>,
}

impl NetChanges {
    pub(super) fn note_log(&mut self, ts: Timestamp, unlogged: Vec<Oid>) {
        if self.logged.len() < LOGGED_MAX {
            self.logged.insert(ts, unlogged);
        }
    }

    pub(super) fn add(
        &mut self,
        Change { key, ts, value, previous }: Change,
        (catalogs, options): (&Catalogs, &Options),
        sorter: &mut Sorter,
    ) -> SqlResult<()> {
        // Storage is filled before its descriptor commits, and emptied after that is gone.
        let storage = table_of(&key).unwrap_or_default();
        let Some((catalog, table)) = catalogs.table(storage, ts) else { return Ok(()) };

        // Positions rest on the counts, so those must not depend on what else the window reads.
        let is_published = self.is_published.entry((catalog.id(), table.oid));
        if !*is_published.or_insert_with(|| is_watched((catalog, ts), options, table))
            || self.logged.get(&ts).is_some_and(|unlogged| !unlogged.contains(&table.oid))
        {
            return Ok(());
        }

        let (old, new) = (previous.map(|old| old.0), value.map(|new| new.0));
        let steps: &[Step] = match (&old, &new) {
            (None, None) => &[],
            (None, Some(_)) => &[Step::Insert],
            (Some(_), None) => &[Step::Delete],
            (Some(old), Some(new)) if is_backfill(catalog, table, old, new)? => &[],
            (Some(old), Some(new)) if self.unique.note(catalog, table, ts, (old, new))? => {
                &[Step::Vacate, Step::Update]
            }
            (Some(_), Some(_)) => &[Step::Update],
        };
        for step in steps {
            *self.counts.entry(ts).or_default() += 1;
            sorter.push(Record::new(ts, *step, storage, old.clone(), new.clone()));
        }
        Ok(())
    }

    pub(super) fn end_page(&mut self, sorter: &mut Sorter) {
        for (ts, count) in std::mem::take(&mut self.counts) {
            sorter.push(Record::new(ts, Step::Count, count, None, None));
        }
    }
}

/// True if an index build has filled a hidden column. An UPDATE leaves a new stamp even if it changes no value.
pub fn is_backfill(
    catalog: &Arc<CatalogSnapshot>,
    table: &Table,
    old: &[u8],
    new: &[u8],
) -> SqlResult<bool> {
    let stamp_of = |row| -> SqlResult<Option<i32>> {
        let mut stamp = [Datum::Null];
        tuple::read_into(row, &[(STAMP, 0)], &mut stamp)?;
        Ok(if let [Datum::Int4(stamp)] = stamp { Some(stamp) } else { None })
    };
    let has_expressions = table.columns.iter().any(|own| own.is_hidden && own.generated.is_some());
    if !has_expressions || ![None, stamp_of(old)?].contains(&stamp_of(new)?) {
        return Ok(false);
    }

    types_of(catalog).apply(|| {
        let reader = RowReader::new(table)?;
        let visible = |row: Vec<Datum>| {
            let columns = table.columns.iter().zip(&row).filter(|(column, _)| column.is_visible());
            tuple::encode(columns.map(|(column, datum)| (column.id, datum)))
        };
        let read =
            |row: &[u8]| reader.read(&with_deferred_values(table.storage_id, row, |_| true)?);
        Ok(visible(read(old)?) == visible(read(new)?))
    })
}
