//! Objects whose address names types: operators, casts, and constraints of domains.

use super::super::missing::missing_object;
use super::super::object_address::undefined;
use super::recorded::row;
use crate::depend::{Address, CAST, CONSTRAINT, OPERATOR};
use crate::session::view::SessionView;
use catalog::{Oid, Type, TypeBody};
use plan::CatalogView;
use types::{SqlError, SqlResult, oid, sqlstate};

pub(in crate::views) fn type_named(view: &SessionView, name: &str) -> SqlResult<Oid> {
    view.reg_oid(oid::REGTYPE, name).ok_or_else(|| missing_object("type", name))
}

pub(super) fn operator(view: &SessionView, name: &str, operands: &[String]) -> SqlResult<Address> {
    let left = types::sql_name(type_named(view, &operands[0])?);
    let right = types::sql_name(type_named(view, &operands[1])?);
    let found = view.reg_oid(oid::REGOPERATOR, &format!("{name}({left},{right})"));
    found.map(|found| Address::new(OPERATOR, found)).ok_or_else(|| {
        let message = format!("operator does not exist: {left} {name} {right}");
        SqlError::new(sqlstate::UNDEFINED_FUNCTION, message)
    })
}

pub(super) fn cast(view: &SessionView, source: Oid, target: Oid) -> SqlResult<Address> {
    let own = view.catalog.cast(view.shared.database, source, target).map(|cast| cast.oid);
    let found = own.or_else(|| built_in_cast(source, target));
    found.map(|found| Address::new(CAST, found)).ok_or_else(|| missing_cast(source, target))
}

fn built_in_cast(source: Oid, target: Oid) -> Option<Oid> {
    row("pg_cast", &[("castsource", &source.to_string()), ("casttarget", &target.to_string())])
}

fn missing_cast(source: Oid, target: Oid) -> SqlError {
    let (source, target) = (types::sql_name(source), types::sql_name(target));
    undefined(format!("cast from type {source} to type {target} does not exist"))
}

pub(super) fn domain_constraint(
    view: &SessionView,
    domain: &str,
    name: &str,
) -> SqlResult<Address> {
    let found = view.catalog.get::<Type>(type_named(view, domain)?);
    let checks = match found.map(|found| &found.body) {
        Some(TypeBody::Domain(body)) => body.checks.as_slice(),
        _ => &[],
    };
    let check = checks.iter().find(|check| check.name == name);
    check.map(|check| Address::new(CONSTRAINT, check.oid)).ok_or_else(|| {
        undefined(format!("constraint \"{name}\" for domain {domain} does not exist"))
    })
}
