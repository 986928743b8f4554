//! Rows with their sort keys: all of them, or the first ones only.

use super::key::{self, KeyArena};
use functions::FunctionEnv;
use functions::vector::Vector;
use plan::batch::Batch;
use plan::eval::blocks::BLOCK_ITEMS;
use plan::physical::SortSlot;
use std::sync::Arc;
use types::collation::Rules;
use types::{Datum, SqlResult, SqlType};

/// Rows gathered beyond the wanted ones before they are cut back.
const SLACK_ROWS: usize = 1024;
/// The same under a locale. Its keys cost so much that a shard's time slice would end before the first cut.
const LOCALE_SLACK_ROWS: usize = 32;
/// Bytes that a row's entry takes beside its key.
const ENTRY_BYTES: usize = 32;

/// Rows under way to their order.
pub struct SortBuffer {
    /// Types of the columns.
    types: Vec<SqlType>,
    keys: Vec<SortSlot>,
    /// How many of the first rows are kept; `None` is all.
    wanted: Option<usize>,
    batches: Vec<Batch>,
    /// For each batch, the keys of the rows that are kept.
    row_keys: Vec<KeyArena>,
    /// How many rows are kept.
    rows: usize,
    /// Once there are enough rows: the key of the last of them. Nothing from here on is kept.
    bound: Option<Box<[u8]>>,
    /// Its first value, if a locale orders it: to compare with it costs far less than a key.
    bound_text: Option<(Rules, Datum)>,
    /// Bytes of the batches and of the keys.
    bytes: usize,
}

/// Sort key, batch and row. Where only some rows are wanted, the latter break ties.
type Entry<'a> = (&'a [u8], u32, u32);

/// Rows in order.
#[derive(Default)]
pub struct SortedRows {
    batches: Vec<Batch>,
    /// Batch and row, in order.
    order: Vec<(u32, u32)>,
}

impl SortBuffer {
    pub fn new(types: Vec<SqlType>, keys: Vec<SortSlot>, wanted: Option<usize>) -> SortBuffer {
        let (batches, row_keys) = (Vec::new(), Vec::new());
        SortBuffer {
            types,
            keys,
            wanted,
            batches,
            row_keys,
            rows: 0,
            bound: None,
            bound_text: None,
            bytes: 0,
        }
    }

    /// Takes rows.
    pub fn push(&mut self, batch: Batch) -> SqlResult<()> {
        // With LIMIT 0 there is no last row to compare others with.
        if self.wanted == Some(0) {
            return Ok(());
        }

        let has_locale = self.keys.first().is_some_and(|key| Rules::of(key.ty.oid).is_some());
        if !has_locale || self.wanted.is_none_or(|wanted| wanted > SLACK_ROWS) {
            return self.push_with_slack(batch, SLACK_ROWS);
        }
        let step = 2 * LOCALE_SLACK_ROWS;
        (0..batch.rows).step_by(step).try_for_each(|from| {
            self.push_with_slack(batch.slice(from, step.min(batch.rows - from)), LOCALE_SLACK_ROWS)
        })
    }

    fn push_with_slack(&mut self, batch: Batch, slack: usize) -> SqlResult<()> {
        let mut kept = KeyArena::default();
        for row in 0..batch.rows {
            kept.push_with(row as u32, |keys| self.put_key(&batch, row, keys))?;
        }

        match kept.len() {
            0 => return Ok(()),
            // Few of its rows are kept: let go of the others.
            few if few < batch.rows / 2 => self.add(batch.gather(&kept.renumber()), kept),
            _ => self.add(batch, kept),
        }

        // A cut looks at all rows, so it waits until many more than the wanted ones are there.
        if let Some(wanted) = self.wanted
            && self.rows > wanted.saturating_add(wanted.max(slack))
        {
            self.cut(wanted);
        }
        Ok(())
    }

    fn add(&mut self, batch: Batch, mut keys: KeyArena) {
        keys.shrink();
        self.rows += keys.len();
        self.bytes += batch.memory() + keys.bytes();
        self.batches.push(batch);
        self.row_keys.push(keys);
    }

