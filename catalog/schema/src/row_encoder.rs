//! The one encoder of rows and index entries. [`crate::layout`] describes its output.

use crate::buckets::insert_bucket;
use crate::descriptor::{ColumnId, Index, IndexColumn, Table};
use crate::layout::{IndexEntry, STAMP, check_key, put_columns, put_key_prefix};
use crate::search_keys;
use base::Key;
use base::layout::{PRIMARY_INDEX, TABLE_DATA, VALUE_BYTES_MAX};
use bytes::{Bytes, BytesMut};
use types::{Datum, SqlError, SqlResult, sqlstate, tuple};

const BLOCK_BYTES_MAX: usize = 64 << 10;

/// A row with its large values. An entry of a change log has two, and must stay below 1 GiB.
pub(crate) const ROW_BYTES_MAX: usize = 500 << 20;

/// The size of the blocks of short statements. A single key keeps its whole block alive.
const KEPT_BYTES: usize = 4 << 10;

/// Encodes rows of any table. A row is a datum for each of [`Table::columns`].
///
/// Keys and values are slices of shared blocks. What keeps a few of them for long should copy them.
#[derive(Default)]
pub struct RowEncoder {
    tuples: tuple::Encoder,
    key: Vec<u8>,
    /// Positions of the columns of the entry at hand.
    stored: Vec<usize>,
    blocks: Blocks,
}

impl RowEncoder {
    pub fn row_key(&mut self, table: &Table, row: &[Datum]) -> SqlResult<Key> {
        self.begin_key(table, PRIMARY_INDEX);
        put_columns(table, &table.key, row, &mut self.key)?;
        insert_bucket(table.buckets(PRIMARY_INDEX), &mut self.key);
        check_key(&self.key, table.primary_key().map_or(&table.name, |index| &index.name))?;
        Ok(Key(self.blocks.copy(&self.key)))
    }

    /// Only the columns that [rows have](Table::is_in_rows) are stored. An updated row has a [`STAMP`]. All values are inline: see
    /// [`crate::large_values::externalize`].
    pub fn row_value(
        &mut self,
        table: &Table,
        row: &[Datum],
        stamp: Option<&Datum>,
    ) -> SqlResult<Bytes> {
        let columns = table.columns.iter().zip(row).filter(|(column, _)| table.is_in_rows(column));
        let columns = columns.map(|(column, datum)| (column.id, datum));
        let columns = columns.chain(stamp.map(|stamp| (STAMP, stamp)));
        encode_value(&mut self.tuples, &mut self.blocks, columns, ROW_BYTES_MAX)
    }

    /// Gives the entries of a row in a secondary index: one, or any number if it is a GIN index. The predicate of a
    /// partial index is the caller's to check.
    pub fn entries(
        &mut self,
        table: &Table,
        index: &Index,
        row: &[Datum],
        mut take: impl FnMut(IndexEntry),
    ) -> SqlResult<()> {
        if index.has_search_keys {
            return search_keys::put(table, index, row, |key| {
                take(search_keys::entry(Key(self.blocks.copy(key))));
            });
        }
        take(self.entry(table, index, row)?);
        Ok(())
    }

    /// The same for a caller that copies keys and values. It also gets [`IndexEntry::is_unique`].
    pub fn visit_entries(
        &mut self,
        table: &Table,
        index: &Index,
        row: &[Datum],
        mut visit: impl FnMut(&[u8], &[u8], bool),
    ) -> SqlResult<()> {
        if index.has_search_keys {
            return search_keys::put(table, index, row, |key| visit(key, &[], false));
        }

        let is_unique = self.set_entry_key(table, index, row)?;
        let value = self.tuples.encode(stored_values(&mut self.stored, table, index, row));
        check_size("row", value.len(), VALUE_BYTES_MAX)?;
        visit(&self.key, value, is_unique);
        Ok(())
    }

