//! Expressions as EXPLAIN shows them.

use plan::expr::{Callee, Expr, ExprKind};
use std::sync::Arc;
use types::{Array, Datum, Settings, SqlType, oid};

/// How slots and columns are called.
pub(super) struct Names<'a> {
    /// By slot.
    pub(super) slots: Vec<String>,
    /// By column number, for conditions that were not lowered.
    pub(super) column: &'a dyn Fn(plan::expr::ColId) -> String,
    /// The values of the parameters, as far as they are known.
    pub(super) params: &'a [Datum],
}

/// An expression as SQL.
pub(super) fn show(expr: &Expr, names: &Names<'_>) -> String {
    match &expr.kind {
        ExprKind::Const(value) => constant(value, expr),
        ExprKind::Param(at) => names
            .params
            .get(*at)
            .map_or_else(|| format!("${}", at + 1), |value| constant(value, expr)),
        // PostgreSQL shows an outer value as it shows a parameter.
        ExprKind::Outer(at) => format!("${at}"),
        // A slot is shown as the column that it holds.
        ExprKind::Slot(at) => names.slots.get(*at).cloned().unwrap_or_else(|| format!("#{at}")),
        ExprKind::Column(id, _) => (names.column)(*id),
        ExprKind::Call(Callee::Operator(op), args) => operator(op.symbol, args, names),
        ExprKind::Call(Callee::Function(f), args) if f.name == functions::collation::RELABEL => {
            list(args, names)
        }
        ExprKind::Call(callee, args) if callee.is(&functions::ROW_PLACE) => show(&args[0], names),
        ExprKind::Call(Callee::Function(f), args) => format!("{}({})", f.name, list(args, names)),
        ExprKind::Cast { arg, .. } => format!("({})::{}", show(arg, names), expr.ty),
        ExprKind::And(parts) => joined(parts, " AND ", names),
        ExprKind::Or(parts) => joined(parts, " OR ", names),
        ExprKind::Not(arg) => format!("(NOT {})", show(arg, names)),
        ExprKind::IsNull(arg, negated) => {
            format!("({} IS {}NULL)", show(arg, names), if *negated { "NOT " } else { "" })
        }
        ExprKind::IsBool { arg, value, negated } => is_bool(arg, *value, *negated, names),
        ExprKind::Distinct { args, negated, .. } => {
            let not = if *negated { "NOT " } else { "" };
            format!("({} IS {not}DISTINCT FROM {})", show(&args[0], names), show(&args[1], names))
        }
        ExprKind::Case { whens, otherwise } => case(whens, otherwise.as_deref(), names),
        ExprKind::Coalesce(args) => format!("COALESCE({})", list(args, names)),
        ExprKind::Extreme(true, args) => format!("GREATEST({})", list(args, names)),
        ExprKind::Extreme(false, args) => format!("LEAST({})", list(args, names)),
        ExprKind::NullIf(_, args) => format!("NULLIF({})", list(&args[..], names)),
        ExprKind::AnyAll { op, arg, array, all } => any_all(op.symbol, arg, array, *all, names),
        // PostgreSQL shows IN as a comparison with an array.
        ExprKind::InList { arg, list: items, negated, .. } => in_list(arg, items, *negated, names),
        ExprKind::Array(items, _) => format!("ARRAY[{}]", list(items, names)),
        ExprKind::Row(_, items) => format!("ROW({})", list(items, names)),
        ExprKind::Subscript(value, indexes) => {
            format!("{}[{}]", show(value, names), list(indexes, names))
        }
        // PostgreSQL calls the fields of a record without names f1, f2 and so on.
        ExprKind::Field(value, at) => format!("({}).f{}", show(value, names), at + 1),
        // A subquery that runs once is an InitPlan, and `$0` is its value.
        ExprKind::Awaited { at, args, .. } if args.is_empty() => format!("${at}"),
        ExprKind::Subquery(_) | ExprKind::Awaited { .. } => "(SubPlan)".to_owned(),
        ExprKind::Host(f, args) => format!("{}({})", f.name, list(args, names)),
    }
}

fn operator(symbol: &str, args: &[Expr], names: &Names<'_>) -> String {
    match args {
        [a, b] => format!("({} {symbol} {})", show(a, names), show(b, names)),
        [a] => format!("({symbol} {})", show(a, names)),
        _ => symbol.to_owned(),
    }
}

fn is_bool(arg: &Expr, value: bool, negated: bool, names: &Names<'_>) -> String {
    let not = if negated { "NOT " } else { "" };
    let value = if value { "TRUE" } else { "FALSE" };
    format!("({} IS {not}{value})", show(arg, names))
}

fn case(whens: &[(Expr, Expr)], otherwise: Option<&Expr>, names: &Names<'_>) -> String {
    let mut out = "CASE".to_owned();
    for (when, then) in whens {
        out += &format!(" WHEN {} THEN {}", show(when, names), show(then, names));
    }
    if let Some(otherwise) = otherwise {
        out += &format!(" ELSE {}", show(otherwise, names));
    }
    out + " END"
}

fn any_all(symbol: &str, arg: &Expr, array: &Expr, all: bool, names: &Names<'_>) -> String {
    let word = if all { "ALL" } else { "ANY" };
    format!("({} {symbol} {word} ({}))", show(arg, names), show(array, names))
}

fn in_list(arg: &Expr, items: &[Expr], negated: bool, names: &Names<'_>) -> String {
    let (op, word) = if negated { ("<>", "ALL") } else { ("=", "ANY") };
    format!("({} {op} {word} ({}))", show(arg, names), array_of(items, names))
}

fn joined(parts: &[Expr], word: &str, names: &Names<'_>) -> String {
    let texts: Vec<String> = parts.iter().map(|p| show(p, names)).collect();
    format!("({})", texts.join(word))
}

/// Conditions that all have to hold, from their texts.
pub(super) fn conjunction(texts: &[String]) -> String {
    match texts {
        [one] => one.clone(),
        many => format!("({})", many.join(" AND ")),
    }
}

fn list(args: &[Expr], names: &Names<'_>) -> String {
    args.iter().map(|a| show(a, names)).collect::<Vec<_>>().join(", ")
}

/// PostgreSQL shows a list of constants as one array literal.
fn array_of(items: &[Expr], names: &Names<'_>) -> String {
    let values: Option<Vec<Datum>> = items.iter().map(|item| item.as_const().cloned()).collect();
    let (Some(values), Some(first)) = (values, items.first()) else {
        return format!("ARRAY[{}]", list(items, names));
    };

    let array = Array::one_dimensional(first.ty.oid, values);
    let ty = SqlType::new(array.type_oid());
    let text = types::text::to_string(&Datum::Array(Arc::new(array)), ty, &Settings::default());
    format!("'{}'::{}[]", text.replace('\'', "''"), first.ty)
}

fn constant(value: &Datum, expr: &Expr) -> String {
    match value {
        Datum::Null => format!("NULL::{}", expr.ty),
        Datum::Bool(b) => b.to_string(),
        // Integers, booleans and numerics stand without their type.
        Datum::Int4(v) => v.to_string(),
        value => {
            let text = types::text::to_string(value, expr.ty, &Settings::default());
            if expr.ty.oid == oid::NUMERIC {
                return text;
            }
            format!("'{}'::{}", text.replace('\'', "''"), expr.ty)
        }
    }
}
