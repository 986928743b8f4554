//! DROP ROLE.

use super::super::Ddl;
use super::find::no_role;
use super::needs::needs_of;
use crate::messages::required_by_system;
use catalog::{Oid, Role};
use grammar::utility::role::RoleName;
use sql::common::names::fold;
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    pub(super) async fn drop_roles(
        &mut self,
        names: &[RoleName],
        if_exists: bool,
    ) -> SqlResult<()> {
        self.check_may_drop_roles()?;

        let dropped = self.roles_to_drop(names, if_exists)?;

        // Who gives something to a role pins it, and may have committed meanwhile.
        self.fence_dropped(&Vec::from_iter(dropped.iter().map(|role| role.oid))).await?;
        self.view_version = u64::MAX;

        // A membership between two dropped roles keeps neither of them.
        for role in &dropped {
            self.change_role(role, |role| role.memberships.clear()).await?;
            let members: Vec<Arc<Role>> =
                self.view().catalog.members_of(role.oid).cloned().collect();
            for member in members {
                let of_role = |membership: &catalog::Membership| membership.role == role.oid;
                self.change_role(&member, |member| member.memberships.retain(|m| !of_role(m)))
                    .await?;
            }
        }

        for role in &dropped {
            self.check_not_needed(role).await?;
            let old = self.lock(role.oid).await?;
            self.remove(&old);
        }
        Ok(())
    }

    /// All roles are looked up first, since they may be members of each other.
    fn roles_to_drop(&mut self, names: &[RoleName], if_exists: bool) -> SqlResult<Vec<Arc<Role>>> {
        let mut dropped = Vec::new();
        for name in names {
            let (RoleName::Named(ident) | RoleName::Public(ident)) = name else {
                let message = "cannot use special role specifier in DROP ROLE";
                return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
            };

            match self.role_named(name) {
                Ok(role) if dropped.contains(&role) => {}
                Ok(role) => {
                    self.check_may_drop_role(&role)?;
                    dropped.push(role);
                }
                Err(_) => self.skip_if_exists(no_role(&fold(ident)), if_exists)?,
            }
        }
        Ok(dropped)
    }

    fn check_may_drop_role(&mut self, role: &Role) -> SqlResult<()> {
        let identity = self.shared.guc.lock().derived().identity;
        let in_use = |message| Err(SqlError::new(sqlstate::OBJECT_IN_USE, message));

        // After SET ROLE the session still belongs to the role that has logged in.
        if role.oid == identity.current || role.oid == self.shared.login {
            return in_use("current user cannot be dropped");
        }
        if role.oid == identity.session {
            return in_use("session user cannot be dropped");
        }
        self.check_not_superuser(role, "drop")?;
        self.check_manages(role, "drop", "permission denied to drop role")?;

        match role.name.starts_with("pg_") || role.oid == catalog::POSTGRES_ROLE {
            true => Err(required_by_system(&format!("role {}", role.name))),
            false => Ok(()),
        }
    }

    /// A role that owns something, or has privileges, stays.
    async fn check_not_needed(&mut self, role: &Role) -> SqlResult<()> {
        let databases: Vec<Oid> = self.view().catalog.databases().map(|own| own.oid).collect();
        let mut large = Vec::new();
        for database in databases {
            large.extend(self.large_objects_naming(database, role.oid).await?);
        }

        let needs = needs_of(&self.view(), role.oid, &large);
        if needs.is_empty() {
            return Ok(());
        }
        let message =
            format!("role \"{}\" cannot be dropped because some objects depend on it", role.name);
        Err(SqlError::new(sqlstate::DEPENDENT_OBJECTS_STILL_EXIST, message)
            .with_detail(needs.join("\n")))
    }
}
