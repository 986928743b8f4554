//! ON CONFLICT of an INSERT in a rule or in the body of a function, bound again to be printed.

use super::Binder;
use super::dml::RuleRows;
use super::printed_parts::{
    assigned_name, printed_name, table_reference, typed_literal, without_default,
};
use crate::print::tree::{Conflict, ConflictTarget};
use catalog::Table;
use grammar::node::arbiter_elements;
use sqlparser::ast::{self, Expr, SelectItem};
use types::SqlResult;

impl Binder<'_> {
    /// `(name, alias)`: the table as the statement names it.
    pub(super) fn written_conflict(
        &mut self,
        on: &ast::OnConflict,
        (name, alias): (&ast::ObjectName, Option<&ast::Ident>),
        table: &Table,
        rows: &RuleRows,
    ) -> SqlResult<Conflict> {
        let own = table_reference(name, alias)?;
        let target = self.written_target(on, &own, rows)?;

        let ast::OnConflictAction::DoUpdate(update) = &on.action else {
            return Ok(Conflict { target, update: None });
        };
        let (mut assigned, mut values) = (Vec::new(), Vec::new());
        for assignment in &update.assignments {
            let column = self.present_name(name, table, assigned_name(assignment)?)?;
            let ty = table.column_named(&column).map(|column| column.ty);
            let (value, is_default) = without_default(&assignment.value);
            assigned.push((column, is_default));
            values.push(SelectItem::UnnamedExpr(typed_literal(value, ty)));
        }

        // The row that was to be inserted is one of the same table.
        let excluded = table_reference(name, Some(&ast::Ident::new("excluded")))?;
        let (from, selection) = (vec![own, excluded], update.selection.clone());
        let query = self.parts_as_query(values, from, selection, rows)?;
        Ok(Conflict { target, update: Some((assigned, query)) })
    }

    /// What the row to be inserted may be in conflict with. `own`: the table.
    fn written_target(
        &mut self,
        on: &ast::OnConflict,
        own: &ast::TableWithJoins,
        rows: &RuleRows,
    ) -> SqlResult<ConflictTarget> {
        Ok(match &on.conflict_target {
            None => ConflictTarget::Nothing,
            Some(ast::ConflictTarget::OnConstraint(name)) => {
                ConflictTarget::Constraint(printed_name(name)?)
            }
            Some(ast::ConflictTarget::Columns { columns, predicate }) => {
                // Where not all of them are columns, the elements come with the condition.
                let (elements, predicate) = match arbiter_elements(predicate.as_ref()) {
                    Some((elements, predicate)) => (elements.to_vec(), predicate.cloned()),
                    None => {
                        let columns = columns.iter().cloned().map(Expr::Identifier);
                        (columns.collect(), predicate.clone())
                    }
                };
                let elements = elements.into_iter().map(SelectItem::UnnamedExpr).collect();
                let own = vec![own.clone()];
                ConflictTarget::Index(self.parts_as_query(elements, own, predicate, rows)?)
            }
        })
    }
}
