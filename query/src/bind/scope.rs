//! Names in sight at one place of a query, and their lookup.

use super::errors::{ambiguous_column, undefined_column};
use super::notes::Meaning;
use super::suggest::with_suggestion;
use super::{Binder, Stored};
use crate::plan::expr::{ColId, Expr, ExprKind};
use sqlparser::ast::Ident;
use std::collections::BTreeSet;
use types::{Oid, SqlResult, SqlType, sqlstate};

/// What the FROM clause of one query level offers, and the levels around it.
#[derive(Clone, Debug, Default)]
pub struct Scope<'a> {
    /// Table references in order.
    pub items: Vec<Item>,
    /// The query around this one, for correlated references.
    pub outer: Option<&'a Scope<'a>>,
    /// Number of the query level whose names these are: aggregates over them belong there.
    pub level: usize,
}

/// One table reference.
#[derive(Clone, Debug)]
pub struct Item {
    /// Its alias; empty for the merged columns of JOIN USING.
    pub name: String,
    /// Schema, when it is a table under its own name.
    pub schema: Option<String>,
    /// Its columns.
    pub columns: Vec<ScopeColumn>,
    /// Names in it are visible only with the alias in front (`excluded`).
    pub qualified_only: bool,
    /// The table that the reference names; `None` for views, subqueries and functions.
    pub table: Option<Oid>,
    /// The view that the reference names.
    pub view: Option<Oid>,
}

impl Item {
    /// A reference to rows that are no table's own: those of a subquery, a function, a view.
    pub(super) fn new(name: String, columns: Vec<ScopeColumn>) -> Item {
        Item { name, schema: None, columns, qualified_only: false, table: None, view: None }
    }
}

/// A column of a table reference.
#[derive(Clone, Debug)]
pub struct ScopeColumn {
    pub name: String,
    pub id: ColId,
    pub ty: SqlType,
    /// Merged away by JOIN USING: `*` and plain names skip it.
    pub merged: bool,
    /// System columns: found by name, not by `*`.
    pub system: bool,
}

impl ScopeColumn {
    /// A column that `*` shows.
    pub(super) fn new(name: String, id: ColId, ty: SqlType) -> ScopeColumn {
        ScopeColumn { name, id, ty, merged: false, system: false }
    }

    /// The expression that reads it.
    pub(super) fn value(&self) -> Expr {
        Expr::column(self.id, self.ty)
    }
}

/// What stands for the rows of `CREATE TABLE t ()`, so that `tableoid` and its kin are found: the key that each table
/// without a primary key has. No name means it.
pub(super) fn key_column(id: ColId, ty: SqlType) -> ScopeColumn {
    ScopeColumn { name: String::new(), id, ty, merged: false, system: true }
}

/// An identifier as PostgreSQL folds it.
pub(super) fn fold(ident: &Ident) -> String {
    match ident.quote_style {
        Some(_) => ident.value.clone(),
        None => ident.value.to_ascii_lowercase(),
    }
}

impl<'a> Scope<'a> {
    /// An empty scope inside another.
    pub fn inside(outer: &'a Scope<'a>) -> Scope<'a> {
        Scope { items: Vec::new(), outer: Some(outer), level: outer.level }
    }

    /// These table references, with no query around them.
    pub(super) fn of(items: Vec<Item>) -> Scope<'a> {
        Scope { items, ..Scope::default() }
    }

    /// This level and those around it, the nearest first.
    pub(super) fn levels(&self) -> impl Iterator<Item = &Scope<'a>> {
        std::iter::successors(Some(self), |scope| scope.outer)
    }

    /// The columns of all table references of this level.
    pub(super) fn columns(&self) -> impl Iterator<Item = &ScopeColumn> {
        self.items.iter().flat_map(|item| &item.columns)
    }

    /// Whether one of these columns belongs to this level.
    pub(super) fn has_any(&self, used: &BTreeSet<ColId>) -> bool {
        self.items.iter().any(|item| item.has_any(used))
    }
}

