//! CREATE TYPE and ALTER TYPE.

use super::domain::cascade;
use super::pieces::{NOWHERE, add_once, possibly_empty_list, renaming};
use super::{Utility, aggregate};
use crate::ast::{AttributeDef, Ident, LabelPosition, NewLabel, RangeOption, TypeDefinition};
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use sqlparser::tokenizer::Token;

/// A change of a type.
#[derive(Clone, Debug, PartialEq)]
pub enum TypeChange {
    AddAttribute(AttributeDef),
    DropAttribute { name: Ident, if_exists: bool },
    AlterAttribute(AttributeDef),
    RenameAttribute { from: Ident, to: Ident },
    SetSchema(Ident),
}

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Utility>> {
    let Some(name) = parser.clause("alter type", Words::qualified_name)? else {
        return Ok(None);
    };
    if parser.take("rename to") {
        return Ok(Some(Utility::RenameType { name, to: parser.name()? }));
    }
    if parser.take("add value") {
        return Ok(Some(Utility::AddLabel { name, label: new_label(parser)? }));
    }
    if let Some(from) = parser.clause("rename value", Phrases::string)? {
        parser.need("to")?;
        return Ok(Some(Utility::RenameLabel { name, from, to: parser.string()? }));
    }

    let mut is_cascade = false;
    let changes = parser.list(|parser| {
        let change = change(parser)?;

        // CASCADE changes the tables that were created OF this type, too.
        is_cascade |= cascade(parser);
        Ok(change)
    })?;
    Ok(Some(Utility::AlterType { name, changes, cascade: is_cascade }))
}

/// `IF NOT EXISTS 'b' AFTER 'a'`
fn new_label(parser: &mut Parser<'_>) -> Parsed<NewLabel> {
    let (if_not_exists, label) = (parser.take("if not exists"), parser.string()?);
    let position = match parser.take_one(&[("before", true), ("after", false)]) {
        Some(true) => LabelPosition::Before(parser.string()?),
        Some(false) => LabelPosition::After(parser.string()?),
        None => LabelPosition::Last,
    };
    Ok(NewLabel { if_not_exists, label, position })
}

fn change(parser: &mut Parser<'_>) -> Parsed<TypeChange> {
    let change = if parser.take("add attribute") {
        let name = parser.name()?;
        TypeChange::AddAttribute(attribute(parser, name)?)
    } else if parser.take("drop attribute") {
        let if_exists = parser.take("if exists");
        TypeChange::DropAttribute { name: parser.name()?, if_exists }
    } else if parser.take("alter attribute") {
        let name = parser.name()?;

        // `ALTER ATTRIBUTE a TYPE text` means the same.
        parser.take("set data");
        parser.need("type")?;
        TypeChange::AlterAttribute(attribute(parser, name)?)
    } else if parser.take("rename attribute") {
        let (from, to) = renaming(parser)?;
        TypeChange::RenameAttribute { from, to }
    } else {
        parser.need("set schema")?;
        return parser.name().map(TypeChange::SetSchema);
    };
    Ok(change)
}

/// `text COLLATE "C"`
fn attribute(parser: &mut Parser<'_>, name: Ident) -> Parsed<AttributeDef> {
    let data_type = parser.parse_data_type()?;
    Ok(AttributeDef {
        name,
        data_type,
        collation: parser.clause("collate", Words::qualified_name)?,
    })
}

/// Reads CREATE TYPE from behind TYPE on.
pub(super) fn create(parser: &mut Parser<'_>) -> Parsed<Utility> {
    let name = parser.qualified_name()?;
    if *parser.ahead(0) == Token::LParen {
        let options = parser.parenthesized_list(aggregate::option)?;
        return Ok(Utility::CreateBaseType { name, options });
    }

    let definition = if !parser.take("as") {
        TypeDefinition::Shell
    } else if parser.take("enum") {
        TypeDefinition::Enum(possibly_empty_list(parser, Phrases::string)?)
    } else if parser.take("range") {
        let mut options = Vec::new();
        parser.parenthesized_list(|parser| {
            let (at, option) = (parser.index(), range_option(parser)?);
            add_once(parser, &mut options, option, at)
        })?;
        TypeDefinition::Range(options)
    } else {
        TypeDefinition::Composite(possibly_empty_list(parser, |parser| {
            let name = parser.name()?;
            attribute(parser, name)
        })?)
    };
    Ok(Utility::CreateType { name, definition })
}

/// `subtype = float8`
fn range_option(parser: &mut Parser<'_>) -> Parsed<RangeOption> {
    let name = parser.label()?.folded();
    parser.expect_token(&Token::Eq)?;
    let option = match name.as_str() {
        "subtype" => return parser.parse_data_type().map(RangeOption::Subtype),
        "subtype_opclass" => RangeOption::SubtypeOpClass,
        "subtype_diff" => RangeOption::SubtypeDiff,
        "collation" => RangeOption::Collation,
        "canonical" => RangeOption::Canonical,
        "multirange_type_name" => RangeOption::MultirangeTypeName,
        _ => return parser.refuse(NOWHERE, &format!("type attribute \"{name}\" not recognized")),
    };
    let first = parser.word_or_string()?;
    parser.rest_of_name(first).map(option)
}
