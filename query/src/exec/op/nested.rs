//! Nested loop: every left row with every right row; the right side is kept, or (lateral) runs anew
//! for every left row.

use super::join_kinds::{needs_partner, pads_left_rows, returns_left, returns_right};
use super::join_pairs::{Pairs, rows_with};
use super::nested_pairs::Pairing;
use super::{Operator, Step, build, keep, mismatch};
use crate::exec::batch::{BATCH_ROWS, Batch, null_column, row_count};
use crate::exec::errors::ExecResult;
use crate::exec::spill::Store;
use crate::exec::state::Cx;
use crate::plan::physical::{NestedLoop, Node, Op};
use crate::plan::rel::JoinKind;
use functions::vector::Vector;
use std::ops::Range;
use std::sync::Arc;
use types::Datum;

/// A running nested loop.
pub(super) struct NestedOp {
    left: Box<dyn Operator>,
    right: Option<Box<dyn Operator>>,
    kept: Option<Store>,
    matched: Vec<Vec<bool>>,
    /// The left batch in work and the next row of it.
    current: Option<(Batch, usize)>,
    left_done: bool,
    /// Right batches that were looked at for rows without a partner.
    drained: usize,
}

impl NestedOp {
    pub(super) fn new(left: Box<dyn Operator>, right: Option<Box<dyn Operator>>) -> NestedOp {
        let matched = Vec::new();
        NestedOp { left, right, kept: None, matched, current: None, left_done: false, drained: 0 }
    }
}

impl Step for NestedOp {
    async fn step(&mut self, node: &Node, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        let Op::NestedLoop(plan) = &node.op else { return mismatch() };

        // A side that depends on no left row is read once.
        if let (Some(right), None) = (&mut self.right, &self.kept) {
            let rows = keep(right, &plan.right, cx).await?;
            self.matched = (0..rows.len()).map(|at| vec![false; rows.rows(at)]).collect();
            self.left_done = rows.len() == 0 && needs_partner(plan.kind);
            self.kept = Some(rows);
        }

        let pairing = Pairing::new(plan, cx);
        while !self.left_done {
            let Some((batch, mut row)) = self.current.take() else {
                match self.left.next(&plan.left, cx).await? {
                    Some(batch) => self.current = Some((batch, 0)),
                    None => self.left_done = true,
                }
                continue;
            };

            let (mut out, mut rows) = (Vec::new(), 0);
            while row < batch.rows && rows < BATCH_ROWS {
                cx.state.give_way().await;
                let to = batch.rows.min(row + self.rows_at_once(plan));
                let joined = self.join(&pairing, &batch, row as u32..to as u32, cx).await?;
                rows += row_count(&joined);
                out.extend(joined);
                row = to;
            }

            // The output is full, so the next call goes on with this row.
            if row < batch.rows {
                self.current = Some((batch, row));
            }
            if rows > 0 {
                let one = if out.len() == 1 { out.pop() } else { None };
                return Ok(Some(one.unwrap_or_else(|| Batch::joined(out, &node.types))));
            }
        }

        // Right rows without a partner are known only when all left rows have been seen.
        if !returns_right(plan.kind) {
            return Ok(None);
        }
        self.next_alone(plan.left.types.len()).await
    }
}

impl NestedOp {
    /// How many left rows are joined together: their pairs should make about one batch.
    fn rows_at_once(&self, plan: &NestedLoop) -> usize {
        match &self.kept {
            // It is enough to find one partner, so there are few pairs.
            Some(_) if returns_left(plan.kind) => BATCH_ROWS,
            // The pairs of a left row stand together, whatever batches its partners are in.
            Some(right) if right.len() <= 1 => BATCH_ROWS.div_ceil(right.rows(0).max(1)),
            _ => 1,
        }
    }

    /// What comes of some left rows.
    async fn join(
        &mut self,
        pairing: &Pairing<'_>,
        left: &Batch,
        rows: Range<u32>,
        cx: &mut Cx<'_>,
    ) -> ExecResult<Vec<Batch>> {
        let plan = pairing.plan;

        // What a lateral side reads for one row is not needed for the next.
        let mark = cx.state.memory_mark();
        let fresh;
        let right = match &self.kept {
            Some(kept) => kept,
            None => {
                fresh = run_lateral(plan, left, rows.start as usize, cx).await?;
                &fresh
            }
        };
        let out = join_with(pairing, left, rows, (right, &mut self.matched[..]), cx).await?;
        cx.state.memory_reset(mark);
        Ok(out)
    }

