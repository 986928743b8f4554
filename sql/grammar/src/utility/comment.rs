//! COMMENT ON.

use super::Utility;
use super::cast::{CastTypes, cast_types};
use super::drop::object_type;
use super::function::{RoutineKind, function_name};
use super::grant_target::large_object;
use super::operator;
use crate::ast::{DataType, Ident, ObjectName, ObjectType};
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use sqlparser::tokenizer::Token;

/// What a comment is about.
#[derive(Clone, Debug, PartialEq)]
pub enum Commented {
    Object(ObjectType, ObjectName),
    Column(ObjectName),
    Role(Ident),
    Statistics(ObjectName),
    Cast(CastTypes),
    /// With its left and right operand; a prefix operator has no left one.
    Operator(ObjectName, Option<DataType>, DataType),
    DomainConstraint(Ident, ObjectName),
    /// By its number.
    LargeObject(u32),
}

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Utility>> {
    let kind = parser.take_one(&[
        ("comment on function", RoutineKind::Function),
        ("comment on procedure", RoutineKind::Procedure),
        ("comment on aggregate", RoutineKind::Aggregate),
        ("comment on routine", RoutineKind::Routine),
    ]);

    if let Some(kind) = kind {
        let function = function_name(parser)?;
        let text = text(parser)?;
        return Ok(Some(Utility::CommentOnFunction { kind, function, text }));
    }
    if let Some(object) = commented(parser)? {
        return Ok(Some(Utility::CommentOn { object, text: text(parser)? }));
    }
    if !parser.take("comment on constraint") {
        return Ok(None);
    }

    let constraint = parser.name()?;
    parser.need("on")?;

    // Without DOMAIN the constraint belongs to a table.
    if parser.take("domain") {
        let object = Commented::DomainConstraint(constraint, parser.qualified_name()?);
        return Ok(Some(Utility::CommentOn { object, text: text(parser)? }));
    }
    let table = parser.qualified_name()?;
    let text = text(parser)?;
    Ok(Some(Utility::CommentOnConstraint { constraint, table, text }))
}

/// COMMENT ON what a name identifies. It is the last reader of COMMENT, so an unknown kind is an error.
pub(super) fn read_named(parser: &mut Parser<'_>) -> Parsed<Option<Utility>> {
    if !parser.take("comment") {
        return Ok(None);
    }
    parser.need("on")?;

    let object = if parser.take("column") {
        Commented::Column(parser.qualified_name()?)
    } else if parser.take("role") {
        Commented::Role(parser.name()?)
    } else {
        let kind = if parser.take("domain") { ObjectType::Type } else { object_type(parser)? };
        Commented::Object(kind, parser.qualified_name()?)
    };

    Ok(Some(Utility::CommentOn { object, text: text(parser)? }))
}

fn commented(parser: &mut Parser<'_>) -> Parsed<Option<Commented>> {
    if parser.take("comment on statistics") {
        return Ok(Some(Commented::Statistics(parser.qualified_name()?)));
    }
    if parser.take("comment on large object") {
        return Ok(Some(Commented::LargeObject(large_object(parser)?)));
    }
    if parser.take("comment on cast") {
        return Ok(Some(Commented::Cast(cast_types(parser)?)));
    }

    // COMMENT ON OPERATOR CLASS and FAMILY are other statements.
    let is_other = parser.is_ahead(3, "class") || parser.is_ahead(3, "family");
    if is_other || !parser.take("comment on operator") {
        return Ok(None);
    }
    let (name, left, right) = operator_with_operands(parser)?;
    Ok(Some(Commented::Operator(name, left, right)))
}

/// `+ (integer, integer)`: the name of an operator with its left and right operand.
pub(crate) fn operator_with_operands(
    parser: &mut Parser<'_>,
) -> Parsed<(ObjectName, Option<DataType>, DataType)> {
    let name = operator::qualified(parser)?;
    parser.expect_token(&Token::LParen)?;

    // A prefix operator has no left operand: `- (NONE, integer)`.
    let left = if parser.take("none") { None } else { Some(parser.parse_data_type()?) };
    parser.expect_token(&Token::Comma)?;
    let right = parser.parse_data_type()?;
    parser.expect_token(&Token::RParen)?;
    Ok((name, left, right))
}

/// `IS 'text'`; NULL is no comment.
pub(super) fn text(parser: &mut Parser<'_>) -> Parsed<Option<String>> {
    parser.need("is")?;
    if parser.take("null") { Ok(None) } else { parser.string().map(Some) }
}
