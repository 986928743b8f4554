//! CREATE ROLE.

use super::super::Ddl;
use super::members::RoleGrantor;
use crate::messages::{conflicting_options, invalid_connection_limit};
use catalog::{Descriptor, Header, NameKind, Role};
use functions::FunctionEnv;
use grammar::utility::role::{MembershipOptions, RoleName, RoleOption};
use sql::auth::{md5, scram};
use sql::state::errors::name_taken;
use std::mem::discriminant;
use std::sync::Arc;
use types::{Datum, Severity, SqlError, SqlResult, SqlType, sqlstate};

impl Ddl<'_> {
    pub(super) async fn create_role(
        &mut self,
        name: &RoleName,
        can_login: bool,
        options: &[RoleOption],
    ) -> SqlResult<()> {
        // PostgreSQL tells of `public` first, then of the options and the right, and then of `pg_`.
        let has_prefix = matches!(name, RoleName::Named(name) if name.folded().starts_with("pg_"));
        if !has_prefix {
            self.new_role_name(name)?;
        }
        check_once(options)?;
        for option in options {
            if let RoleOption::ConnectionLimit(limit) = option {
                connection_limit(*limit)?;
            }
        }
        self.check_may_create_role(options)?;

        let name = self.new_role_name(name)?;
        self.check_role_is_new(&name)?;

        let header = Header::new(0, 0, name);

        // CREATE USER is CREATE ROLE with LOGIN.
        let mut role = Role { header, can_login, inherits: true, ..Role::default() };
        for option in options {
            self.set_option(&mut role, option)?;
        }
        role.oid = self.new_oid().await?;
        let role = Arc::new(role);
        self.create(Descriptor::Role(role.clone())).await?;

        self.grant_to_creator(&role).await?;
        self.add_memberships(&role, options).await
    }

    pub(super) fn check_role_is_new(&mut self, name: &str) -> SqlResult<()> {
        match self.view().catalog.role_named(name) {
            Some(_) => Err(name_taken(NameKind::Role, name)),
            None => Ok(()),
        }
    }

    /// A membership needs both roles to exist.
    async fn add_memberships(&mut self, role: &Arc<Role>, options: &[RoleOption]) -> SqlResult<()> {
        for option in options {
            match option {
                // IN ROLE makes the new role a member, ROLE and ADMIN make others members of it.
                RoleOption::MemberOf(groups) => {
                    for group in self.roles_named(groups)? {
                        self.add_members(
                            &group,
                            std::slice::from_ref(role),
                            None,
                            MembershipOptions::NONE,
                        )
                        .await?;
                    }
                }
                RoleOption::Members(members) => {
                    let members = self.roles_named(members)?;
                    self.add_members(role, &members, None, MembershipOptions::NONE).await?;
                }
                RoleOption::Admins(members) => {
                    let members = self.roles_named(members)?;
                    self.add_members(role, &members, None, MembershipOptions::ADMIN).await?;
                }
                _ => {}
            }
        }
        Ok(())
    }

    /// Since PostgreSQL 16 a role administers those that it has created, and may take more by `createrole_self_grant`.
    async fn grant_to_creator(&mut self, role: &Role) -> SqlResult<()> {
        let creator = self.role_named(&RoleName::Current)?;
        let wanted = self
            .shared
            .guc
            .lock()
            .get("createrole_self_grant")
            .and_then(sql::state::guc::split_names)
            .unwrap_or_default();
        let is_newer =
            self.view.version.is_18() || creator.is_createrole_limited || !wanted.is_empty();
        if creator.is_superuser || !is_newer {
            return Ok(());
        }

        let admin = MembershipOptions { admin: Some(true), inherit: Some(false), set: Some(false) };
        self.store_membership(role, &creator, RoleGrantor::Tracked(catalog::POSTGRES_ROLE), admin)
            .await?;
        if wanted.is_empty() {
            return Ok(());
        }

        let [inherit, set] =
            ["inherit", "set"].map(|option| Some(wanted.iter().any(|own| own == option)));
        let options = MembershipOptions { admin: None, inherit, set };
        self.store_membership(role, &creator, RoleGrantor::Tracked(creator.oid), options).await
    }

    /// Sets what an option says of the role itself.
    pub(super) fn set_option(&mut self, role: &mut Role, option: &RoleOption) -> SqlResult<()> {
        match option {
            RoleOption::Superuser(on) => role.is_superuser = *on,
            RoleOption::CreateDb(on) => role.can_create_db = *on,
            RoleOption::CreateRole(on) => {
                role.can_create_role = *on;
                role.is_createrole_limited =
                    *on && (role.is_createrole_limited || self.gives_limited_createrole()?);
            }
            RoleOption::Inherit(on) => role.inherits = *on,
            RoleOption::Login(on) => role.can_login = *on,
            RoleOption::Replication(on) => role.can_replicate = *on,
            RoleOption::BypassRls(on) => role.bypasses_policies = *on,
            RoleOption::ConnectionLimit(limit) => {
                role.connection_limit = connection_limit(*limit)?;
            }
            RoleOption::Password(password) => {
                role.password = self.stored_password(password, &role.name);
                if role.password.as_deref().is_some_and(md5::is_stored) {
                    self.warn_of_md5();
                }
            }
            RoleOption::ValidUntil(until) => role.valid_until = self.end_of_validity(until)?,
            // Memberships are added once the role exists. PostgreSQL ignores SYSID.
            RoleOption::MemberOf(_)
            | RoleOption::Members(_)
            | RoleOption::Admins(_)
            | RoleOption::SysId => {}
        }

        Ok(())
    }

    /// The time behind VALID UNTIL.
    fn end_of_validity(&self, text: &str) -> SqlResult<Option<i64>> {
        // A time without a zone is one of the session's time zone.
        match types::text::parse(SqlType::TIMESTAMPTZ, text, &self.shared.settings())? {
            Datum::Timestamptz(micros) => Ok(Some(micros)),
            _ => Ok(None),
        }
    }

    /// What is kept of a password.
    fn stored_password(&mut self, password: &Option<String>, role: &str) -> Option<String> {
        let password = password.as_ref()?;

        if is_empty_password(password, role) {
            let message = "empty string is not a valid password, clearing password";
            self.notice(sqlstate::SUCCESSFUL_COMPLETION, message);
            return None;
        }

        // A dump has what is kept in place of the password.
        if scram::is_verifier(password) || md5::is_stored(password) {
            return Some(password.clone());
        }
        if self.shared.guc.lock().get("password_encryption") == Some("md5") {
            return Some(md5::stored(password, role));
        }

        // 16 bytes, as in PostgreSQL. They must not follow from `setseed`.
        let view = self.view();
        let salt: Vec<u8> = (0..2).flat_map(|_| view.secret_u64().to_le_bytes()).collect();
        let iterations =
            self.shared.guc.lock().get("scram_iterations").and_then(|text| text.parse().ok());
        Some(scram::verifier_with(password, &salt, iterations.unwrap_or(scram::ITERATIONS)))
    }

    fn warn_of_md5(&mut self) {
        if !self.view.version.is_18()
            || self.shared.guc.lock().get("md5_password_warnings") != Some("on")
        {
            return;
        }
        let warning = SqlError::new(sqlstate::WARNING_DEPRECATED_FEATURE, "setting an MD5-encrypted password")
            .with_detail("MD5 password support is deprecated and will be removed in a future release of PostgreSQL.")
            .with_hint("Refer to the PostgreSQL documentation for details about migrating to another password type.");
        self.tell(Severity::Warning, warning);
    }
}

fn connection_limit(limit: i64) -> SqlResult<Option<i32>> {
    match i32::try_from(limit) {
        // -1 means no limit.
        Ok(-1) => Ok(None),
        Ok(limit) if limit >= 0 => Ok(Some(limit)),
        _ => Err(invalid_connection_limit(&limit.to_string())),
    }
}

/// Each option may be given once.
pub(super) fn check_once(options: &[RoleOption]) -> SqlResult<()> {
    for (at, option) in options.iter().enumerate() {
        if options[..at].iter().any(|other| discriminant(other) == discriminant(option)) {
            return Err(conflicting_options());
        }
    }
    Ok(())
}

fn is_empty_password(password: &str, role: &str) -> bool {
    // The hash of an empty password stands for an empty password, too.
    password.is_empty() || password == md5::stored("", role) || scram::is_verifier_of(password, "")
}