    /// The one entry of a row in an index that is no GIN index.
    pub fn entry(&mut self, table: &Table, index: &Index, row: &[Datum]) -> SqlResult<IndexEntry> {
        let (key, is_unique) = self.entry_key(table, index, row)?;
        let columns = stored_values(&mut self.stored, table, index, row);
        let value = encode_value(&mut self.tuples, &mut self.blocks, columns, VALUE_BYTES_MAX)?;
        Ok(IndexEntry { key, value, is_unique })
    }

    /// The key of that entry, and [`IndexEntry::is_unique`].
    pub fn entry_key(
        &mut self,
        table: &Table,
        index: &Index,
        row: &[Datum],
    ) -> SqlResult<(Key, bool)> {
        let is_unique = self.set_entry_key(table, index, row)?;
        Ok((Key(self.blocks.copy(&self.key)), is_unique))
    }

    fn set_entry_key(&mut self, table: &Table, index: &Index, row: &[Datum]) -> SqlResult<bool> {
        self.begin_key(table, index.id);
        put_columns(table, &index.columns, row, &mut self.key)?;
        insert_bucket(index.buckets, &mut self.key);

        // A UNIQUE column may be NULL in many rows, unless NULLS NOT DISTINCT was given.
        let is_unique =
            index.is_unique && (index.nulls_not_distinct || !has_null(table, index, row));
        // Several rows may have the same columns here: the key of the row tells their entries apart.
        if !is_unique {
            put_columns(table, &table.key, row, &mut self.key)?;
        }
        check_key(&self.key, &index.name)?;
        Ok(is_unique)
    }

    /// The key at which a unique index, or the primary one, has the row with these values in its `columns`; `None`
    /// unless it is wanted.
    pub fn lookup_key(
        &mut self,
        table: &Table,
        (index, columns): (u16, &[IndexColumn]),
        values: &[Datum],
        is_wanted: impl FnOnce(&[u8]) -> bool,
    ) -> SqlResult<Option<Key>> {
        self.begin_key(table, index);
        put_key_prefix(table, columns, values, &mut self.key)?;
        Ok(is_wanted(&self.key).then(|| Key(self.blocks.copy(&self.key))))
    }

    /// Between two statements: keeps only as much memory as a short one needs.
    pub fn reset(&mut self) {
        if self.blocks.size > 2 * KEPT_BYTES {
            *self = RowEncoder::default();
            self.blocks.size = KEPT_BYTES;
        }
        self.blocks.size = self.blocks.size.min(KEPT_BYTES);
    }

    fn begin_key(&mut self, table: &Table, index: u16) {
        self.key.clear();
        self.key.reserve(32);
        self.key.push(TABLE_DATA);
        self.key.extend_from_slice(&table.storage_id.to_be_bytes());
        self.key.extend_from_slice(&index.to_be_bytes());
    }
}

/// The columns that the value of an entry has, some of them twice. The key of a unique entry lacks the row's key.
pub fn stored_columns<'a>(table: &'a Table, index: &'a Index) -> impl Iterator<Item = ColumnId> {
    let keys = index.columns.iter().chain(&table.key);
    keys.map(|key| key.column).chain(index.include.iter().copied())
}

/// Their values, each once. `positions` is scratch space.
fn stored_values<'a>(
    positions: &'a mut Vec<usize>,
    table: &'a Table,
    index: &Index,
    row: &'a [Datum],
) -> impl Iterator<Item = (ColumnId, &'a Datum)> + Clone {
    positions.clear();
    positions.extend(stored_columns(table, index).filter_map(|id| table.position(id)));
    positions.sort_unstable();
    positions.dedup();
    positions.iter().map(move |at| (table.columns[*at].id, &row[*at]))
}

fn has_null(table: &Table, index: &Index, row: &[Datum]) -> bool {
    let mut values = index.columns.iter().map(|key| row.get(table.position(key.column)?));
    values.any(|value| matches!(value, None | Some(Datum::Null)))
}

