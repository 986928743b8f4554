//! Compares indexes with their table.
//!
//! One pass over the rows sums up the entries that each index should have, and one over each index those that it has. Only
//! if the sums differ are entries and rows looked up, in both directions.

use super::Check;
use super::report::{Problem, key_text, row_text};
use crate::common::checksum::Checksum;
use base::Key;
use base::layout::split_key;
use bytes::Bytes;
use catalog::layout::{
    IndexEntry, RowReader, index_entries, index_entry, index_span, read_key, row_key, row_span,
};
use catalog::{Column, Index, Oid, Table, search_keys};
use executor::RowExpr;
use std::collections::BTreeSet;
use types::{Datum, SqlResult};

/// Keys in one look-up. Rows may be large.
pub(super) const LOOKUP_KEYS: usize = 128;

/// An index that is being compared.
struct Comparison<'a> {
    table: &'a Table,
    index: &'a Index,
    predicate: Option<RowExpr>,
    /// The expressions that rows do not store, by their positions.
    unstored: Vec<(usize, RowExpr)>,
    /// For the values of entries.
    reader: RowReader,
    /// `None` once the entries of a row could not be computed.
    expected: Option<Checksum>,
}

impl Comparison<'_> {
    /// The key of the row that an entry leads to.
    fn row_of(&self, key: &Key, value: &[u8]) -> Option<Key> {
        match self.index.has_search_keys {
            true => search_keys::row_key(self.table, key),
            false => row_key(self.table, &self.reader.read(value).ok()?).ok(),
        }
    }

    /// True if an entry holds the expected values, also in an earlier encoding.
    fn has_values(&self, value: &[u8], expected: &IndexEntry) -> bool {
        let again = || index_entry(self.table, self.index, &self.reader.read(value)?);
        expected.value == value || again().is_ok_and(|entry| entry == *expected)
    }

    /// Names a row that may not exist.
    fn row_text(&self, key: &Key) -> String {
        let table = self.table;
        let (parts, encoded) =
            table.encoded_columns(&table.key, split_key(key).map_or(&[], |own| own.2));
        let columns = parts.iter().filter_map(|part| table.column(part.column));
        match read_key(table, parts, encoded).ok() {
            Some(values) => format!("row {}", key_text(columns.zip(&values))),
            None => format!("key {key}"),
        }
    }
}

impl Check {
    /// Checks all rows and all valid indexes; the indexes that have a problem, or could not be compared.
    pub(super) async fn rows_and_indexes(&mut self, table: &Table) -> SqlResult<BTreeSet<Oid>> {
        let (mut check, mut comparisons) = (self.row_check(table)?, Vec::new());
        for index in table.secondary_indexes().filter(|index| index.is_valid()) {
            let planned = self.comparison(table, index);
            let comparison = self.report.unless_failed(Some(&index.name), planned)?;
            check.suspects.extend(comparison.is_none().then_some(index.oid));
            comparisons.extend(comparison);
        }

        let mut rest = Some(row_span(table));
        while let Some(page) = self.next_page(&mut rest).await? {
            for (key, value) in &page {
                let Some(row) = self.row(table, &mut check, key, value).await? else { continue };
                for comparison in &mut comparisons {
                    self.expect_entries(comparison, &row).await?;
                }
            }
        }

        for comparison in &mut comparisons {
            let compared = self.compare(comparison, &check.reader).await;
            if self.report.unless_failed(Some(&comparison.index.name), compared)? != Some(true) {
                check.suspects.insert(comparison.index.oid);
            }
        }
        Ok(check.suspects)
    }

    fn comparison<'a>(&self, table: &'a Table, index: &'a Index) -> SqlResult<Comparison<'a>> {
        let computed = index.predicate.as_deref().filter(|_| index.membership == 0);
        let predicate = self.predicate(table, computed)?;
        let reader = RowReader::for_entries(table, index)?;

        let mut unstored = Vec::new();
        for (at, column) in table.columns.iter().enumerate() {
            if column.is_unstored && index.has_column(column.id) {
                // Without the predicate, which may no longer give what the row has stored.
                let whole = Column { is_partial: false, ..column.clone() };
                unstored.push((at, self.view.computed_expression(table, &whole)?));
            }
        }
        let expected = Some(Checksum::default());
        Ok(Comparison { unstored, table, index, predicate, reader, expected })
    }

    /// Adds the entries of a row to the sum.
    async fn expect_entries(
        &mut self,
        comparison: &mut Comparison<'_>,
        row: &[Datum],
    ) -> SqlResult<()> {
        let Some(mut sum) = comparison.expected.take() else { return Ok(()) };
        let entries = self.entries_of(comparison, row).await;
        if let Some(entries) = self.report.unless_failed(Some(&comparison.index.name), entries)? {
            entries.iter().for_each(|entry| sum.add(&entry.key, &entry.value));
            comparison.expected = Some(sum);
        }
        Ok(())
    }

