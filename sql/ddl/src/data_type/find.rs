//! Types by name, and DROP TYPE.

use super::super::{Ddl, is_missing};
use crate::messages::{not_of_kind, required_by_system};
use crate::schema::{check_schema_exists, reaches_built_in};
use catalog::{Oid, Type, TypeBody};
use grammar::ast::{DataType, ObjectName};
use plan::CatalogView;
use sql::common::missing::no_object;
use sql::depend::{Address, TYPE};
use std::sync::Arc;
use types::{SqlError, SqlResult, SqlType};

/// What a name of a type stands for.
pub(crate) enum TypeLookup {
    /// A type made by CREATE TYPE or CREATE DOMAIN.
    Type(Arc<Type>),
    /// Any other: a built-in type, the type of a table's rows, a type of arrays.
    Other(Oid),
}

impl Ddl<'_> {
    /// An existing type.
    pub(crate) fn find_type(&mut self, name: &ObjectName) -> SqlResult<TypeLookup> {
        let (schema, simple) = self.qualified(name)?;
        let view = self.view();
        check_schema_exists(&view, schema.as_deref())?;

        // A role without USAGE on the schema must not learn what is in it.
        if let Some(schema) = &schema {
            view.check_schema(schema)?;
        }

        // A name without a schema means a built-in type first, as `pg_catalog` comes first in the
        // search path.
        let built_in = types::type_by_name(&simple).map(|info| info.oid);
        let built_in = built_in.filter(|_| reaches_built_in(schema.as_deref()));
        let found = built_in.or_else(|| view.find_type(schema.as_deref(), &simple));
        let found = found.ok_or_else(|| no_object("type", &name.to_string()))?;
        Ok(match view.catalog.get::<Type>(found) {
            Some(found) => TypeLookup::Type(found.clone()),
            None => TypeLookup::Other(found),
        })
    }

    /// The type of a part of an object, which the role has to have USAGE on.
    pub(crate) fn part_type(&mut self, written: &DataType) -> SqlResult<SqlType> {
        let view = self.view();
        let ty = binder::written_type(written, &*view)?;
        view.need_type(ty.oid)?;
        Ok(ty)
    }

    fn type_to_drop(
        &mut self,
        name: &ObjectName,
        found: TypeLookup,
        domains: bool,
    ) -> SqlResult<Oid> {
        match found {
            TypeLookup::Type(ty) if domains && !matches!(ty.body, TypeBody::Domain(_)) => {
                Err(not_of_kind(&name.to_string(), "a domain"))
            }
            TypeLookup::Other(_) if domains => Err(not_of_kind(&name.to_string(), "a domain")),
            TypeLookup::Type(ty) => {
                self.view().need_owner_to_drop(ty.oid)?;
                Ok(ty.oid)
            }
            // The type of a table's rows or of arrays goes with something else; the drop below
            // tells with what.
            TypeLookup::Other(oid) if oid > types::BUILT_IN_MAX => Ok(oid),
            TypeLookup::Other(oid) => Err(needed_by_all(oid)),
        }
    }

    /// DROP TYPE, and DROP DOMAIN if `domains`.
    pub(crate) async fn drop_types(
        &mut self,
        names: &[ObjectName],
        if_exists: bool,
        cascade: bool,
        domains: bool,
    ) -> SqlResult<()> {
        let mut named = Vec::new();
        for name in names {
            let found = match self.find_type(name) {
                Ok(found) => found,
                Err(error) if if_exists && is_missing(&error) => {
                    self.skip(&error.message);
                    continue;
                }
                Err(error) => return Err(error),
            };
            let oid = self.type_to_drop(name, found, domains)?;
            named.push(Address::new(TYPE, oid));
        }

        // All go at once, since they may depend on each other.
        self.drop_with_dependents(&named, cascade).await
    }
}

/// Built-in types cannot be dropped.
fn needed_by_all(ty: Oid) -> SqlError {
    required_by_system(&format!("type {}", types::format_type(ty, -1)))
}
