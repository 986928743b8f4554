//! Hash join: the right side becomes a table, the left side probes it.

mod batched;
pub(super) mod build;
mod partitions;
mod probe;
mod runtime_filter;

pub(super) use batched::BatchedJoinOp;
pub(super) use runtime_filter::{checks_left_first, is_left_first, tell_left, tell_right};

use super::join::needs_partner;
use super::scan::is_of_value;
use super::{Operator, Step, mismatch};
use crate::errors::ExecResult;
use crate::state::{Cx, State};
use build::BuildSide;
use partitions::{Parts, Side};
use plan::batch::Batch;
use plan::expr::{Expr, ExprKind};
use plan::logical::JoinKind;
use plan::physical::{Awaited, HashJoin, Op, PhysicalPlan};
use plan::volatility::is_volatile;
use probe::{Probe, probe};
use std::collections::VecDeque;

/// Left rows that are joined at once where the condition waits for subqueries: with each answer, all of them
/// are joined anew.
const WAITING_ROWS: usize = 32;

/// A running hash join.
pub(super) struct HashJoinOp {
    left: ProbeSide,
    right: Box<dyn Operator>,
    table: Option<Right>,
    /// The left batch in work.
    current: Option<Probe>,
    left_done: bool,
}

/// The right side.
enum Right {
    Held(BuildSide),
    /// It has no room in memory.
    Divided(Parts),
}

impl HashJoinOp {
    pub(super) fn new(left: Box<dyn Operator>, right: Box<dyn Operator>) -> HashJoinOp {
        HashJoinOp {
            left: ProbeSide::new(left),
            right,
            table: None,
            current: None,
            left_done: false,
        }
    }
}

impl Step for HashJoinOp {
    fn reset(&mut self) -> bool {
        let HashJoinOp { left, right, table, current, left_done } = self;
        (*table, *current, *left_done) = (None, None, false);
        left.reset() && right.reset()
    }

    async fn step(&mut self, node: &PhysicalPlan, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        let Op::HashJoin(plan) = &node.op else { return mismatch() };

        if self.table.is_none() {
            if plan.kind == JoinKind::Anti
                && plan.keeps_order
                && let Some(rows) = Box::pin(self.rows_without_key(plan, cx)).await?
            {
                return Ok(Some(rows));
            }
            let Some(table) = self.right_side(node.id, plan, cx).await? else { return Ok(None) };
            self.table = Some(table);
        }
        let table = match &mut self.table {
            Some(Right::Held(table)) => table,
            Some(Right::Divided(parts)) => return parts.next(plan, cx).await,
            None => return mismatch(),
        };

        while !self.left_done {
            let Some(mut current) = self.current.take() else {
                self.current = next_probe(&mut self.left, plan, cx).await?;
                self.left_done = self.current.is_none();
                continue;
            };

            let out = probe(plan, table, &mut current, cx).await?;

            // A batch may have more pairs than one batch of output.
            if current.has_rows_left() {
                self.current = Some(current);
            }
            if out.rows > 0 {
                return Ok(Some(out));
            }
        }

        // What is left are the right rows that have found no partner.
        Ok(table.next_alone(plan))
    }
}

impl HashJoinOp {
    /// The next left rows, as far as a NULL key tells that they have no partner. A LIMIT may be content with these.
    async fn rows_without_key(
        &mut self,
        plan: &HashJoin,
        cx: &mut Cx<'_>,
    ) -> ExecResult<Option<Batch>> {
        self.left.has_rows(&plan.left, cx).await?;
        let Some(batch) = self.left.ahead.front() else { return Ok(None) };
        let keys = || plan.left_keys.iter().filter_map(Expr::as_slot);
        let has_null = |row: &usize| keys().any(|slot| batch.columns[slot].is_null(*row));
        let rows = (0..batch.rows).take_while(has_null).count();
        if rows == 0 {
            return Ok(None);
        }

        let Some(batch) = self.left.next(&plan.left, cx).await? else { return mismatch() };
        Ok(Some(self.left.first_rows(batch, rows, cx.state)?.project(&plan.emit)))
    }

