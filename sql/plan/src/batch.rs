//! What operators exchange: some rows, column by column.

use crate::expr::{Expr, ExprKind};
use base::Key;
use functions::vector::Vector;
use std::collections::BTreeSet;
use std::sync::Arc;
use types::{Datum, SqlType};

/// Rows of a full batch: small enough to stay in a cache, large enough to pay for a call.
pub const BATCH_ROWS: usize = 1024;

/// Some rows.
#[derive(Clone, Debug, Default)]
pub struct Batch {
    /// The columns, all of one length.
    pub columns: Vec<Arc<Vector>>,
    /// How many rows (there may be no columns).
    pub rows: usize,
}

impl Batch {
    /// One row without columns.
    pub fn unit() -> Batch {
        Batch { columns: Vec::new(), rows: 1 }
    }

    /// From columns.
    pub fn new(columns: Vec<Arc<Vector>>, rows: usize) -> Batch {
        Batch { columns, rows }
    }

    /// From columns that are not shared yet.
    pub fn of_vectors(columns: Vec<Vector>, rows: usize) -> Batch {
        Batch::new(columns.into_iter().map(Arc::new).collect(), rows)
    }

    /// The values of one row, one after the other.
    #[inline]
    pub fn values(&self, row: usize) -> impl Iterator<Item = Datum> {
        self.columns.iter().map(move |column| column.get(row))
    }

    /// The values of one row.
    pub fn row(&self, at: usize) -> Vec<Datum> {
        self.values(at).collect()
    }

    /// Writes the values of one row into a buffer.
    pub fn row_into(&self, at: usize, out: &mut Vec<Datum>) {
        out.clear();
        out.extend(self.values(at));
    }

    /// One value.
    #[inline]
    pub fn get(&self, column: usize, row: usize) -> Datum {
        self.columns[column].get(row)
    }

    /// The key in a column of row keys. A LEFT JOIN may have no row, and so no key.
    pub fn key_at(&self, column: usize, row: usize) -> Option<Key> {
        match self.get(column, row) {
            Datum::Bytea(bytes) => Some(Key(bytes)),
            _ => None,
        }
    }

    /// These rows.
    pub fn gather(&self, rows: &[u32]) -> Batch {
        // All rows in their order: the columns are shared, not copied.
        if rows.len() == self.rows && rows.iter().enumerate().all(|(i, &r)| i == r as usize) {
            return self.clone();
        }
        let columns = self.columns.iter().map(|c| Arc::new(c.gather(rows))).collect();
        Batch { columns, rows: rows.len() }
    }

    /// These rows, of these columns alone; in the place of the others is NULL.
    pub fn gather_some(&self, slots: &BTreeSet<usize>, rows: &[u32]) -> Batch {
        let null = null_column(rows.len());
        let column = |(slot, column): (usize, &Arc<Vector>)| match slots.contains(&slot) {
            true => Arc::new(column.gather(rows)),
            false => null.clone(),
        };
        Batch::new(self.columns.iter().enumerate().map(column).collect(), rows.len())
    }

    /// These rows, with the columns that an expression reads.
    pub(crate) fn gather_for(&self, expr: &Expr, rows: &[u32]) -> Batch {
        self.gather_some(&slots_of(expr), rows)
    }

    /// A stretch of rows.
    pub fn slice(&self, from: usize, len: usize) -> Batch {
        if len == self.rows {
            return self.clone();
        }
        let columns = self.columns.iter().map(|column| Arc::new(column.slice(from..from + len)));
        Batch { columns: columns.collect(), rows: len }
    }

    /// The rows from one on.
    pub fn slice_from(&self, from: usize) -> Batch {
        self.slice(from, self.rows - from)
    }

    /// The same rows in batches of the usual size: what is computed over one is never much.
    pub fn parts(self) -> impl Iterator<Item = Batch> {
        let starts = (0..self.rows).step_by(BATCH_ROWS);
        starts.map(move |from| self.slice(from, (self.rows - from).min(BATCH_ROWS)))
    }

    /// All rows of some batches with columns of these types.
    pub fn joined(batches: Vec<Batch>, types: &[SqlType]) -> Batch {
        let rows = row_count(&batches);
        // Column by column, so that each is given up once it has been copied.
        let mut rest: Vec<_> = batches.into_iter().map(|batch| batch.columns.into_iter()).collect();
        let column = |ty: &SqlType| {
            let mut column = Vector::for_type(ty.oid, rows);
            rest.iter_mut().filter_map(Iterator::next).for_each(|part| column.extend(&part));
            Arc::new(column)
        };
        Batch::new(types.iter().map(column).collect(), rows)
    }

    /// All rows of some batches with the same columns.
    pub fn chained(batches: Vec<Batch>) -> Batch {
        let mut rest = batches.into_iter();
        let Some(mut all) = rest.next() else { return Batch::default() };
        for batch in rest {
            for (column, further) in all.columns.iter_mut().zip(&batch.columns) {
                Arc::make_mut(column).extend(further);
            }
            all.rows += batch.rows;
        }
        all
    }

    /// These columns in this order.
    pub fn project(&self, columns: &[usize]) -> Batch {
        Batch {
            columns: columns.iter().map(|&c| self.columns[c].clone()).collect(),
            rows: self.rows,
        }
    }

    /// Bytes held, roughly.
    pub fn memory(&self) -> usize {
        self.columns.iter().map(|c| c.memory()).sum::<usize>() + 64
    }
}

/// How many rows some batches have together.
pub fn row_count<'b>(batches: impl IntoIterator<Item = &'b Batch>) -> usize {
    batches.into_iter().map(|batch| batch.rows).sum()
}

/// A column of NULLs.
pub fn null_column(rows: usize) -> Arc<Vector> {
    Arc::new(Vector::Const(Datum::Null, rows))
}

/// The slots that an expression reads.
pub fn slots_of(expr: &Expr) -> BTreeSet<usize> {
    let mut slots = BTreeSet::new();
    add_slots(expr, &mut slots);
    slots
}

/// Adds the slots that an expression reads.
pub fn add_slots(expr: &Expr, slots: &mut BTreeSet<usize>) {
    expr.visit(&mut |part| {
        if let ExprKind::Slot(at) = part.kind {
            slots.insert(at);
        }
    });
}

/// Builds batches row by row.
pub struct BatchBuilder {
    columns: Vec<Vector>,
    types: Vec<SqlType>,
    rows: usize,
}

impl BatchBuilder {
    /// For rows of these types.
    pub fn new(types: &[SqlType]) -> BatchBuilder {
        BatchBuilder { columns: fresh(types), types: types.to_vec(), rows: 0 }
    }

    /// Rows gathered.
    pub fn rows(&self) -> usize {
        self.rows
    }

    /// Appends a row.
    pub fn push(&mut self, row: impl IntoIterator<Item = Datum>) {
        for (column, value) in self.columns.iter_mut().zip(row) {
            column.push(value);
        }
        self.rows += 1;
    }

    /// Takes what was gathered.
    pub fn finish(&mut self) -> Batch {
        let columns = std::mem::replace(&mut self.columns, fresh(&self.types));
        Batch::of_vectors(columns, std::mem::take(&mut self.rows))
    }
}

fn fresh(types: &[SqlType]) -> Vec<Vector> {
    types.iter().map(|t| Vector::for_type(t.oid, 0)).collect()
}
