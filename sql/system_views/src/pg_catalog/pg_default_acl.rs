//! `pg_default_acl`: the privileges that new objects begin with.

use crate::cell::{id, letter};
use crate::source::{Items, ScanRequest, source};
use catalog::{DefaultAcl, Oid, Role};
use sql::access::acl_value;
use sql::resolve::statement_context::StatementContext;

source! {
    "pg_default_acl", Items::Now(defaults), |found: (Oid, DefaultAcl), view| {
        oid => id(found.1.oid),
        defaclrole => id(found.0),
        defaclnamespace => id(found.1.schema),
        defaclobjtype => letter(char::from(found.1.kind)),
        defaclacl => acl_value(view, Some(&found.1.acl)),
    }
}

/// Roles with their defaults in the session's database.
fn defaults(view: &StatementContext, _wanted: &ScanRequest<'_>) -> Vec<(Oid, DefaultAcl)> {
    // `pg_dump` 15 stops at those for large objects.
    let all = view.catalog.roles().flat_map(|role| of_role(role, view.shared.database));
    all.filter(|(_, default)| view.version.is_18() || default.kind != b'L').collect()
}

fn of_role(role: &Role, database: Oid) -> impl Iterator<Item = (Oid, DefaultAcl)> {
    let defaults = role.default_acls.iter().filter(move |default| default.database == database);
    defaults.map(|default| (role.oid, default.clone()))
}
