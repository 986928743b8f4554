//! PRIMARY KEY and UNIQUE.

use super::index_plan::{IndexPlan, column_names};
use crate::columns::is_system_column;
use crate::table_facts::has_primary_key;
use crate::{Ddl, storage_options};
use base::codec::Direction;
use catalog::{Column, ColumnId, IndexColumn, IndexMethod, Table};
use grammar::ast::{Deferral, Ident, KeyConstraint, StorageParameter};
use sql::common::names::fold;
use sql::common::place::placed;
use std::collections::BTreeSet;
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    /// PRIMARY KEY.
    pub(super) async fn add_primary(
        &mut self,
        table: &mut Table,
        key: &KeyConstraint,
        taken: &mut BTreeSet<String>,
    ) -> SqlResult<()> {
        self.check_index_tablespace(table, key.tablespace.as_ref())?;
        let place = |e| self.place_constraint(e, &key.columns, "PRIMARY");
        let columns = self.key_columns(table, &key.columns, KeyKind::Primary).map_err(place)?;
        if has_primary_key(table) {
            return Err(self.place_constraint(second_key(table), &key.columns, "PRIMARY"));
        }

        if key.has_period {
            return self.add_temporal_key(table, key, columns, true, taken).await;
        }

        let given = key.name.as_ref();

        // The name of a primary key has no columns in it: `t_pkey`.
        let name = self.index_name(table, given, &[], "pkey", taken)?;
        let include = include_columns(table, &key.include)?;
        let Deferral { is_deferrable, initially_deferred } = key.deferral;
        let options = index_parameters(&key.options)?;
        if !is_deferrable {
            return self.add_primary_key(table, name, columns, include, options).await;
        }

        // Rows may have the same key for a while: they are not stored by it.
        self.require_values(table, &columns)?;
        let plan = IndexPlan {
            name,
            columns,
            include,
            is_primary: true,
            is_constraint: true,
            is_deferrable,
            initially_deferred,
            options,
            ..IndexPlan::default()
        };
        self.add_index(table, plan).await.map(|_| ())
    }

    /// UNIQUE.
    pub(super) async fn add_unique(
        &mut self,
        table: &mut Table,
        unique: &KeyConstraint,
        taken: &mut BTreeSet<String>,
    ) -> SqlResult<()> {
        self.check_index_tablespace(table, unique.tablespace.as_ref())?;
        let place = |e| self.place_constraint(e, &unique.columns, "UNIQUE");
        let columns = self.key_columns(table, &unique.columns, KeyKind::Unique).map_err(place)?;
        if unique.has_period {
            return self.add_temporal_key(table, unique, columns, false, taken).await;
        }
        let given = unique.name.as_ref();
        let include = include_columns(table, &unique.include)?;
        let names = column_names(table, &columns, &include);
        let Deferral { is_deferrable, initially_deferred } = unique.deferral;
        let plan = IndexPlan {
            name: self.index_name(table, given, &names, "key", taken)?,
            columns,
            include,
            // The index of a deferrable key lets duplicates in until the check.
            is_unique: !is_deferrable,
            is_constraint: true,
            is_deferrable,
            initially_deferred,
            nulls_not_distinct: unique.nulls_not_distinct,
            options: index_parameters(&unique.options)?,
            ..IndexPlan::default()
        };
        self.add_index(table, plan).await.map(|_| ())
    }

    /// Adds the place of a PRIMARY KEY or UNIQUE to an error about it.
    fn place_constraint(&self, error: SqlError, columns: &[Ident], word: &str) -> SqlError {
        let Some(first) = columns.first() else {
            return error;
        };

        // The key is written as `PRIMARY KEY (a)` at the end, or as `a int PRIMARY KEY` beside the column.
        placed(error, self.sql, |places| match places.is_listed(first.span) {
            true => places.constraint_around(first.span),
            false => places.word(first.span, word, 0),
        })
    }
}

pub(crate) fn second_key(table: &Table) -> SqlError {
    SqlError::new(
        sqlstate::INVALID_TABLE_DEFINITION,
        format!("multiple primary keys for table \"{}\" are not allowed", table.name),
    )
}

/// `WITH (fillfactor = 70)` behind PRIMARY KEY and UNIQUE.
fn index_parameters(given: &[StorageParameter]) -> SqlResult<Vec<String>> {
    let mut options = Vec::new();
    storage_options::set_of_index(&mut options, given, IndexMethod::Btree)?;
    Ok(options)
}

// The columns of keys and indexes.

/// Most columns of a key.
pub(crate) const KEY_COLUMNS_MAX: usize = 32;

/// Whose columns a list names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum KeyKind {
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
    fn key_columns(
        &self,
        table: &Table,
        columns: &[Ident],
        kind: KeyKind,
    ) -> SqlResult<Vec<IndexColumn>> {
        if columns.len() > KEY_COLUMNS_MAX {
            return Err(too_many_columns());
        }

        let mut out: Vec<IndexColumn> = Vec::with_capacity(columns.len());
        for ident in columns {
            let found = named_in_key(table, ident)?;

            if out.iter().any(|c| c.column == found.id) {
                return Err(kind.column_twice(&fold(ident)));
            }

            // Fails for a type whose values have no order.
            self.class_of(IndexMethod::Btree, found.ty, None)?;
            out.push(IndexColumn {
                collation: found.collation,
                ..IndexColumn::new(found.id, Direction::Asc)
            });
        }
        self.check_unique_order(table, &out)?;
        Ok(out)
    }
}

/// Ids of INCLUDE columns.
pub(crate) fn include_columns(table: &Table, idents: &[Ident]) -> SqlResult<Vec<ColumnId>> {
    idents.iter().map(|ident| named_in_key(table, ident).map(|column| column.id)).collect()
}

/// A column that a key or its INCLUDE names.
pub(crate) fn named_in_key<'t>(table: &'t Table, ident: &Ident) -> SqlResult<&'t Column> {
    let name = fold(ident);
    table.column_named(&name).ok_or_else(|| missing_key_column(&name))
}

pub(crate) fn too_many_columns() -> SqlError {
    let message = format!("cannot use more than {KEY_COLUMNS_MAX} columns in an index");
    SqlError::new(sqlstate::TOO_MANY_COLUMNS, message)
}

pub(crate) fn missing_key_column(name: &str) -> SqlError {
    if is_system_column(name) {
        return SqlError::not_supported("index creation on system columns is not supported");
    }
    SqlError::new(
        sqlstate::UNDEFINED_COLUMN,
        format!("column \"{name}\" named in key does not exist"),
    )
}
