//! Rows and index entries as keys and values, for loading many of them.

use crate::descriptor::{ColumnId, Index, Table};
use crate::layout::{IndexEntry, check_value, entry_columns, set_entry_key, set_row_key};
use crate::search_keys;
use base::Key;
use bytes::{Bytes, BytesMut};
use std::sync::Arc;
use types::{Datum, SqlResult, tuple};

/// Bytes of the pieces of memory that keys and values share.
const BLOCK_BYTES: usize = 64 << 10;

/// Encodes the rows of a table one after the other. What comes out is the same as from
/// [`crate::layout`]; but keys and values lie side by side in large pieces of memory, which costs less
/// than memory for each.
pub struct RowWriter {
    table: Arc<Table>,
    /// Stored columns of the secondary indexes, by index.
    entries: Vec<(u16, Vec<ColumnId>)>,
    encoder: tuple::Encoder,
    key: Vec<u8>,
    block: BytesMut,
}

impl RowWriter {
    /// For the rows of a table.
    pub fn new(table: &Arc<Table>) -> RowWriter {
        let entries =
            table.secondary_indexes().map(|index| (index.id, entry_columns(table, index)));
        RowWriter {
            table: table.clone(),
            entries: entries.collect(),
            encoder: tuple::Encoder::default(),
            key: Vec::new(),
            block: BytesMut::new(),
        }
    }

    /// The key and value of a row, which holds a datum for each of [`Table::columns`].
    pub fn row(&mut self, row: &[Datum]) -> SqlResult<(Key, Bytes)> {
        let table = &*self.table;
        set_row_key(table, row, &mut self.key)?;
        let columns = table.columns.iter().zip(row).filter(|(column, _)| !column.is_dropped);
        let value = self.encoder.encode(columns.map(|(column, datum)| (column.id, datum)));
        check_value(value)?;
        Ok((Key(kept(&mut self.block, &self.key)), kept(&mut self.block, value)))
    }

    /// Gives the entries of a row in a secondary index.
    pub fn entries(
        &mut self,
        index: &Index,
        row: &[Datum],
        mut take: impl FnMut(IndexEntry),
    ) -> SqlResult<()> {
        if index.has_search_keys {
            let block = &mut self.block;
            return search_keys::put(&self.table, index, row, |key| {
                take(search_keys::entry(Key(kept(block, key))));
            });
        }
        take(self.entry(index, row)?);
        Ok(())
    }

    fn entry(&mut self, index: &Index, row: &[Datum]) -> SqlResult<IndexEntry> {
        let table = &*self.table;
        let is_unique = set_entry_key(table, index, row, &mut self.key)?;

        // These columns are the same for all rows, so `new` has found them once.
        let stored = self.entries.iter().find(|(id, _)| *id == index.id);
        let stored = stored.map(|(_, columns)| columns.as_slice()).unwrap_or_default();
        let columns = table.columns.iter().zip(row);
        let columns = columns.filter(|(column, _)| stored.binary_search(&column.id).is_ok());
        let value = self.encoder.encode(columns.map(|(column, datum)| (column.id, datum)));
        check_value(value)?;

        let key = Key(kept(&mut self.block, &self.key));
        Ok(IndexEntry { key, value: kept(&mut self.block, value), is_unique })
    }
}

/// Copies bytes to where they stay.
fn kept(block: &mut BytesMut, bytes: &[u8]) -> Bytes {
    // The rest of a block may be too small for a large value and would be lost with each of them.
    if bytes.len() > BLOCK_BYTES / 4 {
        return Bytes::copy_from_slice(bytes);
    }
    if block.capacity() < bytes.len() {
        *block = BytesMut::with_capacity(BLOCK_BYTES);
    }
    block.extend_from_slice(bytes);
    block.split().freeze()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::descriptor::{Column, Header, IndexColumn, TableKind};
    use crate::layout::{index_entry, row_key, row_value};
    use base::codec::Direction;
    use types::SqlType;

    #[test]
    fn it_writes_what_the_layout_says() {
        let mut table = Table::new(Header::new(1, 2200, "t"), TableKind::Ordinary);
        table.columns.push(Column::new(1, 1, "a", SqlType::INT4));
        table.columns.push(Column::new(2, 2, "b", SqlType::TEXT));
        table.key.push(IndexColumn::new(1, Direction::Asc));
        for (id, is_unique) in [(2, false), (3, true)] {
            let columns = vec![IndexColumn::new(2, Direction::Desc)];
            let name = "i".to_owned();
            table.indexes.push(Index { id, name, columns, is_unique, ..Index::default() });
        }

        let table = Arc::new(table);
        let mut writer = RowWriter::new(&table);
        let texts = [Some("x".to_owned()), None, Some("long".repeat(20_000))];
        for (number, text) in texts.into_iter().enumerate() {
            let text = text.map_or(Datum::Null, |text| Datum::Text(text.into()));
            let row = [Datum::Int4(number as i32), text];
            let expected = (row_key(&table, &row).unwrap(), row_value(&table, &row).unwrap());
            assert_eq!(writer.row(&row).unwrap(), expected);
            for index in &table.indexes {
                let expected = index_entry(&table, index, &row).map_err(|error| error.to_string());
                assert_eq!(writer.entry(index, &row).map_err(|error| error.to_string()), expected);
            }
        }
    }
}
