//! ALTER EXTENSION.

use super::{Request, wanted_version};
use crate::Ddl;
use catalog::{DependencyKind, Descriptor, Extension, Oid};
use grammar::ast::Ident;
use grammar::utility::ExtensionChange;
use sql::access::refused;
use sql::common::missing::no_object;
use sql::common::names::fold;
use sql::extensions::{PLPGSQL, Package, is_relocatable};
use sql::resolve::statement_context::StatementContext;
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    pub(crate) async fn alter_extension(
        &mut self,
        name: &Ident,
        change: &ExtensionChange,
    ) -> SqlResult<()> {
        let name = fold(name);
        if name == PLPGSQL.name {
            return self.alter_plpgsql(change);
        }
        let found = self.installed_extension(&name).ok_or_else(|| no_object("extension", &name))?;
        self.view().need_owner(found.oid)?;

        // Another session may have updated it meanwhile.
        let Descriptor::Extension(found) = self.lock(found.oid).await? else {
            return Err(no_object("extension", &name));
        };
        match change {
            ExtensionChange::Update(version) => {
                self.update_extension(&found, version.as_deref()).await
            }
            ExtensionChange::SetSchema(schema) => self.move_extension(&found, &fold(schema)).await,
            ExtensionChange::Add(member) => self.add_member(&found, member).await,
            ExtensionChange::Drop(member) => self.drop_member(&found, member).await,
        }
    }

    /// This one is a part of the server.
    fn alter_plpgsql(&mut self, change: &ExtensionChange) -> SqlResult<()> {
        let (name, installed) = (PLPGSQL.name, PLPGSQL.release);
        match change {
            _ if !self.view().is_superuser => Err(refused("must be owner of extension plpgsql")),
            ExtensionChange::Update(Some(wanted)) if wanted != installed => {
                Err(no_path(name, installed, wanted))
            }
            ExtensionChange::Update(_) => {
                self.tell_is_installed(name, installed);
                Ok(())
            }
            ExtensionChange::SetSchema(_) => Err(not_relocatable(name)),
            _ => Err(SqlError::not_supported(
                "the members of extension \"plpgsql\" cannot be changed",
            )),
        }
    }

    async fn update_extension(
        &mut self,
        found: &Arc<Extension>,
        named: Option<&str>,
    ) -> SqlResult<()> {
        if self.script.is_some() {
            return Err(SqlError::not_supported("nested ALTER EXTENSION is not supported"));
        }
        let (view, name, installed) = (self.view(), &found.name, &found.release);
        let package = match view.catalog.stored_extension(name).filter(|_| found.is_stored) {
            Some(stored) => Package::Stored(stored.clone()),
            None => Package::named(&view.catalog, name)?,
        };

        // A version that this session does not list is beyond its default.
        let named = named.or((!package.lists(installed, view.version)).then_some(installed));
        let wanted = wanted_version(named, &package.control(view.version)?)?;
        if wanted == *installed {
            self.tell_is_installed(name, installed);
            return Ok(());
        }

        let steps = package.versions().update_path(installed, &wanted);
        let steps = steps.filter(|_| package.is_built_in() != found.is_stored);
        let scripts = package
            .scripts(steps.ok_or_else(|| no_path(name, installed, &wanted))?, view.version)?;
        self.run_scripts(found.oid, &package, &scripts, &Request::default()).await
    }

    fn tell_is_installed(&self, name: &str, version: &str) {
        let message = format!("version \"{version}\" of extension \"{name}\" is already installed");
        self.notice(sqlstate::SUCCESSFUL_COMPLETION, message);
    }

    /// SET SCHEMA: the members move along.
    async fn move_extension(&mut self, extension: &Extension, schema: &str) -> SqlResult<()> {
        let (view, name) = (self.view(), &extension.name);
        if view.schema_named(schema).is_some_and(|own| own.extension() == Some(extension.oid)) {
            let message = format!(
                "cannot move extension \"{name}\" into schema \"{schema}\" because the extension contains the schema"
            );
            return Err(SqlError::new(sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE, message));
        }
        if !is_relocatable(extension)
            && view.schema_named(schema).is_some_and(|own| own.oid != extension.schema)
        {
            return Err(not_relocatable(name));
        }
        let target = self.new_schema_of(extension.schema, schema)?;
        if target == extension.schema {
            return Ok(());
        }
        check_not_pinned(&view, extension)?;

        for oid in self.moved_members(extension)?.into_iter().chain([extension.oid]) {
            let old = self.lock(oid).await?;
            let mut new = old.clone();
            new.header_mut().schema = target;
            self.replace(&old, new).await?;
        }
        Ok(())
    }

    /// The members in the extension's schema, and the sequences of their columns.
    fn moved_members(&mut self, extension: &Extension) -> SqlResult<Vec<Oid>> {
        let (view, mut moved) = (self.view(), std::collections::BTreeSet::new());
        for member in view.catalog.extension_members(extension.oid) {
            let schema = member.header().schema;
            if schema == extension.schema {
                // In PostgreSQL the members of a built-in extension belong to the first superuser, whoever has installed it.
                if !extension.is_stored && !view.current().has(catalog::POSTGRES_ROLE) {
                    return Err(sql::access::not_owner(sql::access::word(member), member.name()));
                }
                if member.header().dependencies.iter().any(|own| own.kind == DependencyKind::Member)
                {
                    view.need_owner(member.oid())?;
                }
                moved.insert(member.oid());
                moved.extend(self.sequences_of(member.oid()));
            } else if schema != 0 && extension.is_stored {
                let own = view.catalog.schema(extension.schema).map_or("", |own| &own.name);
                let detail = format!(
                    "{} is not in the extension's schema \"{own}\"",
                    self.described(member)
                );
                return Err(not_relocatable(&extension.name).with_detail(detail));
            }
        }
        Ok(moved.into_iter().collect())
    }
}

/// Fails if another extension has this one in its `no_relocate`.
fn check_not_pinned(view: &StatementContext, extension: &Extension) -> SqlResult<()> {
    for other in view.catalog.all::<Extension>().filter(|own| own.requires.contains(&extension.oid))
    {
        let Ok(package) = Package::named(&view.catalog, &other.name) else { continue };
        if package.control_of(&other.release, view.version)?.no_relocate.contains(&extension.name) {
            let (name, other) = (&extension.name, &other.name);
            let message = format!(
                "cannot SET SCHEMA of extension \"{name}\" because other extensions prevent it"
            );
            let detail =
                format!("Extension \"{other}\" requests no relocation of extension \"{name}\".");
            return Err(SqlError::not_supported(message).with_detail(detail));
        }
    }
    Ok(())
}

fn not_relocatable(name: &str) -> SqlError {
    SqlError::not_supported(format!("extension \"{name}\" does not support SET SCHEMA"))
}

fn no_path(name: &str, from: &str, to: &str) -> SqlError {
    let message = format!(
        "extension \"{name}\" has no update path from version \"{from}\" to version \"{to}\""
    );
    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
}
