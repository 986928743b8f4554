//! What is known about the table references of a statement, each by its first column.

use crate::inherit::InheritanceSet;
use crate::scope::ScopeColumn;
use plan::expr::{ColId, Expr};

/// Notes of the binder about table references.
#[derive(Default)]
pub(crate) struct TableFacts {
    /// The first column of each table reference that an outer join may leave without a row.
    pub(crate) nullable: Vec<ColId>,
    /// Columns of functions in FROM that return plain values.
    pub(crate) plain_functions: Vec<ColId>,
    /// Columns that a relation has got since a view that names it was made, by the first column of the table
    /// reference: they are part of its whole row alone.
    pub(crate) added: Vec<(ColId, ScopeColumn)>,
    /// The columns before and after which a stored query knows one that was dropped since, once for each.
    pub(crate) dropped_before: Vec<ColId>,
    pub(crate) dropped_after: Vec<ColId>,
    /// The whole rows of functions in FROM that return a composite type, by the columns that names see.
    pub(crate) function_rows: Vec<(Vec<ColId>, Expr)>,
    /// The columns that JOIN USING makes of one or both sides, with what they are computed from.
    pub(crate) merged: Vec<(ColId, Expr)>,
    /// Table references whose rows come from several tables: see `inherit`.
    pub(crate) inherited: Vec<InheritanceSet>,
    /// The row numbers of SYSTEM_ROWS over those. Their windows do not forbid row locks.
    pub(crate) sample_ranks: Vec<ColId>,
    /// `xmax` of rows that ON CONFLICT may have updated, by the first column of the table reference.
    pub(crate) replaced: Vec<(ColId, ColId)>,
    /// The partitions that inserted rows went to, by the first column of the table reference.
    pub(crate) placed: Vec<(ColId, ColId)>,
    /// `old` and `new` of RETURNING, by the first column of the table reference.
    pub(crate) images: Vec<(ColId, crate::dml::RowImage)>,
    /// The place of the RETURNING of a rule's action, if the statement that it replaces reads `old` or `new`. Its list
    /// is then repeated for each of the two, followed by whether that row is absent.
    pub(crate) rule_returning: Option<grammar::ast::Span>,
    /// The value goes into a part of a variable of PL/pgSQL, not of a column.
    pub(crate) assigns_variable: bool,
    /// `merge_action()`, while the RETURNING of a MERGE is bound.
    pub(crate) merge_action: Option<ColId>,
    /// The table references whose `xmin` is read, by their first columns.
    pub(crate) versions: Vec<ColId>,
    /// Where the stamps of rows come from, by the columns of the table reference.
    pub(crate) stamps: Vec<(Vec<ColId>, crate::stamps::Stamp)>,
}