    /// True if an index has the expected entries.
    async fn compare(
        &mut self,
        comparison: &mut Comparison<'_>,
        reader: &RowReader,
    ) -> SqlResult<bool> {
        let Some(expected) = comparison.expected.take() else { return Ok(false) };
        let (mut found, mut rest) =
            (Checksum::default(), Some(index_span(comparison.table, comparison.index)));
        while let Some(page) = self.next_page(&mut rest).await? {
            page.iter().for_each(|(key, value)| found.add(key, value));
        }

        if found != expected {
            self.look_up_entries(comparison, reader).await?;
            self.look_up_rows(comparison, reader).await?;
        }
        Ok(found == expected)
    }

    async fn entries_of(
        &mut self,
        comparison: &mut Comparison<'_>,
        row: &[Datum],
    ) -> SqlResult<Vec<IndexEntry>> {
        self.pause().await?;
        let mut entries = Vec::new();
        let stored = comparison.table.position(comparison.index.membership);
        if stored.is_none_or(|at| matches!(row[at], Datum::Bool(true)))
            && self.satisfies(&mut comparison.predicate, row).await?
        {
            let mut whole = std::borrow::Cow::Borrowed(row);
            for (at, expr) in &mut comparison.unstored {
                whole.to_mut()[*at] = self.evaluate(expr, row).await?;
            }
            index_entries(comparison.table, comparison.index, &whole, |entry| entries.push(entry))?;
        }
        Ok(entries)
    }

    /// Reports the rows that lack an entry, or whose entry holds other values.
    async fn look_up_entries(
        &mut self,
        comparison: &mut Comparison<'_>,
        reader: &RowReader,
    ) -> SqlResult<()> {
        let (table, index) = (comparison.table, comparison.index);
        let mut rest = Some(row_span(table));
        while let Some(page) = self.next_page(&mut rest).await? {
            let (mut rows, mut expected) = (Vec::new(), Vec::new());
            for (key, value) in &page {
                let Some(row) = self.read_row(table, reader, value).await? else { continue };
                let entries = self.entries_of(comparison, &row).await?;
                expected.extend(entries.into_iter().map(|entry| (rows.len(), entry)));
                rows.push((key, row_text(table, &row)));
            }

            // A row with many search keys is reported once.
            let mut reported = None;
            for some in expected.chunks(LOOKUP_KEYS) {
                let found =
                    self.get(some.iter().map(|(_, entry)| entry.key.clone()).collect()).await?;
                for ((at, entry), found) in some.iter().zip(found) {
                    let (key, row) = &rows[*at];
                    let problem = match found {
                        Some(value) if comparison.has_values(&value, entry) => continue,
                        Some(value)
                            if comparison.row_of(&entry.key, &value).as_ref() == Some(*key) =>
                        {
                            Problem::WrongEntry
                        }
                        _ => Problem::MissingEntry,
                    };
                    if reported.replace(*at) != Some(*at) {
                        self.report.add(problem, Some(&index.name), || row.clone());
                    }
                }
            }
        }
        Ok(())
    }

    /// Reports the entries that no row accounts for.
    async fn look_up_rows(
        &mut self,
        comparison: &mut Comparison<'_>,
        reader: &RowReader,
    ) -> SqlResult<()> {
        let index = comparison.index;
        let mut rest = Some(index_span(comparison.table, index));
        while let Some(page) = self.next_page(&mut rest).await? {
            let mut entries = Vec::new();
            for (key, value) in &page {
                match comparison.row_of(key, value) {
                    Some(row) => entries.push((key, row)),
                    None => self
                        .report
                        .add(Problem::DanglingEntry, Some(&index.name), || format!("key {key}")),
                }
            }

            for some in entries.chunks(LOOKUP_KEYS) {
                let found = self.get(some.iter().map(|(_, row)| row.clone()).collect()).await?;
                for ((key, row_key), found) in some.iter().zip(found) {
                    let expected = match found {
                        Some(value) => match self.read_row(comparison.table, reader, &value).await?
                        {
                            Some(row) => self.entries_of(comparison, &row).await?,
                            // It is reported already.
                            None => continue,
                        },
                        None => Vec::new(),
                    };
                    if expected.iter().all(|entry| entry.key != **key) {
                        self.report.add(Problem::DanglingEntry, Some(&index.name), || {
                            comparison.row_text(row_key)
                        });
                    }
                }
            }
        }
        Ok(())
    }

    pub(super) async fn get(&mut self, keys: Vec<Key>) -> SqlResult<Vec<Option<Bytes>>> {
        self.tx.txn.get(&keys).await.map_err(|error| self.kv(error))
    }
}
