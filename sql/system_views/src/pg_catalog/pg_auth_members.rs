//! `pg_auth_members`: which roles are members of which.

use crate::cell::{id, yes};
use crate::source::{Items, ScanRequest, source};
use catalog::{Membership, Role, Trigger};
use sql::resolve::statement_context::StatementContext;
use std::sync::Arc;

type Grant = (Arc<Role>, Membership);

source! {
    "pg_auth_members", Items::Now(memberships), |found: Grant, view| {
        oid => id(match found.1.oid {
            0 => Trigger::copied_oid(found.1.role, found.0.oid),
            oid => oid,
        }),
        roleid => id(found.1.role),
        member => id(found.0.oid),
        grantor => id(if view.version.is_18() { found.1.tracked_grantor() } else { found.1.grantor }),
        admin_option => yes(match view.version.is_18() {
            true => found.1.is_admin,
            false => found.0.administers(found.1.role),
        }),
        inherit_option => yes(found.1.is_inherited_by(&found.0)),
        set_option => yes(!found.1.denies_set),
    }
}

/// Members with their memberships. PostgreSQL 15 has one row for all grantors.
fn memberships(view: &StatementContext, _wanted: &ScanRequest<'_>) -> Vec<Grant> {
    let of_member = |member: &Arc<Role>| {
        let mut seen = rustc_hash::FxHashSet::default();
        let found =
            member.memberships.iter().filter(|own| view.version.is_18() || seen.insert(own.role));
        found.map(|own| (member.clone(), own.clone())).collect::<Vec<_>>()
    };
    view.catalog.roles().flat_map(of_member).collect()
}
