//! The right side of a hash join: its rows, their table, and which of them have found a partner.

use crate::op::join::{Pairs, returns_right};
use functions::vector::Vector;
use plan::batch::{BATCH_ROWS, Batch, slots_of};
use plan::eval::values::{integer, is_integer};
use plan::eval::{Env, eval_columns, hash_key};
use plan::expr::Expr;
use plan::physical::HashJoin;
use std::sync::Arc;
use types::{Datum, SqlResult};

/// The right side.
pub(crate) struct BuildSide {
    rows: Batch,
    pub(super) table: Arc<JoinTable>,
    /// For FULL and RIGHT joins: which rows have found a partner.
    matched: Vec<bool>,
    /// Right rows that were looked at for being without a partner.
    drained: usize,
}

impl BuildSide {
    /// Puts right rows into a table.
    pub(crate) fn new(plan: &HashJoin, batches: Vec<Batch>, env: &Env<'_>) -> SqlResult<BuildSide> {
        let rows = Batch::joined(batches, &plan.right.types);
        env.check_interrupted()?;

        let keys = Keys::of(&plan.right_keys, is_by_integer(plan), &rows, env)?;
        let matched = vec![false; if returns_right(plan.kind) { rows.rows } else { 0 }];
        Ok(BuildSide { rows, table: Arc::new(JoinTable::new(keys, env)?), matched, drained: 0 })
    }

    /// The same rows before any of them has found a partner.
    pub(in crate::op) fn anew(&self) -> BuildSide {
        let (rows, table) = (self.rows.clone(), self.table.clone());
        BuildSide { rows, table, matched: vec![false; self.matched.len()], drained: 0 }
    }

    /// The right rows.
    pub(in crate::op) fn rows(&self) -> &Batch {
        &self.rows
    }

    /// Bytes that the table takes beside the rows.
    pub(super) fn table_bytes(rows: usize) -> usize {
        rows * JoinTable::ROW_BYTES
    }

    /// Bytes that right rows take together with their part of the table.
    pub(in crate::op) fn bytes_for(batch: &Batch) -> usize {
        batch.memory() + BuildSide::table_bytes(batch.rows)
    }

    /// Notes that these rows have a partner, if the join wants to know.
    pub(super) fn mark_matched(&mut self, rows: &[u32]) {
        for row in rows {
            if let Some(matched) = self.matched.get_mut(*row as usize) {
                *matched = true;
            }
        }
    }

    /// The next right rows that have found no partner, if the join returns them.
    pub(super) fn next_alone(&mut self, plan: &HashJoin) -> Option<Batch> {
        let mut alone = Vec::new();
        while self.drained < self.matched.len() && alone.len() < BATCH_ROWS {
            if !self.matched[self.drained] {
                alone.push(self.drained as u32);
            }
            self.drained += 1;
        }
        (!alone.is_empty()).then(|| self.without_left(plan, &alone))
    }

    /// Pairs as rows of left and right columns: those that a condition reads.
    pub(super) fn both(&self, left: &Batch, pairs: &Pairs, condition: &Expr) -> Batch {
        pairs.side_by_side(left, &self.rows, &slots_of(condition))
    }

    /// The rows that pairs come out as.
    pub(super) fn output(&self, plan: &HashJoin, left: &Batch, pairs: &Pairs) -> Batch {
        let width = left.columns.len();
        let column = |slot: &usize| {
            Arc::new(match *slot < width {
                true => left.columns[*slot].gather(&pairs.left),
                false => self.rows.columns[slot - width].gather_padded(&pairs.right),
            })
        };
        Batch::new(plan.emit.iter().map(column).collect(), pairs.left.len())
    }

    /// Right rows that have found no partner.
    fn without_left(&self, plan: &HashJoin, rows: &[u32]) -> Batch {
        let width = plan.left.types.len();
        let column = |slot: &usize| {
            Arc::new(match *slot < width {
                // The columns of the left side are NULL.
                true => Vector::Const(Datum::Null, rows.len()),
                false => self.rows.columns[slot - width].gather(rows),
            })
        };
        Batch::new(plan.emit.iter().map(column).collect(), rows.len())
    }
}

