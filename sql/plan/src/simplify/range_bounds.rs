//! A column within a constant range lies between two bounds, which indexes, statistics and partitions understand.
//!
//! ```text
//! n <@ int4range(3, 8)        n >= 3 AND n < 8
//! ```

use crate::expr::{Callee, Expr, ExprKind};
use types::{Datum, SqlType, oid};

pub(super) fn as_bounds(condition: &Expr) -> Option<Expr> {
    let (column, range) = match condition.as_binary()? {
        (op, column, range) if op.symbol == "<@" => (column, range),
        (op, range, column) if op.symbol == "@>" => (column, range),
        _ => return None,
    };
    let Datum::Range(range) = range.as_const()? else { return None };
    let ty = types::subtype_of(range.type_oid)?;
    let is_plain = matches!(
        ty,
        oid::INT4 | oid::INT8 | oid::NUMERIC | oid::DATE | oid::TIMESTAMP | oid::TIMESTAMPTZ
    );
    column.uncast().as_column().filter(|_| is_plain && column.ty.oid == ty)?;

    let ((lower, upper), mut parts) = (range.bounds.as_ref()?, Vec::new());
    for (bound, symbols) in [(lower, [">", ">="]), (upper, ["<", "<="])] {
        if !matches!(bound.value, Datum::Null) {
            let op = functions::operator(symbols[usize::from(bound.is_inclusive)], ty, ty)?;
            let args = vec![column.clone(), Expr::constant(bound.value.clone(), SqlType::new(ty))];
            parts.push(Expr::new(ExprKind::Call(Callee::Operator(op), args), SqlType::BOOL));
        }
    }

    // Without any bound the condition is still NULL for NULL.
    (!parts.is_empty()).then(|| Expr::and(parts))
}
