//! The columns of keys and indexes.

use crate::ddl::Ddl;
use crate::ddl::columns::is_system_column;
use crate::ddl::index::direction_of;
use crate::session::names::fold;
use catalog::{Column, ColumnId, IndexColumn, IndexMethod, Table};
use sqlparser::ast::{Expr, Ident};
use types::{SqlError, SqlResult, sqlstate};

/// Most columns of a key.
pub(in crate::ddl) const KEY_COLUMNS_MAX: usize = 32;

/// Whose columns a list names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum KeyKind {
    Primary,
    Unique,
}

impl KeyKind {
    /// The error for a column that is listed twice.
    fn column_twice(self, name: &str) -> SqlError {
        let kind = match self {
            KeyKind::Primary => "primary key",
            KeyKind::Unique => "unique",
        };
        let message = format!("column \"{name}\" appears twice in {kind} constraint");
        SqlError::new(sqlstate::DUPLICATE_COLUMN, message)
    }
}

impl Ddl<'_> {
    /// Key columns of a constraint: plain columns, each once.
    pub(super) fn key_columns(
        &self,
        table: &Table,
        columns: &[sqlparser::ast::IndexColumn],
        kind: KeyKind,
    ) -> SqlResult<Vec<IndexColumn>> {
        if columns.len() > KEY_COLUMNS_MAX {
            return Err(too_many_columns());
        }

        let mut out: Vec<IndexColumn> = Vec::with_capacity(columns.len());
        for column in columns {
            let Expr::Identifier(ident) = &column.column.expr else {
                return Err(SqlError::not_supported("indexes on expressions are not supported"));
            };
            let found = named_in_key(table, ident)?;

            if out.iter().any(|c| c.column == found.id) {
                return Err(kind.column_twice(&fold(ident)));
            }

            // Fails for a type whose values have no order.
            self.class_of(IndexMethod::Btree, found.ty, None)?;
            out.push(IndexColumn {
                collation: found.collation,
                ..IndexColumn::new(found.id, direction_of(column))
            });
        }
        self.check_unique_order(table, &out)?;
        Ok(out)
    }
}

/// Ids of INCLUDE columns.
pub(in crate::ddl) fn include_columns(table: &Table, idents: &[Ident]) -> SqlResult<Vec<ColumnId>> {
    idents.iter().map(|ident| named_in_key(table, ident).map(|column| column.id)).collect()
}

/// A column that a key or its INCLUDE names.
pub(in crate::ddl) fn named_in_key<'t>(table: &'t Table, ident: &Ident) -> SqlResult<&'t Column> {
    let name = fold(ident);
    table.column_named(&name).ok_or_else(|| missing_key_column(&name))
}

/// Columns of a primary key have values.
pub(super) fn require_values(table: &mut Table, columns: &[IndexColumn]) {
    for column in table.columns.iter_mut() {
        column.is_not_null |= columns.iter().any(|key| key.column == column.id);
    }
}

pub(in crate::ddl) fn too_many_columns() -> SqlError {
    let message = format!("cannot use more than {KEY_COLUMNS_MAX} columns in an index");
    SqlError::new(sqlstate::TOO_MANY_COLUMNS, message)
}

pub(in crate::ddl) fn missing_key_column(name: &str) -> SqlError {
    if is_system_column(name) {
        return SqlError::not_supported("index creation on system columns is not supported");
    }
    SqlError::new(
        sqlstate::UNDEFINED_COLUMN,
        format!("column \"{name}\" named in key does not exist"),
    )
}
