//! ALTER TYPE.

use super::super::Ddl;
use super::find::TypeLookup;
use super::labels;
use catalog::{Descriptor, Type, TypeBody};
use grammar::ast::{NewLabel, ObjectName};
use sql::access::refused;
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    pub(crate) async fn rename_label(
        &mut self,
        name: &ObjectName,
        from: &str,
        to: &str,
    ) -> SqlResult<()> {
        let ty = self.enum_type(name)?;
        self.fence_label(&ty, to).await?;
        self.free_label(&ty, to).await?;

        // Rows hold the key of a label, not its name, so they stay as they are.
        self.change_type(&ty, |ty| match &mut ty.body {
            TypeBody::Enum(body) => labels::rename(body, from, to),
            _ => Ok(()),
        })
        .await
    }

    pub(crate) async fn add_value(&mut self, name: &ObjectName, add: &NewLabel) -> SqlResult<()> {
        let ty = self.enum_type(name)?;
        self.fence_label(&ty, &add.label).await?;

        // All nodes have to know the label before a value can have it.
        self.announce_label(&ty, add).await?;
        let label = add.label.clone();
        self.free_label(&ty, &label).await?;

        let mut is_new = false;
        self.change_type(&ty, |ty| match &mut ty.body {
            TypeBody::Enum(body) => {
                is_new = labels::add(body, add)?;
                Ok(())
            }
            _ => Ok(()),
        })
        .await?;

        // With IF NOT EXISTS the label may have been there before.
        if !is_new {
            let message = format!("{}, skipping", labels::exists(&label).message);
            self.notice(sqlstate::DUPLICATE_OBJECT, message);
        }
        Ok(())
    }

    /// A type that ALTER TYPE can change.
    pub(crate) fn own_type(&mut self, name: &ObjectName) -> SqlResult<Arc<Type>> {
        let wrong = |message| SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message);
        match self.find_type(name)? {
            TypeLookup::Type(ty) => {
                self.view().need_owner(ty.oid)?;
                Ok(ty)
            }
            // CREATE TABLE also makes a type, for the rows of the table.
            TypeLookup::Other(oid) if self.view().catalog.object_with(oid).is_some() => {
                Err(wrong(format!("{name} is a table's row type"))
                    .with_hint("Use ALTER TABLE instead."))
            }
            TypeLookup::Other(oid) => {
                Err(refused(format!("must be owner of type {}", types::format_type(oid, -1))))
            }
        }
    }

    fn enum_type(&mut self, name: &ObjectName) -> SqlResult<Arc<Type>> {
        let shown = match self.find_type(name)? {
            TypeLookup::Type(ty) if matches!(ty.body, TypeBody::Enum(_)) => {
                self.view().need_owner(ty.oid)?;
                return Ok(ty);
            }
            TypeLookup::Type(ty) => types::format_type(ty.oid, -1),
            TypeLookup::Other(oid) => types::format_type(oid, -1),
        };
        Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, format!("{shown} is not an enum")))
    }

    /// Changes a type's descriptor as it is once others are done with it.
    pub(crate) async fn change_type(
        &mut self,
        ty: &Type,
        change: impl FnOnce(&mut Type) -> SqlResult<()>,
    ) -> SqlResult<()> {
        let old = self.lock(ty.oid).await?;
        let Descriptor::Type(found) = &old else {
            return Err(SqlError::internal(format!("\"{}\" is not a type", ty.name)));
        };
        let mut new = Type::clone(found);
        change(&mut new)?;

        // `ADD VALUE IF NOT EXISTS` may change nothing.
        if new == **found {
            return Ok(());
        }
        self.replace(&old, new.into()).await
    }

    pub(crate) async fn rename_type(&mut self, ty: &Type, name: String) -> SqlResult<()> {
        self.check_type_is_new(ty.schema, &name)?;

        // The type of its arrays follows: `_mood` becomes `_feeling`.
        let array_name = self.array_name(ty.schema, &name);
        self.change_type(ty, |ty| {
            if let TypeBody::Domain(body) = &mut ty.body {
                body.not_null.name = body.not_null_name(&ty.header.name).unwrap_or_default();
            }
            ty.header.name = name;
            ty.array_name = array_name;
            Ok(())
        })
        .await
    }
}
