//! CREATE, ALTER and DROP EXTENSION. What an extension makes is a script in SQL; its functions call code of the crate
//! `functions`.

use super::Ddl;
use catalog::acl::right;
use catalog::{
    CodedBody, Dependency, DependencyKind, Descriptor, Extension, Header, NameKind, Oid, TypeBody,
};
use grammar::Utility;
use grammar::ast::{CreateExtension, DropObjects, Ident, ObjectName, TypeDefinition};
use grammar::utility::ExtensionChange;
use sql::access::refused;
use sql::common::missing::no_object;
use sql::common::names::fold;
use sql::depend::{Address, EXTENSION};
use sql::extensions::{AVAILABLE, Available, PG_CRON, PLPGSQL, Update, available_named};
use sql::state::errors::name_taken;
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

/// The update that leads to the wanted release; `None` for the first release.
fn update_to(available: &Available, version: &str) -> SqlResult<Option<Update>> {
    let (name, update) = (available.name, available.update().filter(|own| own.release == version));
    if update.is_none() && version != available.release {
        let message = format!(
            "extension \"{name}\" has no installation script nor update path for version \
             \"{version}\""
        );
        return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
    }
    Ok(update)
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
        let view = self.view();
        let release = create.version.as_deref().unwrap_or(available.default_release(view.version));
        let update = update_to(available, release)?;

        // These extensions load no code, so the right to create in the database is enough.
        view.need_of(database, right::CREATE)
            .map_err(|_| refused(format!("permission denied to create extension \"{name}\"")))?;

        if name == "isn" {
            self.shared.engine.require_version(base::Version::ISN, &name)?;
        }

        let required = if name == "earthdistance" {
            Some(self.required_extension("cube", create).await?)
        } else {
            None
        };

        // All objects of the extension are made in this schema.
        let mut schema = create.schema.as_ref().map(fold);
        if name == PG_CRON {
            self.check_cron()?;
            schema = Some("pg_catalog".to_owned());
        }
        let schema = self.schema_to_fill(schema.as_deref())?;

        if required.is_some_and(|other| other != schema.oid && !self.view().path.contains(&other)) {
            return Err(SqlError::not_supported(format!(
                "extension \"{name}\" needs the schema of \"cube\" in the search path"
            )));
        }

        let extension = Extension {
            header: Header::new(self.new_oid().await?, schema.oid, name.clone())
                .with_comment(available.comment),
            database,
            release: available.release.to_owned(),
            ..Extension::default()
        };
        let oid = extension.oid;
        self.create(extension.into()).await?;
        self.run_script(available.script, &schema.name, oid).await?;
        match update {
            Some(update) => self.apply_update(oid, &update).await,
            None => Ok(()),
        }
    }

    /// The owner of `cron.job` can run anything as any role.
    fn check_cron(&mut self) -> SqlResult<()> {
        let view = self.view();
        if !view.is_superuser {
            return Err(refused(format!("permission denied to create extension \"{PG_CRON}\""))
                .with_hint("Must be superuser to create this extension."));
        }
        self.shared.engine.require_version(base::Version::SCHEDULED_JOBS, PG_CRON)?;

        let wanted = sql::state::guc::system::value(&view.catalog, "cron.database_name");
        if wanted == self.shared.database_name {
            return Ok(());
        }
        let message = format!("can only create extension in database {wanted}");
        Err(SqlError::new(sqlstate::RAISE_EXCEPTION, message)
            .with_hint("ALTER SYSTEM SET cron.database_name chooses another one."))
    }

    /// The schema of an extension that another one needs. CASCADE installs it.
    async fn required_extension(&mut self, name: &str, create: &CreateExtension) -> SqlResult<Oid> {
        if self.installed_extension(name).is_none() && create.cascade {
            self.notice(
                sqlstate::SUCCESSFUL_COMPLETION,
                format!("installing required extension \"{name}\""),
            );
            Box::pin(self.create_extension(&CreateExtension {
                name: Ident::new(name),
                version: None,
                ..create.clone()
            }))
            .await?;
        }

        self.installed_extension(name).map(|found| found.schema).ok_or_else(|| {
            SqlError::new(
                sqlstate::UNDEFINED_OBJECT,
                format!("required extension \"{name}\" is not installed"),
            )
            .with_hint("Use CREATE EXTENSION ... CASCADE to install required extensions too.")
        })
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

        for parsed in grammar::parse(script)? {
            match parsed.ast.utility() {
                // `CREATE TYPE hstore` without a form: the code of the type is a part of this program.
                Some(Utility::CreateType { name, definition: TypeDefinition::Shell }) => {
                    inner.create_coded_type(name).await?
                }
                _ => _ = Box::pin(inner.statement(&parsed.ast)).await?,
            }
        }
        self.view_version = u64::MAX;
        Ok(())
    }

    /// A base type whose code is there under its name.
    async fn create_coded_type(&mut self, name: &ObjectName) -> SqlResult<()> {
        let (schema, name) = self.schema_for(name, false).await?;
        let Some(code) = types::extension_code(&name) else {
            return Err(SqlError::internal(format!("no code for type {name}")));
        };
        let is_unicode = code == types::oid::CITEXT && self.view.folds_all_letters();
        let code = if is_unicode { types::oid::UNICODE_CITEXT } else { code };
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
}

