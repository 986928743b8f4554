//! Small expressions and operators that the binder makes in many places.

use crate::query::with_columns;
use functions::Function;
use plan::expr::equal::same_expr;
use plan::expr::{Callee, ColId, Expr, ExprKind};
use plan::logical::{Cte, JoinKind, LogicalPlan, SortKey};
use std::collections::BTreeSet;
use types::{Datum, Oid, SqlType, oid};

// Small expressions that the binder makes in many places, and questions about lists of expressions.

pub(crate) fn int4(value: i32) -> Expr {
    Expr::constant(Datum::Int4(value), SqlType::INT4)
}

pub(crate) fn int8(value: i64) -> Expr {
    Expr::constant(Datum::Int8(value), SqlType::INT8)
}

pub(crate) fn oid_constant(value: Oid) -> Expr {
    Expr::constant(Datum::Oid(value), SqlType::OID)
}

/// `ARRAY[…]` of values that are texts.
pub(crate) fn text_array(texts: Vec<Expr>) -> Expr {
    Expr::new(ExprKind::Array(texts, false), SqlType::new(oid::TEXT_ARRAY))
}

/// A call of a built-in function whose arguments have their types already.
pub(crate) fn function_call(function: &'static Function, args: Vec<Expr>, ty: SqlType) -> Expr {
    Expr::new(ExprKind::Call(Callee::Function(function), args), ty)
}

/// A cast that is done when the statement runs.
pub(crate) fn cast_expr(arg: Expr, to: SqlType, explicit: bool) -> Expr {
    Expr::new(ExprKind::Cast { arg: Box::new(arg), explicit }, to)
}

/// `NOT condition`.
pub(crate) fn negation(condition: Expr) -> Expr {
    Expr::new(ExprKind::Not(Box::new(condition)), SqlType::BOOL)
}

/// Conditions joined by AND, or else by OR.
pub(crate) fn and_or(is_and: bool, parts: Vec<Expr>) -> Expr {
    let kind = if is_and { ExprKind::And(parts) } else { ExprKind::Or(parts) };
    Expr::new(kind, SqlType::BOOL)
}

/// `arg IS NULL`, or `arg IS NOT NULL`.
pub(crate) fn null_test(arg: Expr, negated: bool) -> Expr {
    Expr::new(ExprKind::IsNull(Box::new(arg), negated), SqlType::BOOL)
}

/// `CASE WHEN test THEN NULL ELSE value END`.
pub(crate) fn null_when(test: Expr, value: Expr) -> Expr {
    let ty = value.ty;
    let whens = vec![(test, Expr::null(ty))];
    Expr::new(ExprKind::Case { whens, otherwise: Some(Box::new(value)) }, ty)
}

pub(crate) fn type_oids(exprs: &[Expr]) -> Vec<Oid> {
    exprs.iter().map(|expr| expr.ty.oid).collect()
}

/// Whether the list has the same expression.
pub(crate) fn is_among(expr: &Expr, list: &[Expr]) -> bool {
    list.iter().any(|other| same_expr(other, expr))
}

/// The columns that any of these expressions reads.
pub(crate) fn columns_read<'e>(exprs: impl IntoIterator<Item = &'e Expr>) -> BTreeSet<ColId> {
    let mut used = BTreeSet::new();
    exprs.into_iter().for_each(|expr| expr.free_columns(&mut used));
    used
}

// Operators that the binder puts above rows in many places.

/// The rows with computed columns; without any they stay as they are.
pub(crate) fn extended(rel: LogicalPlan, computed: Vec<(ColId, Expr)>) -> LogicalPlan {
    if computed.is_empty() { rel } else { with_columns(rel, computed) }
}

/// Adds computed columns to rows that stand in a plan already.
pub(crate) fn add_columns(rel: &mut LogicalPlan, computed: Vec<(ColId, Expr)>) {
    *rel = with_columns(std::mem::replace(rel, LogicalPlan::Unit), computed);
}

/// The rows below the WITH queries that they read, if there are any.
pub(crate) fn with_ctes(body: LogicalPlan, ctes: Vec<Cte>) -> LogicalPlan {
    if ctes.is_empty() { body } else { LogicalPlan::With { ctes, body: Box::new(body) } }
}

pub(crate) fn sorted(rel: LogicalPlan, keys: Vec<SortKey>) -> LogicalPlan {
    if keys.is_empty() { rel } else { LogicalPlan::Sort { input: Box::new(rel), keys } }
}

pub(crate) fn ascending(column: ColId, ty: SqlType) -> SortKey {
    SortKey { expr: Expr::column(column, ty), desc: false, nulls_first: false, rules: None }
}

/// A call of a stable function of the session that has no name in SQL.
pub(crate) fn session_call(name: &str, args: Vec<Expr>, returns: SqlType) -> Expr {
    let function = plan::HostFunction {
        volatility: functions::Volatility::Stable,
        ..plan::HostFunction::new("sharddb", name, &type_oids(&args), returns)
    };
    Expr::new(ExprKind::Host(function.into(), args), returns)
}

/// Each left row with each right row. `lateral`: the right side reads the left row.
pub(crate) fn all_pairs(left: LogicalPlan, right: LogicalPlan, lateral: bool) -> LogicalPlan {
    let (left, right) = (Box::new(left), Box::new(right));
    LogicalPlan::Join { kind: JoinKind::Inner, left, right, on: Expr::bool(true), lateral }
}

/// Tells a hypothetical-set aggregate how a key is sorted, and as which type.
pub(crate) fn sort_flags(key: &plan::logical::SortKey, ty: SqlType) -> Expr {
    let descending = if key.desc { functions::DESCENDING } else { 0 };
    let nulls_first = if key.nulls_first { functions::NULLS_FIRST } else { 0 };
    int8(descending | nulls_first | i64::from(ty.oid))
}
