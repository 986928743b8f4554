//! CREATE EXTENSION and ALTER EXTENSION.

use super::Utility;
use super::cast::{CastTypes, cast_types};
use super::comment::operator_with_operands;
use super::definition::DefinedKind;
use super::foreign::ForeignKind;
use super::function::{FunctionName, RoutineKind, function_name};
use crate::ast::{CreateExtension, DataType, Ident, ObjectName, ObjectType};
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};

/// What ALTER EXTENSION changes.
#[derive(Clone, Debug, PartialEq)]
pub enum ExtensionChange {
    /// UPDATE, to a release if one was given.
    Update(Option<String>),
    SetSchema(Ident),
    Add(Box<ExtensionMember>),
    Drop(Box<ExtensionMember>),
}

/// The object that ADD or DROP names.
#[derive(Clone, Debug, PartialEq)]
pub enum ExtensionMember {
    Relation(ObjectType, ObjectName),
    Schema(Ident),
    Type(ObjectName),
    Routine(RoutineKind, FunctionName),
    Cast(CastTypes),
    /// With its left and right operand.
    Operator(ObjectName, Option<DataType>, DataType),
    /// With its access method.
    OperatorClass(ObjectName, Ident),
    Defined(DefinedKind, ObjectName),
    EventTrigger(Ident),
    Foreign(ForeignKind, Ident),
}

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Utility>> {
    if !parser.take("alter extension") {
        return Ok(None);
    }
    let name = parser.name()?;
    let change = if parser.take("set schema") {
        ExtensionChange::SetSchema(parser.name()?)
    } else if parser.take("update to") {
        ExtensionChange::Update(Some(release(parser)?))
    } else if parser.take("update") {
        ExtensionChange::Update(None)
    } else if parser.take("add") {
        ExtensionChange::Add(Box::new(member(parser)?))
    } else {
        parser.need("drop")?;
        ExtensionChange::Drop(Box::new(member(parser)?))
    };
    Ok(Some(Utility::AlterExtension { name, change }))
}

fn member(parser: &mut Parser<'_>) -> Parsed<ExtensionMember> {
    use ObjectType::{ForeignTable, MaterializedView, Sequence, Table, View};
    let relations =
        [Table, View, MaterializedView, ForeignTable, Sequence].map(|kind| (kind.word(), kind));
    let foreign = [("foreign data wrapper", ForeignKind::Wrapper), ("server", ForeignKind::Server)];
    let defined = [DefinedKind::Collation, DefinedKind::Configuration, DefinedKind::Dictionary];
    let routines = [
        ("function", RoutineKind::Function),
        ("procedure", RoutineKind::Procedure),
        ("aggregate", RoutineKind::Aggregate),
        ("routine", RoutineKind::Routine),
    ];
    let others = [
        "access method",
        "conversion",
        "language",
        "operator family",
        "procedural language",
        "text search parser",
        "text search template",
        "transform",
    ];

    Ok(if let Some(kind) = parser.take_one(&relations) {
        ExtensionMember::Relation(kind, parser.qualified_name()?)
    } else if let Some(kind) = parser.take_one(&routines) {
        ExtensionMember::Routine(kind, function_name(parser)?)
    } else if let Some(kind) = parser.take_one(&defined.map(|kind| (kind.words(), kind))) {
        ExtensionMember::Defined(kind, parser.qualified_name()?)
    } else if let Some(kind) = parser.take_one(&foreign) {
        ExtensionMember::Foreign(kind, parser.name()?)
    } else if parser.take_any(&others) {
        return parser.not_supported("ALTER EXTENSION is not supported for this kind of object");
    } else if parser.take("schema") {
        ExtensionMember::Schema(parser.name()?)
    } else if parser.take_any(&["type", "domain"]) {
        ExtensionMember::Type(parser.qualified_name()?)
    } else if parser.take("cast") {
        ExtensionMember::Cast(cast_types(parser)?)
    } else if parser.take("event trigger") {
        ExtensionMember::EventTrigger(parser.name()?)
    } else if parser.take("operator class") {
        let name = parser.qualified_name()?;
        parser.need("using")?;
        ExtensionMember::OperatorClass(name, parser.name()?)
    } else {
        parser.need("operator")?;
        let (name, left, right) = operator_with_operands(parser)?;
        ExtensionMember::Operator(name, left, right)
    })
}

/// `'1.1'`, or a word.
fn release(parser: &mut Parser<'_>) -> Parsed<String> {
    match parser.take_quoted() {
        Some(text) => Ok(text),
        None => parser.name().map(|word| word.value),
    }
}

/// Reads CREATE EXTENSION from behind EXTENSION on.
pub(super) fn create(parser: &mut Parser<'_>) -> Parsed<CreateExtension> {
    let if_not_exists = parser.take("if not exists");
    let name = parser.name()?;
    parser.take("with");

    let (mut schema, mut version, mut cascade) = (None, None, false);
    loop {
        let at = parser.index();
        let is_repeated = if parser.take("schema") {
            schema.replace(parser.name()?).is_some()
        } else if parser.take("version") {
            version.replace(release(parser)?).is_some()
        } else if parser.take("cascade") {
            std::mem::replace(&mut cascade, true)
        } else {
            return Ok(CreateExtension { if_not_exists, name, schema, version, cascade });
        };
        if is_repeated {
            return parser.refuse(at, "conflicting or redundant options");
        }
    }
}
