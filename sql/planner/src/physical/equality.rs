//! Which equalities a hash table can decide, and by which keys.

use functions::postgres::is_hashable_operator;
use functions::{EvalContext, Function, Operator, Volatility};
use plan::expr::{Callee, Expr, ExprKind};
use types::oid::{ANY, BIT, DATE, MONEY, TIMESTAMP, TIMESTAMPTZ, TSVECTOR, VARBIT};
use types::{Datum, Oid, SqlResult, SqlType, datetime};

// Unlike casts, these give NULL for a value beyond the range of the result: it equals nothing there. Other nodes do not
// know them, and are never sent a stable function.
static TO_TIMESTAMP: Function = Function {
    volatility: Volatility::Stable,
    ..Function::new("timestamp", &[DATE], TIMESTAMP, to_timestamp)
};
static TO_TIMESTAMPTZ: Function = Function {
    volatility: Volatility::Stable,
    ..Function::new("timestamptz", &[ANY], TIMESTAMPTZ, to_timestamptz)
};

fn local_time(value: &Datum) -> Option<i64> {
    match value {
        Datum::Date(days) => datetime::date_to_timestamp(*days).ok(),
        Datum::Timestamp(micros) => Some(*micros),
        _ => None,
    }
}

fn to_timestamp(args: &[Datum], _: &EvalContext<'_>) -> SqlResult<Datum> {
    Ok(local_time(&args[0]).map_or(Datum::Null, Datum::Timestamp))
}

fn to_timestamptz(args: &[Datum], context: &EvalContext<'_>) -> SqlResult<Datum> {
    let zoned = |local| datetime::timestamp_to_timestamptz(local, context.settings).ok();
    Ok(local_time(&args[0]).and_then(zoned).map_or(Datum::Null, Datum::Timestamptz))
}

fn conversion(from: Oid, to: Oid) -> Option<&'static Function> {
    match (from, to) {
        (DATE, TIMESTAMP) => Some(&TO_TIMESTAMP),
        (DATE | TIMESTAMP, TIMESTAMPTZ) => Some(&TO_TIMESTAMPTZ),
        _ => None,
    }
}

/// Equal operands have equal [`hash_keys`]. `<>` asks the same of its equality.
pub(crate) fn is_hashable(op: &Operator) -> bool {
    // PostgreSQL can only sort these, but our hash keys are sort keys. Boxes, which are equal by their areas, have none.
    let is_sortable = op.left == op.right && matches!(op.left, MONEY | BIT | VARBIT | TSVECTOR);
    let is_known = |equality: &Operator| {
        (equality.oid != 0 || op.left == op.right) && is_hashable_operator(equality)
    };
    is_sortable
        || conversion(op.left, op.right).or(conversion(op.right, op.left)).is_some()
        || functions::operator("=", op.left, op.right).is_some_and(is_known)
}

/// Whether all values of one type that equal a value of the other are the same key. Two local times can be one instant
/// where a zone skips some, and geometric values are equal by their size or within a tolerance.
pub(crate) fn finds_one_value(own: SqlType, other: SqlType) -> bool {
    let (own, other) = (types::base_oid(own.oid), types::base_oid(other.oid));
    let is_geometric = types::type_by_oid(own).is_some_and(|info| info.category == 'G');
    !is_geometric && !matches!((own, other), (DATE | TIMESTAMP, TIMESTAMPTZ))
}

/// What is hashed for the operands of such an operator. Integers, floats and strings of all widths have the same keys.
pub(super) fn hash_keys(op: &Operator, a: &Expr, b: &Expr) -> (Expr, Expr) {
    (converted(a, op.left, op.right), converted(b, op.right, op.left))
}

/// The hash key of one operand of an equality, and the equality between the other operand and that key.
pub(super) fn keyed(
    op: &Operator,
    operand: &Expr,
    is_left: bool,
) -> Option<(Expr, &'static Operator)> {
    let (own, other) = if is_left { (op.left, op.right) } else { (op.right, op.left) };
    let key = conversion(own, other).map_or(own, |function| function.returns);
    Some((converted(operand, own, other), functions::operator("=", other, key)?))
}

fn converted(operand: &Expr, from: Oid, to: Oid) -> Expr {
    let Some(function) = conversion(from, to) else { return operand.clone() };
    Expr::new(ExprKind::Call(Callee::Function(function), vec![operand.clone()]), SqlType::new(to))
}
