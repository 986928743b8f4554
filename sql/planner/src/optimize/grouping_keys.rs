//! Conditions that tell apart the values which GROUP BY, DISTINCT, PARTITION BY or a set operation takes for equal.
//! Below that operator they would drop a part of a group, so they stay above it.
//!
//! ```text
//! GROUP BY name HAVING name = 'abc' COLLATE "C"      the group of 'abc' and 'ABC', if `name` ignores case
//! ```
//!
//! The rule is PostgreSQL's. It does not look into functions over numbers, such as `scale`.

use plan::expr::{ColId, Expr, ExprKind, turned};
use plan::logical::{Aggregation, SetOp};
use plan::walk::deep;
use types::collation::Rules;
use types::{Oid, SqlType, oid};

/// The type by which a column's values are grouped, if they are. It is given the column and its own type.
type KeyType<'a> = &'a dyn Fn(ColId, SqlType) -> Option<SqlType>;

/// For a condition whose columns are all keys, each grouped by its own type.
pub(super) fn splits_keys(condition: &Expr) -> bool {
    splits(condition, &|_, ty| Some(ty))
}

pub(super) fn splits_groups(condition: &Expr, aggregation: &Aggregation) -> bool {
    let groups = &aggregation.groups;
    splits(condition, &|column, _| groups.iter().find(|key| key.0 == column).map(|key| key.1.ty))
}

pub(super) fn splits_set(condition: &Expr, op: &SetOp) -> bool {
    !op.is_union_all()
        && splits(condition, &|column, ty| op.columns.contains(&column).then_some(ty))
}

fn splits(expr: &Expr, key_type: KeyType<'_>) -> bool {
    let key_of = |value: &Expr| Some(types::base_oid(key_type(value.as_column()?, value.ty)?.oid));
    if let Some(key) = key_of(expr) {
        return is_nondeterministic(key);
    }

    let symbol = match &expr.kind {
        ExprKind::IsNull(arg, _) if key_of(bare(arg)).is_some() => return false,
        ExprKind::InList { eq: op, .. }
        | ExprKind::AnyAll { op, .. }
        | ExprKind::Distinct { eq: op, .. } => Some(op.symbol),
        _ => expr.as_binary().map(|(op, ..)| op.symbol),
    };
    let mut found = false;
    deep(|| {
        expr.children(&mut |operand| {
            found = found
                || match symbol.zip(key_of(bare(operand))) {
                    Some((symbol, key)) => !keeps_equal(symbol, operand.ty.oid, key),
                    None => splits(operand, key_type),
                };
        });
    });
    found
}

/// Whether an operator, taking its operand as one type, has one result for all values that are equal as another.
fn keeps_equal(symbol: &str, taken_as: Oid, key: Oid) -> bool {
    let is_comparison = symbol == "<>" || turned(symbol).is_some();
    let is_same_type = types::base_oid(taken_as) == key;
    match key {
        _ if is_nondeterministic(key) => is_comparison && is_same_type,
        oid::CITEXT | oid::UNICODE_CITEXT => is_same_type,
        // `*=` and its kin compare the bytes of rows.
        _ => !(types::is_row_type(key) && symbol.starts_with('*')),
    }
}

fn is_nondeterministic(ty: Oid) -> bool {
    Rules::of(ty).is_some_and(|rules| !rules.is_deterministic())
}

/// The value behind what only says how it is compared.
fn bare(mut expr: &Expr) -> &Expr {
    loop {
        let inner = match &expr.kind {
            ExprKind::Cast { arg, .. }
                if oid::is_citext(types::base_oid(arg.ty.oid)) || expr.ty.oid == oid::RECORD =>
            {
                arg
            }
            _ => expr.uncast().without_label(),
        };
        if std::ptr::eq(inner, expr) {
            return expr;
        }
        expr = inner;
    }
}
