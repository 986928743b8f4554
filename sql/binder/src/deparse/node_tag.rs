//! The kind of node that PostgreSQL has at the root of an expression. Tools tell constant defaults from others by it.

use super::tree::{DeparseInfo, Form};
use functions::postgres::cast_calls;
use plan::expr::{Callee, Expr, ExprKind};
use types::{Datum, SqlType, oid};

const CONSTANT: &str = "CONST";
const CALL: &str = "FUNCEXPR";

/// Of an expression that is assigned to a column of this type.
pub(super) fn assigned(expr: &Expr, to: SqlType, written: &DeparseInfo) -> &'static str {
    let (from, inner) = (expr.ty, root(expr, written));
    if types::domain_of(to.oid).is_some() && from.oid != to.oid {
        return "COERCETODOMAIN";
    }

    // The modifier of an interval takes part in reading its literal.
    let is_literal = from.oid == oid::UNKNOWN;
    let is_cut =
        to.typmod >= 0 && to.typmod != from.typmod && !(is_literal && to.oid == oid::INTERVAL);
    let is_array = |ty: SqlType| types::element_of(ty.oid).is_some();
    match () {
        _ if is_array(to) && (is_cut || is_array(from) && from.oid != to.oid) => "ARRAYCOERCEEXPR",
        _ if is_cut => CALL,
        _ if is_literal || from.oid == to.oid => inner,
        _ => match cast_calls(from, to) {
            _ if types::base_oid(from.oid) == to.oid => "RELABELTYPE",
            0 => "RELABELTYPE",
            1 => CALL,
            _ => "COERCEVIAIO",
        },
    }
}

fn root(expr: &Expr, written: &DeparseInfo) -> &'static str {
    match &expr.kind {
        ExprKind::Const(_) if types::domain_of(expr.ty.oid).is_some() => "COERCETODOMAIN",
        ExprKind::Const(Datum::Array(_)) if expr.ty.typmod >= 0 => "ARRAYCOERCEEXPR",
        ExprKind::Const(_) if expr.ty.typmod >= 0 && expr.ty.oid != oid::INTERVAL => CALL,
        ExprKind::Const(_) => CONSTANT,
        ExprKind::Cast { arg, .. } => assigned(arg, expr.ty, written),
        ExprKind::Column(id, _) => written.forms.get(id).map_or("VAR", of_form),
        ExprKind::Call(Callee::Operator(_), _) => "OPEXPR",
        ExprKind::And(_) | ExprKind::Or(_) | ExprKind::Not(_) => "BOOLEXPR",
        ExprKind::Distinct { negated: true, .. } => "BOOLEXPR",
        ExprKind::Distinct { .. } => "DISTINCTEXPR",

        ExprKind::IsNull(..) => "NULLTEST",
        ExprKind::IsBool { .. } => "BOOLEANTEST",
        ExprKind::Case { .. } => "CASEEXPR",
        ExprKind::Coalesce(_) => "COALESCEEXPR",
        ExprKind::Extreme(..) => "MINMAXEXPR",
        ExprKind::NullIf(..) => "NULLIFEXPR",
        ExprKind::AnyAll { .. } | ExprKind::InList { .. } => "SCALARARRAYOPEXPR",
        ExprKind::Array(..) => "ARRAYEXPR",
        ExprKind::Row(..) => "ROWEXPR",
        ExprKind::Subscript(..) => "SUBSCRIPTINGREF",
        ExprKind::Field(..) => "FIELDSELECT",
        _ => CALL,
    }
}

fn of_form(form: &Form) -> &'static str {
    match form {
        Form::Word(_) => "SQLVALUEFUNCTION",
        Form::Case { .. } => "CASEEXPR",
        Form::Collate(..) => "COLLATEEXPR",
        Form::Unknown { .. } => "BOOLEANTEST",
        Form::Operator(..) => "OPEXPR",
        Form::AnyAll(..) => "SCALARARRAYOPEXPR",
        Form::Subscript(..) => "SUBSCRIPTINGREF",
        Form::System(..) | Form::Row(..) => "VAR",
        _ => CALL,
    }
}
