//! `pg_auth_members`: which roles are members of which.

use crate::cell::{id, yes};
use crate::source::{Items, ScanRequest, source};
use catalog::{Membership, Oid};
use sql::resolve::statement_context::StatementContext;

source! {
    "pg_auth_members", Items::Now(memberships), |found: (Oid, Membership), view| {
        roleid => id(found.1.role),
        member => id(found.0),
        grantor => id(found.1.grantor),
        admin_option => yes(found.1.is_admin),
    }
}

/// Members with their memberships.
fn memberships(view: &StatementContext, _wanted: &ScanRequest<'_>) -> Vec<(Oid, Membership)> {
    let of_member = |member: &std::sync::Arc<catalog::Role>| {
        let found = member.memberships.iter();
        found.map(|membership| (member.oid, membership.clone())).collect::<Vec<_>>()
    };
    view.catalog.roles().flat_map(of_member).collect()
}
