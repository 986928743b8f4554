//! `pg_authid`: roles.

use crate::cell::{assignment, id, int4, opt_text, text, texts, yes};
use crate::source::{Items, ScanRequest, source};
use catalog::builtin_roles::NEWER_ROLES;
use catalog::{Oid, Role};
use sql::resolve::statement_context::StatementContext;
use std::sync::Arc;
use types::Datum;

source! {
    "pg_authid", Items::Now(roles), |role: Arc<Role>, view| {
        oid => id(role.oid),
        rolname => text(&role.name),
        rolsuper => yes(role.is_superuser),
        rolinherit => yes(role.inherits),
        rolcreaterole => yes(role.can_create_role),
        rolcreatedb => yes(role.can_create_db),
        rolcanlogin => yes(role.can_login),
        rolreplication => yes(role.can_replicate),
        rolbypassrls => yes(role.bypasses_policies),
        rolconnlimit => int4(role.connection_limit.unwrap_or(-1)),
        rolpassword => opt_text(role.password.as_ref()),
        rolvaliduntil => valid_until(role),
    }
}

pub(crate) fn roles(view: &StatementContext, wanted: &ScanRequest<'_>) -> Vec<Arc<Role>> {
    // Version 15 lists a newer predefined role only where a membership names it.
    let is_listed = |role: &&Arc<Role>| {
        view.version.is_18()
            || !NEWER_ROLES.contains(&role.oid)
            || view.catalog.members_of(role.oid).next().is_some()
    };
    match wanted.oids("oid") {
        Some(oids) => oids
            .iter()
            .filter_map(|oid| view.catalog.role(*oid))
            .filter(is_listed)
            .cloned()
            .collect(),
        None => view.catalog.roles().filter(is_listed).cloned().collect(),
    }
}

/// Until when the password of a role counts.
pub(super) fn valid_until(role: &Role) -> Datum {
    role.valid_until.map_or(Datum::Null, Datum::Timestamptz)
}

/// The parameters that sessions of a role begin with, in whatever database.
pub(super) fn configuration(role: &Role, database: Oid) -> Datum {
    let settings = role.settings.iter().filter(|setting| setting.database == database);
    let settings = settings.map(|setting| assignment(&setting.name, &setting.value));
    texts(&settings.collect::<Vec<_>>())
}
