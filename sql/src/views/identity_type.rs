//! Types as `pg_identify_object` names them.

use super::identity::{Identity, qualified, schema_name};
use crate::session::quote::identifier;
use crate::session::view::SessionView;
use catalog::{Descriptor, Oid};
use types::oid;

/// Types that go without a schema: those with a name in the SQL standard.
const STANDARD: &[Oid] = &[
    oid::BOOL,
    oid::INT2,
    oid::INT4,
    oid::INT8,
    oid::FLOAT4,
    oid::FLOAT8,
    oid::NUMERIC,
    oid::VARCHAR,
    oid::BPCHAR,
    oid::TIME,
    oid::TIMETZ,
    oid::TIMESTAMP,
    oid::TIMESTAMPTZ,
    oid::INTERVAL,
    oid::BIT,
    oid::VARBIT,
];

/// A type with its schema: `public.t[]`, `pg_catalog.text`, `integer`.
pub(crate) fn type_name(view: &SessionView, ty: Oid) -> String {
    // `oidvector` has a name of its own, although it is an array.
    if let Some(element) = types::element_of(ty).filter(|_| ty != oid::OIDVECTOR) {
        return format!("{}[]", type_name(view, element));
    }
    if STANDARD.contains(&ty) {
        return types::sql_name(ty);
    }
    match view.catalog.object_with(ty) {
        Some(object) if ty > types::BUILT_IN_MAX => {
            let header = object.header();
            let name = format!("{}.{}", schema_name(view, header.schema), identifier(&header.name));
            // The type of rows is not known as such before something uses it.
            if is_array_of_rows(object, ty) { name + "[]" } else { name }
        }
        _ => match types::type_by_oid(ty) {
            Some(info) => format!("pg_catalog.{}", identifier(info.name)),
            None => "-".to_owned(),
        },
    }
}

pub(super) fn data_type(view: &SessionView, ty: Oid) -> Option<Identity> {
    let identity = type_name(view, ty);

    // Built-in types have no descriptors.
    if ty <= types::BUILT_IN_MAX {
        let name = types::type_by_oid(ty)?.name;
        return Some(Identity {
            kind: "type",
            schema: Some("pg_catalog".to_owned()),
            name: Some(identifier(name)),
            names: vec![identity.clone()],
            identity,
            ..Identity::default()
        });
    }

    let object = view.catalog.object_with(ty)?;

    // In `pg_type` the type of arrays of `t` has the name `_t`.
    let name = match object {
        Descriptor::Type(found) if found.array_type == ty => found.array_name.clone(),
        relation if is_array_of_rows(relation, ty) => format!("_{}", relation.name()),
        other => other.name().to_owned(),
    };
    let own = qualified(view, "type", object.header().schema, &name);
    Some(Identity { identity: identity.clone(), names: vec![identity], ..own })
}

/// True when a type is that of arrays of the rows of a table or view.
fn is_array_of_rows(relation: &Descriptor, ty: Oid) -> bool {
    match relation {
        Descriptor::Table(table) => table.array_type == ty,
        Descriptor::View(view) => view.array_type == ty,
        _ => false,
    }
}
