//! ALTER EXTENSION.

use super::Utility;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use sqlparser::ast::Ident;
use sqlparser::parser::Parser;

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
