//! What conditions ask of single columns.

use super::keys::IndexMatch;
use super::prefix::{network_bounds, prefix_bounds, whole_pattern};
use crate::optimize::table_rows;
use base::codec::Direction;
use plan::bounds::is_time;
pub(crate) use plan::bounds::key_compatible;
use plan::expr::{Callee, ColId, Expr, ExprKind, turned};
use plan::logical::Get;
use plan::physical::{KeyColumn, KeyRange, KeySpec};
use schema::descriptor::IndexColumn;
use schema::descriptor::Table;
use std::collections::BTreeSet;
use types::collation::Rules;
use types::{Datum, Oid, SqlType, oid};

/// What a conjunct says of one column.
pub struct Restriction {
    /// Which conjunct.
    pub part: usize,
    /// The column's position in the table.
    pub position: usize,
    pub test: Test,
    /// The test says all that the conjunct does. If not, rows are checked against the conjunct as well.
    pub is_exact: bool,
    /// The locale by which the test compares texts.
    pub rules: Option<Rules>,
}

impl Restriction {
    /// Whether the keys of an index column compare as the test does. Texts with equal bytes have equal sort keys.
    pub(super) fn suits(&self, key: &IndexColumn) -> bool {
        let agrees = match self.test {
            _ if self.rules == key.rules() => true,
            Test::Present => true,
            Test::Low(..) | Test::High(..) => false,
            _ => self.rules.is_none() && key.rules().is_some_and(Rules::is_deterministic),
        };
        agrees && key.is_current()
    }
}

/// What a restriction says of the column's value.
pub enum Test {
    /// Equal to one of these.
    Equal(Vec<Expr>),
    /// Equal to an element of this array.
    EqualAny(Expr),
    /// Not distinct from one of these: NULL finds NULL.
    Same(Vec<Expr>),
    /// Not NULL.
    Present,
    /// Above (inclusive?).
    Low(Expr, bool),
    /// Below (inclusive?).
    High(Expr, bool),
}

/// Finds the conjuncts that restrict a column of the table by a value known before the scan.
/// `column_at` tells the position of a column of this table reference.
pub fn restrictions<'e>(
    parts: impl IntoIterator<Item = &'e Expr>,
    own: &BTreeSet<ColId>,
    column_at: &dyn Fn(ColId) -> Option<usize>,
    table: &Table,
) -> Vec<Restriction> {
    let mut out = Vec::new();
    for (part, expr) in parts.into_iter().enumerate() {
        let Some(position) = subject(expr, own).and_then(column_at) else { continue };
        let ty = table.columns[position].ty;

        let mut rules = None;
        expr.children(&mut |operand| rules = rules.or(Rules::of(operand.ty.oid)));
        let (tests, is_exact) = match test(expr, own) {
            // The binder has given both sides one type.
            Some(test) if rules.is_some() => (vec![test], true),
            Some(test) if fits(ty, &test) => (vec![test], true),
            Some(test) => (near_time(ty, test), false),
            None if key_compatible(ty.oid, oid::INET) => {
                (network_bounds(expr, own).unwrap_or_default(), false)
            }
            None => (prefix_bounds(expr, ty), false),
        };
        out.extend(tests.into_iter().map(|test| Restriction {
            part,
            position,
            test,
            is_exact,
            rules,
        }));
    }
    out
}

/// A condition that names rows by their keys: `ctid = …`, `ctid IN (…)`, WHERE CURRENT OF.
pub(super) fn by_row_key(get: &Get, parts: &[Expr], own: &BTreeSet<ColId>) -> Option<IndexMatch> {
    let row_key = get.row_key?;
    let is_key = |expr: &Expr| is_row_key(expr, row_key);
    let known = |expr: &Expr| is_known(expr, own) && !expr.columns().contains(&row_key);

    parts.iter().enumerate().find_map(|(part, expr)| {
        let (values, is_array) = match &expr.kind {
            ExprKind::InList { arg, list, negated: false, .. } if is_key(arg) => {
                (list.clone(), false)
            }
            ExprKind::AnyAll { op, arg, array, all: false } if op.symbol == "=" && is_key(arg) => {
                (vec![Expr::clone(array)], true)
            }
            _ => match expr.as_equality()? {
                (key, value) | (value, key) if is_key(key) => (vec![value.clone()], false),
                _ => return None,
            },
        };

        let points = values.len();
        let (ty, direction) = (SqlType::BYTEA, Direction::Asc);
        let row = values.iter().all(known).then_some(KeyColumn {
            ty,
            direction,
            values,
            is_array,
            null_matches: false,
        })?;
        let spec = KeySpec { row: Some(row), unique: true, ..KeySpec::default() };
        let share = points as f64 / table_rows(get.rows());

        // The key finds the row in any version, so a condition on `ctid` has to look at it again.
        let is_exact = !expr.any(&|own| key_in_place(own).is_some());
        let exact = Vec::from_iter(is_exact.then_some(part));
        Some(IndexMatch { spec, used: vec![part], exact, share, points })
    })
}

