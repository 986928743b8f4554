//! What GRANT and REVOKE are about: the kinds of objects, and which of them.

use super::domain::cascade;
use super::function::{FunctionName, function_name};
use super::grant::{Grant, Privileges, granted_by};
use super::role::{RoleName, role_name};
use crate::ast::{Ident, ObjectName};
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use sqlparser::tokenizer::Token;

/// Kinds of objects that privileges are for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum GrantKind {
    /// TABLE, or no word at all.
    Table,
    Sequence,
    Schema,
    Database,
    Function,
    Procedure,
    Routine,
    Type,
    Domain,
    Language,
    Tablespace,
    Parameter,
    ForeignDataWrapper,
    ForeignServer,
    LargeObject,
}

/// What privileges are for.
#[derive(Clone, Debug, PartialEq)]
pub enum GrantTarget {
    Objects(GrantKind, Vec<ObjectName>),
    Functions(GrantKind, Vec<FunctionName>),
    /// Large objects by their numbers.
    LargeObjects(Vec<u32>),
    /// ALL … IN SCHEMA.
    AllIn(GrantKind, Vec<Ident>),
    /// Objects that are still to be made: ALTER DEFAULT PRIVILEGES.
    Future {
        kind: GrantKind,
        owners: Vec<RoleName>,
        schemas: Vec<Ident>,
    },
}

const KINDS: &[(&str, GrantKind)] = &[
    ("table", GrantKind::Table),
    ("sequence", GrantKind::Sequence),
    ("schema", GrantKind::Schema),
    ("database", GrantKind::Database),
    ("function", GrantKind::Function),
    ("procedure", GrantKind::Procedure),
    ("routine", GrantKind::Routine),
    ("type", GrantKind::Type),
    ("domain", GrantKind::Domain),
    ("language", GrantKind::Language),
    ("tablespace", GrantKind::Tablespace),
    ("parameter", GrantKind::Parameter),
    ("foreign data wrapper", GrantKind::ForeignDataWrapper),
    ("foreign server", GrantKind::ForeignServer),
    ("large object", GrantKind::LargeObject),
];

pub(super) const MANY: &[(&str, GrantKind)] = &[
    ("tables", GrantKind::Table),
    ("sequences", GrantKind::Sequence),
    ("functions", GrantKind::Function),
    ("procedures", GrantKind::Procedure),
    ("routines", GrantKind::Routine),
    ("types", GrantKind::Type),
    ("schemas", GrantKind::Schema),
];

pub(super) fn target(parser: &mut Parser<'_>) -> Parsed<GrantTarget> {
    // `GRANT SELECT ON ALL TABLES IN SCHEMA s`
    if parser.is_ahead(0, "all") && parser.is_ahead(2, "in") {
        parser.need("all")?;
        let kind = parser.need_one(MANY)?;
        parser.need("in schema")?;
        return Ok(GrantTarget::AllIn(kind, parser.list(Words::name)?));
    }

    // A table may be called like a kind of object.
    let is_name = matches!(parser.ahead(1), Token::Comma | Token::Period)
        || parser.is_ahead(1, "to")
        || parser.is_ahead(1, "from");
    let kind = if is_name { None } else { parser.take_one(KINDS) };
    Ok(match kind.unwrap_or(GrantKind::Table) {
        kind @ (GrantKind::Function | GrantKind::Procedure | GrantKind::Routine) => {
            GrantTarget::Functions(kind, parser.list(function_name)?)
        }
        GrantKind::LargeObject => GrantTarget::LargeObjects(parser.list(large_object)?),
        kind => GrantTarget::Objects(kind, parser.list(Words::qualified_name)?),
    })
}

/// What follows the objects.
pub(super) fn rest(
    parser: &mut Parser<'_>,
    is_grant: bool,
    mut grant_option: bool,
    privileges: Privileges,
    on: GrantTarget,
) -> Parsed<Grant> {
    parser.need(if is_grant { "to" } else { "from" })?;

    // GROUP in front of a role means nothing.
    let roles = parser.list(|parser| {
        parser.take("group");
        role_name(parser)
    })?;
    grant_option |= is_grant && parser.take("with grant option");
    let by = granted_by(parser)?;
    let cascade = !is_grant && cascade(parser);
    Ok(Grant { is_grant, grant_option, privileges, on, roles, by, cascade })
}

/// The number of a large object.
pub(super) fn large_object(parser: &mut Parser<'_>) -> Parsed<u32> {
    let number = parser.parse_literal_uint()?;
    u32::try_from(number).or_else(|_| parser.unexpected())
}
