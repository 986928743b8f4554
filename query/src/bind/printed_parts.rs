//! The parts of statements that write, as queries: those are what the printer knows.

use super::Binder;
use super::dml::RuleRows;
use super::syntax::last_name;
use crate::print::tree::Query;
use catalog::Table;
use sqlparser::ast::{self, Expr, SelectItem, SetExpr, Statement, TableFactor, TableWithJoins};
use types::{SqlError, SqlResult, SqlType};

impl Binder<'_> {
    /// The name that a column of the target has now. The text has the one of the time when the rule was made.
    pub(super) fn present_name(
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

    pub(super) fn written_returning(
        &mut self,
        returning: Option<&Vec<SelectItem>>,
        target: TableWithJoins,
        rows: &RuleRows,
    ) -> SqlResult<Option<Query>> {
        let Some(items) = returning else { return Ok(None) };
        self.parts_as_query(items.clone(), vec![target], None, rows).map(Some)
    }

    /// `SELECT projection FROM from WHERE selection`.
    pub(super) fn parts_as_query(
        &mut self,
        projection: Vec<SelectItem>,
        mut from: Vec<TableWithJoins>,
        selection: Option<Expr>,
        rows: &RuleRows,
    ) -> SqlResult<Query> {
        // The parsed text provides all fields of a query.
        let Statement::Query(mut query) = grammar::parse_statement("SELECT 1")? else {
            return Err(unprintable());
        };
        let SetExpr::Select(select) = query.body.as_mut() else { return Err(unprintable()) };
        if !projection.is_empty() {
            select.projection = projection;
        }
        // A target has no alias that names columns.
        for item in &mut from {
            if let TableFactor::Table { alias: Some(alias), .. } = &mut item.relation {
                alias.columns.clear();
            }
        }
        select.from = from;
        select.selection = selection;
        self.given = Some(rows.clone());
        self.written_query(&query)
    }
}

/// A table in FROM.
pub(super) fn table_reference(
    name: &ast::ObjectName,
    alias: Option<&ast::Ident>,
) -> SqlResult<TableWithJoins> {
    // The parsed text provides all fields of a table reference.
    let alias = alias.map(|alias| format!(" AS {alias}")).unwrap_or_default();
    let found = match grammar::parse_statement(&format!("SELECT 1 FROM {name}{alias}"))? {
        Statement::Query(query) => match *query.body {
            SetExpr::Select(select) => select.from.into_iter().next(),
            _ => None,
        },
        _ => None,
    };
    found.ok_or_else(unprintable)
}

/// A text or NULL without a type is one of the column's.
pub(super) fn typed_literal(value: Expr, ty: Option<SqlType>) -> Expr {
    let is_text = matches!(&value, Expr::Value(literal)
        if matches!(literal.value, ast::Value::SingleQuotedString(_)
            | ast::Value::EscapedStringLiteral(_) | ast::Value::Null));
    let Some(ty) = ty.filter(|_| is_text) else { return value };

    // The parser makes the tree of a type from its name.
    match grammar::parse_expression(&format!("NULL::{}", types::sql_name(ty.oid))) {
        Ok(Expr::Cast { kind, data_type, format, .. }) => {
            Expr::Cast { kind, expr: Box::new(value), data_type, format }
        }
        _ => value,
    }
}

/// A value, and whether it is the word DEFAULT, which no query may have.
pub(super) fn without_default(value: &Expr) -> (Expr, bool) {
    match super::dml::is_default(value) {
        true => (Expr::value(ast::Value::Null), true),
        false => (value.clone(), false),
    }
}

/// The name of a column or a constraint.
pub(super) fn printed_name(name: &ast::ObjectName) -> SqlResult<String> {
    last_name(name).ok_or_else(unprintable)
}

/// The column of `SET column = …`.
pub(super) fn assigned_name(assignment: &ast::Assignment) -> SqlResult<String> {
    match &assignment.target {
        ast::AssignmentTarget::ColumnName(name) => printed_name(name),
        ast::AssignmentTarget::Tuple(_) => Err(unprintable()),
    }
}

pub(super) fn unprintable() -> SqlError {
    SqlError::internal("a rule with a statement that cannot be printed")
}
