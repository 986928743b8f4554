//! What CREATE ROLE and ALTER ROLE say of a role.

use super::{RoleName, role_name};
use crate::lookahead::Lookahead;
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use sqlparser::tokenizer::Token;

/// An option of CREATE ROLE or ALTER ROLE.
#[derive(Clone, Debug, PartialEq)]
pub enum RoleOption {
    Superuser(bool),
    CreateDb(bool),
    CreateRole(bool),
    Inherit(bool),
    Login(bool),
    Replication(bool),
    BypassRls(bool),
    ConnectionLimit(i64),
    /// `None`: no password.
    Password(Option<String>),
    ValidUntil(String),
    /// IN ROLE: roles that the new one belongs to.
    MemberOf(Vec<RoleName>),
    /// Roles that belong to it.
    Members(Vec<RoleName>),
    /// ADMIN: the same, and they may add others.
    Admins(Vec<RoleName>),
    /// SYSID, which has no effect.
    SysId,
}

/// All options up to the end of the statement.
pub(super) fn options(parser: &mut Parser<'_>) -> Parsed<Vec<RoleOption>> {
    let mut options = Vec::new();
    while !parser.is_end_ahead(0) {
        options.push(option(parser)?);
    }
    Ok(options)
}

fn option(parser: &mut Parser<'_>) -> Parsed<RoleOption> {
    use RoleOption as O;
    if let Some(option) = switch(parser) {
        return Ok(option);
    }

    Ok(if parser.take("connection limit") {
        O::ConnectionLimit(integer(parser)?)
    } else if parser.take("password null") {
        O::Password(None)
    } else if parser.take("encrypted password") || parser.take("password") {
        // Passwords are always encrypted, so the word ENCRYPTED changes nothing.
        O::Password(Some(parser.string()?))
    } else if parser.take("valid until") {
        O::ValidUntil(parser.string()?)
    } else if parser.take("in role") || parser.take("in group") {
        O::MemberOf(parser.list(role_name)?)
    } else if parser.take("role") || parser.take("user") {
        O::Members(parser.list(role_name)?)
    } else if parser.take("admin") {
        O::Admins(parser.list(role_name)?)
    } else if parser.take("sysid") {
        // Roles had such a number in old versions. PostgreSQL ignores it.
        integer(parser)?;
        O::SysId
    } else {
        return parser.unexpected();
    })
}

/// SUPERUSER, NOLOGIN and the like.
fn switch(parser: &mut Parser<'_>) -> Option<RoleOption> {
    use RoleOption as O;
    let switches: &[(&str, fn(bool) -> O)] = &[
        ("superuser", O::Superuser),
        ("createdb", O::CreateDb),
        ("createrole", O::CreateRole),
        ("inherit", O::Inherit),
        ("login", O::Login),
        ("replication", O::Replication),
        ("bypassrls", O::BypassRls),
    ];
    // Each has an opposite: SUPERUSER and NOSUPERUSER.
    for (word, switch) in switches {
        if parser.take_name(word) {
            return Some(switch(true));
        }
        if parser.take_name(&format!("no{word}")) {
            return Some(switch(false));
        }
    }
    None
}

fn integer(parser: &mut Parser<'_>) -> Parsed<i64> {
    let sign = parser.take_sign_factor();
    let Token::Number(digits, _) = parser.ahead(0) else { return parser.unexpected() };
    let Ok(number) = digits.parse::<i64>() else { return parser.unexpected() };
    parser.advance_token();
    Ok(sign * number)
}
