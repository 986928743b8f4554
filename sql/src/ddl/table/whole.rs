//! What CREATE TABLE says of the table as a whole.

use crate::ddl::place::placed;
use crate::ddl::{Ddl, storage_options};
use crate::session::errors::name_taken;
use catalog::{Header, NameKind, OnCommit, Schema, Table, TableKind};
use sqlparser::ast::{CreateTable, CreateTableOptions, Spanned};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use types::{SqlError, SqlResult, sqlstate};

/// Errors of the new table's schema stand at its name.
fn stands_at_name(error: &SqlError) -> bool {
    let is_denied = error.code == sqlstate::INSUFFICIENT_PRIVILEGE && error.detail.is_none();
    is_denied || error.code == sqlstate::UNDEFINED_SCHEMA
}

impl Ddl<'_> {
    /// The schema and the name of the new table.
    pub(super) async fn schema_of_table(
        &mut self,
        create: &CreateTable,
    ) -> SqlResult<(Arc<Schema>, String)> {
        let found = self.schema_for(&create.name, create.temporary).await;
        found.map_err(|error| match stands_at_name(&error) {
            true => placed(error, self.sql, |places| places.at(create.name.span())),
            false => error,
        })
    }

    /// The table without columns, with what the statement says of it as a whole.
    pub(super) async fn new_table(
        &mut self,
        create: &CreateTable,
        schema: &Schema,
        name: String,
    ) -> SqlResult<Table> {
        let mut table = self.empty_table(schema.oid, name, create.temporary).await?;
        table.is_unlogged = create.unlogged;

        // The schema `pg_temp` makes the table temporary, and a table cannot be both.
        if create.unlogged && schema.name.starts_with("pg_temp") {
            let message = "only temporary relations may be created in temporary schemas";
            return Err(SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message));
        }
        table.options = table_options(&create.table_options)?;
        table.on_commit = self.on_commit(create)?;
        Ok(table)
    }

    /// What commits do to the new table. The session remembers that there is such a table.
    pub(in crate::ddl) fn on_commit(&self, create: &CreateTable) -> SqlResult<OnCommit> {
        use sqlparser::ast::OnCommit as Said;
        let Some(said) = &create.on_commit else { return Ok(OnCommit::PreserveRows) };
        if !create.temporary {
            let message = "ON COMMIT can only be used on temporary tables";
            return Err(SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message));
        }
        let on_commit = match said {
            Said::PreserveRows => OnCommit::PreserveRows,
            Said::DeleteRows => OnCommit::DeleteRows,
            Said::Drop => OnCommit::Drop,
        };

        // Without this mark, commits do not look for such tables.
        if on_commit != OnCommit::PreserveRows {
            self.shared.has_commit_actions.store(true, Ordering::Relaxed);
        }
        Ok(on_commit)
    }

    /// True, with a notice, when the relation exists and IF NOT EXISTS was given; an error when it
    /// exists without.
    pub(in crate::ddl) fn exists_already(
        &mut self,
        schema: catalog::Oid,
        name: &str,
        if_not_exists: bool,
    ) -> SqlResult<bool> {
        if self.view().catalog.relation(schema, name).is_none() {
            return Ok(false);
        }
        self.skip_if_not_exists(name_taken(NameKind::Relation, name), if_not_exists)?;
        Ok(true)
    }

    /// A table without columns.
    pub(in crate::ddl) async fn empty_table(
        &mut self,
        schema: catalog::Oid,
        name: String,
        is_temporary: bool,
    ) -> SqlResult<Table> {
        let oid = self.new_oid().await?;
        let kind = if is_temporary { TableKind::Temporary } else { TableKind::Ordinary };
        Ok(Table::new(Header::new(oid, schema, name), kind))
    }
}

/// WITH (…) as `pg_class.reloptions` shows it.
pub(in crate::ddl) fn table_options(options: &CreateTableOptions) -> SqlResult<Vec<String>> {
    let mut out = Vec::new();
    if let CreateTableOptions::With(options)
    | CreateTableOptions::Options(options)
    | CreateTableOptions::Plain(options) = options
    {
        storage_options::set_of_table(&mut out, options)?;
    }
    Ok(out)
}
