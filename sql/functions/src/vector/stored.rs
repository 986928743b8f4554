//! Columns of stored rows, many rows at a time.

use super::{Decimals, Typed, Vector};
use types::SqlResult;
use types::tuple::Column;

impl Vector {
    /// Appends a column's values in some rows, which have the shape that the column is of.
    pub fn push_stored<'r>(
        &mut self,
        column: Column<'_>,
        rows: impl ExactSizeIterator<Item = &'r [u8]> + Clone,
    ) -> SqlResult<()> {
        let (all, count) = (rows.clone(), rows.len());

        // Plain values have loops of their own.
        let taken = match self {
            Vector::Int4(v) => every(column.int4s(all, &mut v.values)?, v, count),
            Vector::Int8(v) => every(column.int8s(all, &mut v.values)?, v, count),
            Vector::Float8(v) => every(column.float8s(all, &mut v.values)?, v, count),
            Vector::Date(v) => every(column.dates(all, &mut v.values)?, v, count),
            Vector::Timestamp(v) => every(column.timestamps(all, &mut v.values)?, v, count),
            Vector::Timestamptz(v) => every(column.timestamptzs(all, &mut v.values)?, v, count),
            Vector::Decimal(v) => v.push_stored(column, all)?,
            _ => 0,
        };

        // `skip` would look at all rows once more.
        if taken == count {
            return Ok(());
        }

        // What has no place in the vector, such as a numeric of another scale, changes its form.
        for row in rows.skip(taken) {
            self.push_raw(column.read(row)?)?;
        }
        Ok(())
    }
}

/// How many rows were taken: all or none.
fn every<T: Copy + Default>(are_taken: bool, to: &mut Typed<T>, rows: usize) -> usize {
    to.mark_present();
    if are_taken { rows } else { 0 }
}

impl Decimals {
    /// Appends numerics as long as they have the scale of the others. Answers how many.
    fn push_stored<'r>(
        &mut self,
        column: Column<'_>,
        mut rows: impl Iterator<Item = &'r [u8]>,
    ) -> SqlResult<usize> {
        // The first value decides the scale of an empty vector.
        let Some(first) = rows.next() else { return Ok(0) };
        let first = column.read(first)?.as_decimal();
        if !first.is_some_and(|(coefficient, scale)| self.push(coefficient, scale)) {
            return Ok(0);
        }
        let more = column.decimals(rows, self.scale, &mut self.values.values)?;
        self.values.mark_present();
        Ok(1 + more)
    }
}
