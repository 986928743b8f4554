//! Names in sight at one place of a query, and their lookup.

use crate::errors::{ambiguous_column, invalid_reference, undefined_column};
use crate::notes::Meaning;
use crate::suggest::{with_hidden, with_suggestion};
use crate::{Binder, Stored};
use grammar::ast::{Ident, Span};
use plan::expr::{ColId, Expr, ExprKind};
use schema::Table;
use std::collections::BTreeSet;
use types::{Oid, SqlError, SqlResult, SqlType, sqlstate};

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
    /// The relation whose type its whole rows have, unless that is `table`: a view, or the parent that a write names.
    pub row_of: Option<Oid>,
    /// What it is, if FOR UPDATE OF cannot name it: "a function".
    pub unlockable: Option<&'static str>,
}

impl Item {
    /// A reference to rows that are no table's own: those of a subquery, a function, a view.
    pub(crate) fn new(name: String, columns: Vec<ScopeColumn>) -> Item {
        Item {
            name,
            schema: None,
            columns,
            qualified_only: false,
            table: None,
            row_of: None,
            unlockable: None,
        }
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
    pub(crate) fn new(name: String, id: ColId, ty: SqlType) -> ScopeColumn {
        ScopeColumn { name, id, ty, merged: false, system: false }
    }

    /// The expression that reads it.
    pub(crate) fn value(&self) -> Expr {
        Expr::column(self.id, self.ty)
    }
}

/// What stands for the rows of `CREATE TABLE t ()`, so that `tableoid` and its kin are found: the key that each table
/// without a primary key has. No name means it.
pub(crate) fn key_column(id: ColId, ty: SqlType) -> ScopeColumn {
    ScopeColumn { name: String::new(), id, ty, merged: false, system: true }
}

/// An identifier as PostgreSQL folds it.
pub(crate) fn fold(ident: &Ident) -> String {
    ident.folded()
}

impl<'a> Scope<'a> {
    /// An empty scope inside another.
    pub fn inside(outer: &'a Scope<'a>) -> Scope<'a> {
        Scope { items: Vec::new(), outer: Some(outer), level: outer.level }
    }

    /// These table references, with no query around them.
    pub(crate) fn of(items: Vec<Item>) -> Scope<'a> {
        Scope { items, ..Scope::default() }
    }

    /// This level and those around it, the nearest first.
    pub(crate) fn levels(&self) -> impl Iterator<Item = &Scope<'a>> {
        std::iter::successors(Some(self), |scope| scope.outer)
    }

    /// The columns of all table references of this level.
    pub(crate) fn columns(&self) -> impl Iterator<Item = &ScopeColumn> {
        self.items.iter().flat_map(|item| &item.columns)
    }

    /// Whether one of these columns belongs to this level.
    pub(crate) fn has_any(&self, used: &BTreeSet<ColId>) -> bool {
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
        let is_reserved = name == "system_user" || grammar::referenced_column(ident).is_some();
        if let Some(item) =
            find_item(scope, &name).or_else(|| self.own_table(scope).filter(|_| !is_reserved))
        {
            self.no_row_in_stored(ident)?;
            return Ok(self.whole_row(item));
        }

        // A name that is neither a column nor a table may be a variable of the code around.
        if let Some(variable) = self.variable(std::slice::from_ref(ident))? {
            return Ok(variable);
        }

        // PostgreSQL 16 has reserved this word, which stays a name here.
        if name == "system_user"
            && ident.quote_style.is_none()
            && let Some(call) = self.bare_word(&name)?
        {
            return Ok(call);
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

    fn has_number(&self, column: &ScopeColumn, attnum: i16) -> bool {
        self.meta(column.id).origin.is_some_and(|(_, number)| number == attnum)
    }

    fn reference(&self, column: &ScopeColumn, ident: &Ident) -> Expr {
        self.note_read(column.id);
        self.record_named(column.id);
        let position = self.at(ident.span).unwrap_or(0);
        Expr::new(ExprKind::Column(column.id, position), column.ty)
    }

    fn no_column_in_default(&self, ident: &Ident) -> SqlResult<()> {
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
            Some(stored @ (Stored::Check | Stored::Predicate | Stored::Publication)) => (
                sqlstate::FEATURE_NOT_SUPPORTED,
                format!("whole-row variables in {} are not supported", stored.words()),
            ),
            _ => return Ok(()),
        };
        Err(self.error_at(ident.span, code, message))
    }
}

