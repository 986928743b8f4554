//! Who may create, change and drop roles.
//!
//! **A role's rights follow from what is stored, never from the version of its session**, which a client can choose. CREATEROLE
//! that was given under version 15 reaches all roles but superusers. Given under 18, it reaches those that its holder
//! administers. The session's version only chooses the words of a refusal.

use super::super::Ddl;
use catalog::Role;
use grammar::utility::role::{RoleName, RoleOption};
use sql::access::refused;
use types::{SqlError, SqlResult};

impl Ddl<'_> {
    /// A refusal: in the words of PostgreSQL 15, or by its action and the detail of 18.
    pub(super) fn role_refusal(&self, older: &str, action: &str, detail: String) -> SqlError {
        match self.view.version.is_18() {
            true => refused(format!("permission denied to {action}")).with_detail(detail),
            false => refused(older),
        }
    }

    /// True when the session's role has a CREATEROLE that reaches a role.
    fn manages(&mut self, role: &Role) -> SqlResult<bool> {
        let own = self.role_named(&RoleName::Current)?;
        Ok(own.manages_all_roles()
            || own.can_create_role && self.view.catalog.is_admin_of(own.oid, role.oid))
    }

    /// `verb`: alter, rename or drop. `older`: the message of PostgreSQL 15.
    pub(super) fn check_manages(&mut self, role: &Role, verb: &str, older: &str) -> SqlResult<()> {
        if self.manages(role)? {
            return Ok(());
        }
        let detail = format!(
            "Only roles with the CREATEROLE attribute and the ADMIN option on role \"{}\" may {verb} this role.",
            role.name
        );
        Err(self.role_refusal(older, &format!("{verb} role"), detail))
    }

    /// Only a superuser can change a superuser.
    pub(super) fn check_not_superuser(&mut self, role: &Role, verb: &str) -> SqlResult<()> {
        if !role.is_superuser || self.view().is_superuser {
            return Ok(());
        }
        let older = format!("must be superuser to {verb} superusers");
        Err(self.role_refusal(&older, &format!("{verb} role"), only_holders("SUPERUSER", verb)))
    }

    pub(super) fn check_may_create_role(&mut self, options: &[RoleOption]) -> SqlResult<()> {
        let own = self.role_named(&RoleName::Current)?;
        if own.is_superuser {
            return Ok(());
        }

        // `CREATE ROLE r NOSUPERUSER` asks for nothing special, so only options that are on count.
        let lacking =
            options.iter().filter_map(|option| beyond(&own, option)).find(|(_, is_on)| *is_on);
        let older = match lacking {
            None if own.can_create_role => return Ok(()),
            None | Some(("CREATEDB", _)) => "permission denied to create role".to_owned(),
            Some(("SUPERUSER", _)) => "must be superuser to create superusers".to_owned(),
            Some((attribute, _)) => {
                format!("must be superuser to create {} users", attribute.to_lowercase())
            }
        };
        let detail = match lacking.filter(|_| own.can_create_role) {
            Some((attribute, _)) => only_holders(attribute, "create"),
            None => "Only roles with the CREATEROLE attribute may create roles.".to_owned(),
        };
        Err(self.role_refusal(&older, "create role", detail))
    }

    pub(super) fn check_may_alter_role(
        &mut self,
        role: &Role,
        options: &[RoleOption],
    ) -> SqlResult<()> {
        let own = self.role_named(&RoleName::Current)?;
        let is_password = matches!(options, [RoleOption::Password(_)]);
        if own.is_superuser || is_password && role.oid == own.oid {
            return Ok(());
        }

        let protected = match role.is_superuser {
            true => Some("SUPERUSER"),
            false => (role.can_replicate && !own.is_createrole_limited).then_some("REPLICATION"),
        };
        if let Some(attribute) = protected {
            return Err(self.role_refusal(
                &unalterable(attribute),
                "alter role",
                only_holders(attribute, "alter"),
            ));
        }
        if let Some((attribute, _)) = options.iter().find_map(|option| beyond(&own, option)) {
            let detail = format!(
                "Only roles with the {attribute} attribute may change the {attribute} attribute."
            );
            return Err(self.role_refusal(&unalterable(attribute), "alter role", detail));
        }
        self.check_manages(role, "alter", "permission denied")
    }

    /// DROP ROLE asks this before it looks at the names.
    pub(super) fn check_may_drop_roles(&mut self) -> SqlResult<()> {
        let own = self.role_named(&RoleName::Current)?;
        if own.is_superuser || own.can_create_role {
            return Ok(());
        }
        let detail = "Only roles with the CREATEROLE attribute and the ADMIN option on the target roles may drop roles.";
        Err(self.role_refusal("permission denied to drop role", "drop role", detail.to_owned()))
    }

    pub(crate) fn check_may_comment_on_role(&mut self, role: &Role) -> SqlResult<()> {
        let older = match role.is_superuser && !self.view().is_superuser {
            true => "must be superuser",
            false if self.manages(role)? => return Ok(()),
            false => "must have CREATEROLE privilege",
        };
        Err(refused(if self.view.version.is_18() { "permission denied" } else { older }))
    }

    /// True if a CREATEROLE that the session gives is limited. Whoever has a limited one can give no other.
    pub(super) fn gives_limited_createrole(&mut self) -> SqlResult<bool> {
        let own = self.role_named(&RoleName::Current)?;
        Ok(self.view.version.is_18()
            || self.view.database_version().is_18()
            || !own.manages_all_roles())
    }
}

/// The attribute of an option and its value, if `own`, which is no superuser, may not give it.
fn beyond(own: &Role, option: &RoleOption) -> Option<(&'static str, bool)> {
    let is_limited = own.is_createrole_limited;
    let (attribute, is_on, may_give) = match option {
        RoleOption::Superuser(on) => ("SUPERUSER", on, false),
        RoleOption::CreateDb(on) => ("CREATEDB", on, !is_limited || own.can_create_db),
        RoleOption::Replication(on) => ("REPLICATION", on, is_limited && own.can_replicate),
        RoleOption::BypassRls(on) => ("BYPASSRLS", on, is_limited && own.bypasses_policies),
        _ => return None,
    };
    (!may_give).then_some((attribute, *is_on))
}

pub(super) fn only_holders(attribute: &str, verb: &str) -> String {
    format!(
        "Only roles with the {attribute} attribute may {verb} roles with the {attribute} attribute."
    )
}

/// The message of PostgreSQL 15.
fn unalterable(attribute: &str) -> String {
    match attribute.to_lowercase().as_str() {
        "createdb" => "permission denied".to_owned(),
        "bypassrls" => "must be superuser to change bypassrls attribute".to_owned(),
        name => format!("must be superuser to alter {name} roles or change {name} attribute"),
    }
}
