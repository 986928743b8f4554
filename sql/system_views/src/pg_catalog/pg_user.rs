//! `pg_user`: roles that can log in.

use super::pg_authid::{configuration, roles, valid_until};
use crate::cell::{id, text, yes};
use crate::source::{Items, ScanRequest, source};
use catalog::Role;
use sql::resolve::statement_context::StatementContext;
use std::sync::Arc;

source! {
    "pg_user", Items::Now(users), |role: Arc<Role>, view| {
        usename => text(&role.name),
        usesysid => id(role.oid),
        usecreatedb => yes(role.can_create_db),
        usesuper => yes(role.is_superuser),
        userepl => yes(role.can_replicate),
        usebypassrls => yes(role.bypasses_policies),
        passwd => text("********"),
        valuntil => valid_until(role),
        useconfig => configuration(role, 0),
    }
}

pub(crate) fn users(view: &StatementContext, wanted: &ScanRequest<'_>) -> Vec<Arc<Role>> {
    let mut found = roles(view, wanted);
    found.retain(|role| role.can_login);
    found
}
