//! The identity of what belongs to a relation or to a domain.

use super::identity::{Identity, relation, schema_name};
use super::identity_type::type_name;
use crate::depend::{
    Address, CONSTRAINT, DEFAULT, POLICY, RULE, TRIGGER, column_with, constraint_name, policy_name,
    rule_name, trigger_name,
};
use crate::session::quote::identifier;
use crate::session::view::SessionView;
use catalog::{Descriptor, Oid, Type, TypeBody};

/// What is a part of a relation or of a domain.
pub(super) fn part(view: &SessionView, address: Address) -> Option<Identity> {
    let owner = view.catalog.object_with(address.oid)?;
    match owner {
        Descriptor::Type(ty) => return domain_constraint(view, ty, address.oid),
        relation if address.class == DEFAULT => {
            return default_value(view, column_with(address.oid, relation)?);
        }
        _ => {}
    }
    let (kind, name) = named_part(address, owner)?;

    let whole = relation(view, Address::relation(owner.oid()))?;
    let shown = if name == "_RETURN" { "\"_RETURN\"".to_owned() } else { identifier(&name) };
    Some(Identity {
        kind,
        // Only rules are listed without the schema of their relation.
        schema: whole.schema.clone().filter(|_| kind != "rule"),
        name: None,
        identity: format!("{shown} on {}", whole.identity),
        names: whole.names.iter().cloned().chain([name]).collect(),
        arguments: Vec::new(),
    })
}

fn domain_constraint(view: &SessionView, ty: &Type, constraint: Oid) -> Option<Identity> {
    let TypeBody::Domain(body) = &ty.body else { return None };
    let check = body.checks.iter().find(|check| check.oid == constraint)?;
    let domain = type_name(view, ty.oid);
    Some(Identity {
        kind: "domain constraint",
        schema: Some(schema_name(view, ty.schema)),
        identity: format!("{} on {domain}", identifier(&check.name)),
        // `pg_get_object_address` takes the domain as the name, and the constraint as the
        // argument.
        names: vec![domain],
        arguments: vec![check.name.clone()],
        ..Identity::default()
    })
}

/// A default has no name, so its column identifies it.
fn default_value(view: &SessionView, column: Address) -> Option<Identity> {
    let column = relation(view, column)?;
    let identity = format!("for {}", column.identity);
    Some(Identity { kind: "default value", name: None, identity, ..column })
}

/// Kind and name of an object that belongs to a relation.
fn named_part(part: Address, owner: &Descriptor) -> Option<(&'static str, String)> {
    let (kind, name) = match (part.class, owner) {
        (CONSTRAINT, Descriptor::Table(table)) => {
            ("table constraint", constraint_name(table, part.oid)?)
        }
        (TRIGGER, _) => ("trigger", trigger_name(owner, part.oid)?),
        (POLICY, _) => ("policy", policy_name(owner, part.oid)?),
        // The query of a view, also of a materialized one, is among its rules.
        (RULE, _) => ("rule", rule_name(owner, part.oid)?),
        _ => return None,
    };
    Some((kind, name.to_owned()))
}
