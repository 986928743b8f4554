//! The right side of a hash join: its rows, their table, and which of them have found a partner.

use super::join_kinds::returns_right;
use super::join_pairs::Pairs;
use super::join_table::{JoinTable, Keys, is_by_integer};
use crate::exec::batch::{BATCH_ROWS, Batch, slots_of};
use crate::exec::eval::Env;
use crate::plan::expr::Expr;
use crate::plan::physical::HashJoin;
use functions::vector::Vector;
use std::sync::Arc;
use types::{Datum, SqlResult};

/// The right side.
pub(in crate::exec) struct Built {
    rows: Batch,
    pub(super) table: Arc<JoinTable>,
    /// For FULL and RIGHT joins: which rows have found a partner.
    matched: Vec<bool>,
    /// Right rows that were looked at for being without a partner.
    drained: usize,
}

impl Built {
    /// Puts right rows into a table.
    pub(super) fn new(plan: &HashJoin, batches: Vec<Batch>, env: &Env<'_>) -> SqlResult<Built> {
        let rows = Batch::joined(batches, &plan.right.types);
        env.check_interrupted()?;

        let keys = Keys::of(&plan.right_keys, is_by_integer(plan), &rows, env)?;
        let matched = vec![false; if returns_right(plan.kind) { rows.rows } else { 0 }];
        Ok(Built { rows, table: Arc::new(JoinTable::new(keys, env)?), matched, drained: 0 })
    }

    /// The same rows before any of them has found a partner.
    pub(super) fn anew(&self) -> Built {
        let (rows, table) = (self.rows.clone(), self.table.clone());
        Built { rows, table, matched: vec![false; self.matched.len()], drained: 0 }
    }

    /// The right rows.
    pub(super) fn rows(&self) -> &Batch {
        &self.rows
    }

    /// Bytes that the table takes beside the rows.
    pub(super) fn table_bytes(rows: usize) -> usize {
        rows * JoinTable::ROW_BYTES
    }

    /// Bytes that right rows take together with their part of the table.
    pub(super) fn bytes_for(batch: &Batch) -> usize {
        batch.memory() + Built::table_bytes(batch.rows)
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
