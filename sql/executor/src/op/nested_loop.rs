//! Nested loop: every left row with every right row; the right side is kept, or (lateral) runs anew
//! for every left row.

use super::join::{
    Pairs, may_check_left, needs_partner, pads_left_rows, returns_left, returns_right, rows_with,
};
use super::lateral_sets::{OpenSet, SetSide};
use super::prefetch::Window;
use super::{Operator, Step, build, keep, mismatch};
use crate::errors::{ExecError, ExecResult};
use crate::spill::Store;
use crate::state::Cx;
use functions::vector::Vector;
use plan::batch::{BATCH_ROWS, Batch, null_column, row_count, slots_of};
use plan::eval::{Env, Row, eval_condition, filter_batch};
use plan::expr::Expr;
use plan::logical::JoinKind;
use plan::physical::{NestedLoop, Op, PhysicalPlan};
use plan::volatility::has_volatile;
use std::collections::BTreeSet;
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
    /// What is left of that row's set, if the right side is a function.
    open_set: OpenSet,
    left_done: bool,
    /// Right batches that were looked at for rows without a partner.
    drained: usize,
    /// A left row with its lateral side under way, and the memory that this has charged.
    streamed: Option<(Batch, Box<dyn Operator>, usize)>,
    prefetched: Window,
}

impl NestedOp {
    pub(super) fn new(left: Box<dyn Operator>, right: Option<Box<dyn Operator>>) -> NestedOp {
        let matched = Vec::new();
        NestedOp {
            left,
            right,
            kept: None,
            matched,
            current: None,
            open_set: OpenSet::default(),
            left_done: false,
            drained: 0,
            streamed: None,
            prefetched: Window::new(),
        }
    }
}

impl Step for NestedOp {
    fn reset(&mut self) -> bool {
        *self = NestedOp::new(std::mem::replace(&mut self.left, super::ended()), self.right.take());
        self.left.reset() && self.right.as_mut().is_none_or(|right| right.reset())
    }

    async fn step(&mut self, node: &PhysicalPlan, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        let Op::NestedLoop(plan) = &node.op else { return mismatch() };

        // A side that depends on no left row is read once.
        if let (Some(right), None) = (&mut self.right, &self.kept) {
            while self.current.is_none() && may_check_left(plan.kind, &plan.right, cx.state) {
                if self.left_done {
                    return Ok(None);
                }
                let batch = self.left.next(&plan.left, cx).await?;
                self.left_done = batch.is_none();
                self.current = batch.filter(|batch| batch.rows > 0).map(|batch| (batch, 0));
            }

            let rows = keep(right, &plan.right, cx).await?;
            self.matched = (0..rows.len()).map(|at| vec![false; rows.rows(at)]).collect();
            self.left_done = rows.len() == 0 && needs_partner(plan.kind);
            self.kept = Some(rows);
        }

        let pairing = Pairing::new(plan, cx);
        if plan.can_stream() && cx.state.is_paced(plan.left.id) {
            return Box::pin(self.stream(&pairing, cx)).await;
        }
        let sets = SetSide::of(plan);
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
                if let Some(sets) = &sets {
                    let join = self.open_set.join((sets, &pairing), (&batch, &mut row), cx);
                    let joined = Box::pin(join).await?;
                    rows = joined.rows;
                    if rows == 0 {
                        continue;
                    }
                    out.push(joined);
                    break;
                }

                cx.state.yield_if_due().await;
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
    /// For single left rows: the lateral side has effects, and runs only as far as rows are asked for.
    async fn stream(
        &mut self,
        pairing: &Pairing<'_>,
        cx: &mut Cx<'_>,
    ) -> ExecResult<Option<Batch>> {
        let plan = pairing.plan;
        loop {
            let Some((left, operator, held)) = &mut self.streamed else {
                let Some(left) = self.left.next(&plan.left, cx).await? else { return Ok(None) };
                self.streamed = (left.rows > 0).then(|| (left, build(&plan.right), 0));
                continue;
            };
            for (outer, slot) in &plan.params {
                cx.state.outer[*outer] = left.get(*slot, 0);
            }

            let before = cx.state.memory_mark();
            let right = operator.next(&plan.right, cx).await?;
            *held = (*held + cx.state.memory_mark()).saturating_sub(before);
            let Some(right) = right else {
                cx.state.release(*held);
                self.streamed = None;
                continue;
            };

            let pairs = pairing.pairs(left, 0..1, &right, cx).await?;
            if !pairs.left.is_empty() {
                return Ok(Some(joined(left, &right, &pairs, plan.right.types.len())));
            }
        }
    }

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
                self.prefetched.reach_lateral(plan, (left, rows.start as usize), cx).await?;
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
pub(super) fn joined(left: &Batch, right: &Batch, pairs: &Pairs, right_columns: usize) -> Batch {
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
    let mut operator = cx.state.start_subplan(&plan.right);
    let rows = keep(&mut operator, &plan.right, cx).await?;
    cx.state.end_subplan(&plan.right, operator);
    Ok(rows)
}

// Which pairs of a nested loop satisfy its condition: many pairs at once, unless each of them may wait for
// something or give another value each time.

/// How the pairs of a join are found.
pub(super) struct Pairing<'a> {
    pub(super) plan: &'a NestedLoop,
    /// Pairs are looked at one after the other.
    is_one_by_one: bool,
    /// The slots that the condition reads.
    slots: BTreeSet<usize>,
}

/// A left row and a right row.
pub(super) struct Pair<'a> {
    pub(super) left: (&'a Batch, u32),
    pub(super) right: (&'a Batch, u32),
}

impl Row for Pair<'_> {
    fn slot(&self, at: usize) -> Datum {
        let width = self.left.0.columns.len();
        match at.checked_sub(width) {
            None => self.left.0.get(at, self.left.1 as usize),
            Some(at) => self.right.0.get(at, self.right.1 as usize),
        }
    }
}

impl<'a> Pairing<'a> {
    pub(super) fn new(plan: &'a NestedLoop, cx: &Cx<'_>) -> Pairing<'a> {
        let on = plan.on.as_ref();
        let is_one_by_one = on.is_some_and(|on| cx.depends_on_row(on) || has_volatile(on));
        Pairing { plan, is_one_by_one, slots: on.map(slots_of).unwrap_or_default() }
    }

