//! What conditions ask of single columns.

use super::keys::IndexMatch;
use base::codec::Direction;
use plan::expr::{Callee, ColId, Expr, ExprKind, turned};
use plan::logical::Get;
use plan::physical::{KeyColumn, KeySpec};
use schema::descriptor::Table;
use std::collections::BTreeSet;
use types::{Datum, Oid, SqlType, oid};

/// A conjunct that restricts one column.
pub struct Restriction {
    /// Which conjunct.
    pub part: usize,
    /// The column's position in the table.
    pub position: usize,
    pub test: Test,
    /// Whether its values may be combined with several values of an earlier column of a key.
    pub combines: bool,
}

/// What a restriction says of the column's value.
pub enum Test {
    /// Equal to one of these.
    Equal(Vec<Expr>),
    /// Equal to an element of this array.
    EqualAny(Expr),
    /// Above (inclusive?).
    Low(Expr, bool),
    /// Below (inclusive?).
    High(Expr, bool),
}

/// Finds the conjuncts that restrict a column of the table by a value known before the scan.
/// `column_at` tells the position of a column of this table reference.
pub fn restrictions(
    parts: &[Expr],
    own: &BTreeSet<ColId>,
    column_at: &dyn Fn(ColId) -> Option<usize>,
    table: &Table,
) -> Vec<Restriction> {
    let mut out = Vec::new();
    for (part, expr) in parts.iter().enumerate() {
        if let Some((column, test)) = restriction(expr, own)
            && let Some(position) = column_at(column)
            && fits(table.columns[position].ty, &test)
        {
            out.push(Restriction { part, position, test, combines: true });
        }
    }
    out
}

/// A condition that names a row by its key: `ctid = …`, WHERE CURRENT OF.
pub(super) fn by_row_key(get: &Get, parts: &[Expr], own: &BTreeSet<ColId>) -> Option<IndexMatch> {
    let row_key = get.row_key?;
    let is_key = |expr: &Expr| {
        // `ctid` is the row's key as another type.
        let column = match &expr.kind {
            ExprKind::Cast { arg, .. } => arg,
            _ => expr,
        };
        column.as_column() == Some(row_key)
    };

    // A volatile expression may have another value for each row.
    let is_known = |expr: &Expr| {
        let used = expr.columns();
        let is_free = used.is_disjoint(own) && !used.contains(&row_key);
        is_free && !expr.has_volatile()
    };

    parts.iter().enumerate().find_map(|(part, expr)| {
        let (op, a, b) = expr.as_binary()?;
        let wanted = match (is_key(a), is_key(b)) {
            (true, false) => b,
            (false, true) => a,
            _ => return None,
        };
        let row = (op.symbol == "=" && is_known(wanted)).then(|| wanted.clone())?;
        let spec = KeySpec { row: Some(row), unique: true, ..KeySpec::default() };
        Some(IndexMatch { spec, used: vec![part], positions: Vec::new() })
    })
}

/// The values that columns have to equal one of, by the columns' positions.
pub(super) fn equalities(table: &Table, found: Vec<Restriction>) -> Vec<(usize, KeyColumn)> {
    let key = |restriction: Restriction| {
        let (values, is_array) = match restriction.test {
            Test::Equal(values) => (values, false),
            Test::EqualAny(array) => (vec![array], true),
            Test::Low(..) | Test::High(..) => return None,
        };
        let (place, direction) = (restriction.position, Direction::Asc);
        Some((place, KeyColumn { ty: table.columns[place].ty, direction, values, is_array }))
    };
    found.into_iter().filter_map(key).collect()
}

fn restriction(expr: &Expr, own: &BTreeSet<ColId>) -> Option<(ColId, Test)> {
    let known = |e: &Expr| is_known(e, own);
    match &expr.kind {
        ExprKind::Call(Callee::Operator(op), args) => compared(op.symbol, args, own),
        ExprKind::InList { arg, list, negated: false, .. } => {
            let column = column_of(arg).filter(|c| own.contains(c))?;
            list.iter().all(known).then(|| (column, Test::Equal(list.clone())))
        }
        ExprKind::AnyAll { op, arg, array, all: false } if op.symbol == "=" => {
            let column = column_of(arg).filter(|c| own.contains(c))?;
            known(array).then(|| (column, Test::EqualAny(array.as_ref().clone())))
        }
        // A boolean column by itself.
        ExprKind::Column(id, _) if own.contains(id) => {
            Some((*id, Test::Equal(vec![Expr::bool(true)])))
        }
        _ => None,
    }
}

