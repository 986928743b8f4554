//! Objects by name: what `regclass` and its kin read and print.

use super::view::SessionView;
use super::{quote, reg_operator, reg_routine};
use crate::views::routine;
use catalog::{Descriptor, Oid, TypeBody};
use sqlparser::ast::Expr;
use types::oid;

/// The collations that there are.
const COLLATIONS: [(&str, Oid); 3] = [("default", 100), ("C", 950), ("POSIX", 951)];

/// The object that a text names for a reg type; `None` when there is none, or more than one.
pub(super) fn find(view: &SessionView, reg_type: Oid, text: &str) -> Option<Oid> {
    match reg_type {
        oid::REGCLASS => relation(view, text),
        oid::REGNAMESPACE => view.schema_oid(&simple_name(text)?),
        oid::REGROLE => view.catalog.role_named(&simple_name(text)?).map(|role| role.oid),
        oid::REGTYPE => type_named(view, text),
        oid::REGPROC => reg_routine::function(view, text),
        oid::REGPROCEDURE => reg_routine::function_with_arguments(view, text),
        oid::REGOPER => reg_operator::by_symbol(view, text),
        oid::REGOPERATOR => reg_operator::by_signature(view, text),
        oid::REGCOLLATION => {
            // All collations are built in, so they are in this schema.
            let name = built_in_name(text)?;
            COLLATIONS.iter().find(|(known, _)| *known == name).map(|(_, oid)| *oid)
        }
        _ => None,
    }
}

/// How an object is printed, quoted and qualified as the search path demands; `None` when there is
/// no such object.
pub(super) fn name(view: &SessionView, reg_type: Oid, object: Oid) -> Option<String> {
    // PostgreSQL shows OID 0 as a hyphen.
    if object == 0 {
        return Some("-".to_owned());
    }

    match reg_type {
        oid::REGCLASS => match view.catalog.relation_by_oid(object) {
            Some(_) => Some(view.display_name(object)),
            None => {
                let found = view.catalog.object_with(object)?;
                let is_row = composite(found) == Some(object);
                is_row.then(|| view.type_name(found.oid())).flatten()
            }
        },
        oid::REGTYPE => view.type_name(object),
        oid::REGNAMESPACE => view.catalog.schema(object).map(|s| quote::identifier(&s.name)),
        oid::REGROLE => view.catalog.role(object).map(|r| quote::identifier(&r.name)),
        oid::REGPROC => reg_routine::function_name(view, object),
        oid::REGPROCEDURE => Some(routine::find(view, object)?.signature(view)),
        oid::REGOPER => reg_operator::name(view, object),
        oid::REGOPERATOR => reg_operator::name_with_operands(view, object),
        oid::REGCOLLATION => {
            let found = COLLATIONS.iter().find(|(_, oid)| *oid == object);
            found.map(|(name, _)| quote::identifier(name))
        }
        _ => None,
    }
}

/// The name of a schema or a role.
fn simple_name(text: &str) -> Option<String> {
    // Schemas and roles are not in a schema, so their names have one part.
    match quote::split_qualified(text)?.as_slice() {
        [name] => Some(name.clone()),
        _ => None,
    }
}

/// The name in a text that may mean an object of `pg_catalog`.
pub(super) fn built_in_name(text: &str) -> Option<String> {
    match quote::split_qualified(text)?.as_slice() {
        [name] => Some(name.clone()),
        [schema, name] if schema == "pg_catalog" => Some(name.clone()),
        _ => None,
    }
}

fn relation(view: &SessionView, text: &str) -> Option<Oid> {
    let names = quote::split_qualified(text)?;
    let (schema, name) = match names.as_slice() {
        [name] => (None, name),
        [schema, name] => (Some(schema.as_str()), name),
        [database, schema, name] if *database == view.shared.database_name => {
            (Some(schema.as_str()), name)
        }
        _ => return None,
    };
    view.find(schema, name).map(catalog::Relation::oid).or_else(|| {
        let found = view.find_type(schema, name)?;
        composite(view.catalog.object(found)?)
    })
}

/// The relation that stands for a composite type.
fn composite(object: &Descriptor) -> Option<Oid> {
    let Descriptor::Type(ty) = object else { return None };
    let TypeBody::Composite(body) = &ty.body else { return None };
    Some(body.relation)
}

/// A type by any of its spellings: `integer`, `int4[]`, `character varying(3)`.
pub(super) fn type_named(view: &SessionView, text: &str) -> Option<Oid> {
    let cast =
        super::tokens::parse_within_budget(&format!("NULL::{text}"), grammar::parse_expression)
            .ok()?;
    let Expr::Cast { data_type, .. } = cast else { return None };
    binder::data_type(&data_type, view).ok().map(|ty| ty.oid)
}
