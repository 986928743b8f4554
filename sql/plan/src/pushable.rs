//! What shards can evaluate.
//!
//! ```text
//! WHERE a % 2 = 0                              evaluated by the shards
//! WHERE at > now() - interval '1 day'          the value is put in before the scan begins, then the same
//! WHERE at::date = '2024-05-06'                evaluated here: the result depends on the session's time zone
//! ```

use crate::expr::{Callee, Expr, ExprKind};
use crate::simplify::is_stable_cast;
use functions::Volatility;

/// True when an expression gives the same result on every node: immutable functions, casts that
/// depend on no setting, values known before the scan.
pub fn is_pushable(expr: &Expr) -> bool {
    if is_known_before(expr) {
        return true;
    }

    let here = match &expr.kind {
        // Only this node can run subqueries and functions of the session.
        ExprKind::Subquery(_) | ExprKind::Host(..) | ExprKind::Column(..) => false,
        // A subquery's value travels with the scan, unless it may turn out that nothing needs it.
        ExprKind::Awaited { args, .. } => args.is_empty(),
        ExprKind::Case { .. } | ExprKind::Coalesce(_) | ExprKind::And(_) | ExprKind::Or(_) => {
            !expr.any(&|e| matches!(e.kind, ExprKind::Awaited { .. }))
        }
        _ => is_fixed(expr),
    };
    if !here {
        return false;
    }
    let mut all = true;
    expr.children(&mut |child| all &= is_pushable(child));
    all
}

/// True for the root of an expression that depends on the session, but on no row: `now()`,
/// `current_setting('app.tenant')`.
pub fn is_known_before(expr: &Expr) -> bool {
    !is_fixed(expr) && !expr.any(&|e| !may_be_known(e))
}

/// True for an expression that any node can evaluate, and whose value only the row decides.
pub fn needs_only_row(expr: &Expr) -> bool {
    let needs_session =
        |part: &Expr| is_known_before(part) || matches!(part.kind, ExprKind::Awaited { .. });
    is_pushable(expr) && !expr.any(&needs_session)
}

/// Whether a node gives the same result everywhere for the same arguments.
fn is_fixed(expr: &Expr) -> bool {
    match &expr.kind {
        ExprKind::Call(Callee::Function(f), _) => {
            f.volatility == Volatility::Immutable && !f.variadic
        }
        ExprKind::Call(Callee::Operator(op), _)
        | ExprKind::AnyAll { op, .. }
        | ExprKind::InList { eq: op, .. }
        | ExprKind::Distinct { eq: op, .. }
        | ExprKind::NullIf(op, _) => op.volatility == Volatility::Immutable,
        ExprKind::Cast { arg, .. } => is_stable_cast(arg.ty, expr.ty),
        _ => true,
    }
}

/// Whether a node can have one value for all rows.
fn may_be_known(expr: &Expr) -> bool {
    match &expr.kind {
        ExprKind::Const(_) | ExprKind::Param(_) | ExprKind::Outer(_) | ExprKind::Cast { .. } => {
            true
        }
        ExprKind::Call(callee, _) => callee.volatility() != Volatility::Volatile,
        _ => false,
    }
}

/// Operators that take no row long.
pub const CHEAP: [&str; 11] = ["=", "<>", "<", "<=", ">", ">=", "+", "-", "*", "/", "%"];

/// True if an expression waits for nothing and takes little time for each row.
pub fn is_cheap(expr: &Expr) -> bool {
    !expr.any(&|part| match &part.kind {
        ExprKind::Call(Callee::Operator(op), _) | ExprKind::AnyAll { op, .. } => {
            !CHEAP.contains(&op.symbol)
        }
        ExprKind::Call(..) => part.any(&|arg| matches!(arg.kind, ExprKind::Slot(_))),
        ExprKind::Awaited { .. } => true,
        _ => false,
    })
}
