//! GRANT and REVOKE, and ALTER DEFAULT PRIVILEGES.

use super::Utility;
use super::domain::cascade;
use super::function::RoutineKind;
use super::grant_target::{MANY, rest, target};
use super::role::{MembershipOptions, RoleCommand, RoleName, role_name};
use crate::ast::Ident;
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use sqlparser::tokenizer::Token;

pub use super::grant_target::{GrantKind, GrantTarget};

/// GRANT or REVOKE of privileges.
#[derive(Clone, Debug, PartialEq)]
pub struct Grant {
    pub is_grant: bool,
    /// GRANT OPTION FOR, or WITH GRANT OPTION.
    pub grant_option: bool,
    pub privileges: Privileges,
    pub on: GrantTarget,
    pub roles: Vec<RoleName>,
    pub by: Option<RoleName>,
    pub cascade: bool,
}

/// Which privileges.
#[derive(Clone, Debug, PartialEq)]
pub enum Privileges {
    /// ALL, of these columns if there are any.
    All(Vec<Ident>),
    /// Privileges by name, each with its columns.
    Some(Vec<(Ident, Vec<Ident>)>),
}

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Utility>> {
    let verbs = [("grant", true), ("revoke", false)];
    if let Some(is_grant) = parser.take_one(&verbs) {
        return grant(parser, is_grant).map(Some);
    }
    if !parser.take("alter default privileges") {
        return Ok(None);
    }

    let (mut owners, mut schemas) = (Vec::new(), Vec::new());
    // The two may come in either order.
    loop {
        if parser.take("for role") || parser.take("for user") {
            owners = parser.list(role_name)?;
        } else if parser.take("in schema") {
            schemas = parser.list(Words::name)?;
        } else {
            break;
        }
    }

    let is_grant = parser.need_one(&verbs)?;

    // GRANT has this option behind the roles: WITH GRANT OPTION.
    let grant_option = !is_grant && parser.take("grant option for");
    let privileges = privileges(parser)?;
    parser.need("on")?;
    let kind = if parser.take("large objects") {
        GrantKind::LargeObject
    } else {
        parser.need_one(MANY)?
    };
    let on = GrantTarget::Future { kind, owners, schemas };
    rest(parser, is_grant, grant_option, privileges, on).map(|grant| Some(Utility::Grant(grant)))
}

fn grant(parser: &mut Parser<'_>, is_grant: bool) -> Parsed<Utility> {
    // Only a membership has an ADMIN OPTION: `REVOKE ADMIN OPTION FOR a FROM b`.
    if !is_grant && !parser.is_ahead(0, "grant") && parser.is_ahead(1, "option") {
        let mut options = MembershipOptions::NONE;
        *membership_option(parser, &mut options)? = Some(false);
        parser.need("option for")?;
        return members(parser, false, options, Vec::new());
    }
    let grant_option = !is_grant && parser.take("grant option for");
    let privileges = privileges(parser)?;

    // Without ON the names are those of roles: `GRANT a TO b`.
    if !parser.take("on") {
        let Privileges::Some(names) = privileges else { return parser.unexpected() };

        // A membership has neither columns nor a GRANT OPTION.
        if grant_option || names.iter().any(|(_, columns)| !columns.is_empty()) {
            return parser.unexpected();
        }
        return members(
            parser,
            is_grant,
            MembershipOptions::NONE,
            names.into_iter().map(|(name, _)| name).collect(),
        );
    }
    let on = target(parser)?;
    rest(parser, is_grant, grant_option, privileges, on).map(Utility::Grant)
}

/// `GRANT a, b TO c`: roles as members of others. `names`: those that were read already.
fn members(
    parser: &mut Parser<'_>,
    is_grant: bool,
    mut options: MembershipOptions,
    names: Vec<Ident>,
) -> Parsed<Utility> {
    let mut roles: Vec<RoleName> = names.into_iter().map(RoleName::Named).collect();
    // Behind ADMIN OPTION FOR no name was read yet.
    if roles.is_empty() {
        roles = parser.list(role_name)?;
    }

    parser.need(if is_grant { "to" } else { "from" })?;
    let others = parser.list(role_name)?;
    if is_grant && parser.take("with") {
        parser.list(|parser| {
            let option = membership_option(parser, &mut options)?;
            *option =
                Some(parser.need_one(&[("option", true), ("true", true), ("false", false)])?);
            Ok(())
        })?;
    }

    let by = granted_by(parser)?;
    Ok(Utility::Role(match is_grant {
        true => RoleCommand::Grant { roles, to: others, options, by },
        false => {
            let cascade = cascade(parser);
            RoleCommand::Revoke { roles, from: others, options, by, cascade }
        }
    }))
}

/// Reads the name of an option, and answers the place for its value.
fn membership_option<'o>(
    parser: &mut Parser<'_>,
    options: &'o mut MembershipOptions,
) -> Parsed<&'o mut Option<bool>> {
    let at = parser.index();
    match parser.label()?.folded().as_str() {
        "admin" => Ok(&mut options.admin),
        "inherit" => Ok(&mut options.inherit),
        "set" => Ok(&mut options.set),
        other => parser.refuse(at, &format!("unrecognized role option \"{other}\"")),
    }
}

fn privileges(parser: &mut Parser<'_>) -> Parsed<Privileges> {
    let is_all = parser.is_ahead(0, "all")
        && (parser.is_ahead(1, "privileges")
            || parser.is_ahead(1, "on")
            || *parser.ahead(1) == Token::LParen);
    if is_all {
        parser.need("all")?;
        parser.take("privileges");
        return parser.optional_list(Words::name).map(Privileges::All);
    }

    parser.list(privilege).map(Privileges::Some)
}

/// The name of a privilege, and its columns.
fn privilege(parser: &mut Parser<'_>) -> Parsed<(Ident, Vec<Ident>)> {
    // This is the only privilege of two words.
    let name = match parser.take("alter system") {
        true => Ident::new("alter system"),
        false => parser.label()?,
    };

    // A privilege may be for some columns only: `SELECT (a, b)`.
    Ok((name, parser.optional_list(Words::name)?))
}

pub(super) fn granted_by(parser: &mut Parser<'_>) -> Parsed<Option<RoleName>> {
    parser.clause("granted by", role_name)
}

impl Grant {
    /// The command tag.
    pub fn tag(&self) -> &'static str {
        match self.on {
            GrantTarget::Future { .. } => "ALTER DEFAULT PRIVILEGES",
            _ if self.is_grant => "GRANT",
            _ => "REVOKE",
        }
    }
}

impl GrantKind {
    /// The kind of routine that a name of this kind finds.
    pub fn routine(self) -> RoutineKind {
        match self {
            GrantKind::Procedure => RoutineKind::Procedure,
            GrantKind::Routine => RoutineKind::Routine,
            _ => RoutineKind::Function,
        }
    }
}