    /// The right side; `None` if it need not be read.
    async fn right_side(
        &mut self,
        id: usize,
        plan: &HashJoin,
        cx: &mut Cx<'_>,
    ) -> ExecResult<Option<Right>> {
        cx.state.runtime_filters.forget(id);

        // Without left rows the right side need not be read.
        let is_whole = plan.batch_keys.is_empty();
        if is_whole
            && !plan.keeps_order
            && is_left_first(plan, cx.state)
            && let Some(rows) = self.left.read_ahead(&plan.left, cx).await?
        {
            if rows.is_empty() {
                return Ok(None);
            }
            tell_right(id, plan, rows, cx.state)?;
        }
        if is_whole
            && checks_left_first(plan, cx.state)
            && !Box::pin(self.left.has_rows(&plan.left, cx)).await?
        {
            return Ok(None);
        }

        // Each left row may need any of the right ones.
        let known = cx.state.tables.get(&id).map(|table| Right::Held(table.anew()));
        let table = match known {
            Some(table) => table,
            None => match self.build(id, plan, cx).await {
                Err(error) if is_of_value(&error) && self.is_needless(plan, cx).await? => {
                    return Ok(None);
                }
                built => built?,
            },
        };
        if let Right::Held(built) = &table {
            // The right rows of one batch say nothing of later left rows. For those of another stage the gateway tells.
            if is_whole && !matches!(plan.right.op, Op::Empty) {
                tell_left(id, plan, std::slice::from_ref(built.rows()), cx.state)?;
            }
            self.left_done = built.rows().rows == 0 && needs_partner(plan.kind);
        }
        Ok(Some(table))
    }

    /// True if a right side that has failed need not have been read, since there are no left rows.
    async fn is_needless(&mut self, plan: &HashJoin, cx: &mut Cx<'_>) -> ExecResult<bool> {
        let is_stable =
            |awaited: &Awaited| matches!(awaited, Awaited::Call(_)) && !awaited.is_volatile();
        let only_reads = |node: &PhysicalPlan| match &node.op {
            Op::Scan(scan) => scan.lock.is_none(),
            other => matches!(other, Op::Project { .. }),
        };
        if self.left_done
            || !plan.kind.starts_from_left_rows()
            || !cx.state.plan.awaited.iter().all(is_stable)
            || !plan.right.descendants().all(only_reads)
        {
            return Ok(false);
        }
        Ok(Box::pin(self.left.next(&plan.left, cx)).await?.is_none())
    }

    /// Reads the right side, and the left one as well if the right one has no room.
    async fn build(&mut self, id: usize, plan: &HashJoin, cx: &mut Cx<'_>) -> ExecResult<Right> {
        let mut batches = Vec::new();
        let mut held = 0;
        while let Some(batch) = self.right.next(&plan.right, cx).await? {
            if batch.rows == 0 {
                continue;
            }

            // The new charge includes the old one.
            cx.state.release(held);
            held += BuildSide::bytes_for(&batch);
            batches.push(batch);

            // Without room for the right side, both sides are joined part by part.
            if !plan.keeps_order && cx.state.should_spill(held) {
                return Ok(Right::Divided(self.divide(plan, batches, cx).await?));
            }
            cx.state.charge(held)?;
        }
        let built = BuildSide::new(plan, batches, &cx.state.env())?;

        // The join runs again with the same right side.
        if is_steady(plan) {
            let before = cx.state.lasting_mark();
            cx.state.charge(BuildSide::table_bytes(built.rows().rows))?;
            cx.state.outlast(before);
            cx.state.tables.insert(id, built.anew());
        }
        Ok(Right::Held(built))
    }

    async fn divide(
        &mut self,
        plan: &HashJoin,
        batches: Vec<Batch>,
        cx: &mut Cx<'_>,
    ) -> ExecResult<Parts> {
        let mut right = Side::create(plan, 0, cx.state).await?;
        for batch in batches {
            right.push(&plan.right_keys, &batch, cx.state).await?;
        }
        while let Some(batch) = self.right.next(&plan.right, cx).await? {
            right.push(&plan.right_keys, &batch, cx.state).await?;
        }
        self.left_done = true;
        Parts::new(plan, &mut self.left, right, cx).await
    }
}

