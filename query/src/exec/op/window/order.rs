//! By what the rows of a stage are sorted, and where their partitions begin.

use super::partition::Begins;
use crate::exec::batch::Batch;
use crate::exec::eval::{Env, eval_batch};
use crate::exec::sort_key;
use crate::plan::expr::{Expr, ExprKind};
use crate::plan::physical::{SortSlot, WindowNode};
use crate::plan::same::same_expr;
use types::{SqlResult, SqlType};

/// Both windows have the same partitions in the same order.
pub(super) fn is_same_order(a: &WindowNode, b: &WindowNode) -> bool {
    a.partition.len() == b.partition.len()
        && a.order.len() == b.order.len()
        && a.partition.iter().zip(&b.partition).all(|(a, b)| same_expr(a, b))
        && a.order.iter().zip(&b.order).all(|(a, b)| is_same_key(a, b))
}

/// Both keys sort by the same expression, in the same direction, with NULLs at the same end.
fn is_same_key(a: &(Expr, bool, bool), b: &(Expr, bool, bool)) -> bool {
    same_expr(&a.0, &b.0) && (a.1, a.2) == (b.1, b.2)
}

/// By what the rows of a stage are sorted.
pub(super) struct Order {
    /// How many columns the rows have without those for keys.
    pub(super) width: usize,
    /// Types of all columns.
    pub(super) types: Vec<SqlType>,
    /// First those of the partition, then those of ORDER BY.
    pub(super) keys: Vec<SortSlot>,
    partition_keys: usize,
}

impl Order {
    pub(super) fn new(call: &WindowNode, columns: &[SqlType]) -> Order {
        let mut types = columns.to_vec();
        let mut keys = Vec::with_capacity(call.partition.len() + call.order.len());
        for (expr, desc, nulls_first) in sort_keys(call) {
            // What is no column yet becomes one.
            let slot = match expr.kind {
                ExprKind::Slot(slot) => slot,
                _ => {
                    types.push(expr.ty);
                    types.len() - 1
                }
            };
            keys.push(SortSlot { slot, desc, nulls_first, ty: expr.ty });
        }
        Order { width: columns.len(), types, keys, partition_keys: call.partition.len() }
    }

    pub(super) fn with_keys(
        &self,
        call: &WindowNode,
        mut batch: Batch,
        env: &Env<'_>,
    ) -> SqlResult<Batch> {
        for (expr, ..) in sort_keys(call) {
            // `ORDER BY a + b` needs a column for its values while the rows are sorted.
            if !matches!(expr.kind, ExprKind::Slot(_)) {
                let column = eval_batch(expr, &batch, env)?;
                batch.columns.push(column);
            }
        }
        Ok(batch)
    }

    /// Appends the keys of a row; answers where those of the partition end.
    fn put_keys(&self, batch: &Batch, row: usize, out: &mut Vec<u8>) -> SqlResult<usize> {
        let (partition, order) = self.keys.split_at(self.partition_keys);
        sort_key::put_row(batch, row, partition, out)?;
        let partition_end = out.len();
        sort_key::put_row(batch, row, order, out)?;
        Ok(partition_end)
    }
}

/// The expressions by which rows are sorted for a call, each with its direction and where NULLs come.
fn sort_keys(call: &WindowNode) -> impl Iterator<Item = (&Expr, bool, bool)> {
    let partition = call.partition.iter().map(|expr| (expr, false, false));
    partition.chain(call.order.iter().map(|(expr, desc, nulls_first)| (expr, *desc, *nulls_first)))
}

/// Compares each row with the one before it, whose key is in `last_key`.
pub(super) fn note_begins(
    order: &Order,
    last_key: &mut Option<(Vec<u8>, usize)>,
    batch: &Batch,
    out: &mut Vec<Begins>,
) -> SqlResult<()> {
    let mut key = Vec::new();
    for row in 0..batch.rows {
        key.clear();
        let end = order.put_keys(batch, row, &mut key)?;

        // The key begins with the partition. Where that is equal, the rest tells whether the rows
        // are peers.
        let (begins, mut last) = match last_key.take() {
            None => (Begins::Partition, Vec::new()),
            Some((last, last_end)) if last[..last_end] != key[..end] => (Begins::Partition, last),
            Some((last, _)) if last != key => (Begins::Peers, last),
            Some((last, _)) => (Begins::Nothing, last),
        };

        out.push(begins);

        // The buffer of the old key serves the next row.
        std::mem::swap(&mut last, &mut key);
        *last_key = Some((last, end));
    }
    Ok(())
}