    /// The rows in the order of the input.
    fn entries(&self) -> impl Iterator<Item = Entry<'_>> {
        let batches = self.row_keys.iter().zip(0..);
        batches.flat_map(|(keys, batch)| keys.iter().map(move |(key, row)| (key, batch, row)))
    }

    /// Appends the sort key of a row; false when the row lies behind all that are kept.
    fn put_key(&self, batch: &Batch, row: usize, keys: &mut Vec<u8>) -> SqlResult<bool> {
        if let Some((rules, Datum::Text(bound))) = &self.bound_text
            && let Datum::Text(text) = batch.get(self.keys[0].slot, row)
            && let Some(order) = rules.quick_order(&text, bound)
            && order.is_lt() == self.keys[0].desc
        {
            return Ok(false);
        }

        let (bound, start) = (self.bound.as_deref(), keys.len());
        for slot in &self.keys {
            key::put_slot(batch, row, slot, keys)?;

            // Mostly the first column tells.
            if bound.is_some_and(|bound| begins_behind(&keys[start..], bound)) {
                return Ok(false);
            }
        }

        // Of rows with equal keys the earlier one is kept.
        Ok(bound.is_none_or(|bound| &keys[start..] < bound))
    }

    /// Bytes held, roughly.
    pub fn memory(&self) -> usize {
        self.bytes + self.rows * ENTRY_BYTES
    }

    /// Hands over what there is. Further rows are kept by the same rules.
    pub(crate) fn take(&mut self) -> SortBuffer {
        let mut next = SortBuffer::new(self.types.clone(), self.keys.clone(), self.wanted);
        next.bound.clone_from(&self.bound);
        std::mem::replace(self, next)
    }

    /// Whether all rows are sorted. PostgreSQL, too, does so when there are no more than twice as many as
    /// are wanted.
    pub(crate) fn is_whole(&self) -> bool {
        let is_enough = |wanted: usize| self.rows <= wanted.saturating_mul(2);
        self.bound.is_none() && self.wanted.is_none_or(is_enough)
    }

    /// The rows in order, unless the session's statement ends before.
    pub fn finish(self, session: &dyn FunctionEnv) -> SqlResult<SortedRows> {
        let mut rows = Vec::with_capacity(self.rows);
        let mut entries = self.entries();
        while rows.len() < self.rows {
            session.interrupted().map_or(Ok(()), Err)?;
            rows.extend(entries.by_ref().take(BLOCK_ITEMS));
        }
        drop(entries);

        // If all rows are sorted, equal ones come in the order that PostgreSQL gives them.
        // Otherwise the order of the input decides.
        let key_bytes = self.row_keys.iter().map(KeyArena::bytes).sum();
        let mut rows = match self.is_whole() {
            true => super::sort_by_key(rows, &|a, b| a.0.cmp(b.0), key_bytes, session)?,
            false => super::sort(rows, key_bytes, session)?,
        };
        rows.truncate(self.wanted.unwrap_or(usize::MAX));
        let order = rows.iter().map(|(_, batch, row)| (*batch, *row)).collect();
        Ok(SortedRows { batches: self.batches, order })
    }

    /// Gives back all but the first rows, of which there is at least one. They stay in the order of the
    /// input: to sort them would take long, and has no pause.
    fn cut(&mut self, wanted: usize) {
        let mut rows: Vec<Entry<'_>> = self.entries().collect();
        let last = *rows.select_nth_unstable(wanted - 1).1;
        let first: Vec<Entry<'_>> = self.entries().filter(|entry| *entry <= last).collect();

        // The kept rows move to a batch of their own, and the others give back their memory.
        let places = first.iter().map(|(_, batch, row)| (*batch, *row));
        let batch = Batch::new(gather(&self.batches, places, &self.types), first.len());
        let mut keys = KeyArena::default();
        first.iter().zip(0..).for_each(|((key, ..), row)| keys.push(key, row));

        let value =
            |key: &SortSlot| self.batches[last.1 as usize].columns[key.slot].get(last.2 as usize);
        let text = self.keys.first().and_then(|key| Some((Rules::of(key.ty.oid)?, value(key))));
        (self.bound, self.bound_text) = (Some(last.0.into()), text);
        (self.batches, self.row_keys, self.rows, self.bytes) = (Vec::new(), Vec::new(), 0, 0);
        self.add(batch, keys);
    }
}

impl SortedRows {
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
pub(crate) fn gather(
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
        let mut kept = SortBuffer::new(types.clone(), vec![key], Some(WANTED));
        let mut all = Vec::new();
        let mut most = 0;
        for number in 0..200 {
            let batch = batch(number);
            all.extend((0..batch.rows).map(|row| batch.get(0, row)));
            kept.push(batch).expect("keys");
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
