//! Rows with their sort keys: all of them, or the first ones only.

use super::batch::Batch;
use super::{hash_key, sorting};
use crate::plan::physical::SortSlot;
use functions::FunctionEnv;
use functions::vector::Vector;
use std::sync::Arc;
use types::{SqlResult, SqlType};

/// Rows gathered beyond the wanted ones before they are cut back.
const SLACK_ROWS: usize = 1024;
/// Bytes that a row's entry takes beside its key.
const ENTRY_BYTES: usize = 32;

/// Rows under way to their order.
pub struct Kept {
    /// Types of the columns.
    types: Vec<SqlType>,
    keys: Vec<SortSlot>,
    /// How many of the first rows are kept; `None` is all.
    wanted: Option<usize>,
    batches: Vec<Batch>,
    /// Sort key, batch and row. Where only some rows are wanted, the latter break ties.
    rows: Vec<(Box<[u8]>, u32, u32)>,
    /// Once there are enough rows: the key of the last of them. Nothing from here on is kept.
    bound: Option<Box<[u8]>>,
    key_bytes: usize,
    batch_bytes: usize,
}

/// Rows in order.
#[derive(Default)]
pub struct Sorted {
    batches: Vec<Batch>,
    /// Batch and row, in order.
    order: Vec<(u32, u32)>,
}

impl Kept {
    pub fn new(types: Vec<SqlType>, keys: Vec<SortSlot>, wanted: Option<usize>) -> Kept {
        let (batches, rows) = (Vec::new(), Vec::new());
        Kept { types, keys, wanted, batches, rows, bound: None, key_bytes: 0, batch_bytes: 0 }
    }

    /// Takes rows.
    pub fn push(&mut self, batch: Batch) {
        // With LIMIT 0 there is no last row to compare others with.
        if self.wanted == Some(0) {
            return;
        }

        let number = self.batches.len() as u32;
        let before = self.rows.len();
        let mut batch = batch;
        let mut key = Vec::new();
        for row in 0..batch.rows {
            if !self.put_key(&batch, row, &mut key) {
                continue;
            }
            self.key_bytes += key.len();
            self.rows.push((key.as_slice().into(), number, row as u32));
        }

        if self.rows.len() == before {
            return;
        }

        let kept = &mut self.rows[before..];
        if kept.len() < batch.rows / 2 {
            // Few of its rows are kept: let go of the others.
            let rows: Vec<u32> = kept.iter().map(|entry| entry.2).collect();
            batch = batch.gather(&rows);
            kept.iter_mut().zip(0..).for_each(|(entry, place)| entry.2 = place);
        }
        self.batch_bytes += batch.memory();
        self.batches.push(batch);

        // A cut looks at all rows, so it waits until many more than the wanted ones are there.
        if let Some(wanted) = self.wanted
            && self.rows.len() > wanted.saturating_add(wanted.max(SLACK_ROWS))
        {
            self.cut(wanted);
        }
    }

    /// Makes the sort key of a row; false when the row lies behind all that are kept.
    fn put_key(&self, batch: &Batch, row: usize, key: &mut Vec<u8>) -> bool {
        let bound = self.bound.as_deref();
        key.clear();
        for slot in &self.keys {
            hash_key::put_sorted_slot(batch, row, slot, key);

            // Mostly the first column tells.
            if bound.is_some_and(|bound| begins_behind(key, bound)) {
                return false;
            }
        }

        // Of rows with equal keys the earlier one is kept.
        bound.is_none_or(|bound| &key[..] < bound)
    }

    /// Bytes held, roughly.
    pub fn memory(&self) -> usize {
        self.batch_bytes + self.key_bytes + self.rows.len() * ENTRY_BYTES
    }

    /// Hands over what there is. Further rows are kept by the same rules.
    pub(super) fn take(&mut self) -> Kept {
        let mut next = Kept::new(self.types.clone(), self.keys.clone(), self.wanted);
        next.bound.clone_from(&self.bound);
        std::mem::replace(self, next)
    }

    /// Whether all rows are sorted. PostgreSQL, too, does so when there are no more than twice as many as
    /// are wanted.
    pub(super) fn is_whole(&self) -> bool {
        let is_enough = |wanted: usize| self.rows.len() <= wanted.saturating_mul(2);
        self.bound.is_none() && self.wanted.is_none_or(is_enough)
    }

