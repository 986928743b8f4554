//! The texts of rules, bound again to be printed. The printer knows queries, so the parts of a statement that
//! writes are bound as those of a query over the same tables.

use super::Style;
use super::tree::{Action, Conflict, ConflictTarget, InsertSource, Query};
use crate::columns::column_numbers;
use crate::dml::{RuleRows, has_row, rule_table};
use crate::query::is_write;
use crate::scope::{Item, QualifiedName, fold};
use crate::syntax::from_item;
use crate::{BindContext, Binder, Parameters};
use grammar::ast::{self, Dml, Expr, SelectItem, SetExpr, Statement, TableFactor, TableWithJoins};
use plan::Relation;
use plan::logical::LogicalPlan;
use schema::{Condition, RuleEvent, Table, ViewSource};
use std::sync::Arc;
use types::{SqlError, SqlResult, SqlType};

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
        match statement {
            // `WITH … INSERT`: the printer knows no WITH in front of these, and must not leave them out.
            Statement::Query(query) if is_write(query) => Err(unprintable()),
            Statement::Query(query) => {
                self.given = Some(rows.clone());
                Ok(Action::Query(self.written_query(query)?))
            }
            Statement::Dml(dml) => match &**dml {
                Dml::Insert(insert) => self.written_insert(insert, rows),
                Dml::Update(update) => self.written_update(update, rows),
                Dml::Delete(delete) => self.written_delete(delete, rows),
                Dml::Merge(_) => Ok(Action::Notify(dml.to_string())),
            },
            Statement::Notify { channel, payload } => Ok(Action::Notify(match payload {
                Some(payload) => {
                    format!("NOTIFY {channel}, {}", ast::Value::String(payload.clone()))
                }
                None => format!("NOTIFY {channel}"),
            })),
            Statement::Call(call) => Ok(Action::Notify(format!("CALL {call}"))),
            _ => Err(unprintable()),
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

    fn written_update(&mut self, update: &ast::Update, rows: &RuleRows) -> SqlResult<Action> {
        let target = &update.table.name;
        let (found, _) = self.target_relation(target)?;
        let table = rule_table(&found).ok_or_else(unprintable)?;

        // The values of SET become a select list.
        let (assigned, values) = self.written_assignments(update, target, &table)?;

        // The target is printed as the first table of FROM.
        let target = from_item(update.table.clone());
        let from = [std::slice::from_ref(&target), &update.from].concat();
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
        let target = from_item(delete.table.clone());
        let from = [std::slice::from_ref(&target), &delete.using].concat();
        let query = self.parts_as_query(Vec::new(), from, delete.selection.clone(), rows)?;
        let returning = self.written_returning(delete.returning.as_ref(), target, rows)?;
        Ok(Action::Delete { query, returning })
    }
}

// The parts of statements that write, as queries: those are what the printer knows.

impl Binder<'_> {
    /// The name that a column of the target has now. The text has the one of the time when the rule was made.
    pub(crate) fn present_name(
        &self,
        target: &ast::ObjectName,
        table: &Table,
        name: String,
    ) -> SqlResult<String> {
        let (schema, target, _) = self.relation_name(target)?;
        let known = self.source(schema.as_deref(), &target);
        let known = known.and_then(|known| known.columns.iter().find(|column| column.name == name));
        let present = known.and_then(|known| table.column(known.id));
        Ok(present.map_or(name, |column| column.name.clone()))
    }

    fn written_returning(
        &mut self,
        returning: Option<&Vec<SelectItem>>,
        target: TableWithJoins,
        rows: &RuleRows,
    ) -> SqlResult<Option<Query>> {
        let Some(items) = returning else { return Ok(None) };
        self.parts_as_query(items.clone(), vec![target], None, rows).map(Some)
    }

    /// `SELECT projection FROM from WHERE selection`.
    fn parts_as_query(
        &mut self,
        mut projection: Vec<SelectItem>,
        mut from: Vec<TableWithJoins>,
        selection: Option<Expr>,
        rows: &RuleRows,
    ) -> SqlResult<Query> {
        if projection.is_empty() {
            projection
                .push(SelectItem::UnnamedExpr(Expr::value(ast::Value::Number("1".to_owned()))));
        }
        // A target has no alias that names columns.
        for item in &mut from {
            if let TableFactor::Table { table: ast::TableRef { alias: Some(alias), .. }, .. } =
                &mut item.relation
            {
                alias.columns.clear();
            }
        }
        let query = ast::Select { projection, from, selection, ..Default::default() }.into();
        self.given = Some(rows.clone());
        self.written_query(&query)
    }
}

/// A table in FROM.
fn table_reference(name: &ast::ObjectName, alias: Option<&ast::Ident>) -> TableWithJoins {
    from_item(ast::TableRef {
        name: name.clone(),
        only: false,
        alias: alias.cloned().map(Into::into),
    })
}

/// A text or NULL without a type is one of the column's.
fn typed_literal(value: Expr, ty: Option<SqlType>) -> Expr {
    let is_text = matches!(&value, Expr::Value(literal)
        if matches!(literal.value, ast::Value::String(_) | ast::Value::Null));
    let Some(ty) = ty.filter(|_| is_text) else { return value };

    // The parser makes the tree of a type from its name.
    match grammar::parse_expression(&format!("NULL::{}", types::sql_name(ty.oid))) {
        Ok(Expr::Cast { kind, data_type, .. }) => {
            Expr::Cast { kind, expr: Box::new(value), data_type }
        }
        _ => value,
    }
}

/// A value, and whether it is the word DEFAULT, which no query may have.
fn without_default(value: &Expr) -> (Expr, bool) {
    match crate::dml::is_default(value) {
        true => (Expr::value(ast::Value::Null), true),
        false => (value.clone(), false),
    }
}

