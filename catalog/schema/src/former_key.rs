//! The keys of a table whose primary key was dropped without a rewrite (`docs/design/catalog.md#dropped-primary-keys`).

use crate::descriptor::{Column, IndexColumn, Table};
use base::codec::{Direction, NULL, put_null};
use std::ops::Range;
use types::Datum;

impl Table {
    /// Puts a row id in front of the key. It is NULL in the rows that are there.
    pub fn retire_key(&mut self) {
        let former = std::mem::take(&mut self.key);
        self.add_row_id();
        self.set_former_key(true);
        self.key.extend(former);
    }

    /// For new storage, in which every row has an id.
    pub fn forget_former_key(&mut self) {
        if self.has_former_key {
            self.key.truncate(1);
            self.set_former_key(false);
        }
    }

    fn set_former_key(&mut self, has_former_key: bool) {
        self.has_former_key = has_former_key;
        if let Some(at) = self.position(self.key[0].column) {
            self.columns[at].is_not_null = !has_former_key;
        }
    }

    /// False for a dropped column, unless the former key has it. Writers and entries find the older rows by those values.
    pub fn has_values(&self, column: &Column) -> bool {
        !column.is_dropped || self.has_former_key && self.is_key_column(column.id)
    }

    /// True if a written row has a field for the column.
    pub fn is_in_rows(&self, column: &Column) -> bool {
        self.has_values(column) && !column.is_unstored
    }

    /// True if an UPDATE can give a row another key.
    pub fn has_updatable_key(&self) -> bool {
        self.has_former_key || self.row_id().is_none()
    }

    /// True for the columns of the rows' key, if a former key is among them.
    pub(crate) fn is_split_key(&self, columns: &[IndexColumn]) -> bool {
        self.has_former_key && columns.first() == self.key.first()
    }

    /// Those columns of an index that an encoded key has, and their bytes.
    pub fn encoded_columns<'a, 'k>(
        &self,
        columns: &'a [IndexColumn],
        key: &'k [u8],
    ) -> (&'a [IndexColumn], &'k [u8]) {
        match key {
            _ if !self.is_split_key(columns) => (columns, key),
            [NULL, row_id @ ..] => (&columns[..1], row_id),
            _ => (&columns[1..], key),
        }
    }
}

/// Begins the key of a row. Answers which of so many key columns follow.
pub fn begin_key(row_id: &Datum, columns: usize, out: &mut Vec<u8>) -> Range<usize> {
    if matches!(row_id, Datum::Null) {
        return 1..columns;
    }
    put_null(out, Direction::Asc);
    0..1
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::descriptor::{Header, TableKind};
    use crate::layout::{RowReader, row_key, row_value};
    use base::layout::INDEX_PREFIX_LEN;
    use types::SqlType;

    #[test]
    fn old_rows_keep_their_keys_and_new_ones_follow_them() {
        let mut table = Table::new(Header::new(1, 2200, "t"), TableKind::Ordinary);
        table.columns.push(Column::new(1, 1, "a", SqlType::INT8));
        (table.key, table.next_column) = (vec![IndexColumn::new(1, Direction::Asc)], 2);
        let old = row_key(&table, &[Datum::Int8(7)]).unwrap();

        table.retire_key();
        assert_eq!(row_key(&table, &[Datum::Int8(7), Datum::Null]).unwrap(), old);
        let new = row_key(&table, &[Datum::Int8(7), Datum::Int8(7)]).unwrap();
        assert_eq!(new.0[INDEX_PREFIX_LEN..], [2, 1, 0x80, 0, 0, 0, 0, 0, 0, 7]);
        assert!(old < new);

        // A dropped column stays in the rows until they are rewritten.
        table.columns[0].is_dropped = true;
        let value = row_value(&table, &[Datum::Int8(7), Datum::Null]).unwrap();
        let read = |table: &Table| RowReader::new(table).unwrap().read(&value).unwrap();
        assert_eq!(row_key(&table, &read(&table)).unwrap(), old);
        table.forget_former_key();
        assert_eq!(read(&table)[0], Datum::Null);
    }
}
