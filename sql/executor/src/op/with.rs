//! WITH queries that are computed once, and WITH RECURSIVE.

use super::distinct::{all_columns, put_key};
use super::{Operator, Step, build, mismatch};
use crate::cte::CteRows;
use crate::errors::ExecResult;
use crate::spill::Store;
use crate::state::{Cx, State};
use plan::batch::{BATCH_ROWS, Batch, BatchBuilder};
use plan::eval::group_table::GroupTable;
use plan::physical::{Op, PhysicalPlan};
use types::Datum;

/// Runs the body, and WITH queries as far as it reads them; those that write to their end.
pub(super) struct WithOp {
    pub body: Box<dyn Operator>,
    pub started: bool,
}

impl Step for WithOp {
    fn reset(&mut self) -> bool {
        self.started = false;
        self.body.reset()
    }

    async fn step(&mut self, node: &PhysicalPlan, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        let Op::With { ctes, body } = &node.op else { return mismatch() };
        if !std::mem::replace(&mut self.started, true) {
            let plan = cx.state.plan.clone();
            for cte in ctes {
                cx.state.ctes.insert(cte.cte, CteRows::begin(&cte.node));

                // The answers of subqueries that have read an earlier run no longer hold.
                cx.state.answers.forget_readers(&plan.awaited, cte.cte);
                cx.state.spilled_tests.retain(|_, rows| !rows.reads.contains(&cte.cte));
            }
        }
        if let Some(batch) = self.body.next(body, cx).await? {
            return Ok(Some(batch));
        }

        // The last ones first, as PostgreSQL does: they may still read from earlier ones.
        for cte in ctes.iter().rev().filter(|cte| cte.writes) {
            let mut at = 0;
            while cx.cte_batch(cte.cte, at).await?.is_some() {
                at += 1;
            }
        }
        Ok(None)
    }
}

/// Rows of a WITH query.
#[derive(Default)]
pub(super) struct CteScanOp {
    at: usize,
}

impl Step for CteScanOp {
    fn reset(&mut self) -> bool {
        self.at = 0;
        true
    }

    async fn step(&mut self, node: &PhysicalPlan, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        let Op::CteScan { cte, columns, group, .. } = &node.op else { return mismatch() };
        if let (Some(group), 0) = (group, self.at) {
            self.at = Box::pin(seek_group(*cte, *group, cx)).await?;
        }

        // Each round of a recursion comes here twice, for rows that are in memory.
        let known = cx.state.ctes.get(cte).and_then(|rows| rows.held(self.at));
        if let Some(held) = known.filter(|_| group.is_none()) {
            self.at += 1;
            return Ok(held.map(|all| {
                let mut out = Batch::new(cx.state.pool.list(), all.rows);
                out.columns.extend(columns.iter().map(|slot| all.columns[*slot].clone()));
                out
            }));
        }

        let mut batch = Box::pin(cx.cte_batch(*cte, self.at)).await?;
        self.at += 1;
        if let (Some(group), Some(all)) = (group, &batch) {
            let (from, to) = (rows_before(all, *group), rows_before(all, group + 1));
            batch = (from < to).then(|| all.slice(from, to - from));
        }
        Ok(batch.map(|batch| batch.project(columns)))
    }
}

/// The first batch of a sorted WITH query that does not end before a group. Their number is not known, so it gallops.
async fn seek_group(cte: usize, group: i32, cx: &mut Cx<'_>) -> ExecResult<usize> {
    let (mut low, mut high) = (0, usize::MAX);
    while low < high {
        let at = low + ((high - low) / 2).min(low);
        match cx.cte_batch(cte, at).await? {
            Some(batch) if rows_before(&batch, group) == batch.rows => low = at + 1,
            _ => high = at,
        }
    }
    Ok(low)
}

fn rows_before(batch: &Batch, group: i32) -> usize {
    let (mut low, mut high) = (0, batch.rows);
    while low < high {
        let at = low.midpoint(high);
        match batch.get(0, at) {
            Datum::Int4(own) if own < group => low = at + 1,
            _ => high = at,
        }
    }
    low
}

