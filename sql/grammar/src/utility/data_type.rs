//! CREATE TYPE of base types, ALTER TYPE of composite types, and what all types have in common. Changes of
//! enums and RENAME TO have nodes in `sqlparser`'s tree.

use super::domain::cascade;
use super::{Utility, aggregate};
use crate::lookahead::Lookahead;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use sqlparser::ast::{DataType, Ident};
use sqlparser::parser::Parser;
use sqlparser::tokenizer::Token;

/// A change of a type.
#[derive(Clone, Debug, PartialEq)]
pub enum TypeChange {
    AddAttribute { name: Ident, data_type: DataType },
    DropAttribute { name: Ident, if_exists: bool },
    AlterAttribute { name: Ident, data_type: DataType },
    RenameAttribute { from: Ident, to: Ident },
    SetSchema(Ident),
}

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Utility>> {
    // Behind the name stand the options of a base type.
    let behind = behind_type_name(parser);
    let is_base = parser.are_ahead(0, "create type");
    if is_base && *parser.ahead(behind) == Token::LParen {
        parser.need("create type")?;
        let name = parser.qualified_name()?;
        let options = parser.parenthesized_list(aggregate::option)?;
        return Ok(Some(Utility::CreateBaseType { name, options }));
    }
    if !is_next(parser) {
        return Ok(None);
    }
    parser.need("alter type")?;
    let name = parser.qualified_name()?;
    let mut is_cascade = false;
    let changes = parser.list(|parser| {
        let change = change(parser)?;

        // CASCADE changes the tables that were created OF this type, too.
        is_cascade |= cascade(parser);
        Ok(change)
    })?;
    Ok(Some(Utility::AlterType { name, changes, cascade: is_cascade }))
}

fn is_next(parser: &Parser<'_>) -> bool {
    if !parser.are_ahead(0, "alter type") {
        return false;
    }
    let behind = behind_type_name(parser);
    parser.is_ahead(behind + 1, "attribute") || parser.is_ahead(behind, "set")
}

/// The place behind `CREATE TYPE name` or `ALTER TYPE name`.
fn behind_type_name(parser: &Parser<'_>) -> usize {
    // The name may have a schema.
    if *parser.ahead(3) == Token::Period { 5 } else { 3 }
}

fn change(parser: &mut Parser<'_>) -> Parsed<TypeChange> {
    let change = if parser.take("add attribute") {
        TypeChange::AddAttribute { name: parser.name()?, data_type: data_type(parser)? }
    } else if parser.take("drop attribute") {
        let if_exists = parser.take("if exists");
        TypeChange::DropAttribute { name: parser.name()?, if_exists }
    } else if parser.take("alter attribute") {
        let name = parser.name()?;

        // `ALTER ATTRIBUTE a TYPE text` means the same.
        parser.take("set data");
        parser.need("type")?;
        TypeChange::AlterAttribute { name, data_type: data_type(parser)? }
    } else if parser.take("rename attribute") {
        let from = parser.name()?;
        parser.need("to")?;
        TypeChange::RenameAttribute { from, to: parser.name()? }
    } else {
        parser.need("set schema")?;
        return parser.name().map(TypeChange::SetSchema);
    };
    Ok(change)
}

fn data_type(parser: &mut Parser<'_>) -> Parsed<DataType> {
    let data_type = parser.parse_data_type()?;
    let Some(name) = parser.clause("collate", Words::qualified_name)? else { return Ok(data_type) };
    if !crate::parts::last_ident(&name)
        .is_some_and(|name| ["C", "POSIX", "default"].contains(&name.value.as_str()))
    {
        return parser.not_supported("collations of attributes of a type are not supported");
    }
    Ok(DataType::Collate(Box::new(data_type), name))
}
