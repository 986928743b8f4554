//! GRANT and REVOKE of roles: who is a member of whom.

use super::super::Ddl;
use super::for_superusers;
use base::Version;
use catalog::builtin_roles::PG_READ_HISTORY;
use catalog::{Membership, Oid, PG_DATABASE_OWNER, Role, Through};
use sql::access::refused;
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    /// Makes roles members of another one. Without a grantor it is the session's role.
    pub(super) async fn add_members(
        &mut self,
        role: &Role,
        members: &[Arc<Role>],
        grantor: Option<&Role>,
        is_admin: bool,
    ) -> SqlResult<()> {
        if members.is_empty() {
            return Ok(());
        }
        let current = self.view().role;
        let grantor = grantor.map_or(current, |grantor| grantor.oid);
        self.check_may_add(role, grantor)?;

        for member in members {
            self.check_no_circle_of_roles(role, member)?;

            // Read again for each member, since a member may be listed twice.
            let known = self.view().catalog.role(member.oid).cloned();
            let known = known.as_ref().and_then(|member| membership(member, role));

            // A membership without ADMIN OPTION can still get it.
            if known.is_some_and(|known| known.is_admin || !is_admin) {
                let message = format!(
                    "role \"{}\" is already a member of role \"{}\"",
                    member.name, role.name
                );
                self.notice(sqlstate::SUCCESSFUL_COMPLETION, message);
                continue;
            }

            let new = Membership { role: role.oid, grantor, is_admin, unknown: Default::default() };
            self.change_role(member, |member| {
                member.memberships.retain(|known| known.role != new.role);
                member.memberships.push(new);
            })
            .await?;
        }
        Ok(())
    }

    fn check_may_add(&mut self, role: &Role, grantor: Oid) -> SqlResult<()> {
        self.check_may_grant(role)?;

        // GRANTED BY names another role, which only a superuser may do.
        if grantor != self.view().role && !self.view().is_superuser {
            return Err(for_superusers("set grantor"));
        }

        // An older program would show a membership in no role.
        if role.oid == PG_READ_HISTORY
            && self.shared.engine.client().active_version() < Version::INTEGRITY
        {
            let message = format!(
                "role \"{}\" cannot be granted before the cluster's upgrade is complete",
                role.name
            );
            return Err(SqlError::new(sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE, message));
        }

        // The owner of each database is a member of this role without a grant.
        if role.oid == PG_DATABASE_OWNER {
            let message = format!("role \"{}\" cannot have explicit members", role.name);
            return Err(SqlError::internal(message));
        }
        Ok(())
    }

    /// Ends memberships, or only the right to grant them to others.
    pub(super) async fn remove_members(
        &mut self,
        role: &Role,
        members: &[Arc<Role>],
        only_admin: bool,
    ) -> SqlResult<()> {
        if members.is_empty() {
            return Ok(());
        }
        self.check_may_grant(role)?;
        for member in members {
            let known = self.view().catalog.role(member.oid).cloned();

            // PostgreSQL only warns here.
            if known.is_none_or(|known| membership(&known, role).is_none()) {
                let message =
                    format!("role \"{}\" is not a member of role \"{}\"", member.name, role.name);
                self.warn(sqlstate::WARNING, message);
                continue;
            }

            // `REVOKE ADMIN OPTION FOR a FROM b` leaves `b` a member of `a`.
            self.change_role(member, |member| match only_admin {
                true => {
                    let of_role = member.memberships.iter_mut().filter(|m| m.role == role.oid);
                    of_role.for_each(|membership| membership.is_admin = false);
                }
                false => member.memberships.retain(|known| known.role != role.oid),
            })
            .await?;
        }

        Ok(())
    }

    fn check_may_grant(&mut self, role: &Role) -> SqlResult<()> {
        let view = self.view();
        if view.is_superuser {
            return Ok(());
        }
        if role.is_superuser {
            return Err(for_superusers("alter superusers"));
        }
        match self.may_create_roles() || view.catalog.is_admin_of(view.role, role.oid) {
            true => Ok(()),
            false => Err(refused(format!("must have admin option on role \"{}\"", role.name))),
        }
    }

    fn check_no_circle_of_roles(&mut self, role: &Role, member: &Role) -> SqlResult<()> {
        if member.oid == PG_DATABASE_OWNER {
            let message = format!("role \"{}\" cannot be a member of any role", member.name);
            return Err(SqlError::internal(message));
        }
        let view = self.view();
        if !view.catalog.roles_of(role.oid, 0, Through::Any).contains(&member.oid) {
            return Ok(());
        }
        let message = format!("role \"{}\" is a member of role \"{}\"", role.name, member.name);
        Err(SqlError::new(sqlstate::INVALID_GRANT_OPERATION, message))
    }
}

fn membership<'m>(member: &'m Role, role: &Role) -> Option<&'m Membership> {
    member.memberships.iter().find(|known| known.role == role.oid)
}
