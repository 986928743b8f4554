//! CREATE, ALTER and DROP DATABASE.

use super::Utility;
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use sqlparser::tokenizer::Token;

/// An option of CREATE DATABASE: its name in lower case and its value; `None` for DEFAULT.
pub type DatabaseOption = (String, Option<String>);

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Utility>> {
    if parser.take("create database") {
        return create(parser).map(Some);
    }
    if parser.take("alter database") {
        return alter(parser).map(Some);
    }
    if !parser.take("drop database") {
        return Ok(None);
    }

    let if_exists = parser.take("if exists");
    let name = parser.qualified_name()?;
    parser.take("with");
    // FORCE is the only option there is.
    let force = *parser.ahead(0) == Token::LParen;
    if force {
        parser.parenthesized_list(|parser| parser.need("force"))?;
    }
    Ok(Some(Utility::DropDatabase { name, if_exists, force }))
}

fn create(parser: &mut Parser<'_>) -> Parsed<Utility> {
    let name = parser.qualified_name()?;
    Ok(Utility::CreateDatabase { name, options: options(parser)? })
}

fn options(parser: &mut Parser<'_>) -> Parsed<Vec<DatabaseOption>> {
    parser.take("with");
    let mut options = Vec::new();
    while let Token::Word(_) = parser.ahead(0) {
        // The name may have a blank or an underscore: CONNECTION LIMIT, CONNECTION_LIMIT.
        let option = match parser.take("connection limit") {
            true => "connection limit".to_owned(),
            false => {
                parser.label()?.value.to_ascii_lowercase().replace("connection_", "connection ")
            }
        };

        // The sign may be missing: `ENCODING 'UTF8'`.
        let _ = parser.consume_token(&Token::Eq);
        options.push((option, value(parser)?));
    }
    Ok(options)
}

fn value(parser: &mut Parser<'_>) -> Parsed<Option<String>> {
    if parser.take("default") {
        return Ok(None);
    }
    let sign = parser.take_minus();
    let value = match parser.ahead(0) {
        Token::SingleQuotedString(text) => text.clone(),
        Token::Number(text, _) => format!("{sign}{text}"),
        _ => return parser.label().map(|word| Some(word.folded())),
    };
    parser.advance_token();
    Ok(Some(value))
}

fn alter(parser: &mut Parser<'_>) -> Parsed<Utility> {
    let name = parser.qualified_name()?;
    if parser.take("rename to") {
        let to = parser.qualified_name()?;
        return Ok(Utility::RenameDatabase { name, to });
    }
    if parser.take("refresh collation version") {
        let options = vec![("refresh collation".to_owned(), Some("version".to_owned()))];
        return Ok(Utility::AlterDatabase { name, options });
    }
    if parser.take("set tablespace") {
        let options = vec![("tablespace".to_owned(), value(parser)?)];
        return Ok(Utility::AlterDatabase { name, options });
    }
    Ok(Utility::AlterDatabase { name, options: options(parser)? })
}
