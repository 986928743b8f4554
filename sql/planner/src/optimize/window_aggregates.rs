//! A user-defined aggregate is bound as a call over an array of its rows. Above a window each row would need the array of
//! its whole frame. So the window makes the call itself, and keeps the state while the frame grows or, with an inverse function, moves.

use plan::ColumnMeta;
use plan::expr::{Expr, ExprKind};
use plan::logical::{FrameBound, LogicalPlan, WindowCall};
use plan::walk::each_rel;
use std::collections::BTreeMap;
use std::sync::Arc;
use types::oid;

/// PostgreSQL's rule for moving-aggregate mode: rows leave the frame, and their arguments may be computed again then.
fn may_move(call: &WindowCall) -> bool {
    !matches!(call.frame.start, FrameBound::UnboundedPreceding)
        && !call.operands().any(|operand| operand.has_volatile() || operand.has_subquery())
}

pub(super) fn move_into_windows(rel: &mut LogicalPlan, columns: &mut [ColumnMeta]) {
    if columns.iter().all(|column| column.ty.oid != oid::RECORD_ARRAY) {
        return;
    }

    let mut aggregates = BTreeMap::new();
    each_rel(rel, &mut |rel| {
        if let LogicalPlan::Window { calls, .. } = rel {
            aggregates.extend(calls.iter().map(|call| (call.column, None)));
        }
    });

    // Nothing else reads the array, so the result takes its column.
    rel.rewrite_exprs(&mut |expr| {
        if let ExprKind::Host(function, args) = &expr.kind
            && function.is_aggregate()
            && let Some(column) = args.first().and_then(|rows| rows.as_column())
            && let Some(aggregate) = aggregates.get_mut(&column)
        {
            *aggregate = Some(function.clone());
            *expr = Expr::column(column, expr.ty);
        }
    });

    each_rel(rel, &mut |rel| {
        let LogicalPlan::Window { calls, .. } = rel else { return };
        for call in calls {
            if let Some(Some(function)) = aggregates.get(&call.column) {
                let moving = function.moving().filter(|_| may_move(call)).map(Arc::new);
                call.user_aggregate = moving.or_else(|| Some(function.clone()));
                call.ty = function.returns;
                columns[call.column.0 as usize].ty = call.ty;
            }
        }
    });
}