impl Binder<'_> {
    /// A plain name: a column of this level or of one around it.
    pub fn column(&mut self, ident: &Ident, scope: &Scope<'_>) -> SqlResult<Expr> {
        if let Some(column) = self.find_column(ident, scope)? {
            return Ok(column);
        }

        // A table's name alone is its whole row.
        let name = fold(ident);
        if let Some(item) = find_item(scope, &name) {
            self.no_row_in_stored(ident)?;
            return Ok(self.whole_row(item));
        }

        // A name that is neither a column nor a table may be a variable of the code around.
        if let Some(variable) = self.variable(std::slice::from_ref(ident))? {
            return Ok(variable);
        }

        self.no_column_in_default(ident)?;
        Err(with_suggestion(self.place(undefined_column(&name), ident.span), None, &name, scope))
    }

    /// A plain name, `None` when there is no such column.
    pub fn find_column(&mut self, ident: &Ident, scope: &Scope<'_>) -> SqlResult<Option<Expr>> {
        // A stored text names a column by its number.
        if let Some(attnum) = grammar::referenced_column(ident) {
            self.is_stored = true;
            return Ok(self.column_numbered(attnum, scope));
        }
        let name = fold(ident);

        // The nearest query level that has the name wins. A name is ambiguous only within one
        // level.
        for current in scope.levels() {
            if let Some(column) = self.column_here(ident, &name, current)? {
                self.note(ident.span, ident.span, || Meaning::Column(column.id));
                return Ok(Some(self.reference(column, ident)));
            }
            if let Some(column) = self.system_column(ident, &current.items)? {
                return Ok(Some(column));
            }
        }

        Ok(None)
    }

    /// The column of this name at one query level.
    fn column_here<'s>(
        &self,
        ident: &Ident,
        name: &str,
        level: &'s Scope<'_>,
    ) -> SqlResult<Option<&'s ScopeColumn>> {
        let mut found: Option<&ScopeColumn> = None;

        for item in level.items.iter().filter(|i| !i.qualified_only) {
            for column in item.columns.iter().filter(|c| !c.merged && c.name == name) {
                if found.is_some_and(|f| f.id != column.id) {
                    return Err(self.place(ambiguous_column(name), ident.span));
                }
                found = Some(column);
            }
        }
        Ok(found)
    }

    /// A column by its number in its table, of which there is one.
    fn column_numbered(&self, attnum: i16, scope: &Scope<'_>) -> Option<Expr> {
        scope.columns().find(|column| self.has_number(column, attnum)).map(ScopeColumn::value)
    }

    pub(super) fn has_number(&self, column: &ScopeColumn, attnum: i16) -> bool {
        self.meta(column.id).origin.is_some_and(|(_, number)| number == attnum)
    }

    pub(super) fn reference(&self, column: &ScopeColumn, ident: &Ident) -> Expr {
        self.note_read(column.id);
        let position = self.at(ident.span).unwrap_or(0);
        Expr::new(ExprKind::Column(column.id, position), column.ty)
    }

    pub(super) fn no_column_in_default(&self, ident: &Ident) -> SqlResult<()> {
        let message = match self.stored_clause() {
            Some(Stored::Default) => "cannot use column reference in DEFAULT expression",
            Some(Stored::Bound) => "cannot use column reference in partition bound expression",
            _ => return Ok(()),
        };
        Err(self.error_at(ident.span, sqlstate::FEATURE_NOT_SUPPORTED, message))
    }

    /// Expressions that are kept with a table name its columns one by one.
    fn no_row_in_stored(&self, ident: &Ident) -> SqlResult<()> {
        let (code, message) = match self.stored_clause() {
            Some(Stored::Generated) => (
                sqlstate::INVALID_OBJECT_DEFINITION,
                "cannot use whole-row variable in column generation expression".to_owned(),
            ),
            Some(stored @ (Stored::Check | Stored::Predicate)) => (
                sqlstate::FEATURE_NOT_SUPPORTED,
                format!("whole-row variables in {} are not supported", stored.words()),
            ),
            _ => return Ok(()),
        };
        Err(self.error_at(ident.span, code, message))
    }
}

/// The table reference of this name, at this level or around it.
pub(super) fn find_item<'s>(scope: &'s Scope<'s>, name: &str) -> Option<&'s Item> {
    scope.levels().flat_map(|level| &level.items).find(|item| item.name == name)
}