// The hash table of a join: rows by their keys, without an allocation a row.

/// Stands for no row.
const NONE: u32 = u32::MAX;

/// Spreads the bits of a number over the upper ones.
const SPREAD: u64 = 0x9e37_79b9_7f4a_7c15;

/// Rows or places between two checks whether the statement should end.
const STRETCH: usize = 16 * 1024;

/// The keys of the rows of a batch.
pub(super) enum Keys {
    /// One integer each; `None` equals nothing.
    Integers(Vec<Option<i64>>),
    /// Anything else, as bytes.
    Bytes {
        /// All keys, one behind the other. An empty one equals nothing.
        bytes: Vec<u8>,
        /// Where each key ends.
        ends: Vec<usize>,
    },
}

/// True when both sides of a join are compared by one integer.
pub(super) fn is_by_integer(join: &HashJoin) -> bool {
    let mut keys = join.left_keys.iter().chain(&join.right_keys);
    join.left_keys.len() == 1 && keys.all(|key| is_integer(key.ty.oid))
}

impl Keys {
    /// The keys that some expressions make. A key with a NULL equals nothing.
    pub(super) fn of(
        exprs: &[Expr],
        by_integer: bool,
        batch: &Batch,
        env: &Env<'_>,
    ) -> SqlResult<Keys> {
        let columns = eval_columns(exprs, batch, env)?;

        // A single integer is its own key, which saves the encoding.
        if let ([column], true) = (columns.as_slice(), by_integer) {
            return Ok(Keys::Integers(integers(column, batch.rows)));
        }

        let mut bytes = Vec::with_capacity(batch.rows * exprs.len() * 9);
        let mut ends = Vec::with_capacity(batch.rows);
        for row in 0..batch.rows {
            env.go_on(row)?;

            // A key with a NULL stays empty and equals nothing.
            if !columns.iter().any(|column| column.is_null(row)) {
                for (column, expr) in columns.iter().zip(exprs) {
                    hash_key::put_cell(column, row, expr.ty, &mut bytes)?;
                }
            }
            ends.push(bytes.len());
        }
        Ok(Keys::Bytes { bytes, ends })
    }

    fn len(&self) -> usize {
        match self {
            Keys::Integers(keys) => keys.len(),
            Keys::Bytes { ends, .. } => ends.len(),
        }
    }

    /// A number that equal keys share: of an integer the integer itself. `None` when the row's key
    /// equals nothing.
    #[inline]
    pub(super) fn word(&self, row: usize) -> Option<u64> {
        match self {
            Keys::Integers(keys) => keys[row].map(|key| key as u64),
            Keys::Bytes { .. } => {
                let key = self.bytes(row);

                // An empty key had a NULL in it, and equals nothing.
                (!key.is_empty()).then(|| hash_key::hash(key))
            }
        }
    }

    /// The bytes of a key; none for an integer, whose word says it all.
    #[inline]
    fn bytes(&self, row: usize) -> &[u8] {
        match self {
            Keys::Integers(_) => &[],
            Keys::Bytes { bytes, ends } => hash_key::nth(bytes, ends, row),
        }
    }
}

fn integers(column: &Vector, rows: usize) -> Vec<Option<i64>> {
    match column {
        Vector::Int4(v) => (0..rows).map(|row| v.get(row).map(i64::from)).collect(),
        Vector::Int8(v) => (0..rows).map(|row| v.get(row)).collect(),
        other => (0..rows).map(|row| integer(&other.get(row))).collect(),
    }
}

/// Rows by key. Rows with the same key are chained in their order.
pub(super) struct JoinTable {
    keys: Keys,
    /// The chains by their words; as many places as a power of two.
    places: Vec<Chain>,
    /// The row behind each row in its chain.
    next: Vec<u32>,
}

/// Rows with the same key.
#[derive(Clone, Copy)]
struct Chain {
    word: u64,
    first: u32,
    last: u32,
}

impl JoinTable {
    /// Bytes of the table for each row, keys not included.
    const ROW_BYTES: usize = 3 * size_of::<Chain>() + size_of::<u32>();

