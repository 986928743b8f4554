//! PRIMARY KEY and UNIQUE.

use super::index_name::column_names;
use super::index_plan::IndexPlan;
use super::key_columns::{KeyKind, include_columns, require_values};
use super::modes;
use crate::ddl::inherit::check_covers_partition_key;
use crate::ddl::place::placed;
use crate::ddl::table_facts::has_primary_key;
use crate::ddl::{Ddl, storage_options};
use catalog::{IndexMethod, Table};
use grammar::node;
use sqlparser::ast::{
    Expr, IndexOption, NullsDistinctOption, PrimaryKeyConstraint, UniqueConstraint,
};
use std::collections::BTreeSet;
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    /// PRIMARY KEY.
    pub(super) async fn add_primary(
        &mut self,
        table: &mut Table,
        key: &PrimaryKeyConstraint,
        taken: &mut BTreeSet<String>,
    ) -> SqlResult<()> {
        let place = |e| self.place_constraint(e, &key.columns, "PRIMARY");
        let columns = self.key_columns(table, &key.columns, KeyKind::Primary).map_err(place)?;
        if has_primary_key(table) {
            return Err(self.place_constraint(second_key(table), &key.columns, "PRIMARY"));
        }

        // The index of a partition finds duplicates in this partition only.
        check_covers_partition_key(table, &columns, "PRIMARY KEY")?;
        let given = key.name.as_ref().or(key.index_name.as_ref());

        // The name of a primary key has no columns in it: `t_pkey`.
        let name = self.index_name(table, given, &[], "pkey", taken)?;
        let include = include_columns(table, &key.include)?;
        let (is_deferrable, initially_deferred) = modes(key.characteristics.as_ref());
        let options = index_parameters(&key.index_options)?;
        if !is_deferrable {
            self.add_primary_key(table, name, columns, include).await?;
            if let Some(index) = table.indexes.first_mut() {
                index.options = options;
            }
            return Ok(());
        }

        // Rows may have the same key for a while: they are not stored by it.
        require_values(table, &columns);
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
        unique: &UniqueConstraint,
        taken: &mut BTreeSet<String>,
    ) -> SqlResult<()> {
        let place = |e| self.place_constraint(e, &unique.columns, "UNIQUE");
        let columns = self.key_columns(table, &unique.columns, KeyKind::Unique).map_err(place)?;
        check_covers_partition_key(table, &columns, "UNIQUE")?;
        let given = unique.name.as_ref().or(unique.index_name.as_ref());
        let include = include_columns(table, &unique.include)?;
        let names = column_names(table, &columns, &include);
        let (is_deferrable, initially_deferred) = modes(unique.characteristics.as_ref());
        let plan = IndexPlan {
            name: self.index_name(table, given, &names, "key", taken)?,
            columns,
            include,
            // The index of a deferrable key lets duplicates in until the check.
            is_unique: !is_deferrable,
            is_constraint: true,
            is_deferrable,
            initially_deferred,
            nulls_not_distinct: unique.nulls_distinct == NullsDistinctOption::NotDistinct,
            options: index_parameters(&unique.index_options)?,
            ..IndexPlan::default()
        };
        self.add_index(table, plan).await.map(|_| ())
    }

    /// Adds the place of a PRIMARY KEY or UNIQUE to an error about it.
    fn place_constraint(
        &self,
        error: SqlError,
        columns: &[sqlparser::ast::IndexColumn],
        word: &str,
    ) -> SqlError {
        let Some(Expr::Identifier(first)) = columns.first().map(|c| &c.column.expr) else {
            return error;
        };

        // The key is written as `PRIMARY KEY (a)` at the end, or as `a int PRIMARY KEY` beside the column.
        placed(error, self.sql, |places| match places.is_listed(first.span) {
            true => places.constraint_around(first.span),
            false => places.word(first.span, word, 0),
        })
    }
}

pub(in crate::ddl) fn second_key(table: &Table) -> SqlError {
    SqlError::new(
        sqlstate::INVALID_TABLE_DEFINITION,
        format!("multiple primary keys for table \"{}\" are not allowed", table.name),
    )
}

/// `WITH (fillfactor = 70)` behind PRIMARY KEY and UNIQUE.
fn index_parameters(given: &[IndexOption]) -> SqlResult<Vec<String>> {
    let (given, mut options) = (node::storage_options_of_key(given), Vec::new());
    storage_options::set_of_index(&mut options, &given, IndexMethod::Btree)?;
    Ok(options)
}
