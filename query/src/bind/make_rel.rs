//! Operators that the binder puts above rows in many places.

use super::query::with_columns;
use crate::plan::expr::{ColId, Expr};
use crate::plan::rel::{Cte, JoinKind, Rel, SortKey};
use types::SqlType;

/// The rows with computed columns; without any they stay as they are.
pub(super) fn extended(rel: Rel, computed: Vec<(ColId, Expr)>) -> Rel {
    if computed.is_empty() { rel } else { with_columns(rel, computed) }
}

/// Adds computed columns to rows that stand in a plan already.
pub(super) fn add_columns(rel: &mut Rel, computed: Vec<(ColId, Expr)>) {
    *rel = with_columns(std::mem::replace(rel, Rel::Unit), computed);
}

/// The rows below the WITH queries that they read, if there are any.
pub(super) fn with_ctes(body: Rel, ctes: Vec<Cte>) -> Rel {
    if ctes.is_empty() { body } else { Rel::With { ctes, body: Box::new(body) } }
}

pub(super) fn sorted(rel: Rel, keys: Vec<SortKey>) -> Rel {
    if keys.is_empty() { rel } else { Rel::Sort { input: Box::new(rel), keys } }
}

pub(super) fn ascending(column: ColId, ty: SqlType) -> SortKey {
    SortKey { expr: Expr::column(column, ty), desc: false, nulls_first: false }
}

/// Each left row with each right row. `lateral`: the right side reads the left row.
pub(super) fn all_pairs(left: Rel, right: Rel, lateral: bool) -> Rel {
    let (left, right) = (Box::new(left), Box::new(right));
    Rel::Join { kind: JoinKind::Inner, left, right, on: Expr::bool(true), lateral }
}