/// The table reference of this name, at this level or around it.
pub(crate) fn find_item<'s>(scope: &'s Scope<'s>, name: &str) -> Option<&'s Item> {
    scope.levels().flat_map(|level| &level.items).find(|item| item.name == name)
}

// What the binder asks of a table reference: its names and its columns.

/// A column with its name, and what stands in front of that.
pub(crate) type QualifiedName = (ColId, (Option<String>, String));

impl Item {
    /// A table under its own name, over columns that stand for these places of it.
    pub(crate) fn of_table(table: &Table, columns: &[(ColId, usize)]) -> Item {
        let columns = columns.iter().map(|(id, at)| (*id, &table.columns[*at]));
        let visible = columns.filter(|(_, column)| column.is_visible());
        let shown =
            visible.map(|(id, column)| ScopeColumn::new(column.name.clone(), id, column.ty));
        Item { table: Some(table.oid), ..Item::new(table.name.clone(), shown.collect()) }
    }

    /// Whether `name` or `schema.name` means it.
    fn is_named(&self, schema: Option<&str>, name: &str) -> bool {
        self.name == name && (schema.is_none() || schema == self.schema.as_deref())
    }

    /// Its first column, by which marks and facts know it.
    pub(crate) fn first_id(&self) -> Option<ColId> {
        self.columns.first().map(|column| column.id)
    }

    /// Its columns without the system columns.
    pub(crate) fn own_columns(&self) -> impl Iterator<Item = &ScopeColumn> {
        self.columns.iter().filter(|column| !column.system)
    }

    /// The columns that `*` stands for, or `name.*` if it is `qualified`.
    pub(crate) fn star_columns(&self, qualified: bool) -> impl Iterator<Item = &ScopeColumn> {
        self.own_columns().filter(move |column| qualified || !column.merged)
    }

    /// The values of its row.
    pub(crate) fn values(&self) -> impl Iterator<Item = Expr> {
        self.own_columns().map(ScopeColumn::value)
    }

    /// Whether one of these columns belongs to it.
    pub(crate) fn has_any(&self, used: &BTreeSet<ColId>) -> bool {
        self.columns.iter().any(|column| used.contains(&column.id))
    }

    /// Its columns as they are printed with its name in front.
    pub(crate) fn qualified_names(&self) -> impl Iterator<Item = QualifiedName> {
        self.columns.iter().map(|c| (c.id, (Some(self.name.clone()), c.name.clone())))
    }
}

// Names with a table in front: `table.column`, `schema.table.column`.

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
        if let Some(value) = self.field_notation_call(&row, column, scope)? {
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
    pub(crate) fn check_database(&self, prefix: &[Ident], last: &str) -> SqlResult<()> {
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
        self.own_table(scope).ok_or_else(|| self.missing_from(prefix, &table, scope))
    }

    fn missing_from(&self, prefix: &[Ident], table: &str, scope: &Scope<'_>) -> SqlError {
        let (span, code) = (prefix[0].span, sqlstate::UNDEFINED_TABLE);

        // An alias hides the table's own name: say so.
        let is_renamed = |item: &&Item| item.name != table && self.refers_to(item, table);
        let Some(item) = scope.items.iter().find(is_renamed) else {
            // For example `SELECT t.a` without a FROM clause.
            let message = format!("missing FROM-clause entry for table \"{table}\"");
            return with_hidden(self.error_at(span, code, message), &scope.items);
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
