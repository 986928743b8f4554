//! RENAME of tables, columns and constraints.

use super::Ddl;
use super::columns::{check_column_name, constraint_exists, has_constraint};
use super::messages::no_part_of_table;
use catalog::{NameKind, Oid, Table};
use sql::state::errors::name_taken;
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    pub(super) async fn rename_table(&mut self, oid: Oid, name: String) -> SqlResult<()> {
        let old = self.lock_table(oid).await?;
        let mut new = (*old).clone();
        new.name = name;
        self.replace_table(&old, new).await.map(|_| ())
    }

    pub(super) async fn rename_column(
        &mut self,
        oid: Oid,
        from: &str,
        to: String,
    ) -> SqlResult<()> {
        let old = self.lock_table(oid).await?;
        let id = old.column_named(from).ok_or_else(|| missing_column(from))?.id;
        check_column_name(&to)?;
        if old.column_named(&to).is_some() {
            return Err(column_exists(&to, &old.name));
        }

        // Texts name the fields of the table's rows, where these are values of other columns.
        if let Some(row) = self.used_row(&old) {
            self.rename_field(row, from, &to).await?;
        }

        // Stored expressions and views know columns by their ids.
        let old = self.lock_table(oid).await?;
        let mut new = (*old).clone();
        for column in new.columns.iter_mut().filter(|column| column.id == id) {
            column.name.clone_from(&to);
        }
        self.name_computed(&mut new)?;
        self.replace_table(&old, new).await.map(|_| ())
    }

    pub(super) async fn rename_constraint(
        &mut self,
        oid: Oid,
        from: &str,
        to: String,
    ) -> SqlResult<()> {
        let old = self.lock_table(oid).await?;
        if let Some(position) = self.find_not_null(&old, from, false) {
            self.check_not_null_name(&old, &to)?;
            return self.change_column(&old, position, |column| column.not_null.name = to).await;
        }
        if !has_constraint(&old, from) {
            return Err(no_part_of_table("constraint", from, &old.name));
        }

        let has_index = old.indexes.iter().any(|i| i.is_constraint && i.name == from);
        self.check_constraint_is_new(&old, &to, has_index)?;
        let mut new = (*old).clone();

        // The index of a constraint has the same name.
        let checks = new.checks.iter_mut().map(|c| &mut c.name);
        let keys = new.foreign_keys.iter_mut().map(|k| &mut k.name);
        let indexes = new.indexes.iter_mut().filter(|i| i.is_constraint).map(|i| &mut i.name);
        if let Some(name) = checks.chain(keys).chain(indexes).find(|name| *name == from) {
            *name = to;
        }
        self.replace_table(&old, new).await.map(|_| ())
    }

    /// A constraint of a table can get this name.
    pub(super) fn check_constraint_is_new(
        &mut self,
        table: &Table,
        name: &str,
        has_index: bool,
    ) -> SqlResult<()> {
        // The index is a relation, whose name no other one of the schema may have.
        if has_index && self.view().catalog.relation(table.schema, name).is_some() {
            return Err(name_taken(NameKind::Relation, name));
        }
        match has_constraint(table, name) {
            true => Err(constraint_exists(name, table)),
            false => Ok(()),
        }
    }
}

/// RENAME names no relation.
pub(super) fn missing_column(column: &str) -> SqlError {
    SqlError::new(sqlstate::UNDEFINED_COLUMN, format!("column \"{column}\" does not exist"))
}

/// `column "c" of relation "t" already exists`.
pub(super) fn column_exists(column: &str, relation: &str) -> SqlError {
    SqlError::new(
        sqlstate::DUPLICATE_COLUMN,
        format!("column \"{column}\" of relation \"{relation}\" already exists"),
    )
}
