//! The schema in which a new object goes.

use super::Ddl;
use super::schema::{default_schema, existing_schema};
use catalog::acl::right;
use catalog::{Schema, Table};
use grammar::ast::ObjectName;
use sql::access::refused;
use sql::common::names::qualified;
use sql::common::quote;
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    /// The name of the schema that a table is in.
    pub(crate) fn schema_name(&mut self, table: &Table) -> String {
        let view = self.view();
        view.catalog.schema(table.schema).map(|s| s.name.clone()).unwrap_or_default()
    }

    /// The name of a table or of one of its indexes as SQL writes it, with the schema in front.
    pub(super) fn quoted_in_schema(&mut self, table: &Table, name: &str) -> String {
        format!("{}.{}", quote::identifier(&self.schema_name(table)), quote::identifier(name))
    }

    /// Schema and name of a relation that is named.
    pub(crate) fn qualified(&self, name: &ObjectName) -> SqlResult<(Option<String>, String)> {
        qualified(name, &self.shared.database_name)
    }

    /// The schema in which a new object with this name goes.
    pub(crate) async fn schema_for(
        &mut self,
        name: &ObjectName,
        is_temporary: bool,
    ) -> SqlResult<(Arc<Schema>, String)> {
        let (schema, name) = self.qualified(name)?;
        let own = self.shared.temp_schema_name();
        let is_other = |schema: &String| schema != "pg_temp" && *schema != own;
        // What CREATE SCHEMA makes belongs to the new schema.
        let named = schema.as_ref().or(self.first_schema.as_ref());
        if is_temporary && named.is_some_and(is_other) {
            return Err(SqlError::new(
                sqlstate::INVALID_TABLE_DEFINITION,
                "cannot create temporary relation in non-temporary schema",
            ));
        }

        // The schema `pg_temp` makes an object temporary without the word TEMPORARY.
        if is_temporary || schema.as_deref() == Some("pg_temp") {
            return Ok((self.temporary_schema().await?, name));
        }

        let schema = self.schema_to_fill(schema.as_deref())?;

        // Only the built-in schemas belong to no database.
        if schema.database == 0 {
            return Err(in_system_schema(&schema.name, &name));
        }

        self.view().need_of(schema.oid, right::CREATE)?;
        Ok((schema, name))
    }

    /// The schema of this name, or the first one of the search path.
    pub(super) fn schema_to_fill(&mut self, name: Option<&str>) -> SqlResult<Arc<Schema>> {
        match name {
            Some(name) => existing_schema(&self.view(), name),
            None => default_schema(&self.view()),
        }
    }
}

/// The error for a new object in a built-in schema.
fn in_system_schema(schema: &str, name: &str) -> SqlError {
    refused(format!("permission denied to create \"{schema}.{name}\""))
        .with_detail("System catalog modifications are currently disallowed.")
}
