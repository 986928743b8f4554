//! CREATE, ALTER and DROP EXTENSION. What an extension makes is a script in SQL; its functions call code of the crate
//! `functions`.

mod alter;
mod available;
mod classes;

pub(crate) use available::{AVAILABLE, PLPGSQL, PLPGSQL_OID};
pub(super) use classes::{CLASSES, FIRST};

use super::Ddl;
use super::messages::no_object;
use crate::access::refused;
use crate::depend::{Address, EXTENSION};
use crate::session::errors::name_taken;
use crate::session::names::fold;
use available::{Available, available_named};
use catalog::acl::right;
use catalog::{
    CodedBody, Dependency, DependencyKind, Descriptor, Extension, Header, NameKind, Oid, TypeBody,
};
use grammar::{Parsed, ParsedStatement, Utility};
use sqlparser::ast::{CreateExtension, DropExtension, ObjectName, ReferentialAction, Statement};
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

/// There is one release of each extension, so no other version can be had.
fn check_release(available: &Available, create: &CreateExtension) -> SqlResult<()> {
    let name = available.name;
    if let Some(version) = &create.version
        && version.value != available.release
    {
        let message = format!(
            "extension \"{name}\" has no installation script nor update path for version \
             \"{}\"",
            version.value
        );
        return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
    }
    Ok(())
}

impl Ddl<'_> {
    /// The extension of this name in the session's database.
    pub(super) fn installed_extension(&mut self, name: &str) -> Option<Arc<Extension>> {
        self.view().catalog.extension(self.shared.database, name).cloned()
    }

    pub(super) async fn create_extension(&mut self, create: &CreateExtension) -> SqlResult<()> {
        let name = fold(&create.name);
        let database = self.shared.database;
        if name == PLPGSQL.name || self.installed_extension(&name).is_some() {
            let taken = name_taken(NameKind::Extension, &name);
            return self.skip_if_not_exists(taken, create.if_not_exists);
        }

        let available = available_named(&name).ok_or_else(|| not_available(&name))?;
        check_release(available, create)?;

        let view = self.view();

        // PostgreSQL trusts all of these extensions, so the right to create in the database is
        // enough.
        view.need_of(database, right::CREATE)
            .map_err(|_| refused(format!("permission denied to create extension \"{name}\"")))?;

        // All objects of the extension are made in this schema.
        let schema = self.schema_to_fill(create.schema.as_ref().map(fold).as_deref())?;

        let extension = Extension {
            header: Header::new(self.new_oid().await?, schema.oid, name.clone())
                .with_comment(available.comment),
            database,
            release: available.release.to_owned(),
            ..Extension::default()
        };
        let oid = extension.oid;
        self.create(extension.into()).await?;
        self.run_script(available.script, &schema.name, oid).await
    }

    /// Makes the objects of an extension in a schema.
    async fn run_script(&mut self, script: &str, schema: &str, extension: Oid) -> SqlResult<()> {
        let shared = self.shared;
        let mut inner = Ddl::new(shared, self.tx, script);

        // Names without a schema in the script go to the schema of the extension.
        inner.first_schema = Some(schema.to_owned());
        inner.extension = Some(extension);
        // The view that is there does not begin with the schema yet.
        inner.view_version = u64::MAX;

        // The scripts are a part of this program and have only these kinds of statements.
        for parsed in grammar::parse(script)? {
            match parsed {
                Parsed::Utility(Utility::CreateFunction(create), _) => {
                    inner.create_function(&create).await?;
                }
                Parsed::Statement(ParsedStatement {
                    ast: Statement::CreateOperator(create),
                    ..
                }) => {
                    inner.create_operator(&create).await?;
                }
                Parsed::Utility(Utility::CreateCast { types, method, applies }, _) => {
                    inner.create_cast(&types, &method, applies).await?;
                }
                Parsed::Statement(ParsedStatement {
                    ast: Statement::CreateType { name, representation },
                    ..
                }) => match representation {
                    // `CREATE TYPE hstore` without a form: the code of the type is a part of this program.
                    None => inner.create_coded_type(&name).await?,
                    shape => inner.create_type(&name, shape.as_ref()).await?,
                },
                other => {
                    return Err(SqlError::internal(format!("no part of an extension: {other:?}")));
                }
            }
        }
        Ok(())
    }

    /// A base type whose code is there under its name.
    async fn create_coded_type(&mut self, name: &ObjectName) -> SqlResult<()> {
        let (schema, name) = self.schema_for(name, false).await?;
        let Some(code) = types::extension_code(&name) else {
            return Err(SqlError::internal(format!("no code for type {name}")));
        };
        let body = TypeBody::Coded(CodedBody { code, ..CodedBody::default() });
        self.new_type(schema.oid, &name, body).await.map(|_| ())
    }

    /// Makes a new object a part of the extension that is being made.
    pub(super) fn add_to_extension(&self, descriptor: &mut Descriptor) {
        let Some(extension) = self.extension else { return };
        let dependency = Dependency::on(EXTENSION, extension);
        let kind = DependencyKind::Extension;
        descriptor.header_mut().dependencies.push(Dependency { kind, ..dependency });
    }

    pub(super) async fn drop_extensions(&mut self, drop: &DropExtension) -> SqlResult<()> {
        let mut named = Vec::new();
        for name in drop.names.iter().map(fold) {
            // This language is a part of the server, so each database has it.
            if name == PLPGSQL.name {
                let message = "cannot drop extension plpgsql because other objects depend on it";
                return Err(SqlError::new(sqlstate::DEPENDENT_OBJECTS_STILL_EXIST, message));
            }
            match self.installed_extension(&name) {
                Some(found) => {
                    self.view().need_owner(found.oid)?;
                    named.push(Address::new(EXTENSION, found.oid));
                }
                None => self.skip_if_exists(no_object("extension", &name), drop.if_exists)?,
            }
        }

        let cascade = matches!(drop.cascade_or_restrict, Some(ReferentialAction::Cascade));
        self.drop_with_dependents(&named, cascade).await
    }
}

fn not_available(name: &str) -> SqlError {
    let names: Vec<&str> = AVAILABLE.iter().map(|available| available.name).collect();
    SqlError::not_supported(format!("extension \"{name}\" is not available"))
        .with_hint(format!("These extensions are there: {}.", names.join(", ")))
}
