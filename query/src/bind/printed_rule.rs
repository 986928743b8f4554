//! The texts of rules, bound again to be printed. The printer knows queries, so the parts of a statement that
//! writes are bound as those of a query over the same tables.

use super::columns::column_numbers;
use super::dml::{RuleRows, has_row, rule_table, tables_beside};
use super::item::QualifiedName;
use super::printed_parts::{assigned_name, unprintable, without_default};
use super::query::is_write;
use super::scope::Item;
use super::syntax::deleted_from;
use super::{BindContext, Binder, Parameters, Relation};
use crate::plan::rel::Rel;
use crate::print::tree::Action;
use crate::print::{self, Style};
use catalog::{Condition, RuleEvent, Table, ViewSource};
use sqlparser::ast::{self, SelectItem, Statement, TableFactor};
use std::sync::Arc;
use types::{SqlError, SqlResult};

/// A text of a rule of this relation, which is the context's: a statement, or the condition of a rule for an
/// event.
pub fn print_rule_text(
    text: &Condition,
    relation: &Relation,
    condition_of: Option<RuleEvent>,
    context: &BindContext<'_>,
    style: &Style<'_>,
) -> SqlResult<String> {
    let statement = grammar::parse_statement(context.sql)?;
    let mut binder = Binder::recording(context);
    binder.sources = &text.sources;

    let Some(table) = rule_table(relation) else {
        return Err(SqlError::internal("a relation without rules"));
    };
    let (rows, names) = binder.rows_to_print(&table, condition_of)?;

    if condition_of.is_some() {
        let Statement::Query(query) = &statement else {
            return Err(SqlError::internal("a rule without a condition"));
        };
        binder.given = Some(rows);
        let query = binder.written_query(query)?;
        return Ok(print::rule_condition(&query, names, &binder.recorded(), style));
    }
    let action = binder.written_action(&statement, &rows)?;
    Ok(print::rule_action(&action, names, &binder.recorded(), style))
}

/// A statement of a function's body; the context's text is the body. `form`: see [`print::body_statement`].
pub fn print_body_statement<'a>(
    statement: &Statement,
    parameters: Parameters,
    sources: &'a [ViewSource],
    form: (bool, bool),
    context: &'a BindContext<'a>,
    style: &Style<'_>,
) -> SqlResult<String> {
    let mut binder = Binder::recording(context);
    binder.sources = sources;
    let (function, names) = (parameters.function.clone(), parameters.names.clone());
    binder.parameters = Some(parameters);

    // No rows stand around a function, as they do around a rule.
    let rel = Rel::Values { columns: Vec::new(), rows: Vec::new() };
    let action = binder.written_action(statement, &RuleRows { rel, items: Vec::new() })?;
    let written = print::tree::Written { function, parameters: names, ..binder.recorded() };
    Ok(print::body_statement(&action, form, &written, style))
}

impl Binder<'_> {
    fn written_action(&mut self, statement: &Statement, rows: &RuleRows) -> SqlResult<Action> {
        match statement {
            // `WITH … INSERT`: the printer knows no WITH in front of these, and must not leave them out.
            Statement::Query(query) if is_write(query) => Err(unprintable()),
            Statement::Query(query) => {
                self.given = Some(rows.clone());
                Ok(Action::Query(self.written_query(query)?))
            }
            Statement::Insert(insert) => self.written_insert(insert, rows),
            Statement::Update(update) => self.written_update(update, rows),
            Statement::Delete(delete) => self.written_delete(delete, rows),
            // Only NOTIFY is left.
            other => Ok(Action::Notify(other.to_string())),
        }
    }

    /// `old` and `new` without rows, and how their columns are printed.
    fn rows_to_print(
        &mut self,
        table: &Arc<Table>,
        condition_of: Option<RuleEvent>,
    ) -> SqlResult<(RuleRows, Vec<QualifiedName>)> {
        let numbers = column_numbers(table);
        let (mut items, mut ids, mut names) = (Vec::new(), Vec::new(), Vec::new());

        // The text may read both rows. Their columns are printed with `old` or `new` in front.
        for name in ["old", "new"] {
            let (item, columns) = self.row_columns(table, name)?;
            names.extend(item.qualified_names());
            ids.extend(columns);
            let qualified_only = condition_of.is_none_or(|event| !has_row(event, name));
            let item = Item { qualified_only, table: None, schema: None, ..item };
            items.push(self.known_row(&item, &numbers));
        }

        // Nothing is read while a text is printed, so there are no rows.
        let rows = RuleRows { rel: Rel::Values { columns: ids, rows: Vec::new() }, items };
        Ok((rows, names))
    }

    fn written_update(&mut self, update: &ast::Update, rows: &RuleRows) -> SqlResult<Action> {
        let TableFactor::Table { name: target, .. } = &update.table.relation else {
            return Err(unprintable());
        };
        let (found, _) = self.target_relation(target)?;
        let table = rule_table(&found).ok_or_else(unprintable)?;

        // The values of SET become a select list.
        let (assigned, values) = self.written_assignments(update, target, &table)?;

        // The target is printed as the first table of FROM.
        let mut from = vec![update.table.clone()];
        from.extend_from_slice(tables_beside(update));

        let target = update.table.clone();
        let query = self.parts_as_query(values, from, update.selection.clone(), rows)?;
        let returning = self.written_returning(update.returning.as_ref(), target, rows)?;
        Ok(Action::Update { assigned, query, returning })
    }

    /// The columns that SET names, each with whether it gets its default, and the values.
    fn written_assignments(
        &self,
        update: &ast::Update,
        target: &ast::ObjectName,
        table: &Table,
    ) -> SqlResult<(Vec<(String, bool)>, Vec<SelectItem>)> {
        let (mut assigned, mut values) = (Vec::new(), Vec::new());
        for assignment in &update.assignments {
            let name = assigned_name(assignment)?;
            let (value, is_default) = without_default(&assignment.value);
            assigned.push((self.present_name(target, table, name)?, is_default));
            values.push(SelectItem::UnnamedExpr(value));
        }
        Ok((assigned, values))
    }

    fn written_delete(&mut self, delete: &ast::Delete, rows: &RuleRows) -> SqlResult<Action> {
        let from = deleted_from(delete);
        let target = from.first().cloned().ok_or_else(unprintable)?;
        let mut from = from.to_vec();
        from.extend(delete.using.iter().flatten().cloned());
        let query = self.parts_as_query(Vec::new(), from, delete.selection.clone(), rows)?;
        let returning = self.written_returning(delete.returning.as_ref(), target, rows)?;
        Ok(Action::Delete { query, returning })
    }
}
