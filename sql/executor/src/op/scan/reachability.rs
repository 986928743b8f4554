//! Subqueries that would fail or have effects before the scan begins, although no row would get to them:
//!
//! ```text
//! SELECT * FROM t WHERE v > (SELECT 100 / count(*) FROM t)      no rows for an empty t
//! ```
//!
//! Their values go to the shards with the scan, so they are computed first.

use super::{FILTERED_ROWS_MIN, ScanOp};
use crate::errors::{ExecError, ExecResult};
use crate::op::Operator;
use crate::state::Cx;
use plan::expr::parts::and_parts;
use plan::expr::{Expr, ExprKind};
use plan::physical::{Awaited, Op, PhysicalPlan, Scan, ScanFeature};

/// Classes of errors that stem from values: too many rows of a subquery, data, RAISE.
const OF_VALUES: [&str; 3] = ["21", "22", "P0"];

/// Gives the error back if a row gets to the subquery that has failed. The conditions in front of it include those of policies.
pub(super) async fn check(
    error: ExecError,
    subquery: Option<usize>,
    node: &PhysicalPlan,
    scan: &Scan,
    cx: &mut Cx<'_>,
) -> ExecResult<()> {
    let filter = scan.filter.as_ref().filter(|_| is_of_value(&error));
    let Some(front) = filter.and_then(|filter| in_front_of(filter, &|at| Some(at) == subquery))
    else {
        return Err(error);
    };

    if is_reached(front, node, scan, cx).await? { Err(error) } else { Ok(()) }
}

/// The conditions in front of the first subquery with effects that has not run yet.
pub(super) fn pending_effect<'e>(filter: &'e Expr, cx: &Cx<'_>) -> Option<&'e [Expr]> {
    let awaited = &cx.state.plan.awaited;
    let is_pending = |at: usize| {
        matches!(&awaited[at], Awaited::Query(sub) if sub.has_effects) && !cx.state.answers.has(at)
    };
    if awaited.is_empty() { None } else { in_front_of(filter, &is_pending) }
}

fn in_front_of<'e>(filter: &'e Expr, is_meant: &dyn Fn(usize) -> bool) -> Option<&'e [Expr]> {
    let is_subquery = |e: &Expr| matches!(e.kind, ExprKind::Awaited { at, .. } if is_meant(at));
    let parts = and_parts(filter);
    parts.iter().position(|part| part.any(&is_subquery)).map(|at| &parts[..at])
}

/// Whether a row passes some conditions.
pub(super) async fn is_reached(
    front: &[Expr],
    node: &PhysicalPlan,
    scan: &Scan,
    cx: &mut Cx<'_>,
) -> ExecResult<bool> {
    let has_effect = scan.filter.iter().any(|filter| pending_effect(filter, cx).is_some());
    let bare = Scan {
        filter: (!front.is_empty()).then(|| Expr::and(front.to_vec())),
        local_filter: None,
        emit: Vec::new(),
        row_key: false,
        partial: None,
        limit: None,
        top: None,
        lock: None,
        first_rows: Some(FILTERED_ROWS_MIN),
        search: scan.search.clone().filter(|_| has_effect),
        partition: Vec::new(),
        skip: None,
        ..scan.clone()
    };

    let mut rows = ScanOp { is_planned: false, ..ScanOp::new(node.id, &bare) };
    let op = Op::Scan(Box::new(bare));
    let node = PhysicalPlan { id: node.id, op, types: Vec::new(), columns: Vec::new(), rows: 0.0 };
    while let Some(batch) = rows.next(&node, cx).await? {
        if batch.rows > 0 {
            return Ok(true);
        }
    }
    Ok(false)
}

/// True for a plain scan that turns out to have no rows. It is read up to the first one.
pub(in crate::op) async fn is_empty_scan(
    mut node: &PhysicalPlan,
    cx: &mut Cx<'_>,
) -> ExecResult<bool> {
    while let Op::Project { input, .. } | Op::Filter { input, .. } = &node.op {
        node = input;
    }
    let Op::Scan(scan) = &node.op else { return Ok(matches!(node.op, Op::Empty)) };
    if !scan.has_only(&[ScanFeature::Filter]) {
        return Ok(false);
    }
    Ok(!is_reached(scan.filter.as_slice(), node, scan, cx).await?)
}

pub(in crate::op) fn is_of_value(error: &ExecError) -> bool {
    match error {
        ExecError::Sql(sql) => OF_VALUES.iter().any(|class| sql.code.0.starts_with(class)),
        _ => false,
    }
}
