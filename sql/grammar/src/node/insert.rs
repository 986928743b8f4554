//! What ON CONFLICT takes an index by, and OVERRIDING in an INSERT of MERGE.

use super::{name_in, prefixed};
use crate::parts::{last_ident, word_expr};
use sqlparser::ast::{ConflictTarget, Expr, Ident, InsertOverriding, MergeInsertExpr, ObjectName};

/// What ON CONFLICT takes an index by: `(a, lower(b)) WHERE condition`.
pub(crate) fn arbiter(elements: Vec<Expr>, predicate: Option<Expr>) -> ConflictTarget {
    // The tree has a place for columns. Expressions go where it has the condition.
    let names: Option<Vec<Ident>> = elements.iter().map(name_in).collect();
    if let Some(columns) = names {
        return ConflictTarget::Columns { columns, predicate };
    }

    let mut parts = vec![Expr::Tuple(elements)];
    parts.extend(predicate);
    let parts = prefixed(Ident::new(ELEMENTS), Expr::Tuple(parts));
    ConflictTarget::Columns { columns: Vec::new(), predicate: Some(parts) }
}

const ELEMENTS: &str = "INDEX";

/// Expressions that ON CONFLICT takes an index by, where not all of them are columns, and the
/// index's condition.
pub fn arbiter_elements(predicate: Option<&Expr>) -> Option<(&[Expr], Option<&Expr>)> {
    let Expr::Prefixed { prefix, value } = predicate? else { return None };
    let Expr::Tuple(parts) = value.as_ref() else { return None };
    let [Expr::Tuple(elements), rest @ ..] = parts.as_slice() else { return None };
    (prefix.value == ELEMENTS).then_some((elements, rest.first()))
}

/// An element of ON CONFLICT with an operator class.
pub(crate) fn with_operator_class(element: Expr, class: ObjectName) -> Expr {
    let class = last_ident(&class).cloned().map(Expr::Identifier);
    prefixed(Ident::new(CLASS), Expr::Tuple([element].into_iter().chain(class).collect()))
}

const CLASS: &str = "OPERATOR CLASS";

/// An element of ON CONFLICT, and its operator class.
pub fn split_operator_class(element: &Expr) -> (&Expr, Option<&Ident>) {
    if let Expr::Prefixed { prefix, value } = element
        && prefix.value == CLASS
        && let Expr::Tuple(parts) = value.as_ref()
        && let [element, Expr::Identifier(class)] = parts.as_slice()
    {
        return (element, Some(class));
    }
    (element, None)
}

/// OVERRIDING in an INSERT of MERGE.
pub(crate) fn overriding(overriding: InsertOverriding) -> Expr {
    word_expr(match overriding {
        InsertOverriding::System => SYSTEM,
        InsertOverriding::User => "USER",
    })
}

const SYSTEM: &str = "SYSTEM";

/// OVERRIDING in an INSERT of MERGE, if it is there.
pub fn merge_overriding(insert: &MergeInsertExpr) -> Option<InsertOverriding> {
    insert.insert_predicate.as_ref().and_then(name_in).map(|word| match word.value.as_str() {
        SYSTEM => InsertOverriding::System,
        _ => InsertOverriding::User,
    })
}
