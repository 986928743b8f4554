//! Roles: CREATE, ALTER and DROP ROLE, memberships, and who owns what.

mod alter;
mod authority;
mod create;
mod drop;
mod find;
mod members;
pub(crate) mod needs;
mod owned;
mod owner;
mod settings;

use super::Ddl;
use catalog::{Descriptor, Role};
use grammar::utility::role::{MembershipOptions, RoleCommand, RoleName};
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    /// Carries out a statement about roles.
    pub(super) async fn role_command(&mut self, command: &RoleCommand) -> SqlResult<()> {
        match command {
            RoleCommand::Create { name, can_login, options } => {
                self.create_role(name, *can_login, options).await
            }
            RoleCommand::Alter { name, options } => self.alter_role(name, options).await,
            RoleCommand::Rename { name, to } => self.rename_role(name, to).await,
            // ALTER GROUP … ADD USER and DROP USER.
            RoleCommand::ChangeMembers { name, members, is_drop } => {
                let group = self.role_named(name)?;
                let members = self.roles_named(members)?;
                match is_drop {
                    true => {
                        self.remove_members(
                            &group,
                            &members,
                            (None, false),
                            MembershipOptions::NONE,
                        )
                        .await
                    }
                    false => {
                        self.add_members(&group, &members, None, MembershipOptions::NONE).await
                    }
                }
            }
            RoleCommand::Configure { name, database, change } => {
                self.configure_role(name.as_ref(), database.as_ref(), change).await
            }
            RoleCommand::Drop { names, if_exists } => self.drop_roles(names, *if_exists).await,
            RoleCommand::Grant { roles, to, options, by } => {
                let members = self.roles_named(to)?;
                let grantor = by.as_ref().map(|by| self.role_named(by)).transpose()?;
                for role in self.roles_named(roles)? {
                    self.add_members(&role, &members, grantor.as_deref(), *options).await?;
                }
                Ok(())
            }
            RoleCommand::Revoke { roles, from, options, by, cascade } => {
                let members = self.roles_named(from)?;
                let grantor = match by.as_ref().map(|by| self.role_named(by)) {
                    // PostgreSQL 15 does not look this name up.
                    Some(Err(_)) if !self.view().version.is_18() => None,
                    found => found.transpose()?,
                };
                for role in self.roles_named(roles)? {
                    self.remove_members(&role, &members, (grantor.as_deref(), *cascade), *options)
                        .await?;
                }
                Ok(())
            }
            RoleCommand::SetOwner { what, to } => self.set_owner(what, to).await,
            RoleCommand::ReassignOwned { from, to } => self.reassign_owned(from, to).await,
            RoleCommand::DropOwned { roles, cascade } => self.drop_owned(roles, *cascade).await,
        }
    }

    /// Changes a role as it is once others are done with it.
    pub(super) async fn change_role(
        &mut self,
        role: &Role,
        change: impl FnOnce(&mut Role),
    ) -> SqlResult<()> {
        let old = self.lock(role.oid).await?;
        let Descriptor::Role(locked) = &old else {
            return Err(SqlError::internal(format!("\"{}\" is not a role", role.name)));
        };
        let mut new = Role::clone(locked);
        change(&mut new);
        if new == **locked {
            return Ok(());
        }
        self.replace(&old, Descriptor::Role(Arc::new(new))).await
    }

    /// An existing role that ALTER ROLE can change.
    fn alterable_role(&mut self, name: &RoleName) -> SqlResult<Arc<Role>> {
        let role = self.role_named(name)?;
        Self::check_not_predefined(&role)?;
        Ok(role)
    }

    /// PostgreSQL's own roles stay as they are.
    fn check_not_predefined(role: &Role) -> SqlResult<()> {
        match role.name.starts_with("pg_") {
            true => Err(reserved(&role.name).with_detail("Cannot alter reserved roles.")),
            false => Ok(()),
        }
    }
}

/// `role name "pg_x" is reserved`.
fn reserved(name: &str) -> SqlError {
    SqlError::new(sqlstate::RESERVED_NAME, format!("role name \"{name}\" is reserved"))
}