    /// The rows in order, unless the session's statement ends before.
    pub fn finish(self, session: &dyn FunctionEnv) -> SqlResult<Sorted> {
        // The keys stay where they are. To free millions of them in any other order takes much
        // longer, and a cancelled statement would wait for that.
        let rows: Vec<_> =
            self.rows.iter().map(|(key, batch, row)| (&**key, *batch, *row)).collect();

        // If all rows are sorted, equal ones come in the order that PostgreSQL gives them.
        // Otherwise the order of the input decides.
        let mut rows = match self.is_whole() {
            true => sorting::sort_by_key(rows, &|a, b| a.0.cmp(b.0), session)?,
            false => sorting::sort(rows, session)?,
        };
        rows.truncate(self.wanted.unwrap_or(usize::MAX));
        let order = rows.iter().map(|(_, batch, row)| (*batch, *row)).collect();
        Ok(Sorted { batches: self.batches, order })
    }

    /// Gives back all but the first rows, of which there is at least one. They stay in the order of the
    /// input: to sort them would take long, and has no pause.
    fn cut(&mut self, wanted: usize) {
        let mut rows: Vec<_> = self.rows.iter().collect();
        let last = (*rows.select_nth_unstable(wanted - 1).1).clone();
        self.rows.retain(|row| *row <= last);

        // The kept rows move to a batch of their own, and the others give back their memory.
        let columns = gather(&self.batches, self.rows.iter().map(|r| (r.1, r.2)), &self.types);
        let batch = Batch::new(columns, self.rows.len());
        self.batch_bytes = batch.memory();
        self.batches = vec![batch];
        for (place, entry) in self.rows.iter_mut().enumerate() {
            (entry.1, entry.2) = (0, place as u32);
        }
        self.key_bytes = self.rows.iter().map(|row| row.0.len()).sum();
        self.bound = Some(last.0);
    }
}

impl Sorted {
    /// How many rows there are.
    pub fn len(&self) -> usize {
        self.order.len()
    }

    /// A stretch of the rows, `types` being those of the columns that are wanted: the first ones.
    pub fn slice(&self, from: usize, to: usize, types: &[SqlType]) -> Batch {
        let rows = self.order[from..to].iter().copied();
        Batch::new(gather(&self.batches, rows, types), to - from)
    }
}

/// Whether the beginning of a key shows already that the key lies behind a bound.
#[inline]
fn begins_behind(key: &[u8], bound: &[u8]) -> bool {
    let common = key.len().min(bound.len());
    key[..common] > bound[..common]
}

/// Columns of rows that lie in several batches.
pub(super) fn gather(
    batches: &[Batch],
    rows: impl Iterator<Item = (u32, u32)> + Clone,
    types: &[SqlType],
) -> Vec<Arc<Vector>> {
    let column = |(at, ty): (usize, &SqlType)| {
        let mut column = Vector::for_type(ty.oid, 0);
        for (batch, row) in rows.clone() {
            column.push_from(&batches[batch as usize].columns[at], row as usize);
        }
        Arc::new(column)
    };
    types.iter().enumerate().map(column).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use types::Datum;

    /// Rows of a scrambled number and a text of 500 bytes.
    fn batch(number: usize) -> Batch {
        let mut columns =
            vec![Vector::for_type(SqlType::INT4.oid, 0), Vector::for_type(SqlType::TEXT.oid, 0)];
        for row in 0..1024 {
            let scrambled = ((number * 1024 + row) * 7919) % 1_000_003;
            columns[0].push(Datum::Int4(scrambled as i32));
            columns[1].push(Datum::Text(format!("{scrambled:0500}").into()));
        }
        Batch::new(columns.into_iter().map(Arc::new).collect(), 1024)
    }

    /// Few rows of each batch are kept, and no more than those: what is held does not grow with what
    /// goes through.
    #[test]
    fn the_first_rows_are_kept_and_no_others() {
        const WANTED: usize = 1000;
        let types = vec![SqlType::INT4, SqlType::TEXT];
        let key = SortSlot { slot: 0, desc: false, nulls_first: false, ty: SqlType::INT4 };
        let mut kept = Kept::new(types.clone(), vec![key], Some(WANTED));
        let mut all = Vec::new();
        let mut most = 0;
        for number in 0..200 {
            let batch = batch(number);
            all.extend((0..batch.rows).map(|row| batch.get(0, row)));
            kept.push(batch);
            most = most.max(kept.memory());
        }
        let row_bytes = batch(0).memory() / 1024;
        assert!(most < 8 * WANTED * row_bytes, "{most} bytes at {row_bytes} bytes a row");
        let mut expected: Vec<i32> =
            all.iter().map(|v| if let Datum::Int4(v) = v { *v } else { -1 }).collect();
        expected.sort_unstable();
        let sorted = kept.finish(&functions::NoEnv).expect("an order");
        assert_eq!(sorted.len(), WANTED);
        let first = sorted.slice(0, WANTED, &types);
        for (row, value) in expected.iter().take(WANTED).enumerate() {
            assert_eq!(first.get(0, row), Datum::Int4(*value));
            assert_eq!(first.get(1, row), Datum::Text(format!("{value:0500}").into()));
        }
    }
}
