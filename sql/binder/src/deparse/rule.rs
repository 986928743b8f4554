//! The texts of rules and the bodies of functions, bound again to be printed.

use super::Style;
use super::tree::Action;
use crate::columns::column_numbers;
use crate::dml::{RuleRows, has_row, rule_table};
use crate::scope::{Item, QualifiedName, Scope};
use crate::{BindContext, Binder, Parameters};
use grammar::ast::{self, Statement};
use plan::Relation;
use plan::logical::LogicalPlan;
use schema::{Condition, RuleEvent, Table, ViewSource};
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
        return Ok(super::rule_condition(&query, names, &binder.recorded(), style));
    }
    let action = binder.written_action(&statement, &rows)?;
    Ok(super::rule_action(&action, names, &binder.recorded(), style))
}

/// A statement of a function's body; the context's text is the body. `form`: see [`crate::body_statement`].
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
    let rel = LogicalPlan::Values { columns: Vec::new(), rows: Vec::new() };
    let action = binder.written_action(statement, &RuleRows { rel, items: Vec::new() })?;
    let written = super::tree::DeparseInfo { function, parameters: names, ..binder.recorded() };
    Ok(super::body_statement(&action, form, &written, style))
}

impl Binder<'_> {
    fn written_action(&mut self, statement: &Statement, rows: &RuleRows) -> SqlResult<Action> {
        self.given = Some(rows.clone());
        match statement {
            Statement::Query(query) => Ok(Action::Query(Box::new(self.written_query(query)?))),
            Statement::Dml(dml) => {
                self.record_write(dml, &Scope::default())?;
                self.last_query().map(Action::Query)
            }
            Statement::Notify { channel, payload } => Ok(Action::Utility(match payload {
                Some(payload) => {
                    format!("NOTIFY {channel}, {}", ast::Value::String(payload.clone()))
                }
                None => format!("NOTIFY {channel}"),
            })),
            Statement::Call(call) => Ok(Action::Utility(format!("CALL {call}"))),
            _ => Err(SqlError::internal("a statement that cannot be printed")),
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
        let rows = RuleRows { rel: LogicalPlan::Values { columns: ids, rows: Vec::new() }, items };
        Ok((rows, names))
    }
}
