//! ALTER TYPE of composite types: their fields.

use super::super::columns::{check_not_inside, is_made_of};
use super::TypeLookup;
use crate::Ddl;
use crate::messages::{not_of_kind, type_in_use};
use crate::rename::column_exists;
use catalog::{CompositeBody, Descriptor, Type, TypeBody};
use grammar::ast::{AttributeDef, DataType, Ident, ObjectName};
use grammar::utility::TypeChange;
use sql::common::missing::missing_relation;
use sql::common::names::fold;
use sql::depend::{Address, TYPE};
use types::{SqlError, SqlResult, SqlType, sqlstate};

impl Ddl<'_> {
    pub(crate) async fn change_attributes(
        &mut self,
        name: &ObjectName,
        changes: &[TypeChange],
        cascade: bool,
    ) -> SqlResult<()> {
        // The fields are columns of a relation, and errors name that.
        let is_move = matches!(changes, [TypeChange::SetSchema(_)]);
        if let Err(error) = self.find_type(name)
            && error.code == sqlstate::UNDEFINED_OBJECT
            && !is_move
        {
            let (schema, name) = self.qualified(name)?;
            return Err(missing_relation(schema.as_deref(), &name));
        }
        if let TypeLookup::Type(ty) = self.find_type(name)?
            && !is_move
        {
            self.view().need_owner_as("table", ty.oid)?;
        }

        let ty = self.own_type(name)?;
        for change in changes {
            match change {
                TypeChange::SetSchema(schema) => self.move_type(&ty, &fold(schema)).await?,
                change => self.change_field(&ty, change, cascade).await?,
            }
        }
        Ok(())
    }

    async fn change_field(
        &mut self,
        ty: &Type,
        change: &TypeChange,
        cascade: bool,
    ) -> SqlResult<()> {
        // A new column minds only another type of a field. A new typed table minds every change.
        if matches!(change, TypeChange::AlterAttribute(_)) {
            self.fence_type(ty.oid).await?;
        } else if self.is_shared(ty.oid) {
            self.fence_as(ty.oid, catalog::TableLock::ShareRowExclusive).await?;
        }
        self.check_typed_tables(ty, cascade)?;
        if let TypeChange::DropAttribute { name, .. } = change {
            let (row, name) = ((ty.oid, Address::new(TYPE, ty.oid)), fold(name));
            let shown = format!("column {name} of composite type {}", ty.name);
            self.leave_field(row, &name, &shown, cascade).await?;
        }
        let broken = self.broken_users(ty);
        self.change_attribute(ty, change).await?;

        // The columns of `CREATE TABLE t OF ty` follow the fields of the type.
        self.change_typed_tables(ty, change).await?;
        self.check_users_hold(ty, &broken)
    }

    async fn change_attribute(&mut self, ty: &Type, change: &TypeChange) -> SqlResult<()> {
        // As earlier changes have left it, of this statement and of other sessions.
        let locked = self.lock(ty.oid).await?;
        let body = match &locked {
            Descriptor::Type(ty) => Some(&ty.body),
            _ => None,
        };
        let Some(TypeBody::Composite(body)) = body else {
            return Err(not_of_kind(&ty.name, "a composite type"));
        };

        if let TypeChange::AddAttribute(attribute) | TypeChange::AlterAttribute(attribute) = change
            && let Some(collation) = &attribute.collation
        {
            self.check_attribute_collation(&attribute.name, collation)?;
        }

        let mut body = body.clone();
        match change {
            TypeChange::AddAttribute(AttributeDef { name, data_type, .. }) => {
                self.add_new_attribute(ty, &mut body, name, data_type)?;
            }
            TypeChange::DropAttribute { name, if_exists } => {
                if !self.drop_attribute(ty, &mut body, &fold(name), *if_exists)? {
                    return Ok(());
                }
            }
            TypeChange::AlterAttribute(AttributeDef { name, data_type, .. }) => {
                let name = fold(name);
                let at = position(&body, &name).ok_or_else(|| missing(&name, Some(&ty.name)))?;
                // Stored values would keep the old type of the field.
                self.check_not_stored(ty)?;
                self.check_field_readers((ty.oid, Address::new(TYPE, ty.oid)), &name)?;
                body.attributes[at].ty = self.part_type(data_type)?;
                check_not_inside(&ty.name, ty.oid, body.attributes[at].ty)?;
            }
            TypeChange::RenameAttribute { from, to } => {
                self.rename_attribute(ty, &mut body, &fold(from), fold(to)).await?;
            }
            TypeChange::SetSchema(_) => {}
        }

        self.change_type(ty, |ty| {
            ty.body = TypeBody::Composite(body);
            Ok(())
        })
        .await
    }

    /// DROP ATTRIBUTE; false when IF EXISTS stands before a name that is not there.
    fn drop_attribute(
        &mut self,
        ty: &Type,
        body: &mut CompositeBody,
        name: &str,
        if_exists: bool,
    ) -> SqlResult<bool> {
        let Some(at) = position(body, name) else {
            // IF EXISTS turns the error into a notice.
            self.skip_if_exists(missing(name, Some(&ty.name)), if_exists)?;
            return Ok(false);
        };
        body.attributes.remove(at);
        Ok(true)
    }

    /// ADD ATTRIBUTE.
    fn add_new_attribute(
        &mut self,
        ty: &Type,
        body: &mut CompositeBody,
        name: &Ident,
        data_type: &DataType,
    ) -> SqlResult<()> {
        check_field_is_new(ty, body, &fold(name))?;
        self.add_attribute(body, name, data_type)?;
        let added = body.attributes.last().map_or(SqlType::UNKNOWN, |added| added.ty);

        // `ALTER TYPE t ADD ATTRIBUTE a t[]` would put values of the type into themselves.
        check_not_inside(&ty.name, ty.oid, added)?;
        Ok(())
    }

    /// RENAME ATTRIBUTE, which rewrites the texts that name the field.
    async fn rename_attribute(
        &mut self,
        ty: &Type,
        body: &mut CompositeBody,
        from: &str,
        to: String,
    ) -> SqlResult<()> {
        // PostgreSQL's error for RENAME names no relation.
        let at = position(body, from).ok_or_else(|| missing(from, None))?;
        check_field_is_new(ty, body, &to)?;
        self.rename_field((ty.oid, Address::new(TYPE, ty.oid)), from, &to).await?;
        body.attributes[at].name = to;
        Ok(())
    }

    /// Removes a field whose type is dropped.
    pub(crate) async fn remove_attribute(&mut self, ty: &Type, number: i16) -> SqlResult<()> {
        self.change_type(ty, |ty| {
            if let TypeBody::Composite(body) = &mut ty.body {
                body.attributes.retain(|field| i64::from(field.number) != i64::from(number));
            }
            Ok(())
        })
        .await
    }

    /// Values that tables hold cannot get another form.
    fn check_not_stored(&mut self, ty: &Type) -> SqlResult<()> {
        let view = self.view();
        for table in view.catalog.tables_with_column(|column| is_made_of(column, ty.oid)) {
            if let Some(column) =
                table.stored_columns().find(|column| is_made_of(column.ty.oid, ty.oid))
            {
                return Err(type_in_use(&ty.name, &table.name, &column.name));
            }
        }
        Ok(())
    }

    /// SET SCHEMA.
    pub(super) async fn move_type(&mut self, ty: &Type, schema: &str) -> SqlResult<()> {
        let schema = self.new_schema_of(ty.schema, schema)?;
        if schema == ty.schema {
            return Ok(());
        }
        self.check_type_is_new(schema, &ty.name)?;
        self.change_type(ty, |ty| {
            ty.header.schema = schema;
            Ok(())
        })
        .await
    }
}

fn position(body: &CompositeBody, name: &str) -> Option<usize> {
    body.attributes.iter().position(|known| known.name == name)
}

fn missing(name: &str, relation: Option<&str>) -> SqlError {
    let of = relation.map(|relation| format!(" of relation \"{relation}\"")).unwrap_or_default();
    SqlError::new(sqlstate::UNDEFINED_COLUMN, format!("column \"{name}\"{of} does not exist"))
}

fn check_field_is_new(ty: &Type, body: &CompositeBody, name: &str) -> SqlResult<()> {
    match position(body, name) {
        Some(_) => Err(column_exists(name, &ty.name)),
        None => Ok(()),
    }
}
