//! Small questions about the parser's tree: the parts of names, aliases, clauses.

use crate::scope::fold;
use grammar::ast::{self, ObjectName, TableAlias, TableAliasColumnDef};

/// The parts of a name with dots, as PostgreSQL folds them.
pub(crate) fn folded_parts(name: &ObjectName) -> Vec<String> {
    name.0.iter().map(fold).collect()
}

/// The columns of `AS t (a, b)`.
pub(crate) fn alias_columns(alias: Option<&TableAlias>) -> &[TableAliasColumnDef] {
    alias.map(|alias| alias.columns.as_slice()).unwrap_or_default()
}

/// The name that such a list gives to the column at this place, or else its own.
pub(crate) fn aliased(aliases: &[TableAliasColumnDef], at: usize, own: &str) -> String {
    aliases.get(at).map_or_else(|| own.to_owned(), |alias| fold(&alias.name))
}

/// The first column of such a list that has a type behind its name.
pub(crate) fn first_definition(aliases: &[TableAliasColumnDef]) -> Option<&TableAliasColumnDef> {
    aliases.iter().find(|alias| alias.data_type.is_some())
}

/// The digits of an expression that is a number.
pub(crate) fn number_text(expr: &ast::Expr) -> Option<&str> {
    let ast::Expr::Value(literal) = expr else { return None };
    let ast::Value::Number(text) = &literal.value else { return None };
    Some(text)
}

/// How many values the first row of VALUES has.
pub(crate) fn width_of(values: &ast::Values) -> usize {
    values.rows.first().map_or(0, |row| row.content.len())
}

/// The relation that FROM begins with, if that is one by name.
pub(crate) fn first_table(select: &ast::Select) -> Option<&ast::TableRef> {
    let ast::TableFactor::Table { table, .. } = &select.from.first()?.relation else { return None };
    Some(table)
}

/// The target of a write as an item of FROM.
pub(crate) fn from_item(table: ast::TableRef) -> ast::TableWithJoins {
    ast::TableFactor::from(table).into()
}

pub(crate) fn is_merge(query: &ast::Query) -> bool {
    matches!(&*query.body, ast::SetExpr::Dml(dml) if matches!(**dml, ast::Dml::Merge(_)))
}
