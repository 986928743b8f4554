//! Stored rows as columns: one row at a time, or neighbouring rows column by column.

use base::StoredRows;
use bytes::Bytes;
use functions::vector::Vector;
use plan::Batch;
use std::collections::BTreeSet;
use std::sync::Arc;
use types::tuple::{Columns, Shape};
use types::{Datum, SqlResult, SqlType};

/// Finds the columns of a fragment in stored rows.
pub(crate) struct Reader {
    columns: Columns,
    /// What rows have that were written before a column existed, by slot.
    missing: Vec<Datum>,
    /// The types of all slots. When the row's key is one, it is the last.
    types: Vec<SqlType>,
}

/// Neighbouring rows whose shapes are known.
pub(super) struct ShapedRows<'r> {
    rows: StoredRows<'r>,
    /// Rows of one shape side by side, and where they end. Most tables have few shapes.
    stretches: Vec<(Shape, usize)>,
}

impl Reader {
    /// For columns given by id, type, and what rows without the column have.
    pub(crate) fn new(columns: Vec<(u32, SqlType, Datum)>, with_key: bool) -> Reader {
        let places = Columns::new(columns.iter().map(|(id, _, _)| *id));
        let mut types: Vec<SqlType> = columns.iter().map(|(_, ty, _)| *ty).collect();
        if with_key {
            types.push(SqlType::BYTEA);
        }
        let missing = columns.into_iter().map(|(_, _, missing)| missing).collect();
        Reader { columns: places, missing, types }
    }

    /// The types of all slots.
    pub(crate) fn types(&self) -> &[SqlType] {
        &self.types
    }

    /// Empty columns for all slots, with room for so many rows.
    pub(crate) fn fresh(&self, rows: usize) -> Vec<Vector> {
        self.types.iter().map(|ty| Vector::for_type(ty.oid, rows)).collect()
    }

    /// Appends one row to the columns of all slots.
    #[inline]
    pub(crate) fn push(&mut self, key: &[u8], row: &[u8], out: &mut [Vector]) -> SqlResult<()> {
        // `count(*)` reads no columns.
        if !self.missing.is_empty() {
            self.columns.fit(row)?;
        }
        for (slot, (column, missing)) in out.iter_mut().zip(&self.missing).enumerate() {
            match self.columns.get(slot, row)? {
                Some(raw) => column.push_raw(raw)?,
                None => column.push(missing.clone()),
            }
        }
        if let Some(keys) = out.get_mut(self.missing.len()) {
            keys.push(Datum::Bytea(Bytes::copy_from_slice(key)));
        }
        Ok(())
    }

    /// Finds the shapes of some rows.
    pub(super) fn shaped<'r>(&mut self, rows: StoredRows<'r>) -> SqlResult<ShapedRows<'r>> {
        let mut stretches = Vec::new();
        let mut end = 0;
        while !self.missing.is_empty() && end < rows.len() {
            let shape = self.columns.shape(rows.value(end))?;
            end += 1;
            while end < rows.len() && shape.is_of(rows.value(end)) {
                end += 1;
            }
            stretches.push((shape, end));
        }
        Ok(ShapedRows { rows, stretches })
    }

    /// Appends one slot of the rows at some places, which ascend.
    pub(super) fn push_slot(
        &self,
        slot: usize,
        rows: &ShapedRows<'_>,
        mut at: &[u32],
        out: &mut Vector,
    ) -> SqlResult<()> {
        let Some(missing) = self.missing.get(slot) else {
            let key = |row: &u32| Bytes::copy_from_slice(rows.rows.key(*row as usize));
            at.iter().for_each(|row| out.push(Datum::Bytea(key(row))));
            return Ok(());
        };

        for (shape, end) in &rows.stretches {
            let (here, behind) = at.split_at(at.partition_point(|row| (*row as usize) < *end));
            at = behind;
            match shape.column(slot) {
                Some(column) => {
                    out.push_stored(column, here.iter().map(|row| rows.rows.value(*row as usize)))?;
                }
                None => here.iter().for_each(|_| out.push(missing.clone())),
            }
        }
        Ok(())
    }

    /// One slot of the rows at some places, which ascend.
    pub(super) fn slot(&self, slot: usize, rows: &ShapedRows<'_>, at: &[u32]) -> SqlResult<Vector> {
        let mut column = Vector::for_type(self.types[slot].oid, at.len());
        self.push_slot(slot, rows, at, &mut column)?;
        Ok(column)
    }

    /// The rows at some places with these slots; in the place of the others is NULL.
    pub(super) fn batch(
        &self,
        slots: &BTreeSet<usize>,
        rows: &ShapedRows<'_>,
        at: &[u32],
    ) -> SqlResult<Batch> {
        let null = Arc::new(Vector::Const(Datum::Null, at.len()));
        let mut columns = vec![null; self.types.len()];
        for slot in slots {
            columns[*slot] = Arc::new(self.slot(*slot, rows, at)?);
        }
        Ok(Batch::new(columns, at.len()))
    }
}
