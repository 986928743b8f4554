//! CREATE, ALTER and DROP SCHEMA.
//!
//! * `fill`: CREATE SCHEMA with objects in it.
//! * `lookup`: existing schemas, and those in which a name is looked for.
//! * `move_to`: ALTER … SET SCHEMA.

mod fill;
mod lookup;
mod move_to;

pub(super) use lookup::{
    check_schema_exists, default_schema, existing_schema, reaches_built_in, searched_schemas,
    split_schema, temporary_schema_oid,
};

use super::Ddl;
use super::drop::plain_name;
use super::messages::required_by_system;
use crate::depend::{Address, SCHEMA};
use crate::session::errors::name_taken;
use crate::session::names::fold;
use catalog::acl::right;
use catalog::{Descriptor, Header, NameKind, Schema};
use sqlparser::ast::{AlterSchema, AlterSchemaOperation, ObjectName, SchemaName};
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    pub(super) async fn create_schema(
        &mut self,
        name: &SchemaName,
        if_not_exists: bool,
    ) -> SqlResult<()> {
        let name = match name {
            SchemaName::Simple(name) | SchemaName::NamedAuthorization(name, _) => plain_name(name),
            // `CREATE SCHEMA AUTHORIZATION joe` makes the schema `joe`.
            SchemaName::UnnamedAuthorization(role) => fold(role),
        };

        // PostgreSQL asks for the privilege before it looks for the schema.
        self.view().need_of(self.shared.database, right::CREATE)?;
        check_not_reserved(&name)?;

        if self.view().schema_named(&name).is_some() {
            return self.skip_if_not_exists(name_taken(NameKind::Schema, &name), if_not_exists);
        }

        self.new_schema(name).await.map(|_| ())
    }

    pub(super) async fn new_schema(&mut self, name: String) -> SqlResult<Arc<Schema>> {
        let schema = Arc::new(Schema {
            header: Header::new(self.new_oid().await?, 0, name),
            database: self.shared.database,
            ..Schema::default()
        });
        self.create(Descriptor::Schema(schema.clone())).await?;
        Ok(schema)
    }

    pub(super) async fn alter_schema(&mut self, alter: &AlterSchema) -> SqlResult<()> {
        let schema = existing_schema(&self.view(), &plain_name(&alter.name))?;
        self.view().need_owner(schema.oid)?;

        for operation in &alter.operations {
            match operation {
                AlterSchemaOperation::Rename { name } => {
                    self.rename_schema(&schema, plain_name(name)).await?;
                }
                other => {
                    return Err(SqlError::not_supported(format!(
                        "ALTER SCHEMA {other} is not supported"
                    )));
                }
            }
        }
        Ok(())
    }

    async fn rename_schema(&mut self, schema: &Schema, to: String) -> SqlResult<()> {
        let view = self.view();
        if view.schema_named(&to).is_some() {
            return Err(name_taken(NameKind::Schema, &to));
        }
        // As in PostgreSQL, a new name takes the same privilege as a new schema.
        view.need_of(schema.database, right::CREATE)?;
        check_not_reserved(&to)?;

        let old = self.lock(schema.oid).await?;
        let Descriptor::Schema(locked) = &old else { return Err(no_schema("")) };
        let mut new = (**locked).clone();
        new.name = to;
        self.replace(&old, Descriptor::Schema(Arc::new(new))).await
    }

    pub(super) async fn drop_schemas(
        &mut self,
        names: &[ObjectName],
        if_exists: bool,
        cascade: bool,
    ) -> SqlResult<()> {
        let mut schemas = Vec::with_capacity(names.len());
        for name in names {
            let name = plain_name(name);
            let Some(schema) = self.view().schema_named(&name).cloned() else {
                self.skip_if_exists(no_schema(&name), if_exists)?;
                continue;
            };
            if schema.database == 0 {
                return Err(required_by_system(&format!("schema {name}")));
            }

            self.view().need_owner(schema.oid)?;
            schemas.push(Address::new(SCHEMA, schema.oid));
        }

        // All go at once: objects in one schema may depend on objects in another.
        self.drop_with_dependents(&schemas, cascade).await
    }
}

fn check_not_reserved(name: &str) -> SqlResult<()> {
    if !name.starts_with("pg_") {
        return Ok(());
    }
    let message = format!("unacceptable schema name \"{name}\"");
    Err(SqlError::new(sqlstate::RESERVED_NAME, message)
        .with_detail("The prefix \"pg_\" is reserved for system schemas."))
}

pub(super) fn no_schema(name: &str) -> SqlError {
    SqlError::new(sqlstate::UNDEFINED_SCHEMA, format!("schema \"{name}\" does not exist"))
}
