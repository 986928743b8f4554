//! ALTER … OWNER TO, where it is all that a statement asks for.

use super::{RoleCommand, role_name};
use crate::ast::{DataType, Ident, ObjectName, ObjectType};
use crate::lookahead::Lookahead;
use crate::parser::Parser;
use crate::utility::comment::operator_with_operands;
use crate::utility::function::{FunctionName, RoutineKind, function_name};
use crate::utility::pieces::altered_object;
use crate::words::{Parsed, Words};
use sqlparser::tokenizer::Token;

/// What gets another owner.
#[derive(Clone, Debug, PartialEq)]
pub enum Owned {
    /// A relation, schema, database or type. `tag`: the command tag.
    Object {
        kind: ObjectType,
        tag: &'static str,
        name: ObjectName,
        if_exists: bool,
    },
    Function(RoutineKind, FunctionName),
    /// With its left and right operand; a prefix operator has no left one.
    Operator(ObjectName, Option<DataType>, DataType),
    /// With its access method.
    OperatorClass(ObjectName, Ident),
}

impl Owned {
    pub(super) fn tag(&self) -> &'static str {
        match self {
            Owned::Object { tag, .. } => tag,
            Owned::Operator(..) => "ALTER OPERATOR",
            Owned::OperatorClass(..) => "ALTER OPERATOR CLASS",
            Owned::Function(RoutineKind::Function, _) => "ALTER FUNCTION",
            Owned::Function(RoutineKind::Procedure, _) => "ALTER PROCEDURE",
            Owned::Function(RoutineKind::Routine, _) => "ALTER ROUTINE",
            Owned::Function(RoutineKind::Aggregate, _) => "ALTER AGGREGATE",
        }
    }
}

const OBJECTS: &[(&str, (ObjectType, &str))] = &[
    ("alter table", (ObjectType::Table, "ALTER TABLE")),
    ("alter view", (ObjectType::View, "ALTER VIEW")),
    ("alter materialized view", (ObjectType::MaterializedView, "ALTER MATERIALIZED VIEW")),
    ("alter foreign table", (ObjectType::ForeignTable, "ALTER FOREIGN TABLE")),
    ("alter sequence", (ObjectType::Sequence, "ALTER SEQUENCE")),
    ("alter schema", (ObjectType::Schema, "ALTER SCHEMA")),
    ("alter database", (ObjectType::Database, "ALTER DATABASE")),
    ("alter type", (ObjectType::Type, "ALTER TYPE")),
    ("alter domain", (ObjectType::Type, "ALTER DOMAIN")),
];

const FUNCTIONS: &[(&str, RoutineKind)] = &[
    ("alter function", RoutineKind::Function),
    ("alter procedure", RoutineKind::Procedure),
    ("alter routine", RoutineKind::Routine),
    ("alter aggregate", RoutineKind::Aggregate),
];

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<RoleCommand>> {
    // Other forms of ALTER are read elsewhere, so nothing is taken before OWNER TO is found.
    if !parser.is_ahead(0, "alter") || parser.are_ahead(1, "operator family") || !is_next(parser) {
        return Ok(None);
    }
    let what = if let Some((kind, tag)) = parser.take_one(OBJECTS) {
        let (if_exists, name) = altered_object(parser)?;

        // `t *` means the same as `t`.
        let _ = parser.consume_token(&Token::Mul);
        Owned::Object { kind, tag, name, if_exists }
    } else if let Some(kind) = parser.take_one(FUNCTIONS) {
        Owned::Function(kind, function_name(parser)?)
    } else if parser.take("alter operator class") {
        let (_, name) = altered_object(parser)?;
        parser.need("using")?;
        Owned::OperatorClass(name, parser.name()?)
    } else if parser.take("alter operator") {
        let (name, left, right) = operator_with_operands(parser)?;
        Owned::Operator(name, left, right)
    } else {
        return Ok(None);
    };

    parser.need("owner to")?;
    let to = role_name(parser)?;
    if !parser.is_end_ahead(0) {
        return parser.unexpected();
    }
    Ok(Some(RoleCommand::SetOwner { what, to }))
}

/// True when `OWNER TO` follows the name of the object.
fn is_next(parser: &Parser<'_>) -> bool {
    if parser.are_ahead(1, "operator class") {
        return parser.are_ahead(parser.end_of_name(3) + 2, "owner to");
    }

    // What may stand in front of the name, then the name with its schema.
    let mut at = if parser.is_ahead(1, "materialized") { 3 } else { 2 };
    if parser.are_ahead(at, "if exists") {
        at += 2;
    }
    if parser.is_ahead(at, "only") {
        at += 1;
    }

    at = parser.end_of_name(at);

    // The types of a function's parameters.
    let mut open = 0;
    loop {
        match parser.ahead(at) {
            Token::LParen => open += 1,
            Token::RParen => open -= 1,
            Token::Mul => {}
            Token::EOF => return false,
            _ if open == 0 => break,
            _ => {}
        }
        at += 1;
    }

    // Among other actions it is one of ALTER TABLE.
    let is_listed = parser.is_ahead(1, "table") && *parser.ahead(at + 3) == Token::Comma;
    parser.are_ahead(at, "owner to") && !is_listed
}