fn is_row_key(expr: &Expr, row_key: ColId) -> bool {
    let column = match &expr.kind {
        ExprKind::Cast { arg, .. } if expr.ty.oid == oid::TID => key_in_place(arg).unwrap_or(arg),
        _ => expr,
    };
    column.as_column() == Some(row_key)
}

/// The key that the bytes of a `ctid` are made of.
fn key_in_place(expr: &Expr) -> Option<&Expr> {
    let ExprKind::Call(callee, args) = &expr.kind else { return None };
    args.first().filter(|_| callee.is(&functions::ROW_PLACE))
}

/// Bounds on `ctid`, by which tools read a table in parts.
pub(super) fn by_tid_range(get: &Get, parts: &[Expr]) -> Option<IndexMatch> {
    let (row_key, mut found) = (get.row_key?, IndexMatch::default());
    let own = get.own_columns().into_iter().chain([row_key]).collect();
    let (mut low, mut high) = (Vec::new(), Vec::new());
    for (at, part) in parts.iter().enumerate() {
        let (symbol, value) = match part.as_binary() {
            Some((op, key, value)) if is_row_key(key, row_key) => (Some(op.symbol), value),
            Some((op, value, key)) if is_row_key(key, row_key) => (turned(op.symbol), value),
            _ => continue,
        };
        match symbol.filter(|_| is_known(value, &own)) {
            Some(">" | ">=") => low.push((value.clone(), true)),
            Some("<" | "<=") => high.push((value.clone(), true)),
            _ => continue,
        }

        let is_page =
            matches!(value.as_const(), Some(Datum::Bytea(tid)) if types::tid::is_page(tid));
        found.used.push(at);
        found.exact.extend(is_page.then_some(at));
    }

    let range = Some(KeyRange { ty: SqlType::new(oid::TID), direction: Direction::Asc, low, high });
    found.spec = KeySpec { range, is_tid_range: true, ..KeySpec::default() };
    (!found.used.is_empty()).then_some(found)
}

/// The values that columns have to equal one of, by the columns' positions.
pub(super) fn equalities(table: &Table, found: Vec<Restriction>) -> Vec<(usize, KeyColumn)> {
    let key = |restriction: Restriction| {
        let (values, is_array) = match restriction.test {
            _ if restriction.rules.is_some() || !restriction.is_exact => return None,
            Test::Equal(values) => (values, false),
            Test::EqualAny(array) => (vec![array], true),
            _ => return None,
        };
        let (place, direction) = (restriction.position, Direction::Asc);
        let ty = table.columns[place].ty;
        Some((place, KeyColumn { ty, direction, values, is_array, null_matches: false }))
    };
    found.into_iter().filter_map(key).collect()
}

/// The column of the table that a condition is about, if it is the condition or one of its operands.
fn subject(expr: &Expr, own: &BTreeSet<ColId>) -> Option<ColId> {
    let of = |expr: &Expr| compared_column(expr).filter(|column| own.contains(column));
    let mut found = of(expr);
    expr.children(&mut |operand| found = found.or_else(|| of(operand)));
    found
}

/// What a condition says of its [`subject`].
fn test(expr: &Expr, own: &BTreeSet<ColId>) -> Option<Test> {
    let is_subject = |e: &Expr| compared_column(e).is_some_and(|column| own.contains(&column));
    let known = |e: &Expr| is_known(e, own);
    let truth = |value: bool| Test::Equal(vec![Expr::bool(value)]);

    match &expr.kind {
        ExprKind::Call(Callee::Operator(op), args) => match args.as_slice() {
            [a, b] if is_subject(a) && known(b) => compared(op.symbol, b),
            // `5 < a` says the same as `a > 5`.
            [a, b] if is_subject(b) && known(a) => compared(turned(op.symbol)?, a),
            _ => None,
        },
        ExprKind::InList { arg, list, negated: false, .. } if is_subject(arg) => {
            list.iter().all(known).then(|| Test::Equal(list.clone()))
        }
        ExprKind::AnyAll { op, arg, array, all: false } if op.symbol == "=" && is_subject(arg) => {
            known(array).then(|| Test::EqualAny(Expr::clone(array)))
        }
        // Of several bounds the loosest one counts.
        ExprKind::AnyAll { op, arg, array, all: false }
            if is_subject(arg) && turned(op.symbol).is_some() =>
        {
            let Datum::Array(array) = array.as_const()? else { return None };
            let values = array.values.iter().filter(|value| !matches!(value, Datum::Null));
            let compared_as = Rules::of(arg.ty.oid).map_or(array.element_oid, Rules::oid);
            let order = |a: &&Datum, b: &&Datum| types::compare::cmp_as(compared_as, a, b);
            let loosest = if op.symbol.starts_with('<') {
                values.max_by(order)
            } else {
                values.min_by(order)
            };
            compared(op.symbol, &Expr::constant(loosest?.clone(), SqlType::new(array.element_oid)))
        }
        ExprKind::Distinct { args, negated: true, .. } => match &**args {
            [a, b] | [b, a] if is_subject(a) && known(b) => Some(Test::Same(vec![b.clone()])),
            _ => None,
        },
        // Of a row, IS NULL asks for its fields.
        ExprKind::IsNull(arg, _) if types::is_row_type(types::base_oid(arg.ty.oid)) => None,
        ExprKind::IsNull(arg, false) => Some(Test::Same(vec![Expr::null(arg.ty)])),
        ExprKind::IsNull(_, true) => Some(Test::Present),

        ExprKind::Column(..) => Some(truth(true)),
        ExprKind::Not(_) => Some(truth(false)),
        ExprKind::IsBool { value, negated: false, .. } => Some(truth(*value)),
        ExprKind::IsBool { value, negated: true, .. } => {
            Some(Test::Same(vec![Expr::bool(!value), Expr::null(SqlType::BOOL)]))
        }
        _ => None,
    }
}