    /// Puts rows in by their keys.
    pub(super) fn new(keys: Keys, env: &Env<'_>) -> SqlResult<JoinTable> {
        let rows = keys.len();
        let places = free_places((rows * 2).next_power_of_two(), env)?;
        let mut table = JoinTable { keys, places, next: vec![NONE; rows] };

        for row in 0..rows {
            if row.is_multiple_of(STRETCH) {
                env.check_interrupted()?;
            }

            // A key with a NULL finds no partner, so it needs no place.
            let Some(word) = table.keys.word(row) else { continue };
            let place = table.place(word, table.keys.bytes(row));
            let chain = &mut table.places[place];

            // Rows with the same key stay in their order.
            if chain.first == NONE {
                *chain = Chain { word, first: row as u32, last: row as u32 };
            } else {
                table.next[chain.last as usize] = row as u32;
                chain.last = row as u32;
            }
        }
        Ok(table)
    }

    /// The first row whose key equals that of a row on the other side.
    #[inline]
    pub(super) fn first(&self, keys: &Keys, row: usize) -> Option<u32> {
        let place = self.place(keys.word(row)?, keys.bytes(row));
        Some(self.places[place].first).filter(|first| *first != NONE)
    }

    /// The next row with the same key.
    #[inline]
    pub(super) fn after(&self, row: u32) -> Option<u32> {
        Some(self.next[row as usize]).filter(|next| *next != NONE)
    }

    /// All rows whose keys equal that of a row on the other side.
    pub(super) fn matches(&self, keys: &Keys, row: usize) -> impl Iterator<Item = u32> {
        std::iter::successors(self.first(keys, row), |row| self.after(*row))
    }

    /// Where the chain of a key is, or belongs.
    #[inline]
    fn place(&self, word: u64, key: &[u8]) -> usize {
        let mask = self.places.len() - 1;
        let mut place = (word.wrapping_mul(SPREAD) >> 32) as usize & mask;
        // At least half of the places are free, so this ends.
        loop {
            let chain = &self.places[place];
            let is_here = || chain.word == word && self.keys.bytes(chain.first as usize) == key;
            if chain.first == NONE || is_here() {
                return place;
            }
            place = (place + 1) & mask;
        }
    }
}

/// The places of a new table. To fill a hundred megabytes takes a while, so it is done in stretches.
fn free_places(count: usize, env: &Env<'_>) -> SqlResult<Vec<Chain>> {
    let mut places = Vec::with_capacity(count);
    while places.len() < count {
        env.check_interrupted()?;
        let free = Chain { word: 0, first: NONE, last: NONE };
        places.resize(count.min(places.len() + STRETCH), free);
    }
    Ok(places)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn texts(keys: &[&str]) -> Keys {
        let (mut bytes, mut ends) = (Vec::new(), Vec::new());
        for key in keys {
            bytes.extend_from_slice(key.as_bytes());
            ends.push(bytes.len());
        }
        Keys::Bytes { bytes, ends }
    }

    fn table_of(keys: Keys) -> JoinTable {
        JoinTable::new(keys, &Env::bare(&types::Settings::default())).expect("not interrupted")
    }

    fn found(table: &JoinTable, probe: &Keys) -> Vec<Vec<u32>> {
        (0..probe.len()).map(|row| table.matches(probe, row).collect()).collect()
    }

    #[test]
    fn equal_keys_meet_in_the_order_of_rows() {
        let table = table_of(texts(&["a", "b", "", "a", "ab", "a"]));
        let probe = texts(&["a", "", "ab", "c", "b"]);
        assert_eq!(found(&table, &probe), [vec![0, 3, 5], vec![], vec![4], vec![], vec![1]]);
        assert_eq!(found(&table_of(texts(&[])), &texts(&["a"])), [Vec::<u32>::new()]);

        let table = table_of(Keys::Integers(vec![Some(0), None, Some(-1), Some(0)]));
        let probe = Keys::Integers(vec![Some(0), None, Some(-1), Some(7)]);
        assert_eq!(found(&table, &probe), [vec![0, 3], vec![], vec![2], vec![]]);
    }
}
