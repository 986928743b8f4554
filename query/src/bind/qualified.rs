//! Names with a table in front: `table.column`, `schema.table.column`.

use super::Binder;
use super::errors::invalid_reference;
use super::notes::Meaning;
use super::scope::{Item, Scope, ScopeColumn, fold};
use super::suggest::with_suggestion;
use crate::plan::expr::Expr;
use sqlparser::ast::Ident;
use sqlparser::tokenizer::Span;
use types::{SqlError, SqlResult, sqlstate};

impl Binder<'_> {
    /// `table.column` or `schema.table.column`.
    pub fn qualified_column(&mut self, idents: &[Ident], scope: &Scope<'_>) -> SqlResult<Expr> {
        let (column, prefix) = match idents {
            [prefix @ .., column] if !prefix.is_empty() => (column, prefix),
            _ => return Err(SqlError::internal("qualified name without qualifier")),
        };
        self.no_column_in_default(&idents[0])?;
        let known = self.check_database(prefix, &fold(column));
        let item = match known.and_then(|()| self.qualifier(prefix, scope)) {
            Ok(item) => item,
            // In the body of a function, the qualifier may be a variable that holds a row.
            Err(error) => return self.variable(idents)?.ok_or(error),
        };

        // In a kept text a column may be named by its number, which survives a new name.
        let (name, number) = (fold(column), grammar::referenced_column(column));
        self.is_stored |= number.is_some();
        let is_meant = |column: &&ScopeColumn| match number {
            Some(number) => self.has_number(column, number),
            None => column.name == name,
        };
        if let Some(found) = item.columns.iter().find(is_meant) {
            self.note(idents[0].span, column.span, || Meaning::Column(found.id));
            return Ok(self.reference(found, &idents[0]));
        }

        match self.system_column_of(item, &name)? {
            Some(found) => Ok(found),
            None => self.function_of_row(item, column, idents[0].span, scope),
        }
    }

    /// `t.f`, where f is no column: the function f of the row, or an error. `span`: the place of
    /// `t`.
    fn function_of_row(
        &mut self,
        item: &Item,
        column: &Ident,
        span: Span,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        let name = fold(column);

        let row = self.whole_row(item);
        if let Some(value) = self.called_as_field(&row, column)? {
            return Ok(value);
        }

        let error = self.error_at(
            span,
            sqlstate::UNDEFINED_COLUMN,
            format!("column {}.{name} does not exist", item.name),
        );
        Err(with_suggestion(error, Some(&item.name), &name, scope))
    }

    /// The name of a database may stand in front of a schema if it is the session's own. `last`: the
    /// column or star behind the qualifier.
    pub(super) fn check_database(&self, prefix: &[Ident], last: &str) -> SqlResult<()> {
        let (code, message) = match prefix {
            [database, _, _] if !self.context.catalog.is_own_database(&fold(database)) => {
                let message = "cross-database references are not implemented";
                (sqlstate::FEATURE_NOT_SUPPORTED, message)
            }
            [_, _, _, _, ..] => {
                (sqlstate::SYNTAX_ERROR, "improper qualified name (too many dotted names)")
            }
            _ => return Ok(()),
        };
        let mut names: Vec<String> = prefix.iter().map(fold).collect();
        names.push(last.to_owned());
        Err(self.error_at(prefix[0].span, code, format!("{message}: {}", names.join("."))))
    }

    /// The table reference that a qualifier names.
    pub fn qualifier<'s>(&self, prefix: &[Ident], scope: &'s Scope<'s>) -> SqlResult<&'s Item> {
        let (table, schema) = match prefix {
            [table] => (fold(table), None),
            [.., schema, table] => (fold(table), Some(fold(schema))),
            [] => return Err(SqlError::internal("no qualifier")),
        };

        // The nearest query level that has the table wins, as for columns.
        for level in scope.levels() {
            let mut matches =
                level.items.iter().filter(|item| item.is_named(schema.as_deref(), &table));
            if let Some(item) = matches.next() {
                if matches.next().is_some() {
                    return Err(self.error_at(
                        prefix[0].span,
                        sqlstate::AMBIGUOUS_ALIAS,
                        format!("table reference \"{table}\" is ambiguous"),
                    ));
                }
                return Ok(item);
            }
        }
        Err(self.missing_from(prefix, &table, scope))
    }

    fn missing_from(&self, prefix: &[Ident], table: &str, scope: &Scope<'_>) -> SqlError {
        let (span, code) = (prefix[0].span, sqlstate::UNDEFINED_TABLE);

        // An alias hides the table's own name: say so.
        let Some(item) = scope.items.iter().find(|item| self.refers_to(item, table)) else {
            // For example `SELECT t.a` without a FROM clause.
            let message = format!("missing FROM-clause entry for table \"{table}\"");
            return self.error_at(span, code, message);
        };
        let hint = format!("Perhaps you meant to reference the table alias \"{}\".", item.name);
        self.error_at(span, code, invalid_reference(table)).with_hint(hint)
    }

    /// Whether a table reference reads the table of this name, under whatever alias.
    fn refers_to(&self, item: &Item, name: &str) -> bool {
        let table = item.table.and_then(|oid| self.context.catalog.table_by_oid(oid));
        table.is_some_and(|table| table.name == name)
    }
}
