//! CREATE and DROP OPERATOR CLASS. A class may bring a hash function of a user, by which a table with PARTITION
//! BY HASH places its rows, and a function that puts the values of a type in order.
//!
//! * `support`: these functions.

mod support;

use super::Ddl;
use super::index::named_method;
use super::operator_class::{builtin_default, no_class};
use super::schema::{searched_schemas, split_schema};
use crate::access::refused;
use crate::depend::{Address, OPERATOR_CLASS};
use crate::session::names::{fold, parts};
use crate::session::view::SessionView;
use catalog::{CatalogSnapshot, Header, IndexMethod, NameKind, Object, Oid, OperatorClass};
use sqlparser::ast::{CreateOperatorClass, DataType, DropBehavior, DropOperatorClass, ObjectName};
use std::sync::Arc;
use support::is_usual;
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    pub(super) async fn create_operator_class(
        &mut self,
        create: &CreateOperatorClass,
    ) -> SqlResult<()> {
        let method = named_method(&fold(&create.using))?;
        let view = self.view();
        check_may_create(&view, create, method)?;

        let input = binder::data_type(&create.for_type, &*view)?.oid;
        let (schema, name) = self.schema_for(&create.name, false).await?;
        if find_in(&view.catalog, schema.oid, method, &name).is_some() {
            return Err(class_exists(method, &name));
        }

        if create.default {
            check_has_no_default(&view, create, method, (input, &name))?;
        }

        let mut class = OperatorClass {
            header: Header::new(self.new_oid().await?, schema.oid, name),
            method,
            input,
            is_default: create.default,
            ..OperatorClass::default()
        };

        // With the operators of the type, a comparison function can only repeat the usual order.
        let is_usual = create.items.iter().all(is_usual);
        for item in &create.items {
            self.add_to_class(&mut class, item, is_usual)?;
        }
        self.create(class.into()).await
    }

    pub(super) async fn drop_operator_classes(
        &mut self,
        drop: &DropOperatorClass,
    ) -> SqlResult<()> {
        let method = named_method(&fold(&drop.using))?;
        let mut named = Vec::new();
        for name in &drop.names {
            match self.written_class(method, name)? {
                Some(class) => {
                    self.view().need_owner_to_drop(class.oid)?;
                    named.push(Address::new(OPERATOR_CLASS, class.oid));
                }
                None => self.skip_if_exists(no_class(method, &name.to_string()), drop.if_exists)?,
            }
        }

        let cascade = matches!(drop.drop_behavior, Some(DropBehavior::Cascade));
        self.drop_with_dependents(&named, cascade).await
    }

    /// An operator class of a user by name.
    pub(super) fn written_class(
        &mut self,
        method: IndexMethod,
        name: &ObjectName,
    ) -> SqlResult<Option<Arc<OperatorClass>>> {
        let view = self.view();
        let names = parts(name);
        let (schema, simple) = split_schema(&names)?;
        let schemas = searched_schemas(&view, schema);
        Ok(schemas.into_iter().find_map(|schema| find_in(&view.catalog, schema, method, simple)))
    }
}

fn check_may_create(
    view: &SessionView,
    create: &CreateOperatorClass,
    method: IndexMethod,
) -> SqlResult<()> {
    // A class with errors could spoil indexes, so PostgreSQL asks for a superuser.
    if !view.is_superuser {
        return Err(refused("must be superuser to create an operator class"));
    }
    if !method.is_stored() || create.family.is_some() {
        let method = method.name();
        let message = format!("operator classes for access method \"{method}\"");
        return Err(SqlError::not_supported(format!("{message} are not supported")));
    }
    Ok(())
}

/// A type has one default class for a method.
fn check_has_no_default(
    view: &SessionView,
    create: &CreateOperatorClass,
    method: IndexMethod,
    (input, name): (Oid, &str),
) -> SqlResult<()> {
    if let Some(default) = default_for(&view.catalog, method, input) {
        let ty = written_type(&create.for_type, input);
        let message = format!("could not make operator class \"{name}\" be default for type {ty}");
        return Err(SqlError::new(sqlstate::DUPLICATE_OBJECT, message)
            .with_detail(format!("Operator class \"{default}\" already is the default.")));
    }
    Ok(())
}

/// A type as the statement names it. The words that SQL has for a type stand for a name in `pg_catalog`.
fn written_type(written: &DataType, ty: Oid) -> String {
    let (written, name) = (written.to_string().to_ascii_lowercase(), types::type_by_oid(ty));
    match name.filter(|info| ty <= types::BUILT_IN_MAX && info.name != written) {
        Some(info) => format!("pg_catalog.{}", info.name),
        None => written,
    }
}

/// The name of the class that is the default one for a type.
fn default_for(catalog: &CatalogSnapshot, method: IndexMethod, input: Oid) -> Option<String> {
    let mut written = catalog.referencing(input).filter_map(OperatorClass::of);
    let is_default = |class: &&Arc<OperatorClass>| {
        class.input == input && class.method == method && class.is_default
    };
    let written = written.find(is_default).map(|class| class.name.clone());
    written.or_else(|| builtin_default(method, input).map(str::to_owned))
}

/// An operator class of a user.
pub(super) fn find_in(
    catalog: &CatalogSnapshot,
    schema: Oid,
    method: IndexMethod,
    name: &str,
) -> Option<Arc<OperatorClass>> {
    let is_meant = |class: &&Arc<OperatorClass>| {
        class.schema == schema && class.method == method && class.name == name
    };
    // Names of several methods may be the same; there are few classes.
    catalog.named(NameKind::OperatorClass, schema, name)?;
    catalog.all::<OperatorClass>().find(is_meant).cloned()
}

fn class_exists(method: IndexMethod, name: &str) -> SqlError {
    let method = method.name();
    let message =
        format!("operator class \"{name}\" for access method \"{method}\" already exists");
    SqlError::new(sqlstate::DUPLICATE_OBJECT, message)
}
