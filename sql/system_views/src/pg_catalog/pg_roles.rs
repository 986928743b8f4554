//! `pg_roles`: roles without their passwords.

use super::pg_authid::{configuration, roles, valid_until};
use crate::cell::{id, int4, text, yes};
use crate::source::{Items, source};
use catalog::Role;
use std::sync::Arc;

source! {
    "pg_roles", Items::Now(roles), |role: Arc<Role>, view| {
        rolname => text(&role.name),
        rolsuper => yes(role.is_superuser),
        rolinherit => yes(role.inherits),
        rolcreaterole => yes(role.can_create_role),
        rolcreatedb => yes(role.can_create_db),
        rolcanlogin => yes(role.can_login),
        rolreplication => yes(role.can_replicate),
        rolconnlimit => int4(role.connection_limit.unwrap_or(-1)),
        rolpassword => text("********"),
        rolvaliduntil => valid_until(role),
        rolbypassrls => yes(role.bypasses_policies),
        rolconfig => configuration(role, 0),
        oid => id(role.oid),
    }
}
