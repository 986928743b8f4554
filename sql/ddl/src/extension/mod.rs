//! CREATE, ALTER and DROP EXTENSION. What an extension makes is a script in SQL. The functions of a built-in one call code of
//! the crate `functions`.

mod alter;
mod members;
mod script;
mod stored;

use super::Ddl;
use super::schema::{default_schema, existing_schema};
use base::BoxFuture;
use catalog::{Descriptor, Extension, Header, NameKind, Oid, Schema};
use grammar::ast::{CreateExtension, DropObjects};
use sql::common::missing::no_object;
use sql::common::names::fold;
use sql::depend::{Address, EXTENSION};
use sql::extensions::{Control, PG_CRON, PLPGSQL, Package, check_version_name};
use sql::state::errors::name_taken;
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

/// What CREATE EXTENSION passes on to the extensions that it requires.
#[derive(Clone, Default)]
struct Request {
    schema: Option<String>,
    cascade: bool,
    /// The extensions that wait for this one.
    waiting: Vec<String>,
}

impl Ddl<'_> {
    /// The extension of this name in the session's database.
    pub(super) fn installed_extension(&mut self, name: &str) -> Option<Arc<Extension>> {
        self.view().catalog.extension(self.shared.database, name).cloned()
    }

    pub(super) async fn create_extension(&mut self, create: &CreateExtension) -> SqlResult<()> {
        let name = fold(&create.name);
        if name == PLPGSQL.name || self.installed_extension(&name).is_some() {
            let taken = name_taken(NameKind::Extension, &name);
            return self.skip_if_not_exists(taken, create.if_not_exists);
        }
        if self.script.is_some() {
            return Err(SqlError::not_supported("nested CREATE EXTENSION is not supported"));
        }

        let request = Request {
            schema: create.schema.as_ref().map(fold),
            cascade: create.cascade,
            waiting: Vec::new(),
        };
        self.install(&name, create.version.as_deref(), request).await
    }

    #[inline(never)]
    fn install<'f>(
        &'f mut self,
        name: &'f str,
        version: Option<&'f str>,
        mut request: Request,
    ) -> BoxFuture<'f, SqlResult<()>> {
        Box::pin(async move {
            let view = self.view();
            let package = Package::named(&view.catalog, name)?;
            let version = wanted_version(version, &package.control(view.version)?)?;
            let scripts = package.scripts(package.install_path(&version)?, view.version)?;
            let first = &scripts[0];

            let schema = self.schema_of_extension(name, &first.control, &request).await?;
            request.waiting.push(name.to_owned());
            self.required_extensions(&first.control, &request).await?;
            self.role_for_script(&package, first)?;
            self.check_built_in(&package)?;

            let mut header = Header::new(self.new_oid().await?, schema.oid, name);
            header.comment.clone_from(&first.control.comment);
            let (oid, database, is_stored) =
                (header.oid, self.shared.database, !package.is_built_in());
            self.create(Extension { header, database, is_stored, ..Extension::default() }.into())
                .await?;
            self.run_scripts(oid, &package, &scripts, &request).await
        })
    }

    /// The schema of a new extension. One that the control file names is made if need be.
    async fn schema_of_extension(
        &mut self,
        name: &str,
        control: &Control,
        request: &Request,
    ) -> SqlResult<Arc<Schema>> {
        // Hosted services put `pg_cron` anywhere, and its objects have a schema of their own.
        let named = request.schema.as_deref().filter(|_| name != PG_CRON);
        let view = self.view();
        let named = named.map(|schema| existing_schema(&view, schema)).transpose()?;
        let Some(fixed) = &control.schema else {
            return named.map_or_else(|| default_schema(&view), Ok);
        };

        if named.is_some_and(|schema| schema.name != *fixed) && !request.cascade {
            return Err(SqlError::not_supported(format!(
                "extension \"{name}\" must be installed in schema \"{fixed}\""
            )));
        }
        if view.schema_named(fixed).is_none() {
            self.create_schema(fixed.clone(), false).await?;
        }
        existing_schema(&self.view(), fixed)
    }

    fn check_built_in(&mut self, package: &Package) -> SqlResult<()> {
        if package.name() != PG_CRON {
            return Ok(());
        }

        let view = self.view();
        let wanted = sql::state::guc::system::value(&view.catalog, "cron.database_name");
        if wanted == self.shared.database_name {
            return Ok(());
        }
        let message = format!("can only create extension in database {wanted}");
        Err(SqlError::new(sqlstate::RAISE_EXCEPTION, message)
            .with_hint("ALTER SYSTEM SET cron.database_name chooses another one."))
    }

    /// The extensions that a version requires, but for `plpgsql`. CASCADE installs them.
    async fn required_extensions(
        &mut self,
        control: &Control,
        request: &Request,
    ) -> SqlResult<Vec<Arc<Extension>>> {
        let mut required = Vec::new();
        for name in control.requires.iter().filter(|name| *name != PLPGSQL.name) {
            if request.cascade && self.installed_extension(name).is_none() {
                check_no_cycle(name, &request.waiting)?;
                let message = format!("installing required extension \"{name}\"");
                self.notice(sqlstate::SUCCESSFUL_COMPLETION, message);
                self.install(name, None, request.clone()).await?;
            }

            required.push(self.installed_extension(name).ok_or_else(|| {
                let message = format!("required extension \"{name}\" is not installed");
                let error = SqlError::new(sqlstate::UNDEFINED_OBJECT, message);
                match request.waiting.is_empty() {
                    true => error,
                    false => error.with_hint(
                        "Use CREATE EXTENSION ... CASCADE to install required extensions too.",
                    ),
                }
            })?);
        }
        Ok(required)
    }

    pub(super) async fn drop_extensions(&mut self, drop: &DropObjects) -> SqlResult<()> {
        let mut named = Vec::new();
        for name in drop.names.iter().map(|name| fold(name.last())) {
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

        self.drop_with_dependents(&named, drop.cascade).await
    }

    /// Locks an extension and changes its descriptor.
    async fn change_extension(
        &mut self,
        oid: Oid,
        change: impl FnOnce(&mut Extension),
    ) -> SqlResult<()> {
        let old = self.lock(oid).await?;
        let mut new = old.clone();
        if let Descriptor::Extension(own) = &mut new {
            change(Arc::make_mut(own));
        }
        if new == old { Ok(()) } else { self.replace(&old, new).await }
    }
}

fn wanted_version(named: Option<&str>, control: &Control) -> SqlResult<String> {
    let Some(version) = named.or(control.default_version.as_deref()) else {
        let message = "version to install must be specified";
        return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
    };
    check_version_name(version).map(|()| version.to_owned())
}

fn check_no_cycle(required: &str, waiting: &[String]) -> SqlResult<()> {
    /// Each level takes stack.
    const DEPTH_MAX: usize = 32;

    if let Some(last) = waiting.last().filter(|_| waiting.iter().any(|name| name == required)) {
        let message =
            format!("cyclic dependency detected between extensions \"{required}\" and \"{last}\"");
        return Err(SqlError::new(sqlstate::INVALID_RECURSION, message));
    }
    if waiting.len() > DEPTH_MAX {
        let message = format!("CASCADE follows at most {DEPTH_MAX} levels of required extensions");
        return Err(SqlError::new(sqlstate::PROGRAM_LIMIT_EXCEEDED, message));
    }
    Ok(())
}