fn not_available(name: &str) -> SqlError {
    let names: Vec<&str> = AVAILABLE.iter().map(|available| available.name).collect();
    SqlError::not_supported(format!("extension \"{name}\" is not available"))
        .with_hint(format!("These extensions are there: {}.", names.join(", ")))
}

// ALTER EXTENSION.

impl Ddl<'_> {
    pub(super) async fn alter_extension(
        &mut self,
        name: &Ident,
        change: &ExtensionChange,
    ) -> SqlResult<()> {
        let name = fold(name);
        let found = self.installed_extension(&name);
        if let Some(found) = &found {
            self.view().need_owner(found.oid)?;
        }

        match (change, &found) {
            (ExtensionChange::Update(release), Some(found)) => {
                self.update_extension(found, release.as_deref()).await
            }
            (ExtensionChange::SetSchema(schema), Some(found)) if name != PG_CRON => {
                self.move_extension(found, &fold(schema)).await
            }
            // This one is a part of the server.
            (ExtensionChange::Update(release), None) if name == PLPGSQL.name => self.keep_release(
                &name,
                PLPGSQL.release,
                release.as_deref().unwrap_or(PLPGSQL.release),
            ),
            (ExtensionChange::SetSchema(_), _) if name == PLPGSQL.name || found.is_some() => {
                let message = format!("extension \"{name}\" does not support SET SCHEMA");
                Err(SqlError::not_supported(message))
            }
            _ => Err(no_object("extension", &name)),
        }
    }

    async fn update_extension(&mut self, found: &Extension, wanted: Option<&str>) -> SqlResult<()> {
        let available = available_named(&found.name).filter(|own| own.release == found.release);
        let version = self.view().version;
        let wanted =
            wanted.or(available.map(|own| own.default_release(version))).unwrap_or(&found.release);
        match available.and_then(Available::update).filter(|update| update.release == wanted) {
            Some(update) => self.apply_update(found.oid, &update).await,
            None => self.keep_release(&found.name, &found.release, wanted),
        }
    }

    async fn apply_update(&mut self, extension: Oid, update: &Update) -> SqlResult<()> {
        let old = self.lock(extension).await?;
        let mut new = old.clone();
        if let Descriptor::Extension(own) = &mut new {
            update.release.clone_into(&mut Arc::make_mut(own).release);
        }
        self.replace(&old, new).await?;

        // A part of an extension cannot be dropped alone.
        let view = self.view();
        let is_dropped =
            |own: &&Descriptor| is_part_of(own, extension) && update.dropped.contains(&own.name());
        let dropped: Vec<Oid> =
            view.catalog.referencing(extension).filter(is_dropped).map(Descriptor::oid).collect();
        for oid in dropped {
            let member = self.lock(oid).await?;
            let mut free = member.clone();
            free.header_mut()
                .dependencies
                .retain(|needed| needed.kind != DependencyKind::Extension);
            self.replace(&member, free).await?;
        }

        let schema = view.catalog.schema(old.header().schema).map_or("", |own| &own.name);
        self.run_script(update.script, schema, extension).await
    }

    /// UPDATE where no update applies.
    fn keep_release(&self, name: &str, installed: &str, wanted: &str) -> SqlResult<()> {
        if wanted == installed {
            let message =
                format!("version \"{installed}\" of extension \"{name}\" is already installed");
            self.notice(sqlstate::SUCCESSFUL_COMPLETION, message);
            return Ok(());
        }

        let message = format!(
            "extension \"{name}\" has no update path from version \"{installed}\" to version \
             \"{wanted}\""
        );
        Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message))
    }

    /// SET SCHEMA: the objects of the extension move along.
    async fn move_extension(&mut self, extension: &Extension, schema: &str) -> SqlResult<()> {
        let target = self.new_schema_of(extension.schema, schema)?;
        if target == extension.schema {
            return Ok(());
        }

        let is_member = |object: &&Descriptor| is_part_of(object, extension.oid);
        let view = self.view();
        let members = view.catalog.referencing(extension.oid).filter(is_member);

        // Casts are in no schema.
        let members = members.filter(|object| object.header().schema == extension.schema);
        let moved: Vec<Oid> = members.map(Descriptor::oid).chain([extension.oid]).collect();
        for oid in moved {
            let old = self.lock(oid).await?;
            let mut new = old.clone();
            new.header_mut().schema = target;
            self.replace(&old, new).await?;
        }
        Ok(())
    }
}

/// True for an object that the extension has made.
fn is_part_of(object: &Descriptor, extension: Oid) -> bool {
    let mut needs = object.header().dependencies.iter();
    needs.any(|needed| needed.kind == DependencyKind::Extension && needed.object == extension)
}
