//! The statement that rules look at.

use super::result_relation::CommandType;
use crate::scope::fold;
use grammar::ast;
use std::ops::ControlFlow;

/// INSERT, UPDATE or DELETE.
#[derive(Clone, Copy)]
pub(super) enum DmlStatement<'a> {
    Insert(&'a ast::Insert),
    Update(&'a ast::Update),
    Delete(&'a ast::Delete),
}

impl<'a> DmlStatement<'a> {
    pub(super) fn verb(self) -> CommandType {
        match self {
            DmlStatement::Insert(_) => CommandType::Insert,
            DmlStatement::Update(_) => CommandType::Update,
            DmlStatement::Delete(_) => CommandType::Delete,
        }
    }

    pub(super) fn target(self) -> &'a ast::ObjectName {
        match self {
            DmlStatement::Insert(insert) => &insert.table,
            DmlStatement::Update(update) => &update.table.name,
            DmlStatement::Delete(delete) => &delete.table.name,
        }
    }

    pub(super) fn returning(self) -> Option<&'a ast::Returning> {
        match self {
            DmlStatement::Insert(insert) => insert.returning.as_ref(),
            DmlStatement::Update(update) => update.returning.as_ref(),
            DmlStatement::Delete(delete) => delete.returning.as_ref(),
        }
    }

    /// The name by which the statement refers to the target.
    pub(super) fn alias(self) -> Option<String> {
        let table = match self {
            DmlStatement::Insert(insert) => return insert.table_alias.as_ref().map(fold),
            DmlStatement::Update(update) => &update.table,
            DmlStatement::Delete(delete) => &delete.table,
        };
        table.alias.as_ref().map(|alias| fold(&alias.name))
    }

    /// Whether it decides by rows: `WHERE true` does not.
    pub(super) fn has_condition(self) -> bool {
        match self {
            DmlStatement::Insert(_) => true,
            DmlStatement::Update(update) => names_column(update.selection.as_ref()),
            DmlStatement::Delete(delete) => names_column(delete.selection.as_ref()),
        }
    }
}

/// Whether a text of a rule names columns of `old` or `new`.
fn names_column(condition: Option<&ast::Expr>) -> bool {
    let look = |expr: &ast::Expr| match expr {
        ast::Expr::Identifier(_)
        | ast::Expr::CompoundIdentifier(_)
        | ast::Expr::CurrentOf(_)
        | ast::Expr::QualifiedWildcard(..) => ControlFlow::Break(()),
        _ => ControlFlow::Continue(()),
    };
    condition.is_some_and(|condition| ast::visit_expressions(condition, look).is_break())
}
