//! GRANT and REVOKE of roles: who is a member of whom.
//!
//! A grant by the rules of PostgreSQL 16 is *tracked*: it lasts as long as its grantor's ADMIN OPTION, and only that
//! grantor revokes it. Any administrator revokes the others. **What rests on a tracked ADMIN OPTION is tracked under either
//! version.**

use super::super::Ddl;
use super::authority::only_holders;
use crate::grant::dependent_privileges;
use catalog::{Membership, Oid, PG_DATABASE_OWNER, POSTGRES_ROLE, Role, Through};
use grammar::utility::role::{MembershipOptions, RoleName};
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

/// In whose name a role is granted.
#[derive(Clone, Copy)]
pub(super) enum RoleGrantor {
    Tracked(Oid),
    Untracked(Oid),
}

impl Ddl<'_> {
    /// Makes roles members of another one, or changes their options. `by`: GRANTED BY.
    pub(super) async fn add_members(
        &mut self,
        role: &Role,
        members: &[Arc<Role>],
        by: Option<&Role>,
        options: MembershipOptions,
    ) -> SqlResult<()> {
        self.check_may_grant(role, "grant")?;
        self.check_not_database_owner(role, "have explicit members")?;
        let grantor = self.role_grantor(role, by, options)?;
        if let RoleGrantor::Tracked(admin) = grantor
            && admin != POSTGRES_ROLE
        {
            self.hold_admin(role, admin).await?;
        }

        for member in members {
            self.check_no_circle_of_roles(role, member)?;
            if let (RoleGrantor::Tracked(admin), Some(true)) = (grantor, options.admin)
                && admin != POSTGRES_ROLE
                && !self.view().catalog.is_admin_without(admin, role.oid, member.oid)
            {
                let message = "ADMIN option cannot be granted back to your own grantor";
                return Err(SqlError::new(sqlstate::INVALID_GRANT_OPERATION, message));
            }
            self.store_membership(role, member, grantor, options).await?;
        }
        Ok(())
    }

    /// Writes a grant that is allowed.
    pub(super) async fn store_membership(
        &mut self,
        role: &Role,
        member: &Role,
        grantor: RoleGrantor,
        options: MembershipOptions,
    ) -> SqlResult<()> {
        let (oid, grantor) = match grantor {
            RoleGrantor::Tracked(grantor) => (self.new_oid().await?, grantor),
            RoleGrantor::Untracked(grantor) => (0, grantor),
        };
        let mut new = Membership { role: role.oid, grantor, oid, ..Membership::default() };
        let (key, mut is_known) = ((role.oid, new.tracked_grantor()), false);

        self.change_role(member, |member| {
            let inherits = member.inherits;
            match member.memberships.iter_mut().find(|own| (own.role, own.tracked_grantor()) == key)
            {
                Some(known) => {
                    let changed = with_options(known, options, inherits);
                    is_known = changed == *known;
                    if !is_known {
                        let grantor = if known.is_tracked() { known.grantor } else { grantor };
                        let is_promoted =
                            !known.is_tracked() && changed.is_admin && !known.is_admin;
                        *known = Membership {
                            grantor,
                            oid: if is_promoted { oid } else { known.oid },
                            ..changed
                        };
                    }
                }
                None => {
                    new.inherits = new.is_tracked().then_some(inherits);
                    member.memberships.push(with_options(&new, options, inherits));
                }
            }
        })
        .await?;

        if is_known {
            let message = self.membership_message(role, member, key.1, "already");
            self.notice(sqlstate::SUCCESSFUL_COMPLETION, message);
        }
        Ok(())
    }

    fn role_grantor(
        &mut self,
        role: &Role,
        by: Option<&Role>,
        options: MembershipOptions,
    ) -> SqlResult<RoleGrantor> {
        let (own, view) = (self.role_named(&RoleName::Current)?, self.view());
        let is_independent =
            own.manages_all_roles() || view.catalog.is_untracked_admin_of(own.oid, role.oid);
        let is_newer = view.version.is_18() || options.is_newer() || options.admin == Some(false);

        match by {
            Some(by) if is_independent && !is_newer && (own.is_superuser || by.oid == own.oid) => {
                Ok(RoleGrantor::Untracked(by.oid))
            }
            Some(by) if is_independent && !is_newer || !view.current().has(by.oid) => {
                let detail = format!(
                    "Only roles with privileges of role \"{}\" may grant privileges as this role.",
                    by.name
                );
                let action = format!("grant privileges as role \"{}\"", by.name);
                Err(self.role_refusal("must be superuser to set grantor", &action, detail))
            }
            None if is_independent && !is_newer => Ok(RoleGrantor::Untracked(own.oid)),
            _ => match by.map(|by| by.oid).or_else(|| self.usual_grantor(role)) {
                Some(grantor) => Ok(RoleGrantor::Tracked(grantor)),
                None if is_independent => Ok(RoleGrantor::Untracked(own.oid)),
                None => Err(self.lacks_admin(role, "grant")),
            },
        }
    }

    /// As whom the session grants and revokes without GRANTED BY.
    fn usual_grantor(&self, role: &Role) -> Option<Oid> {
        let view = &self.view;
        if view.is_superuser {
            Some(POSTGRES_ROLE)
        } else {
            view.catalog.best_admin(view.role, role.oid)
        }
    }

    /// Makes sure that a grantor has the ADMIN OPTION. Its new version lets a concurrent REVOKE see the grants that follow.
    async fn hold_admin(&mut self, role: &Role, admin: Oid) -> SqlResult<()> {
        let administers = |ddl: &mut Self| {
            ddl.view().catalog.role(admin).is_some_and(|own| own.administers(role.oid))
        };
        if administers(self) {
            let locked = self.lock(admin).await?;
            self.replace(&locked, locked.clone()).await?;
        }
        if administers(self) {
            return Ok(());
        }

        let message = format!(
            "permission denied to grant privileges as role \"{}\"",
            self.view.role_name(admin)
        );
        Err(sql::access::refused(message).with_detail(format!(
            "The grantor must have the ADMIN option on role \"{}\".",
            role.name
        )))
    }

    /// Ends memberships, or only the one of `options` that is given.
    pub(super) async fn remove_members(
        &mut self,
        role: &Role,
        members: &[Arc<Role>],
        (by, cascade): (Option<&Role>, bool),
        options: MembershipOptions,
    ) -> SqlResult<()> {
        self.check_may_grant(role, "revoke")?;
        let (grantor, is_meant) = self.revoked_grants(role, by)?;

        let mut former_admins = Vec::new();
        for member in members {
            let known = self.view().catalog.role(member.oid).cloned();
            if !known.is_some_and(|known| known.memberships.iter().any(&is_meant)) {
                let message = self.membership_message(role, member, grantor, "not");
                self.warn(sqlstate::WARNING, message);
                continue;
            }

            self.change_role(member, |member| {
                former_admins.extend(member.administers(role.oid).then_some(member.oid));
                let inherits = member.inherits;
                member
                    .memberships
                    .retain(|own| options != MembershipOptions::NONE || !is_meant(own));
                for own in member.memberships.iter_mut().filter(|own| is_meant(own)) {
                    *own = with_options(own, options, inherits);
                }
            })
            .await?;
        }
        self.revoke_dependent_grants(role.oid, former_admins, cascade).await
    }

    /// The grantor that a REVOKE means, and the test for the grants that it reaches.
    fn revoked_grants(
        &mut self,
        role: &Role,
        by: Option<&Role>,
    ) -> SqlResult<(Oid, impl Fn(&Membership) -> bool + use<>)> {
        let (own, view) = (self.role_named(&RoleName::Current)?, self.view());
        let is_18 = view.version.is_18();
        let is_foreign = by.is_some_and(|by| !view.current().has(by.oid));
        if let Some(by) = by.filter(|_| is_18 && is_foreign) {
            let detail = format!(
                "Only roles with privileges of role \"{}\" may revoke privileges granted by this role.",
                by.name
            );
            let message =
                format!("permission denied to revoke privileges granted by role \"{}\"", by.name);
            return Err(sql::access::refused(message).with_detail(detail));
        }

        // PostgreSQL 15 ignores GRANTED BY, and knows no grants of others.
        let grantor = by.map(|by| by.oid).or_else(|| self.usual_grantor(role)).unwrap_or(own.oid);
        let takes_all = by.is_none() && own.manages_all_roles() && !(is_18 && own.is_superuser);
        let (role, takes_untracked) = (role.oid, !is_18 || by.is_none());
        let is_meant = move |grant: &Membership| {
            let is_own = grant.tracked_grantor() == grantor && !is_foreign;
            grant.role == role && (takes_all || is_own || takes_untracked && !grant.is_tracked())
        };
        Ok((grantor, is_meant))
    }

    /// Revokes what these have granted of a role, unless they still administer it.
    async fn revoke_dependent_grants(
        &mut self,
        role: Oid,
        mut grantors: Vec<Oid>,
        cascade: bool,
    ) -> SqlResult<()> {
        while let Some(grantor) = grantors.pop() {
            let catalog = self.view().catalog.clone();
            if grantor == POSTGRES_ROLE
                || catalog.role(grantor).is_some_and(|own| own.administers(role))
            {
                continue;
            }

            let members = self.remove_grants(role, grantor).await?;
            if !members.is_empty() && !cascade {
                return Err(dependent_privileges());
            }
            grantors.extend(members);
        }
        Ok(())
    }

    /// Removes a grantor's tracked grants of a role, and answers their members.
    async fn remove_grants(&mut self, role: Oid, grantor: Oid) -> SqlResult<Vec<Oid>> {
        let is_meant = |own: &Membership| (own.role, own.tracked_grantor()) == (role, grantor);
        let members: Vec<_> = self
            .view()
            .catalog
            .roles()
            .filter(|own| own.memberships.iter().any(is_meant))
            .cloned()
            .collect();
        for member in &members {
            self.change_role(member, |member| member.memberships.retain(|own| !is_meant(own)))
                .await?;
        }
        Ok(members.iter().map(|member| member.oid).collect())
    }

    /// DROP OWNED: revokes the memberships that depend on a grantor.
    pub(super) async fn revoke_grants_by(&mut self, grantor: Oid) -> SqlResult<()> {
        let is_meant =
            |own: &&Membership| grantor != POSTGRES_ROLE && own.tracked_grantor() == grantor;
        let roles: std::collections::BTreeSet<Oid> = self
            .view()
            .catalog
            .roles()
            .flat_map(|own| &own.memberships)
            .filter(is_meant)
            .map(|own| own.role)
            .collect();
        for role in roles {
            let members = self.remove_grants(role, grantor).await?;
            self.revoke_dependent_grants(role, members, true).await?;
        }
        Ok(())
    }

    /// `state`: "already" or "not".
    fn membership_message(&self, role: &Role, member: &Role, grantor: Oid, state: &str) -> String {
        let (role, member, grantor) = (&role.name, &member.name, self.view.role_name(grantor));
        match self.view.version.is_18() {
            true => format!(
                "role \"{member}\" has {state} been granted membership in role \"{role}\" by role \"{grantor}\""
            ),
            false => format!("role \"{member}\" is {state} a member of role \"{role}\""),
        }
    }

    /// `verb`: grant or revoke.
    fn check_may_grant(&mut self, role: &Role, verb: &str) -> SqlResult<()> {
        let (own, view) = (self.role_named(&RoleName::Current)?, self.view());

        if role.is_superuser && !own.is_superuser {
            let action = format!("{verb} role \"{}\"", role.name);
            return Err(self.role_refusal(
                "must be superuser to alter superusers",
                &action,
                only_holders("SUPERUSER", verb),
            ));
        }
        let is_admin = self.usual_grantor(role).is_some()
            || view.catalog.is_untracked_admin_of(own.oid, role.oid);
        if own.manages_all_roles() || is_admin { Ok(()) } else { Err(self.lacks_admin(role, verb)) }
    }

    fn lacks_admin(&self, role: &Role, verb: &str) -> SqlError {
        let role = format!("role \"{}\"", role.name);
        let detail = format!("Only roles with the ADMIN option on {role} may {verb} this role.");
        self.role_refusal(
            &format!("must have admin option on {role}"),
            &format!("{verb} {role}"),
            detail,
        )
    }

    /// The owner of each database is a member of `pg_database_owner` without a grant.
    fn check_not_database_owner(&self, role: &Role, what: &str) -> SqlResult<()> {
        if role.oid != PG_DATABASE_OWNER {
            return Ok(());
        }
        let message = format!("role \"{}\" cannot {what}", role.name);
        Err(if self.view.version.is_18() {
            SqlError::not_supported(message)
        } else {
            SqlError::internal(message)
        })
    }

    fn check_no_circle_of_roles(&mut self, role: &Role, member: &Role) -> SqlResult<()> {
        self.check_not_database_owner(member, "be a member of any role")?;
        if !self.view().catalog.roles_of(role.oid, 0, Through::Any).contains(&member.oid) {
            return Ok(());
        }
        let message = format!("role \"{}\" is a member of role \"{}\"", role.name, member.name);
        Err(SqlError::new(sqlstate::INVALID_GRANT_OPERATION, message))
    }
}

/// `inherits`: the member's attribute. A grant with a newer option no longer follows it.
fn with_options(grant: &Membership, options: MembershipOptions, inherits: bool) -> Membership {
    Membership {
        is_admin: options.admin.unwrap_or(grant.is_admin),
        inherits: options.inherit.or(grant.inherits).or(options.is_newer().then_some(inherits)),
        denies_set: options.set.map_or(grant.denies_set, |may_set| !may_set),
        ..grant.clone()
    }
}
