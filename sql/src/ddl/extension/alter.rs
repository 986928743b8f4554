//! ALTER EXTENSION.

use super::PLPGSQL;
use super::available::available_named;
use crate::ddl::Ddl;
use crate::ddl::messages::no_object;
use crate::session::names::fold;
use catalog::{DependencyKind, Descriptor, Extension, Oid};
use grammar::utility::ExtensionChange;
use sqlparser::ast::Ident;
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    pub(in crate::ddl) async fn alter_extension(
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
                self.update_extension(&name, &found.release, release.as_deref())
            }
            (ExtensionChange::SetSchema(schema), Some(found)) => {
                self.move_extension(found, &fold(schema)).await
            }
            // This one is a part of the server.
            (ExtensionChange::Update(release), None) if name == PLPGSQL.name => {
                self.update_extension(&name, PLPGSQL.release, release.as_deref())
            }
            (ExtensionChange::SetSchema(_), None) if name == PLPGSQL.name => {
                let message = format!("extension \"{name}\" does not support SET SCHEMA");
                Err(SqlError::not_supported(message))
            }
            (_, None) => Err(no_object("extension", &name)),
        }
    }

    /// There is one release of each extension, so UPDATE finds it installed.
    fn update_extension(&self, name: &str, installed: &str, wanted: Option<&str>) -> SqlResult<()> {
        let newest = available_named(name).map_or(installed, |available| available.release);
        let wanted = wanted.unwrap_or(newest);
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
