//! Reads the values of rows.

use super::entry_columns;
use crate::descriptor::{ColumnId, Index, Table};
use types::{Datum, Settings, SqlResult, tuple};

/// Reads the values of rows. A column that a value does not hold has what [`Column::missing`] says.
///
/// [`Column::missing`]: crate::Column::missing
pub struct RowReader {
    /// Column ids, ascending, with their place in the row.
    wanted: Vec<(ColumnId, usize)>,
    missing: Vec<Datum>,
}

impl RowReader {
    /// For the rows of a table.
    pub fn new(table: &Table) -> SqlResult<RowReader> {
        let mut wanted = Vec::with_capacity(table.columns.len());
        let mut missing = Vec::with_capacity(table.columns.len());
        let settings = Settings::default();
        for (position, column) in table.columns.iter().enumerate() {
            // A dropped column keeps its place in the row, but nothing is read into it.
            if !column.is_dropped {
                wanted.push((column.id, position));
            }
            missing.push(match &column.missing {
                Some(text) => types::text::parse(column.ty, text, &settings)?,
                None => Datum::Null,
            });
        }
        Ok(RowReader { wanted, missing })
    }

    /// For the entries of an index alone: the other columns are not read.
    pub fn for_entries(table: &Table, index: &Index) -> SqlResult<RowReader> {
        let mut reader = RowReader::new(table)?;
        let needed = entry_columns(table, index);
        reader.wanted.retain(|(id, _)| needed.binary_search(id).is_ok());
        Ok(reader)
    }

    /// A datum for each of [`Table::columns`].
    pub fn read(&self, value: &[u8]) -> SqlResult<Vec<Datum>> {
        let mut row = self.missing.clone();
        tuple::read_into(value, &self.wanted, &mut row)?;
        Ok(row)
    }
}
