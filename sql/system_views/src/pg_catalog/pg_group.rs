//! `pg_group`: roles that cannot log in, with their members.

use super::pg_authid::roles;
use crate::cell::{array, id, text};
use crate::source::{Items, ScanRequest, source};
use catalog::Role;
use sql::resolve::statement_context::StatementContext;
use std::sync::Arc;
use types::{Datum, oid};

source! {
    "pg_group", Items::Now(groups), |role: Arc<Role>, view| {
        groname => text(&role.name),
        grosysid => id(role.oid),
        grolist => {
            let members = view.catalog.members_of(role.oid);
            array(oid::OID, members.map(|member| Datum::Oid(member.oid)).collect())
        },
    }
}

fn groups(view: &StatementContext, wanted: &ScanRequest<'_>) -> Vec<Arc<Role>> {
    let mut found = roles(view, wanted);
    found.retain(|role| !role.can_login);
    found
}
