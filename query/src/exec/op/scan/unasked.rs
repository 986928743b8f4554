//! Subqueries that fail before the scan begins, although no row would get to them:
//!
//! ```text
//! SELECT * FROM t WHERE v > (SELECT 100 / count(*) FROM t)      no rows for an empty t
//! ```
//!
//! Their values go to the shards with the scan, so they are computed first.

use super::ScanOp;
use crate::exec::errors::{ExecError, ExecResult};
use crate::exec::exprs::and_parts;
use crate::exec::op::Operator;
use crate::exec::state::Cx;
use crate::plan::expr::{Expr, ExprKind};
use crate::plan::physical::{Node, Op, Scan};

/// Classes of errors that stem from values: too many rows of a subquery, data, RAISE.
const OF_VALUES: [&str; 3] = ["21", "22", "P0"];

/// Gives the error back if a row gets to what has failed.
pub(super) async fn check(
    error: ExecError,
    node: &Node,
    scan: &Scan,
    cx: &mut Cx<'_>,
) -> ExecResult<()> {
    let Some(filter) = scan.filter.as_ref().filter(|filter| is_of_value(&error) && waits(filter))
    else {
        return Err(error);
    };

    // The rows that the conditions in front of the subquery let pass.
    let parts = and_parts(filter);
    let front: Vec<Expr> = parts.iter().take_while(|part| !waits(part)).cloned().collect();
    let bare = Scan {
        filter: (!front.is_empty()).then(|| Expr::and(front)),
        local_filter: None,
        emit: Vec::new(),
        row_key: false,
        partial: None,
        limit: None,
        top: None,
        lock: None,
        search: None,
        ..scan.clone()
    };

    let mut rows = ScanOp::new(&bare);
    let op = Op::Scan(Box::new(bare));
    let node = Node { id: node.id, op, types: Vec::new(), columns: Vec::new(), rows: 0.0 };
    while let Some(batch) = rows.next(&node, cx).await? {
        if batch.rows > 0 {
            return Err(error);
        }
    }
    Ok(())
}

fn is_of_value(error: &ExecError) -> bool {
    match error {
        ExecError::Sql(sql) => OF_VALUES.iter().any(|class| sql.code.0.starts_with(class)),
        _ => false,
    }
}

fn waits(expr: &Expr) -> bool {
    expr.any(&|e| matches!(e.kind, ExprKind::Awaited { .. }))
}