    /// The next right rows that have found no partner.
    async fn next_alone(&mut self, left_columns: usize) -> ExecResult<Option<Batch>> {
        let Some(right) = &self.kept else { return Ok(None) };
        while let Some(batch) = right.get(self.drained).await? {
            let alone = rows_with(&self.matched[self.drained], false, 0);
            self.drained += 1;
            if alone.is_empty() {
                continue;
            }

            // The columns of the left side are NULL.
            let null = null_column(alone.len());
            let own = batch.gather(&alone).columns;
            let columns = std::iter::repeat_n(null, left_columns).chain(own).collect();
            return Ok(Some(Batch::new(columns, alone.len())));
        }
        Ok(None)
    }
}

/// What comes of some left rows with all right ones. `matched`: the right rows that have a partner.
async fn join_with(
    pairing: &Pairing<'_>,
    left: &Batch,
    rows: Range<u32>,
    (right, matched): (&Store, &mut [Vec<bool>]),
    cx: &mut Cx<'_>,
) -> ExecResult<Vec<Batch>> {
    let plan = pairing.plan;
    let mut out = Vec::new();
    let mut found = vec![false; rows.len()];

    // Without right rows, one round pads the left ones.
    let last = right.len().max(1) - 1;
    for number in 0..=last {
        // Only rows in files are read again. The others are borrowed.
        let read;
        let batch = match right.held(number) {
            Some(batch) => batch,
            None => {
                read = right.get(number).await?.unwrap_or_default();
                &read
            }
        };

        if returns_left(plan.kind) {
            pairing.find_partners(left, rows.start, batch, &mut found, cx).await?;
            continue;
        }
        let mut pairs = pairing.pairs(left, rows.clone(), batch, cx).await?;
        if let Some(matched) = matched.get_mut(number) {
            pairs.right.iter().for_each(|at| matched[*at as usize] = true);
        }

        // A left row without a partner comes with NULLs on the right side.
        if pads_left_rows(plan.kind) {
            pairs = with_lonely(pairs, &rows, &mut found, number == last);
        }
        if !pairs.left.is_empty() {
            out.push(joined(left, batch, &pairs, plan.right.types.len()));
        }
    }

    if returns_left(plan.kind) {
        out.push(chosen(plan.kind, left, rows, &found));
    }
    Ok(out)
}

/// Notes which left rows have a partner. Those that have none come with the last right rows.
fn with_lonely(pairs: Pairs, rows: &Range<u32>, found: &mut [bool], is_last: bool) -> Pairs {
    pairs.left.iter().for_each(|row| found[(row - rows.start) as usize] = true);
    if !is_last {
        return pairs;
    }
    pairs.padded(rows.clone(), |row| !found[(row - rows.start) as usize])
}

/// Of a semi-join the rows that have a partner, of an anti-join the others.
fn chosen(kind: JoinKind, left: &Batch, rows: Range<u32>, found: &[bool]) -> Batch {
    left.gather(&rows_with(found, kind == JoinKind::Semi, rows.start))
}

/// The rows that pairs come out as.
fn joined(left: &Batch, right: &Batch, pairs: &Pairs, right_columns: usize) -> Batch {
    let mut columns: Vec<Arc<Vector>> = Vec::with_capacity(left.columns.len() + right_columns);
    columns.extend(left.columns.iter().map(|column| Arc::new(column.gather(&pairs.left))));

    // Without right rows there are no columns either.
    let null = || Vector::Const(Datum::Null, pairs.right.len());
    columns.extend((0..right_columns).map(|at| {
        let column = right.columns.get(at);
        Arc::new(column.map_or_else(null, |column| column.gather_padded(&pairs.right)))
    }));
    Batch::new(columns, pairs.left.len())
}

/// Runs a lateral right side for one left row.
async fn run_lateral(
    plan: &NestedLoop,
    left: &Batch,
    row: usize,
    cx: &mut Cx<'_>,
) -> ExecResult<Store> {
    // The right side reads these columns as outer values.
    for (outer, slot) in &plan.params {
        cx.state.outer[*outer] = left.get(*slot, row);
    }
    let mut operator = build(&plan.right);
    keep(&mut operator, &plan.right, cx).await
}
