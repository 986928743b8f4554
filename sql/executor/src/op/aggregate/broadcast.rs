//! An aggregate over hash joins of one large table with small ones runs on the shards, joins and all:
//!
//! ```text
//! SELECT d.name, sum(f.x) FROM f JOIN d ON d.id = f.d GROUP BY 1      d travels to the rows of f; groups come back
//! ```
//!
//! Only the run can tell whether the right sides are small, so the plan is the same either way.

use crate::errors::ExecResult;
use crate::op::fragment::{all_with_values, filter_with_values, groups};
use crate::op::hash_join::tell_left;
use crate::op::scan::ScanOp;
use crate::op::{BuildSide, Operator, build};
use crate::pushdown::Stage;
use crate::rows::has_all_columns;
use crate::state::Cx;
use base::layout::FIRST_USER_OID;
use plan::batch::Batch;
use plan::expr::Expr;
use plan::physical::{AggregateNode, HashJoin, Op, PartialAggregate, PhysicalPlan, Scan};
use plan::pushable::is_pushable;
use types::SqlType;

/// The large table is expected to give so many rows at least.
const SCANNED_ROWS_MIN: f64 = 10_000.0;

/// It has so many times the rows of each right side, and of the groups.
const LARGER: f64 = 8.0;

/// The right sides travel with each page of the scan, and are hashed for each.
const RIGHT_ROWS_MAX: f64 = 20_000.0;
const RIGHT_BYTES_MAX: usize = 512 << 10;

/// The aggregate that merges what the shards send, and its running input. `None` if the plan has to run as it stands.
pub(super) async fn start(
    node: &PhysicalPlan,
    plan: &AggregateNode,
    cx: &mut Cx<'_>,
) -> ExecResult<Option<(AggregateNode, Box<dyn Operator>)>> {
    let Some((steps, scanned, scan)) = chain(node, plan) else { return Ok(None) };

    // From the top, as the joins would begin: each may leave out rows of those below it.
    let (mut stages, mut room) = (Vec::new(), RIGHT_BYTES_MAX);
    for step in steps {
        stages.push(match &step.op {
            Op::Project { exprs, .. } => Stage::Project(all_with_values(exprs, &cx.state.env())?),
            Op::HashJoin(join) => match join_stage(step.id, join, &mut room, cx).await? {
                Some(stage) => stage,
                None => return Ok(None),
            },
            _ => return Ok(None),
        });
    }
    stages.push(Stage::Project(
        scan.emit.iter().map(|slot| Expr::slot(*slot, scan.columns[*slot].ty)).collect(),
    ));
    stages.reverse();

    let partial = PartialAggregate { groups: plan.groups.clone(), calls: plan.calls.clone() };
    let output = groups(stages, &partial, &cx.state.env())?;
    let scan = Scan {
        partial: Some(PartialAggregate { groups: Vec::new(), calls: Vec::new() }),
        ..scan.clone()
    };
    let input = Box::new(ScanOp::with_output(scanned.id, &scan, output));

    // The groups come first in what shards send, and the encoded states behind them.
    let types =
        plan.groups.iter().map(|group| group.ty).chain(plan.calls.iter().map(|_| SqlType::BYTEA));
    let merging = AggregateNode {
        input: PhysicalPlan {
            id: scanned.id,
            op: Op::Scan(Box::new(scan)),
            types: types.collect(),
            ..PhysicalPlan::empty()
        },
        groups: plan
            .groups
            .iter()
            .enumerate()
            .map(|(slot, group)| Expr::slot(slot, group.ty))
            .collect(),
        calls: partial.calls,
        sets: None,
        marks: Vec::new(),
        merges: true,
        presorted: Vec::new(),
    };
    Ok(Some((merging, input)))
}

