//! A lateral join with a built-in function that returns a set: `FROM post, unnest(tags) AS tag WHERE tag <> 'draft'`.
//!
//! Such sets have a few rows each. Running the right side as a plan for each left row would cost far more than the
//! call. So the sets of many left rows go into one batch, and the right side's filters and projections run once over
//! it. A long set goes on in the next batch, and is never stored.

use super::function::{spread, start_set};
use super::join::Pairs;
use super::nested_loop::{Pairing, joined};
use crate::errors::ExecResult;
use crate::state::Cx;
use functions::vector::datum_memory;
use functions::{Function, SetRows, Volatility};
use plan::batch::{BATCH_ROWS, Batch, BatchBuilder};
use plan::eval::{COLUMN_BYTES, filter_batch};
use plan::expr::{Expr, ExprKind};
use plan::logical::{FunctionSource, JoinKind};
use plan::physical::{NestedLoop, Op, PhysicalPlan};
use plan::volatility::is_volatile;
use types::{Datum, SqlType};

/// Calls between two pauses.
const PAUSE_EVERY: usize = 64;

/// The right side of such a join.
pub(super) struct SetSide<'a> {
    call: &'a PhysicalPlan,
    function: &'static Function,
    args: &'a [Expr],
    has_ordinality: bool,
    /// Filters and projections above the call, the last one first.
    steps: Vec<&'a PhysicalPlan>,
}

impl<'a> SetSide<'a> {
    /// `None` for other joins, and if it could show in which order the expressions are evaluated.
    pub(super) fn of(plan: &'a NestedLoop) -> Option<SetSide<'a>> {
        if !plan.lateral || !matches!(plan.kind, JoinKind::Inner | JoinKind::Left) {
            return None;
        }
        let is_ordered =
            |part: &Expr| is_volatile(part) || matches!(part.kind, ExprKind::Awaited { .. });
        let is_of_left_row = |part: &Expr| matches!(part.kind, ExprKind::Outer(at) if plan.params.iter().any(|own| own.0 == at));
        let is_plain = |expr: &Expr| !expr.any(&|part| is_ordered(part) || is_of_left_row(part));

        let (mut node, mut steps) = (&plan.right, Vec::new());
        loop {
            let input = match &node.op {
                Op::Filter { input, predicate } if is_plain(predicate) && reads_rows(predicate) => {
                    input
                }
                Op::Project { input, exprs } if exprs.iter().all(is_plain) => input,
                Op::Function {
                    source: FunctionSource::Set(function), args, ordinality, ..
                } => {
                    let is_pure = function.volatility != Volatility::Volatile
                        && !args.iter().chain(&plan.on).any(|expr| expr.any(&is_ordered));
                    let side =
                        SetSide { call: node, function, args, has_ordinality: *ordinality, steps };
                    return is_pure.then_some(side);
                }
                _ => return None,
            };
            steps.push(node);
            node = input;
        }
    }
}

/// False if a part of the condition may rule out all rows, so that the function must not even be called.
fn reads_rows(condition: &Expr) -> bool {
    match &condition.kind {
        ExprKind::And(parts) => parts.iter().all(reads_rows),
        _ => condition.any(&|part| matches!(part.kind, ExprKind::Slot(_))),
    }
}

/// The set that has not ended with the last batch.
#[derive(Default)]
pub(super) struct OpenSet {
    rows: Option<SetRows>,
    /// Its rows so far.
    count: i64,
    /// One of them was joined.
    has_partner: bool,
}

impl OpenSet {
    /// Joins left rows from `row` on, until their sets make a batch, and moves `row` to the first that is not done.
    pub(super) async fn join(
        &mut self,
        (side, pairing): (&SetSide<'_>, &Pairing<'_>),
        (left, row): (&Batch, &mut usize),
        cx: &mut Cx<'_>,
    ) -> ExecResult<Batch> {
        let (first, was_open) = (*row, self.rows.is_some());
        let began = cx.state.stats.is_some().then(|| now(cx));
        let (mut right, mut owners) = self.gather(side, pairing.plan, (left, row), cx).await?;
        let end = *row + usize::from(self.rows.is_some());

        let calls = end - first - usize::from(was_open);
        count(side.call, calls, right.rows, began, cx);
        for step in side.steps.iter().rev() {
            match &step.op {
                Op::Filter { predicate, .. } => {
                    if let Some(kept) = filter_batch(predicate, &right, &cx.state.env())? {
                        owners = kept.iter().map(|at| owners[*at as usize]).collect();
                        right = right.gather(&kept);
                    }
                }
                Op::Project { exprs, .. } => {
                    right = Batch::new(cx.columns(exprs, &right).await?, right.rows)
                }
                _ => return super::mismatch(),
            }
            count(step, calls, right.rows, began, cx);
        }

        let mut pairs = Pairs { left: owners, right: (0..right.rows as u32).collect() };
        if let Some(on) = &pairing.plan.on
            && let Some(kept) = pairing.fitting(on, left, &pairs, &right, cx).await?
        {
            pairs.keep(&kept);
        }

        // Only at the end of its set is it known that a left row has no partner.
        let had_partner = was_open && self.has_partner;
        self.has_partner =
            pairs.left.last() == Some(&(*row as u32)) || had_partner && *row == first;
        if pairing.plan.kind == JoinKind::Left {
            let is_alone = |own: usize| own < *row && !(own == first && had_partner);
            pairs = pairs.padded(first as u32..end as u32, |own| is_alone(own as usize));
        }
        Ok(joined(left, &right, &pairs, pairing.plan.right.types.len()))
    }

