//! One form for `x < 5`, `5 > x`, `x NOT IN (1, 2)` and `x = ANY (array)`.

use super::{Callee, Expr, ExprKind, turned};
use functions::Volatility;
use std::slice::from_ref;
use types::collation::Rules;
use types::{Datum, Oid, oid};

/// `operand symbol ANY (values)`, or ALL, in a total order.
pub(crate) struct Comparison<'e> {
    /// Without labels and casts that change no bytes.
    pub operand: &'e Expr,
    /// The locale by which it compares texts.
    pub rules: Option<Rules>,
    pub symbol: &'static str,
    pub values: &'e [Expr],
    pub value_type: Oid,
    /// The only value is an array, whose elements are meant.
    pub is_array: bool,
    pub is_all: bool,
    /// False where the time zone matters.
    pub is_immutable: bool,
}

impl<'e> Comparison<'e> {
    /// `None` for other conditions, and unless all values pass a test.
    pub(crate) fn of(
        condition: &'e Expr,
        is_value: &dyn Fn(&Expr) -> bool,
    ) -> Option<Comparison<'e>> {
        let (condition, is_negated) = match &condition.kind {
            ExprKind::Not(inner) => (&**inner, true),
            _ => (condition, false),
        };
        let (op, operand, symbol, values, is_all) = match &condition.kind {
            ExprKind::InList { eq, arg, list, negated } => {
                (*eq, &**arg, if *negated { "<>" } else { "=" }, &list[..], *negated)
            }
            ExprKind::AnyAll { op, arg, array, all } => {
                (*op, &**arg, op.symbol, from_ref(&**array), *all)
            }
            _ => match condition.as_binary()? {
                (op, a, b) if is_value(b) => (op, a, op.symbol, from_ref(b), false),
                (op, a, b) => (op, b, turned(op.symbol).unwrap_or(op.symbol), from_ref(a), false),
            },
        };

        let (negation, first) = (negator(symbol)?, types::base_oid(values.first()?.ty.oid));
        let is_array = matches!(condition.kind, ExprKind::AnyAll { .. });
        let value_type = if is_array { types::base_oid(types::element_of(first)?) } else { first };

        // Geometric types compare their areas, and the operators of the others do not follow their keys.
        let is_unordered = value_type == oid::TID
            || matches!(value_type, oid::OIDVECTOR | oid::CUBE) && !matches!(symbol, "=" | "<>")
            || types::type_by_oid(value_type).is_some_and(|info| info.category == 'G');
        let rules = Rules::of(operand.ty.oid);
        let operand = if rules.is_some() { operand.without_label() } else { operand };
        (!is_unordered && values.iter().all(is_value)).then_some(Comparison {
            operand: operand.uncast(),
            rules,
            symbol: if is_negated { negation } else { symbol },
            values,
            value_type,
            is_array,
            is_all: is_all != is_negated,
            is_immutable: op.volatility == Volatility::Immutable,
        })
    }

    /// The values, if all are constants.
    pub(crate) fn constants(&self) -> Option<Vec<&'e Datum>> {
        match self.values[0].as_const()? {
            Datum::Array(array) if self.is_array => Some(array.values.iter().collect()),
            _ => self.values.iter().map(Expr::as_const).collect(),
        }
    }
}

fn negator(symbol: &str) -> Option<&'static str> {
    Some(match symbol {
        "=" => "<>",
        "<>" => "=",
        "<" => ">=",
        "<=" => ">",
        ">" => "<=",
        ">=" => "<",
        _ => return None,
    })
}

/// What a condition says of a boolean expression: `NOT done` is `done = false`.
pub(crate) fn truth(condition: &Expr) -> (&Expr, bool) {
    match &condition.kind {
        // `NOT (x IS TRUE)` also holds where `x` is NULL, so it does not mean `x = false`.
        ExprKind::Not(arg) if matches!(arg.kind, ExprKind::IsBool { .. }) => (&**arg, false),
        ExprKind::Not(arg) => {
            let (expr, value) = truth(arg);
            (expr, !value)
        }
        ExprKind::IsBool { arg, value, negated: false } => (&**arg, *value),
        ExprKind::Call(Callee::Operator(op), args) if op.symbol == "=" => match args.as_slice() {
            [arg, Expr { kind: ExprKind::Const(Datum::Bool(value)), .. }]
            | [Expr { kind: ExprKind::Const(Datum::Bool(value)), .. }, arg] => (arg, *value),
            _ => (condition, true),
        },
        _ => (condition, true),
    }
}