/// Whether an expression has one value for all rows of the table with these columns.
pub(super) fn is_known(expr: &Expr, own: &BTreeSet<ColId>) -> bool {
    expr.columns().is_disjoint(own) && !expr.has_volatile()
}

/// A comparison of a column with something that is known before the scan.
fn compared(symbol: &str, args: &[Expr], own: &BTreeSet<ColId>) -> Option<(ColId, Test)> {
    let [a, b] = args else { return None };

    // `5 < a` says the same as `a > 5`.
    let (column, value, symbol) = match (column_of(a), column_of(b)) {
        (Some(column), _) if is_known(b, own) && own.contains(&column) => (column, b, symbol),
        (_, Some(column)) if is_known(a, own) && own.contains(&column) => {
            (column, a, turned(symbol)?)
        }
        _ => return None,
    };
    let value = value.clone();
    let test = match symbol {
        "=" => Test::Equal(vec![value]),
        // `a ~ '^(x)$'` says the same as `a = 'x'`.
        "~" => Test::Equal(vec![literal_pattern(&value)?]),
        "<" => Test::High(value, false),
        "<=" => Test::High(value, true),
        ">" => Test::Low(value, false),
        ">=" => Test::Low(value, true),
        _ => return None,
    };
    Some((column, test))
}

/// A column, or one behind a cast that changes no bytes (varchar to text).
pub(crate) fn column_of(expr: &Expr) -> Option<ColId> {
    match &expr.kind {
        ExprKind::Column(id, _) => Some(*id),
        ExprKind::Cast { arg, .. } if is_relabel(arg.ty.oid, expr.ty) => column_of(arg),
        _ => None,
    }
}

/// `varchar(3)` cuts, and `name` too; otherwise these are names for the same strings.
fn is_relabel(from: Oid, to: SqlType) -> bool {
    // A domain is what it is declared over.
    let from = types::base_oid(from);
    let is_string = is_string(from) && matches!(to.oid, oid::TEXT | oid::VARCHAR);
    to.typmod < 0 && (is_string || from == to.oid)
}

/// True if the values of both types are strings without padding.
pub(super) fn is_same_string(a: Oid, b: Oid) -> bool {
    is_string(a) && is_string(b)
}

/// Types whose values are strings without padding.
fn is_string(ty: Oid) -> bool {
    matches!(ty, oid::TEXT | oid::VARCHAR | oid::NAME)
}

/// Integers of any width.
pub(super) fn is_integer(ty: Oid) -> bool {
    matches!(ty, oid::INT2 | oid::INT4 | oid::INT8)
}

/// The one string that a regular expression matches, if it is as simple as `^(people)$`: so psql asks
/// for a relation by name.
fn literal_pattern(pattern: &Expr) -> Option<Expr> {
    let ExprKind::Const(Datum::Text(text)) = &pattern.kind else { return None };
    let inner = text.strip_prefix('^')?.strip_suffix('$')?;
    let inner = inner.strip_prefix('(').and_then(|rest| rest.strip_suffix(')')).unwrap_or(inner);
    let is_literal = inner.chars().all(|c| c.is_alphanumeric() || c == '_' || c == ' ');
    is_literal.then(|| Expr { kind: ExprKind::Const(Datum::Text(inner.into())), ..pattern.clone() })
}

/// Values of the other side's type can be written as keys of the column's.
fn fits(column: SqlType, test: &Test) -> bool {
    let ok = |e: &Expr| key_compatible(column.oid, e.ty.oid);
    match test {
        Test::Equal(values) => values.iter().all(ok),
        Test::EqualAny(array) => {
            types::element_of(array.ty.oid).is_some_and(|e| key_compatible(column.oid, e))
        }
        Test::Low(value, _) | Test::High(value, _) => ok(value),
    }
}

/// The same type, integers of different width, or strings without padding.
pub(crate) fn key_compatible(column: Oid, value: Oid) -> bool {
    let (column, value) = (types::base_oid(column), types::base_oid(value));
    column == value
        || (is_integer(column) && is_integer(value))
        || (is_string(column) && is_string(value))
        || (matches!(column, oid::OID | oid::REGCLASS) && matches!(value, oid::OID | oid::REGCLASS))
}