    /// The pairs of some left rows with the rows of a right batch that belong to the result.
    async fn pairs(
        &self,
        left: &Batch,
        rows: Range<u32>,
        right: &Batch,
        cx: &mut Cx<'_>,
    ) -> ExecResult<Pairs> {
        let mut pairs = Pairs::all(rows, 0..right.rows as u32);
        // For example a CROSS JOIN.
        let Some(on) = &self.plan.on else { return Ok(pairs) };
        if !self.is_one_by_one {
            if let Some(kept) = self.fitting(on, left, &pairs, right, cx).await? {
                pairs.keep(&kept);
            }
            return Ok(pairs);
        }

        let mut kept = Vec::new();
        for (at, (row, other)) in pairs.left.iter().zip(&pairs.right).enumerate() {
            let pair = Pair { left: (left, *row), right: (right, *other) };
            if fits(on, &pair, at, cx).await? {
                kept.push(at as u32);
            }
        }
        pairs.keep(&kept);
        Ok(pairs)
    }

    /// Marks left rows that have a partner in a right batch. `found` begins with the row `first`.
    async fn find_partners(
        &self,
        left: &Batch,
        first: u32,
        right: &Batch,
        found: &mut [bool],
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        let Some(on) = &self.plan.on else {
            if right.rows > 0 {
                found.fill(true);
            }
            return Ok(());
        };

        let from = match self.is_one_by_one {
            true => 0,
            false => self.find_many(on, (left, first), right, found, cx).await?,
        };

        for (row, found) in (first..).zip(found) {
            for other in from as u32..right.rows as u32 {
                let pair = Pair { left: (left, row), right: (right, other) };
                if *found || fits(on, &pair, other as usize, cx).await? {
                    *found = true;
                    break;
                }
            }
        }
        Ok(())
    }

    /// Looks for partners of all rows at once. Answers the first right row that was not looked at.
    async fn find_many(
        &self,
        on: &Expr,
        (left, first): (&Batch, u32),
        right: &Batch,
        found: &mut [bool],
        cx: &mut Cx<'_>,
    ) -> ExecResult<usize> {
        // All rows that are still without a partner are paired with the next right rows. They are few at
        // first, as most rows may find one there.
        let (mut from, mut width) = (0, 1);
        while from < right.rows {
            let open = rows_with(found, false, first);
            if open.is_empty() {
                return Ok(right.rows);
            }
            cx.state.pause().await?;

            let to = right.rows.min(from + width);
            let pairs = Pairs::of_rows(&open, from as u32..to as u32);
            // A row behind the first partner, at which nothing would have looked, may fail.
            let kept = match self.fitting(on, left, &pairs, right, cx).await {
                Err(ExecError::Sql(_)) => break,
                kept => kept?,
            };
            let mut mark = |at: usize| found[(pairs.left[at] - first) as usize] = true;
            match kept {
                Some(kept) => kept.iter().for_each(|at| mark(*at as usize)),
                None => (0..pairs.left.len()).for_each(mark),
            }

            from = to;
            width = (width * 2).min(BATCH_ROWS / open.len()).max(1);
        }
        Ok(from)
    }

    /// The places of those pairs that satisfy a condition; `None` when all do.
    pub(super) async fn fitting(
        &self,
        on: &Expr,
        left: &Batch,
        pairs: &Pairs,
        right: &Batch,
        cx: &mut Cx<'_>,
    ) -> ExecResult<Option<Vec<u32>>> {
        let both = pairs.side_by_side(left, right, &self.slots);
        cx.evaluate(|env| filter_batch(on, &both, env)).await
    }
}

/// Whether a pair satisfies a condition. `round`: how many pairs were looked at before.
pub(super) async fn fits(
    on: &Expr,
    pair: &Pair<'_>,
    round: usize,
    cx: &mut Cx<'_>,
) -> ExecResult<bool> {
    let fits = |env: &Env<'_>| {
        env.go_on(round)?;
        eval_condition(on, pair, env)
    };
    cx.evaluate(fits).await
}
