//! CREATE STATISTICS.

use super::{ColumnId, Oid};
use crate::record::{UnknownFields, record};
use types::SqlType;

/// A statistics object of a table: a wish to know how columns and expressions go together, or how the
/// values of an expression are spread.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct StatisticsObject {
    pub oid: Oid,
    pub schema: Oid,
    pub name: String,
    pub columns: Vec<ColumnId>,
    /// They come behind the columns.
    pub expressions: Vec<StatisticsExpression>,
    /// Letters of `stxkind`: `d` for ndistinct, `f` for dependencies, `m` for mcv, `e` for expressions.
    pub kinds: String,
    pub owner: Oid,
    pub comment: Option<String>,
    /// SET STATISTICS: how many frequent values are kept.
    pub target: Option<i32>,
    pub unknown: UnknownFields,
}
record!(StatisticsObject {
    1: oid,
    2: schema,
    3: name,
    4: columns,
    5: kinds,
    6: owner,
    7: comment,
    8: target,
    9: expressions
});

/// An expression in a statistics object.
#[derive(Clone, Debug, PartialEq)]
pub struct StatisticsExpression {
    /// Its text, with columns by number as in generated columns.
    pub text: String,
    pub ty: SqlType,
    pub unknown: UnknownFields,
}
record!(StatisticsExpression { 1: text, 2: ty });
