//! As whom a role grants, and which privileges.

use super::Change;
use crate::ddl::Ddl;
use catalog::acl::{self, AclKind};
use catalog::{AclItem, Descriptor, Oid};
use types::sqlstate;

/// As whom a role grants, and those of the privileges that it may grant.
pub(in crate::ddl::grant) struct Grantor {
    pub(in crate::ddl::grant) role: Oid,
    pub(in crate::ddl::grant) options: u32,
}

impl Ddl<'_> {
    /// The role as which the session's role can grant most.
    pub(in crate::ddl::grant) fn best_grantor(
        &mut self,
        acl: &[AclItem],
        owner: Oid,
        wanted: u32,
    ) -> Grantor {
        let view = self.view();

        // A superuser grants in the name of the owner, as in PostgreSQL.
        if view.is_superuser || view.role == owner {
            return Grantor { role: owner, options: wanted };
        }
        let mut best = Grantor { role: view.role, options: 0 };

        // The grant option may belong to a role that this one is a member of.
        for role in view.current().roles() {
            let options = acl::options(acl, owner, &|other: Oid| other == *role, wanted);
            if options.count_ones() > best.options.count_ones() {
                best = Grantor { role: *role, options };
            }
        }
        best
    }

    /// Has the role any privilege for the object at all?
    pub(super) fn holds_any(
        &mut self,
        object: &Descriptor,
        acl: &[AclItem],
        kind: AclKind,
    ) -> bool {
        let view = self.view();
        let has = |role: Oid| view.current().has(role);
        view.held(view.current(), object, kind.all()) != 0
            || acl::options(acl, object.header().owner, &has, kind.all()) != 0
    }

    /// Those of the privileges that the role may grant, with PostgreSQL's warnings about the others;
    /// `None`: it has nothing to do with the object.
    pub(in crate::ddl::grant) fn allowed(
        &self,
        change: &Change,
        is_all: bool,
        wanted: u32,
        grantor: &Grantor,
        holds_any: bool,
        name: &str,
    ) -> Option<u32> {
        // A role with no privilege at all gets an error, any other one a warning.
        if grantor.options == 0 && !holds_any {
            return None;
        }
        let allowed = wanted & grantor.options;
        let (code, done) = match change.is_grant {
            true => (sqlstate::WARNING_PRIVILEGE_NOT_GRANTED, "were granted"),
            false => (sqlstate::WARNING_PRIVILEGE_NOT_REVOKED, "could be revoked"),
        };

        let shown =
            if name.starts_with("column ") { name.to_owned() } else { format!("\"{name}\"") };
        if allowed == 0 {
            self.warn(code, format!("no privileges {done} for {shown}"));
        // ALL asks for what the role can grant, so a part of it is no reason for a warning.
        } else if !is_all && allowed != wanted {
            self.warn(code, format!("not all privileges {done} for {shown}"));
        }
        Some(allowed)
    }
}
