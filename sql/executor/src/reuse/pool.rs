//! The parts of small batches that were consumed, of which the next ones are made.

use super::BUFFER_BYTES_MAX;
use functions::vector::{NO_ROW, Vector};
use plan::batch::Batch;
use std::sync::Arc;
use types::{Datum, SqlType};

/// Most spare parts of each kind.
const PARTS_MAX: usize = 32;

/// More rows are gathered by the loops of their vectors.
const GATHERED_ROWS_MAX: usize = 16;

/// Spare parts, all empty. A batch that is not given back is freed as usual.
#[derive(Default)]
pub(crate) struct BatchPool {
    lists: Vec<Vec<Arc<Vector>>>,
    /// Nobody else refers to these.
    cells: Vec<Arc<Vector>>,
    /// By [`form`]. In a box, since each run moves its pool, and drops two empty ones.
    vectors: Option<Box<[Vec<Vector>; 10]>>,
}

fn form(vector: &Vector) -> Option<usize> {
    Some(match vector {
        Vector::Bool(_) => 0,
        Vector::Int4(_) => 1,
        Vector::Int8(_) => 2,
        Vector::Float8(_) => 3,
        Vector::Date(_) => 4,
        Vector::Timestamp(_) => 5,
        Vector::Timestamptz(_) => 6,
        Vector::Decimal(_) => 7,
        Vector::Text(_) => 8,
        Vector::Any(_) => 9,
        Vector::Const(..) => return None,
    })
}

impl BatchPool {
    /// An empty list of columns.
    pub(crate) fn list(&mut self) -> Vec<Arc<Vector>> {
        self.lists.pop().unwrap_or_default()
    }

    /// An empty vector for a type.
    pub(crate) fn vector(&mut self, ty: SqlType) -> Vector {
        let fresh = Vector::for_type(ty.oid, 0);
        self.like(&fresh).unwrap_or(fresh)
    }

    fn like(&mut self, other: &Vector) -> Option<Vector> {
        self.vectors.as_mut()?[form(other)?].pop()
    }

    /// Makes a vector a column.
    pub(crate) fn share(&mut self, vector: Vector) -> Arc<Vector> {
        let Some(mut cell) = self.cells.pop() else { return Arc::new(vector) };
        *Arc::make_mut(&mut cell) = vector;
        cell
    }

    /// A batch of one row, with a value for each type.
    pub(crate) fn of_row(
        &mut self,
        types: &[SqlType],
        row: impl IntoIterator<Item = Datum>,
    ) -> Batch {
        let mut columns = self.list();
        let values = row.into_iter().take(types.len());
        columns.extend(values.map(|value| self.share(Vector::Const(value, 1))));
        Batch::new(columns, 1)
    }

    /// Takes the parts of a batch that no other one shares.
    pub(crate) fn recycle(&mut self, batch: Batch) {
        let mut list = batch.columns;
        while let Some(mut cell) = list.pop() {
            let Some(vector) = Arc::get_mut(&mut cell) else { continue };
            let mut vector = std::mem::replace(vector, Vector::Const(Datum::Null, 0));
            let vectors = self.vectors.get_or_insert_default();
            if let Some(form) = form(&vector)
                && vectors[form].len() < PARTS_MAX
                && vector.clear() <= BUFFER_BYTES_MAX
            {
                vectors[form].push(vector);
            }
            if self.cells.len() < 4 * PARTS_MAX {
                self.cells.push(cell);
            }
        }

        let bytes = list.capacity() * size_of::<Arc<Vector>>();
        if self.lists.len() < PARTS_MAX && (1..=BUFFER_BYTES_MAX).contains(&bytes) {
            self.lists.push(list);
        }
    }

    /// As [`Batch::project`], of a batch that is not needed afterwards.
    pub(crate) fn project(&mut self, batch: Batch, slots: &[usize]) -> Batch {
        if slots.iter().copied().eq(0..batch.columns.len()) {
            return batch;
        }
        let mut out = Batch::new(self.list(), batch.rows);
        out.columns.extend(slots.iter().map(|slot| batch.columns[*slot].clone()));
        self.recycle(batch);
        out
    }

    /// As [`Batch::gather`], of a batch that is not needed afterwards. [`NO_ROW`] gives NULLs.
    pub(crate) fn gather(&mut self, batch: Batch, rows: &[u32]) -> Batch {
        if rows.iter().copied().eq(0..batch.rows as u32) {
            return batch;
        }
        let mut out = Batch::new(self.list(), rows.len());
        for column in &batch.columns {
            let vector = self.gather_column(column, rows);
            out.columns.push(self.share(vector));
        }
        self.recycle(batch);
        out
    }

    fn gather_column(&mut self, column: &Vector, rows: &[u32]) -> Vector {
        if rows.len() > GATHERED_ROWS_MAX || form(column).is_none() {
            return column.gather_padded(rows);
        }

        // The size of a batch decides about spills, so it must not depend on what the pool has.
        let mut out = self.like(column).unwrap_or_else(|| column.gather(&[]));
        out.clear();
        if let (Vector::Decimal(to), Vector::Decimal(from)) = (&mut out, column) {
            to.scale = from.scale;
        }

        for row in rows {
            match *row {
                NO_ROW => out.push(Datum::Null),
                row => out.push_from(column, row as usize),
            }
        }
        out
    }
}
