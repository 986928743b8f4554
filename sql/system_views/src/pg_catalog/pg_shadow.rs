//! `pg_shadow`: roles that can log in.

use super::pg_authid::{configuration, valid_until};
use super::pg_user::users;
use crate::cell::{id, opt_text, text, yes};
use crate::source::{Items, source};
use catalog::Role;
use std::sync::Arc;

source! {
    "pg_shadow", Items::Now(users), |role: Arc<Role>, view| {
        usename => text(&role.name),
        usesysid => id(role.oid),
        usecreatedb => yes(role.can_create_db),
        usesuper => yes(role.is_superuser),
        userepl => yes(role.can_replicate),
        usebypassrls => yes(role.bypasses_policies),
        passwd => opt_text(role.password.as_ref()),
        valuntil => valid_until(role),
        useconfig => configuration(role, 0),
    }
}