/// WITH RECURSIVE: the step runs over the last round's rows until there are none.
///
/// Each row is given as soon as it is there: a round may never end, and its reader may want a few rows of it. Only where
/// nothing suggests that are the rows of many small rounds gathered, so that the operators above do not run for each.
pub(super) struct RecursiveOp {
    /// What gives the rows of this round: the base, and then the step, started anew for each round.
    source: Box<dyn Operator>,
    is_first: bool,
    /// The rows of this round so far, which the next one reads.
    round: Store,
    seen: GroupTable,
    /// How many small batches it has had. It gathers no more than these, so a reader that stops has lost at most half.
    small_batches: usize,
    /// Set once there were enough small batches to ask.
    may_gather: Option<bool>,
    /// What has followed the gathered rows: a large batch, the end, or an error that the reader may never get to.
    behind: Option<ExecResult<Option<Batch>>>,
}

/// A batch is small up to so many rows and bytes.
const SMALL_ROWS: usize = 8;
const SMALL_BYTES: usize = 8 << 10;

/// So many small batches are given as they are.
const UNGATHERED: usize = 64;

fn is_small(batch: &Batch) -> bool {
    batch.rows <= SMALL_ROWS && batch.memory() <= SMALL_BYTES
}

/// True if rounds have no effects, and the reader is likely to take all rows.
fn may_gather(state: &State) -> bool {
    let (plan, mut nodes) = (&state.plan, state.plan.root.descendants());
    plan.is_read_only
        && plan.pace.is_empty()
        && plan.awaited.is_empty()
        && !state.is_read_lazily
        && !nodes.any(|node| matches!(node.op, Op::Limit { .. }))
}

impl Step for RecursiveOp {
    async fn step(&mut self, node: &PhysicalPlan, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        if let Some(behind) = self.behind.take() {
            return behind;
        }

        let (mut gathered, most) =
            (None::<BatchBuilder>, self.small_batches.min(BATCH_ROWS / SMALL_ROWS));
        for _ in 0..most.max(1) {
            let batch = match self.next_rows(node, cx).await {
                Ok(Some(batch)) if is_small(&batch) => batch,
                other if gathered.is_none() => return other,
                other => {
                    self.behind = Some(other);
                    break;
                }
            };

            self.small_batches += 1;
            if self.small_batches <= UNGATHERED
                || !*self.may_gather.get_or_insert_with(|| may_gather(cx.state))
            {
                return Ok(Some(batch));
            }
            let rows = gathered.get_or_insert_with(|| BatchBuilder::new(&node.types));
            (0..batch.rows).for_each(|row| rows.push(batch.values(row)));
            cx.state.pool.recycle(batch);
        }
        Ok(gathered.map(|mut rows| rows.finish()))
    }
}

impl RecursiveOp {
    pub(super) fn new(base: Box<dyn Operator>) -> RecursiveOp {
        RecursiveOp {
            source: base,
            is_first: true,
            round: Store::default(),
            seen: GroupTable::default(),
            small_batches: 0,
            may_gather: None,
            behind: None,
        }
    }

    async fn next_rows(
        &mut self,
        node: &PhysicalPlan,
        cx: &mut Cx<'_>,
    ) -> ExecResult<Option<Batch>> {
        let Op::Recursive { cte, base, step, distinct } = &node.op else { return mismatch() };

        loop {
            let input = if self.is_first { base } else { step };
            if let Some(batch) = self.source.next(input, cx).await? {
                let batch = match distinct {
                    true => new_rows(&mut self.seen, &batch, node, cx)?,
                    false => batch,
                };
                if batch.rows > 0 {
                    let mut kept = Batch::new(cx.state.pool.list(), batch.rows);
                    kept.columns.extend_from_slice(&batch.columns);
                    self.round.push(kept, cx.state).await?;
                    return Ok(Some(batch));
                }
                continue;
            }

            // The step reads only the rows of the last round.
            let has_rows = self.round.len() > 0;
            cx.state.ctes.entry(*cte).or_default().exchange(&mut self.round);
            self.round.recycle(cx.state);

            // A round without rows ends the recursion.
            if !has_rows {
                return Ok(None);
            }
            if std::mem::take(&mut self.is_first) || !self.source.reset() {
                self.source = build(step);
            }
        }
    }
}

/// UNION leaves out rows of all earlier rounds.
fn new_rows(
    seen: &mut GroupTable,
    batch: &Batch,
    node: &PhysicalPlan,
    cx: &mut Cx<'_>,
) -> ExecResult<Batch> {
    let compared = all_columns(node);
    let (mut kept, mut key) = (Vec::new(), Vec::new());
    for row in 0..batch.rows {
        key.clear();
        put_key(batch, row, &compared, &mut key)?;
        if let (_, true) = seen.number(&key) {
            cx.state.charge(key.len())?;
            kept.push(row as u32);
        }
    }
    Ok(batch.gather(&kept))
}
