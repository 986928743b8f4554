//! Updates that no order could apply one by one.
//!
//! A transaction may pass a unique value from one row to another, also in a circle. A subscriber would refuse the
//! update that takes the value before the other one has left it. So an update whose old value another update takes is
//! sent as a deletion before all updates, and an insertion.

use super::catalogs::types_of;
use base::Timestamp;
use base::layout::PRIMARY_INDEX;
use bytes::Bytes;
use catalog::large_values::{DeferredValue, with_deferred_values};
use catalog::layout::{RowReader, index_entry, is_stored_alike};
use catalog::{CatalogSnapshot, Oid, Table};
use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;
use types::{Datum, Drafts, SqlResult};

/// The unique keys that the updates of a window take.
#[derive(Default)]
pub(super) struct UniqueKeys {
    /// By the hash of commit and key: how many updates take it. A collision only splits an update needlessly.
    taken: BTreeMap<u64, u32>,
    /// By catalog and table.
    readers: BTreeMap<(u64, Oid), (Drafts, RowReader)>,
}

impl UniqueKeys {
    /// Notes an update. True if it may leave a key.
    pub(super) fn note(
        &mut self,
        catalog: &Arc<CatalogSnapshot>,
        table: &Table,
        ts: Timestamp,
        rows: (&Bytes, &Bytes),
    ) -> SqlResult<bool> {
        let moves = self.moves(catalog, table, ts, rows)?;
        moves.iter().for_each(|(_, new)| *self.taken.entry(*new).or_default() += 1);
        Ok(!moves.is_empty())
    }

    /// True if another update of the transaction takes a key that this one has had.
    pub(super) fn is_taken_over(
        &mut self,
        catalog: &Arc<CatalogSnapshot>,
        table: &Table,
        ts: Timestamp,
        rows: (&Bytes, &Bytes),
    ) -> SqlResult<bool> {
        if self.taken.is_empty() {
            return Ok(false);
        }
        let moves = self.moves(catalog, table, ts, rows)?;
        Ok(moves.iter().any(|(old, new)| {
            self.taken.get(old).is_some_and(|count| *count > u32::from(old == new))
        }))
    }

    /// The old and the new key in each index where they differ. A row may enter or leave a partial index with the same.
    fn moves(
        &mut self,
        catalog: &Arc<CatalogSnapshot>,
        table: &Table,
        ts: Timestamp,
        (old, new): (&Bytes, &Bytes),
    ) -> SqlResult<Vec<(u64, u64)>> {
        let unique: Vec<_> = table
            .indexes
            .iter()
            .filter(|index| {
                index.is_unique && index.id != PRIMARY_INDEX
                    || index.is_exclusion() && !index.is_deferrable
            })
            .collect();
        if unique.is_empty() {
            return Ok(Vec::new());
        }
        let (types, reader) = match self.readers.entry((catalog.id(), table.oid)) {
            std::collections::btree_map::Entry::Occupied(known) => known.into_mut(),
            std::collections::btree_map::Entry::Vacant(place) => {
                let types = types_of(catalog);
                let reader = types.apply(|| RowReader::new(table))?;
                place.insert((types, reader))
            }
        };

        types.apply(|| {
            // A key may pass from one row to another, so a large value counts by its digest alone.
            let digested = |value: Datum| {
                DeferredValue::of(&value).map(|own| own.digest_value()).unwrap_or(value)
            };
            let read = |row: &[u8]| -> SqlResult<Vec<Datum>> {
                let row = reader.read(&with_deferred_values(table.storage_id, row, |_| true)?)?;
                Ok(row.into_iter().map(digested).collect())
            };
            let (old, new) = (read(old)?, read(new)?);
            let mut moves = Vec::new();
            for index in unique {
                // Any two values of an exclusion constraint may conflict, so all count as one key. So do those that rows lack.
                if index.is_exclusion() || table.has_unstored_key(index) {
                    let mut places =
                        table.key_sources(index).into_iter().filter_map(|id| table.position(id));
                    if index.predicate.is_some()
                        || places.any(|at| !is_stored_alike(&old[at], &new[at]))
                    {
                        let mut hasher = DefaultHasher::new();
                        (ts, index.oid).hash(&mut hasher);
                        moves.push((hasher.finish(), hasher.finish()));
                    }
                    continue;
                }

                // A row outside of a partial index may have a key that is too long for it.
                let hash = |row| {
                    let mut hasher = DefaultHasher::new();
                    (ts, index_entry(table, index, row).ok()?.key).hash(&mut hasher);
                    Some(hasher.finish())
                };
                let keys = hash(&old).zip(hash(&new));
                moves.extend(keys.filter(|(old, new)| old != new || index.predicate.is_some()));
            }
            Ok(moves)
        })
    }
}

/// The columns whose large values [`UniqueKeys`] needs.
pub(super) fn key_columns(table: &Table) -> Vec<u32> {
    let keys = table.indexes.iter().filter(|index| index.is_unique || index.is_exclusion());
    keys.flat_map(|index| &index.columns).map(|key| key.column).collect()
}