/// False for most aggregates, at little cost.
pub(super) fn may_apply(plan: &AggregateNode, cx: &Cx<'_>) -> bool {
    // The right sides may have to run a second time. EXPLAIN ANALYZE counts the rows of each operator.
    let whole = &cx.state.plan;
    let is_free = whole.is_read_only
        && whole.awaited.is_empty()
        && whole.outer_count == 0
        && cx.state.stats.is_none();
    is_free
        && !plan.merges
        && plan.sets.is_none()
        && plan.presorted.is_empty()
        && plan.input.rows >= SCANNED_ROWS_MIN
}

/// The projections and joins below an aggregate from the top, and the scan below them, if shards can do all of it.
fn chain<'p>(
    node: &PhysicalPlan,
    plan: &'p AggregateNode,
) -> Option<(Vec<&'p PhysicalPlan>, &'p PhysicalPlan, &'p Scan)> {
    let args = plan.calls.iter().flat_map(|call| call.args.iter().chain(&call.filter));
    let splits = plan
        .calls
        .iter()
        .all(|call| call.function.splittable && !call.distinct && call.order.is_empty());
    if !splits
        || node.rows * LARGER > plan.input.rows
        || !plan.groups.iter().chain(args).all(is_pushable)
    {
        return None;
    }

    let (mut steps, mut below) = (Vec::new(), &plan.input);
    let scan = loop {
        let next = match &below.op {
            Op::Project { input, exprs } if exprs.iter().all(is_pushable) => &**input,
            Op::HashJoin(join) if can_travel(join) => &join.left,
            Op::Scan(scan) => break scan,
            _ => return None,
        };
        steps.push(std::mem::replace(&mut below, next));
    };
    let has_join = steps.iter().any(|step| matches!(step.op, Op::HashJoin(_)));
    (has_join && gives_spans(scan)).then_some((steps, below, &**scan))
}

fn can_travel(join: &HashJoin) -> bool {
    let is_small = join.right.rows <= RIGHT_ROWS_MAX && join.right.rows * LARGER <= join.left.rows;
    let is_built_in =
        join.right.types.iter().all(|ty| ty.oid < FIRST_USER_OID && ty.oid != types::oid::RECORD);
    let mut exprs = join.left_keys.iter().chain(&join.right_keys).chain(&join.residual);
    Stage::runs(join.kind)
        && join.batch_keys.is_empty()
        && !join.keeps_order
        && is_small
        && is_built_in
        && exprs.all(is_pushable)
}

/// Whole stretches of an index that holds all that is needed, with no more to be done to the rows.
fn gives_spans(scan: &Scan) -> bool {
    let is_whole = scan.limit.is_none()
        && scan.top.is_none()
        && scan.partial.is_none()
        && scan.search.is_none();
    let is_plain =
        scan.local_filter.is_none() && scan.lock.is_none() && !scan.ordered && !scan.row_key;
    is_whole && is_plain && !scan.keys.is_points() && has_all_columns(scan)
}

/// Reads the right side of a join. `None` if it has no room, no rows, or two with one key.
async fn join_stage(
    id: usize,
    join: &HashJoin,
    room: &mut usize,
    cx: &mut Cx<'_>,
) -> ExecResult<Option<Stage>> {
    cx.state.runtime_filters.forget(id);
    let (mut right, mut batches): (_, Vec<Batch>) = (build(&join.right), Vec::new());
    while let Some(batch) = right.next(&join.right, cx).await? {
        let Some(left) = room.checked_sub(batch.memory().max(batch.rows)) else { return Ok(None) };
        *room = left;
        batches.push(batch);
    }

    let built = BuildSide::new(join, batches, &cx.state.env())?;
    if built.rows().rows == 0 || !built.is_unique() {
        return Ok(None);
    }
    tell_left(id, join, built.rows(), cx.state)?;

    let env = cx.state.env();
    let keys = [all_with_values(&join.left_keys, &env)?, all_with_values(&join.right_keys, &env)?];
    let condition = (keys, filter_with_values(join.residual.as_ref(), &env)?);
    let types = [join.left.types.clone(), join.right.types.clone()];
    Ok(Some(Stage::join(join.kind, types, condition, join.emit.clone(), built.rows().clone())))
}