/// The next left rows, with their keys.
async fn next_probe(
    left: &mut ProbeSide,
    plan: &HashJoin,
    cx: &mut Cx<'_>,
) -> ExecResult<Option<Probe>> {
    let Some(mut batch) = left.next(&plan.left, cx).await? else { return Ok(None) };
    if plan.residual.as_ref().is_some_and(|on| cx.depends_on_row(on)) {
        batch = left.first_rows(batch, WAITING_ROWS, cx.state)?;
    }
    Ok(Some(Probe::new(plan, batch, &cx.state.env())?))
}

/// Whether the right side has the same rows and keys in each run of the plan around the join.
fn is_steady(plan: &HashJoin) -> bool {
    matches!(plan.right.op, Op::Materialize { .. })
        && !plan.right_keys.iter().any(|key| key.any(&may_change))
}

/// Whether a part of an expression may have another value in the next run of the plan around it.
fn may_change(part: &Expr) -> bool {
    matches!(part.kind, ExprKind::Outer(_) | ExprKind::Awaited { .. }) || is_volatile(part)
}

// The left side of a hash join. When it has few rows, they are read before the right side, which then gives
// only the rows with their keys.

/// About as many rows and bytes are read ahead.
const ROWS_MAX: usize = 64 << 10;
const BYTES_MAX: usize = 4 << 20;

/// The left side, of which some rows may have been read ahead.
pub(super) struct ProbeSide {
    input: Box<dyn Operator>,
    ahead: VecDeque<Batch>,
    is_done: bool,
}

impl ProbeSide {
    pub(super) fn new(input: Box<dyn Operator>) -> ProbeSide {
        ProbeSide { input, ahead: VecDeque::new(), is_done: false }
    }

    pub(super) fn reset(&mut self) -> bool {
        (self.ahead, self.is_done) = (VecDeque::new(), false);
        self.input.reset()
    }

    /// Reads all rows, unless they are many. Answers them if these are all.
    async fn read_ahead(
        &mut self,
        node: &PhysicalPlan,
        cx: &mut Cx<'_>,
    ) -> ExecResult<Option<&VecDeque<Batch>>> {
        let (mut rows, mut bytes) = (0, 0);
        while !self.is_done && rows < ROWS_MAX {
            let Some(batch) = self.read(node, cx).await? else { break };
            if batch.rows == 0 {
                continue;
            }

            // The charge ends when the batch is taken.
            rows += batch.rows;
            bytes += batch.memory();
            cx.state.charge(batch.memory())?;
            self.ahead.push_back(batch);
            if bytes > BYTES_MAX {
                break;
            }
        }
        Ok(self.is_done.then_some(&self.ahead))
    }

    /// Reads up to the first row.
    async fn has_rows(&mut self, node: &PhysicalPlan, cx: &mut Cx<'_>) -> ExecResult<bool> {
        while self.ahead.is_empty() && !self.is_done {
            if let Some(batch) = self.read(node, cx).await?.filter(|batch| batch.rows > 0) {
                cx.state.charge(batch.memory())?;
                self.ahead.push_back(batch);
            }
        }
        Ok(!self.ahead.is_empty())
    }

    /// The first rows of a batch. The others come next.
    fn first_rows(&mut self, batch: Batch, rows: usize, state: &mut State) -> ExecResult<Batch> {
        if batch.rows <= rows {
            return Ok(batch);
        }
        let rest = batch.slice_from(rows);
        state.charge(rest.memory())?;
        self.ahead.push_front(rest);
        Ok(batch.slice(0, rows))
    }

    async fn read(&mut self, node: &PhysicalPlan, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        let batch = self.input.next(node, cx).await?;
        self.is_done = batch.is_none();
        Ok(batch)
    }
}

impl Step for ProbeSide {
    async fn step(&mut self, node: &PhysicalPlan, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        if let Some(batch) = self.ahead.pop_front() {
            cx.state.release(batch.memory());
            return Ok(Some(batch));
        }
        if self.is_done { Ok(None) } else { self.read(node, cx).await }
    }
}