fn encode_value<'a>(
    tuples: &mut tuple::Encoder,
    blocks: &mut Blocks,
    columns: impl Iterator<Item = (ColumnId, &'a Datum)> + Clone,
    bytes_max: usize,
) -> SqlResult<Bytes> {
    let value = tuples.encode(columns.clone());

    // Each level takes at least two bytes, so most rows need no look.
    if value.len() > 2 * tuple::DEPTH_MAX as usize
        && !columns.map(|(_, datum)| datum).all(tuple::is_readable)
    {
        return Err(SqlError::new(sqlstate::STATEMENT_TOO_COMPLEX, "stack depth limit exceeded"));
    }
    if value.len() <= BLOCK_BYTES_MAX {
        return Ok(blocks.copy(value));
    }

    let mut value = tuples.take();
    check_size("row", value.len(), bytes_max)?;
    value.shrink_to_fit();
    Ok(value.into())
}

pub(crate) fn check_size(what: &str, size: usize, most: usize) -> SqlResult<()> {
    if size <= most {
        return Ok(());
    }
    let message = format!("{what} is too big: size {size}, maximum size {most}");
    Err(SqlError::new(sqlstate::PROGRAM_LIMIT_EXCEEDED, message))
}

/// Memory for keys and values. Blocks grow with the output, so a single row wastes none.
#[derive(Default)]
struct Blocks {
    rest: BytesMut,
    /// That of the next block.
    size: usize,
}

impl Blocks {
    fn copy(&mut self, bytes: &[u8]) -> Bytes {
        self.size = (self.size + bytes.len()).min(BLOCK_BYTES_MAX);
        if self.rest.capacity() < bytes.len() {
            // With each long value the rest of a block would be lost.
            if bytes.len() > self.size / 4 {
                return Bytes::copy_from_slice(bytes);
            }
            self.rest = BytesMut::with_capacity(self.size);
        }
        self.rest.extend_from_slice(bytes);
        self.rest.split().freeze()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::descriptor::{Column, Header, TableKind};
    use crate::layout::{RowReader, key_prefixes};
    use base::codec::Direction;
    use types::SqlType;

    #[test]
    fn a_row_that_could_not_be_read_is_refused() {
        let mut table = Table::new(Header::new(1, 2200, "t"), TableKind::Ordinary);
        table.columns.push(Column::new(1, 1, "a", SqlType::new(types::oid::INT4_ARRAY)));
        let wrap = |inner| {
            Datum::Array(types::Array::one_dimensional(types::oid::INT4, vec![inner]).into())
        };
        let encode = |value: &Datum| {
            RowEncoder::default().row_value(&table, std::slice::from_ref(value), None)
        };

        let deepest = (0..tuple::DEPTH_MAX).fold(Datum::Int4(1), |inner, _| wrap(inner));
        let read = RowReader::new(&table).unwrap().read(&encode(&deepest).unwrap()).unwrap();
        assert_eq!(read[0], deepest);
        assert_eq!(encode(&wrap(deepest)).unwrap_err().code, sqlstate::STATEMENT_TOO_COMPLEX);
    }

    #[test]
    fn earlier_rows_survive_later_ones() {
        let mut table = Table::new(Header::new(1, 2200, "t"), TableKind::Ordinary);
        table.columns.push(Column::new(1, 1, "a", SqlType::INT4));
        table.columns.push(Column::new(2, 2, "b", SqlType::TEXT));
        table.key.push(IndexColumn::new(1, Direction::Asc));

        let (mut encoder, mut encoded) = (RowEncoder::default(), Vec::new());
        for (number, length) in (0..200).zip([1, 300, 0, 20_000, 7, 80_000].into_iter().cycle()) {
            let row = [Datum::Int4(number), Datum::Text("x".repeat(length).into())];
            let key = encoder.row_key(&table, &row).unwrap();
            encoded.push((key, encoder.row_value(&table, &row, None).unwrap(), row));
            if number % 50 == 0 {
                encoder.reset();
            }
        }

        let reader = RowReader::new(&table).unwrap();
        for (key, value, row) in encoded {
            assert_eq!(key_prefixes(&table, PRIMARY_INDEX, &row[..1]).unwrap(), [key]);
            assert_eq!(reader.read(&value).unwrap(), row);
        }
    }
}
