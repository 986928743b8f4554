//! Small questions about the parser's tree: the parts of names, aliases, clauses.

use crate::scope::fold;
use sqlparser::ast::{self, FromTable, Ident, ObjectName, TableAlias, TableAliasColumnDef};

/// The parts of a name with dots.
pub(crate) fn idents(name: &ObjectName) -> impl Iterator<Item = &Ident> {
    name.0.iter().filter_map(|part| part.as_ident())
}

/// The same as PostgreSQL folds them.
pub(crate) fn folded_parts(name: &ObjectName) -> Vec<String> {
    idents(name).map(fold).collect()
}

pub(crate) fn first_ident(name: &ObjectName) -> Option<&Ident> {
    name.0.first()?.as_ident()
}

pub(crate) fn last_ident(name: &ObjectName) -> Option<&Ident> {
    name.0.last()?.as_ident()
}

/// A name without what stands in front of it, folded.
pub(crate) fn last_name(name: &ObjectName) -> Option<String> {
    last_ident(name).map(fold)
}

/// Whether an identifier is this key word: in any case, and without quotes.
pub(crate) fn is_word(ident: &Ident, word: &str) -> bool {
    ident.quote_style.is_none() && ident.value.eq_ignore_ascii_case(word)
}

/// Whether this is the name under which the grammar passes a construct on as a function.
pub(crate) fn is_marked(name: &ObjectName, mark: &str) -> bool {
    first_ident(name).is_some_and(|ident| ident.quote_style.is_none() && ident.value == mark)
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
    let ast::Value::Number(text, _) = &literal.value else { return None };
    Some(text)
}

pub(crate) fn has_group_by(select: &ast::Select) -> bool {
    !matches!(&select.group_by, ast::GroupByExpr::Expressions(list, _) if list.is_empty())
}

/// How many values the first row of VALUES has.
pub(crate) fn width_of(values: &ast::Values) -> usize {
    values.rows.first().map_or(0, |row| row.content.len())
}

/// What stands behind DELETE FROM.
pub(crate) fn deleted_from(delete: &ast::Delete) -> &[ast::TableWithJoins] {
    let (FromTable::WithFromKeyword(from) | FromTable::WithoutKeyword(from)) = &delete.from;
    from
}

/// What COLLATE names in the definition of a column.
pub(crate) fn collate_clause(column: &TableAliasColumnDef) -> Option<&ObjectName> {
    match &column.data_type {
        Some(ast::DataType::Collate(_, name)) => Some(name),
        _ => None,
    }
}