    /// The next rows of the sets, and the left row of each.
    async fn gather(
        &mut self,
        side: &SetSide<'_>,
        plan: &NestedLoop,
        (left, row): (&Batch, &mut usize),
        cx: &mut Cx<'_>,
    ) -> ExecResult<(Batch, Vec<u32>)> {
        let types = &side.call.types;
        let own_types = &types[..types.len() - usize::from(side.has_ordinality)];
        let (mut out, mut owners, mut bytes) = (BatchBuilder::new(types), Vec::new(), 0);
        cx.state.pause().await?;

        while *row < left.rows && owners.len() < BATCH_ROWS && bytes < COLUMN_BYTES {
            let Some(rows) = &mut self.rows else {
                if *row % PAUSE_EVERY == PAUSE_EVERY - 1 {
                    cx.state.pause().await?;
                }
                for (outer, slot) in &plan.params {
                    cx.state.outer[*outer] = left.get(*slot, *row);
                }

                let (none, ty): (&[Datum], _) =
                    (&[], types.first().copied().unwrap_or(SqlType::UNKNOWN));
                (self.rows, self.count) =
                    (Some(start_set(side.function, side.args, none, ty, cx).await?), 0);
                continue;
            };
            let Some(values) = rows.next() else {
                (self.rows, *row) = (None, *row + 1);
                continue;
            };

            let values = spread(values?, own_types)?;
            bytes += values.iter().map(datum_memory).sum::<usize>();
            self.count += 1;
            out.push(
                values.into_iter().chain(side.has_ordinality.then_some(Datum::Int8(self.count))),
            );
            owners.push(*row as u32);
        }
        Ok((out.finish(), owners))
    }
}

fn now(cx: &Cx<'_>) -> i64 {
    cx.state.host.functions().clock_timestamp()
}

/// For EXPLAIN ANALYZE each call is a loop of the right side.
fn count(node: &PhysicalPlan, calls: usize, rows: usize, began: Option<i64>, cx: &mut Cx<'_>) {
    let Some(micros) = began.map(|began| now(cx) - began) else { return };
    if let Some(stats) = cx.state.stats_of(node.id) {
        stats.loops += calls as u64;
        stats.rows += rows as u64;
        stats.micros += micros;
    }
}