/// The name of a column that is written to.
fn printed_name(target: &ast::ColumnTarget) -> SqlResult<String> {
    match target.indirection.last() {
        None => Ok(fold(&target.column)),
        Some(ast::AccessExpr::Field(field)) => Ok(fold(field)),
        Some(_) => Err(unprintable()),
    }
}

/// The column of `SET column = …`.
fn assigned_name(assignment: &ast::Assignment) -> SqlResult<String> {
    match &assignment.target {
        ast::AssignmentTarget::ColumnName(name) => printed_name(name),
        ast::AssignmentTarget::Tuple(_) => Err(unprintable()),
    }
}

fn unprintable() -> SqlError {
    SqlError::internal("a rule with a statement that cannot be printed")
}

// INSERT in a rule or in the body of a function, bound again to be printed.

impl Binder<'_> {
    fn written_insert(&mut self, insert: &ast::Insert, rows: &RuleRows) -> SqlResult<Action> {
        let name = &insert.table;
        let (found, _) = self.target_relation(name)?;
        let table = rule_table(&found).ok_or_else(unprintable)?;
        let mut columns = Vec::with_capacity(insert.columns.len());
        for column in &insert.columns {
            columns.push(self.present_name(name, &table, printed_name(column)?)?);
        }

        let (source, width) = match &insert.source {
            None => (InsertSource::Default, 0),
            Some(query) => self.written_source(query, &table, &columns, rows)?,
        };

        // PostgreSQL names the columns even where the statement does not.
        if columns.is_empty() {
            columns = table.visible_columns().take(width).map(|c| c.name.clone()).collect();
        }
        let alias = insert.table_alias.as_ref().map(fold);
        let conflict = self.insert_conflict(insert, name, &table, rows)?;
        let returning = match &insert.returning {
            None => None,
            // RETURNING is bound as the select list of a query over the target.
            some => self.written_returning(some.as_ref(), table_reference(name, None), rows)?,
        };

        let overriding = overriding_words(insert);
        let relation = table.oid;
        Ok(Action::Insert { relation, alias, columns, overriding, source, conflict, returning })
    }

    fn insert_conflict(
        &mut self,
        insert: &ast::Insert,
        name: &ast::ObjectName,
        table: &Table,
        rows: &RuleRows,
    ) -> SqlResult<Option<Conflict>> {
        let Some(on) = &insert.on_conflict else { return Ok(None) };
        self.written_conflict(on, (name, insert.table_alias.as_ref()), table, rows).map(Some)
    }

    /// The rows of an INSERT, and how many columns they have.
    fn written_source(
        &mut self,
        query: &ast::Query,
        table: &Table,
        columns: &[String],
        rows: &RuleRows,
    ) -> SqlResult<(InsertSource, usize)> {
        match query.body.as_ref() {
            SetExpr::Values(values) if values.rows.len() == 1 => {
                self.written_row(&values.rows[0].content, table, columns, rows)
            }
            _ => {
                self.given = Some(rows.clone());
                let query = self.undecided(|inner| inner.written_query(query))?;
                let width = query.width();
                Ok((InsertSource::Rows(query), width))
            }
        }
    }

    /// The one row of `VALUES (…)`.
    fn written_row(
        &mut self,
        row: &[Expr],
        table: &Table,
        columns: &[String],
        rows: &RuleRows,
    ) -> SqlResult<(InsertSource, usize)> {
        let names = match columns {
            [] => table.visible_columns().map(|c| c.name.clone()).collect(),
            named => named.to_vec(),
        };

        // No query can have the word DEFAULT, so its places are remembered.
        let (values, defaults): (Vec<Expr>, Vec<bool>) = row
            .iter()
            .enumerate()
            .map(|(at, value)| {
                let column = names.get(at).and_then(|name| table.column_named(name));
                let (value, is_default) = without_default(value);
                (typed_literal(value, column.map(|column| column.ty)), is_default)
            })
            .unzip();

        let width = values.len();
        let values = values.into_iter().map(SelectItem::UnnamedExpr).collect();
        let query = self.parts_as_query(values, Vec::new(), None, rows)?;
        Ok((InsertSource::Row(query, defaults), width))
    }
}

fn overriding_words(insert: &ast::Insert) -> &'static str {
    match &insert.overriding {
        None => "",
        Some(ast::InsertOverriding::System) => "OVERRIDING SYSTEM VALUE ",
        Some(ast::InsertOverriding::User) => "OVERRIDING USER VALUE ",
    }
}

// ON CONFLICT of an INSERT in a rule or in the body of a function, bound again to be printed.

impl Binder<'_> {
    /// `(name, alias)`: the table as the statement names it.
    fn written_conflict(
        &mut self,
        on: &ast::OnConflict,
        (name, alias): (&ast::ObjectName, Option<&ast::Ident>),
        table: &Table,
        rows: &RuleRows,
    ) -> SqlResult<Conflict> {
        let own = table_reference(name, alias);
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
        let excluded = table_reference(name, Some(&ast::Ident::new("excluded")));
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
                ConflictTarget::Constraint(fold(name.last()))
            }
            Some(ast::ConflictTarget::Index { elements, predicate }) => {
                let collated = |element: &ast::ConflictElement| match element.collation.clone() {
                    Some(collation) => {
                        Expr::Collate { expr: Box::new(element.expr.clone()), collation }
                    }
                    None => element.expr.clone(),
                };

                let elements = elements.iter().map(collated).map(SelectItem::UnnamedExpr).collect();
                let (own, predicate) = (vec![own.clone()], predicate.clone());
                ConflictTarget::Index(self.parts_as_query(elements, own, predicate, rows)?)
            }
        })
    }
}
