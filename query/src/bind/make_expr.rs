//! Small expressions that the binder makes in many places, and questions about lists of expressions.

use crate::plan::expr::{Callee, ColId, Expr, ExprKind};
use crate::plan::same::same_expr;
use functions::Function;
use std::collections::BTreeSet;
use types::{Datum, Oid, SqlType, oid};

pub(super) fn int4(value: i32) -> Expr {
    Expr::constant(Datum::Int4(value), SqlType::INT4)
}

pub(super) fn int8(value: i64) -> Expr {
    Expr::constant(Datum::Int8(value), SqlType::INT8)
}

pub(super) fn oid_constant(value: Oid) -> Expr {
    Expr::constant(Datum::Oid(value), SqlType::OID)
}

/// `ARRAY[…]` of values that are texts.
pub(super) fn text_array(texts: Vec<Expr>) -> Expr {
    Expr::new(ExprKind::Array(texts, false), SqlType::new(oid::TEXT_ARRAY))
}

/// A call of a built-in function whose arguments have their types already.
pub(super) fn function_call(function: &'static Function, args: Vec<Expr>, ty: SqlType) -> Expr {
    Expr::new(ExprKind::Call(Callee::Function(function), args), ty)
}

/// A cast that is done when the statement runs.
pub(super) fn cast_expr(arg: Expr, to: SqlType, explicit: bool) -> Expr {
    Expr::new(ExprKind::Cast { arg: Box::new(arg), explicit }, to)
}

/// `NOT condition`.
pub(super) fn negation(condition: Expr) -> Expr {
    Expr::new(ExprKind::Not(Box::new(condition)), SqlType::BOOL)
}

/// Conditions joined by AND, or else by OR.
pub(super) fn and_or(is_and: bool, parts: Vec<Expr>) -> Expr {
    let kind = if is_and { ExprKind::And(parts) } else { ExprKind::Or(parts) };
    Expr::new(kind, SqlType::BOOL)
}

/// `arg IS NULL`, or `arg IS NOT NULL`.
pub(super) fn null_test(arg: Expr, negated: bool) -> Expr {
    Expr::new(ExprKind::IsNull(Box::new(arg), negated), SqlType::BOOL)
}

/// `CASE WHEN test THEN NULL ELSE value END`.
pub(super) fn null_when(test: Expr, value: Expr) -> Expr {
    let ty = value.ty;
    let whens = vec![(test, Expr::null(ty))];
    Expr::new(ExprKind::Case { whens, otherwise: Some(Box::new(value)) }, ty)
}

pub(super) fn type_oids(exprs: &[Expr]) -> Vec<Oid> {
    exprs.iter().map(|expr| expr.ty.oid).collect()
}

/// Whether the list has the same expression.
pub(super) fn is_among(expr: &Expr, list: &[Expr]) -> bool {
    list.iter().any(|other| same_expr(other, expr))
}

/// The columns that any of these expressions reads.
pub(super) fn columns_read<'e>(exprs: impl IntoIterator<Item = &'e Expr>) -> BTreeSet<ColId> {
    let mut used = BTreeSet::new();
    exprs.into_iter().for_each(|expr| expr.free_columns(&mut used));
    used
}