/// Whether an expression has one value for all rows of the table with these columns.
pub(super) fn is_known(expr: &Expr, own: &BTreeSet<ColId>) -> bool {
    expr.columns().is_disjoint(own) && !plan::volatility::is_volatile_by_row(expr)
}

/// `column symbol value`.
fn compared(symbol: &str, value: &Expr) -> Option<Test> {
    let own = || value.clone();
    Some(match (symbol, value.as_const()) {
        ("=", _) => Test::Equal(vec![own()]),
        ("<>", Some(Datum::Bool(value))) => Test::Equal(vec![Expr::bool(!value)]),
        ("~", _) => Test::Equal(vec![whole_pattern(value)?]),
        // An index has the keys of rows before `(0,0)`, and the operators behind it.
        // The keys of vectors and cubes do not have the order of their operators either.
        _ if matches!(types::base_oid(value.ty.oid), oid::TID | oid::OIDVECTOR | oid::CUBE) => {
            return None;
        }
        ("<" | "~<~", _) => Test::High(own(), false),
        ("<=" | "~<=~", _) => Test::High(own(), true),
        (">" | "~>~", _) => Test::Low(own(), false),
        (">=" | "~>=~", _) => Test::Low(own(), true),
        _ => return None,
    })
}

/// Bounds for a comparison between dates, timestamps and timestamps with a zone. Such values have no exact
/// counterpart in the column's type, so the keys include all that may be meant.
fn near_time(column: SqlType, test: Test) -> Vec<Test> {
    let is_near = |ty: Oid| is_time(column.oid) && is_time(ty);
    let fits = |value: &Expr| is_near(value.ty.oid);
    let (low, high) = match test {
        Test::Equal(ref values) if values.len() > 1 && values.iter().all(fits) => {
            return vec![test];
        }
        Test::EqualAny(ref array) if types::element_of(array.ty.oid).is_some_and(is_near) => {
            return vec![test];
        }
        Test::Low(value, _) => (Some(value), None),
        Test::High(value, _) => (None, Some(value)),
        Test::Equal(mut values) if values.len() == 1 => (Some(values[0].clone()), values.pop()),
        _ => (None, None),
    };

    let low = low.filter(fits).map(|value| Test::Low(value, true));
    low.into_iter().chain(high.filter(fits).map(|value| Test::High(value, true))).collect()
}

/// The same as [`column_of`], also where a locale compares it.
fn compared_column(expr: &Expr) -> Option<ColId> {
    column_of(if Rules::of(expr.ty.oid).is_some() { expr.without_label() } else { expr })
}

/// A column, or one behind a cast that changes no bytes (varchar to text).
pub(crate) fn column_of(expr: &Expr) -> Option<ColId> {
    expr.uncast().as_column()
}

/// True if the values of both types are strings without padding.
pub(super) fn is_same_string(a: Oid, b: Oid) -> bool {
    is_string(a) && is_string(b)
}

/// Types whose values are strings without padding.
pub(super) fn is_string(ty: Oid) -> bool {
    matches!(ty, oid::TEXT | oid::VARCHAR | oid::NAME)
}

/// Values of the other side's type can be written as keys of the column's.
fn fits(column: SqlType, test: &Test) -> bool {
    let ok = |e: &Expr| key_compatible(column.oid, e.ty.oid);
    match test {
        Test::Equal(values) | Test::Same(values) => values.iter().all(ok),
        Test::Present => true,
        Test::EqualAny(array) => {
            types::element_of(array.ty.oid).is_some_and(|e| key_compatible(column.oid, e))
        }
        Test::Low(value, _) | Test::High(value, _) => ok(value),
    }
}
