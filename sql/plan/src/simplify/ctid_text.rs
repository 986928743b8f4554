//! `ctid::text = x` compares rows, not texts: one row's `ctid` has several spellings.

use crate::expr::{Callee, Expr, ExprKind};
use functions::{EvalContext, Function, Operator, Volatility};
use std::sync::Arc;
use types::{Array, Datum, SqlResult, SqlType, oid, sqlstate, tid};

/// Reads a text, or an array of them. Unlike a cast it takes any text. Aliases belong to the session, so it is only stable.
static TO_TID: Function = Function {
    volatility: Volatility::Stable,
    ..Function::new("to_tid", &[oid::ANY], oid::ANY, to_tid)
};

fn to_tid(args: &[Datum], _: &EvalContext<'_>) -> SqlResult<Datum> {
    read(&args[0])
}

fn read(value: &Datum) -> SqlResult<Datum> {
    Ok(match value {
        Datum::Text(text) => match tid::parse(text) {
            Err(error) if error.code == sqlstate::INVALID_TEXT_REPRESENTATION => {
                Datum::Bytea(tid::parse("(0,0)")?.into())
            }
            parsed => Datum::Bytea(parsed?.into()),
        },
        Datum::Array(array) => {
            let values = array.values.iter().map(read).collect::<SqlResult<_>>()?;
            Datum::Array(Arc::new(Array::one_dimensional(oid::TID, values)))
        }
        _ => Datum::Null,
    })
}

/// Rewrites `=`, `<>`, IN and ANY over the text of a `ctid`.
pub(super) fn compare_as_tid(expr: &mut Expr) {
    let op: &mut &'static Operator = match &mut expr.kind {
        ExprKind::Call(Callee::Operator(op), args)
            if args.iter().any(|arg| ctid_of(arg).is_some()) =>
        {
            op
        }
        ExprKind::InList { eq: op, arg, .. } | ExprKind::AnyAll { op, arg, .. }
            if ctid_of(arg).is_some() =>
        {
            op
        }
        _ => return,
    };
    let is_equality = matches!((op.symbol, op.left, op.right), ("=" | "<>", oid::TEXT, oid::TEXT));
    let Some(of_tids) = functions::operator(op.symbol, oid::TID, oid::TID).filter(|_| is_equality)
    else {
        return;
    };

    *op = of_tids;
    expr.children_mut(&mut |operand| {
        let ty =
            types::element_of(operand.ty.oid).and(types::array_of(oid::TID)).unwrap_or(oid::TID);
        let parsed = || {
            Expr::new(
                ExprKind::Call(Callee::Function(&TO_TID), vec![operand.clone()]),
                SqlType::new(ty),
            )
        };
        *operand = ctid_of(operand).cloned().unwrap_or_else(parsed);
    });
}

/// The `ctid` in `ctid::text`. It is a cast of the row's key.
fn ctid_of(expr: &Expr) -> Option<&Expr> {
    let text = expr.uncast();
    let ExprKind::Cast { arg: ctid, .. } = &text.kind else { return None };
    let ExprKind::Cast { arg: key, .. } = &ctid.kind else { return None };
    matches!(
        (key.ty.oid, ctid.ty.oid, text.ty.oid, text.ty.typmod),
        (oid::BYTEA, oid::TID, oid::TEXT | oid::VARCHAR, ..0)
    )
    .then_some(&**ctid)
}
