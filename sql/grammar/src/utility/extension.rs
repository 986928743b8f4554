//! CREATE EXTENSION and ALTER EXTENSION.

use super::Utility;
use crate::ast::{CreateExtension, Ident};
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};

/// What ALTER EXTENSION changes.
#[derive(Clone, Debug, PartialEq)]
pub enum ExtensionChange {
    /// UPDATE, to a release if one was given.
    Update(Option<String>),
    SetSchema(Ident),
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
    } else {
        // ADD and DROP change what belongs to an extension.
        return parser.not_supported("this form of ALTER EXTENSION is not supported");
    };
    Ok(Some(Utility::AlterExtension { name, change }))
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
    let name = parser.parse_identifier()?;
    parser.take("with");

    let (mut schema, mut version, mut cascade) = (None, None, false);
    loop {
        let at = parser.index();
        let is_repeated = if parser.take("schema") {
            schema.replace(parser.parse_identifier()?).is_some()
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
