//! Operations on constants that fail. PostgreSQL computes constants when it plans a statement, so `SELECT 1 / 0
//! FROM t` fails there even if `t` has no rows.

use plan::eval::{Env, eval_scalar};
use plan::expr::{Expr, ExprKind};
use plan::simplify::fold::{all_const, is_const};
use plan::simplify::{is_immutable, is_stable_cast};
use types::{Datum, Settings, SqlError};

/// The error that an expression ends with, whatever the row is. Its constants are folded already, so what is left of
/// them could not be computed.
pub fn constant_error(expr: &Expr, settings: &Settings) -> Option<SqlError> {
    plan::walk::deep(|| match &expr.kind {
        ExprKind::Case { whens, otherwise } => {
            for (test, result) in whens {
                match &test.kind {
                    // This result is never reached.
                    ExprKind::Const(Datum::Bool(false) | Datum::Null) => continue,
                    ExprKind::Const(_) => return constant_error(result, settings),
                    // Once the parameter has its value, this may be one of the two above.
                    _ if has_param(test) => return None,
                    _ => {}
                }
                let error = constant_error(test, settings);
                if let Some(error) = error.or_else(|| constant_error(result, settings)) {
                    return Some(error);
                }
            }
            otherwise.as_ref().and_then(|last| constant_error(last, settings))
        }
        ExprKind::Coalesce(args) => {
            // Nothing behind the first value counts.
            let is_value = |arg: &&Expr| is_const(arg) && !arg.is_null_const() || has_param(arg);
            let reached = args.iter().position(|arg| is_value(&arg)).unwrap_or(args.len());
            args[..reached].iter().find_map(|arg| constant_error(arg, settings))
        }
        _ => {
            let mut found = None;
            expr.children(&mut |child| {
                if found.is_none() {
                    found = constant_error(child, settings);
                }
            });
            found.or_else(|| own_error(expr, settings))
        }
    })
}

fn own_error(expr: &Expr, settings: &Settings) -> Option<SqlError> {
    let is_constant = match &expr.kind {
        ExprKind::Call(callee, args) => is_immutable(callee) && all_const(args),
        ExprKind::Cast { arg, .. } => is_const(arg) && is_stable_cast(arg.ty, expr.ty),
        _ => false,
    };
    let error = is_constant.then(|| eval_scalar(expr, &Env::bare(settings)).err()).flatten()?;
    // Other errors may come of the session that is missing here.
    error.code.0.starts_with("22").then_some(error)
}

fn has_param(expr: &Expr) -> bool {
    expr.any(&|e| matches!(e.kind, ExprKind::Param(_)))
}
