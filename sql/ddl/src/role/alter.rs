//! ALTER ROLE: attributes and names.

use super::super::Ddl;
use super::create::check_once;
use catalog::{Descriptor, Role};
use grammar::utility::role::{RoleName, RoleOption};
use sql::auth::md5;
use sql::state::errors::catalog_changed;
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    pub(super) async fn alter_role(
        &mut self,
        name: &RoleName,
        options: &[RoleOption],
    ) -> SqlResult<()> {
        check_once(options)?;
        let role = self.alterable_role(name)?;
        self.check_may_alter_role(&role, options)?;

        // While this statement waits, another one may take an attribute away, or put the role out of reach.
        let Descriptor::Role(role) = self.lock(role.oid).await? else {
            return Err(catalog_changed());
        };
        self.check_may_alter_role(&role, options)?;

        let mut new = Role::clone(&role);
        for option in options {
            self.set_option(&mut new, option)?;
        }
        self.change_role(&role, |role| *role = new).await
    }

    pub(super) async fn rename_role(&mut self, name: &RoleName, to: &RoleName) -> SqlResult<()> {
        let role = self.alterable_role(name)?;

        // After SET ROLE the session has a current role besides the one that it began with.
        let identity = self.shared.guc.lock().derived().identity;
        if role.oid == identity.session {
            return Err(SqlError::not_supported("session user cannot be renamed"));
        }
        if role.oid == identity.current {
            return Err(SqlError::not_supported("current user cannot be renamed"));
        }

        let to = self.new_role_name(to)?;
        self.check_role_is_new(&to)?;

        self.check_not_superuser(&role, "rename")?;
        self.check_manages(&role, "rename", "permission denied to rename role")?;

        // The hash is one of the name, too.
        let is_lost = role.password.as_deref().is_some_and(md5::is_stored);
        if is_lost {
            let message = "MD5 password cleared because of role rename";
            self.notice(sqlstate::SUCCESSFUL_COMPLETION, message);
        }
        self.change_role(&role, |role| {
            role.name = to;
            role.password = role.password.take().filter(|_| !is_lost);
        })
        .await
    }
}
