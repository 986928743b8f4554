//! Roles: CREATE, ALTER and DROP ROLE, who is a member of whom, and what they own.

mod options;
mod owner;

pub use options::RoleOption;
pub use owner::Owned;

use super::Utility;
use super::domain::cascade;
use crate::ast::{Ident, SettingChange};
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::statement::setting_change;
use crate::words::{Parsed, Words};
use options::options;

/// A role as a statement names it.
#[derive(Clone, Debug, PartialEq)]
pub enum RoleName {
    Named(Ident),
    /// CURRENT_USER, CURRENT_ROLE.
    Current,
    /// SESSION_USER.
    Session,
    /// PUBLIC: everybody.
    Public(Ident),
}

/// The options of a membership that a statement gives or takes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct MembershipOptions {
    pub admin: Option<bool>,
    pub inherit: Option<bool>,
    pub set: Option<bool>,
}

impl MembershipOptions {
    pub const NONE: MembershipOptions = MembershipOptions { admin: None, inherit: None, set: None };
    pub const ADMIN: MembershipOptions = MembershipOptions { admin: Some(true), ..Self::NONE };

    /// True with an option that PostgreSQL 15 lacks.
    pub fn is_newer(self) -> bool {
        self.inherit.is_some() || self.set.is_some()
    }
}

/// A statement about roles.
#[derive(Clone, Debug, PartialEq)]
pub enum RoleCommand {
    /// `can_login`: CREATE USER.
    Create {
        name: RoleName,
        can_login: bool,
        options: Vec<RoleOption>,
    },
    Alter {
        name: RoleName,
        options: Vec<RoleOption>,
    },
    Rename {
        name: RoleName,
        to: RoleName,
    },
    /// ALTER GROUP … ADD USER, DROP USER.
    ChangeMembers {
        name: RoleName,
        members: Vec<RoleName>,
        is_drop: bool,
    },
    /// ALTER ROLE … SET and RESET; no name means all roles.
    Configure {
        name: Option<RoleName>,
        database: Option<Ident>,
        change: SettingChange,
    },
    Drop {
        names: Vec<RoleName>,
        if_exists: bool,
    },
    Grant {
        roles: Vec<RoleName>,
        to: Vec<RoleName>,
        options: MembershipOptions,
        by: Option<RoleName>,
    },
    /// With OPTION FOR, one of the `options` is false and the membership stays.
    Revoke {
        roles: Vec<RoleName>,
        from: Vec<RoleName>,
        options: MembershipOptions,
        by: Option<RoleName>,
        cascade: bool,
    },
    /// ALTER … OWNER TO.
    SetOwner {
        what: Owned,
        to: RoleName,
    },
    ReassignOwned {
        from: Vec<RoleName>,
        to: RoleName,
    },
    DropOwned {
        roles: Vec<RoleName>,
        cascade: bool,
    },
}

impl RoleCommand {
    /// The command tag.
    pub fn tag(&self) -> &'static str {
        match self {
            RoleCommand::Create { .. } => "CREATE ROLE",
            RoleCommand::Drop { .. } => "DROP ROLE",
            RoleCommand::Grant { .. } => "GRANT ROLE",
            RoleCommand::Revoke { .. } => "REVOKE ROLE",
            RoleCommand::SetOwner { what, .. } => what.tag(),
            RoleCommand::ReassignOwned { .. } => "REASSIGN OWNED",
            RoleCommand::DropOwned { .. } => "DROP OWNED",
            _ => "ALTER ROLE",
        }
    }
}

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Utility>> {
    let command = if let Some(command) = owner::read(parser)? {
        command
    } else if let Some(can_login) =
        parser.take_one(&[("create user", true), ("create role", false), ("create group", false)])
    {
        // CREATE USER is CREATE ROLE with LOGIN.
        let name = role_name(parser)?;
        parser.take("with");
        RoleCommand::Create { name, can_login, options: options(parser)? }
    } else if parser.take("alter group") {
        alter_group(parser)?
    } else if parser.take_any(&["alter user", "alter role"]) {
        alter(parser)?
    } else if parser.take_any(&["drop user", "drop role", "drop group"]) {
        let if_exists = parser.take("if exists");
        RoleCommand::Drop { names: parser.list(role_name)?, if_exists }
    } else if parser.take("reassign owned by") {
        let from = parser.list(role_name)?;
        parser.need("to")?;
        RoleCommand::ReassignOwned { from, to: role_name(parser)? }
    } else if parser.take("drop owned by") {
        let roles = parser.list(role_name)?;
        RoleCommand::DropOwned { roles, cascade: cascade(parser) }
    } else {
        return Ok(None);
    };
    Ok(Some(Utility::Role(command)))
}

fn alter(parser: &mut Parser<'_>) -> Parsed<RoleCommand> {
    let name = match parser.take("all") {
        true => None,
        false => Some(role_name(parser)?),
    };
    if parser.take("rename to") {
        // ALL stands for every role, and these cannot have one name.
        let Some(name) = name else { return parser.unexpected() };
        return Ok(RoleCommand::Rename { name, to: role_name(parser)? });
    }

    let database = parser.clause("in database", Words::name)?;
    if parser.is_ahead(0, "set") || parser.is_ahead(0, "reset") {
        let change = setting_change(parser)?;
        return Ok(RoleCommand::Configure { name, database, change });
    }

    // ALL and IN DATABASE go with settings alone.
    let (Some(name), None) = (name, database) else { return parser.unexpected() };
    parser.take("with");
    Ok(RoleCommand::Alter { name, options: options(parser)? })
}

fn alter_group(parser: &mut Parser<'_>) -> Parsed<RoleCommand> {
    let name = role_name(parser)?;
    if parser.take("rename to") {
        return Ok(RoleCommand::Rename { name, to: role_name(parser)? });
    }
    let is_drop = parser.need_one(&[("add user", false), ("drop user", true)])?;
    Ok(RoleCommand::ChangeMembers { name, members: parser.list(role_name)?, is_drop })
}

/// A role, or one of the words that stand for some.
pub(super) fn role_name(parser: &mut Parser<'_>) -> Parsed<RoleName> {
    if parser.take_any(&["current_user", "current_role"]) {
        return Ok(RoleName::Current);
    }
    if parser.take("session_user") {
        return Ok(RoleName::Session);
    }
    let name = parser.name()?;

    // PostgreSQL takes the word for everybody with and without quotes.
    Ok(if name.folded() == "public" { RoleName::Public(name) } else { RoleName::Named(name) })
}
