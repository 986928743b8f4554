//! REINDEX.

use super::Utility;
use crate::ast::{Ident, ObjectName};
use crate::lookahead::Lookahead;
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use sqlparser::tokenizer::Token;

/// REINDEX.
#[derive(Clone, Debug, PartialEq)]
pub struct Reindex {
    /// What the name is of.
    pub of: ReindexOf,
    /// Without parts for the current database.
    pub name: ObjectName,
    pub is_concurrent: bool,
    pub tablespace: Option<Ident>,
    /// An option that there is none of.
    pub unknown: Option<Ident>,
}

/// What REINDEX makes the indexes of anew.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReindexOf {
    Index,
    Table,
    Schema,
    Database,
    System,
}

impl ReindexOf {
    /// Its word in SQL.
    pub fn word(self) -> &'static str {
        match self {
            ReindexOf::Index => "INDEX",
            ReindexOf::Table => "TABLE",
            ReindexOf::Schema => "SCHEMA",
            ReindexOf::Database => "DATABASE",
            ReindexOf::System => "SYSTEM",
        }
    }
}

impl Reindex {
    /// The command's name if PostgreSQL refuses it inside a transaction block.
    pub(super) fn needs_no_block(&self) -> Option<&'static str> {
        match self.of {
            _ if self.is_concurrent => Some("REINDEX CONCURRENTLY"),
            ReindexOf::Schema => Some("REINDEX SCHEMA"),
            ReindexOf::Database => Some("REINDEX DATABASE"),
            ReindexOf::System => Some("REINDEX SYSTEM"),
            ReindexOf::Index | ReindexOf::Table => None,
        }
    }
}

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Utility>> {
    if !parser.take("reindex") {
        return Ok(None);
    }
    let (mut is_concurrent, mut tablespace, mut unknown) = (false, None, None);
    if *parser.ahead(0) == Token::LParen {
        for (name, value) in parser.parenthesized_list(option)? {
            match name.value.to_ascii_lowercase().as_str() {
                "concurrently" => {
                    is_concurrent = value.is_none_or(|value| {
                        !["false", "off", "0"].contains(&value.folded().as_str())
                    })
                }
                "tablespace" if value.is_some() => tablespace = value,
                // It only asks for more messages.
                "verbose" => {}
                // The error is about the first one.
                _ => unknown = unknown.or(Some(name)),
            }
        }
    }

    let of = parser.need_one(&[
        ("index", ReindexOf::Index),
        ("table", ReindexOf::Table),
        ("schema", ReindexOf::Schema),
        ("database", ReindexOf::Database),
        ("system", ReindexOf::System),
    ])?;

    // `REINDEX TABLE CONCURRENTLY t` needs no parentheses.
    is_concurrent |= parser.take("concurrently");
    let name = match of {
        ReindexOf::Database | ReindexOf::System if parser.is_end_ahead(0) => ObjectName(Vec::new()),
        _ => parser.qualified_name()?,
    };
    Ok(Some(Utility::Reindex(Reindex { of, name, is_concurrent, tablespace, unknown })))
}

/// `CONCURRENTLY`, `VERBOSE false`: its name and its value.
pub(super) fn option(parser: &mut Parser<'_>) -> Parsed<(Ident, Option<Ident>)> {
    let name = parser.label()?;
    let value = match parser.ahead(0) {
        Token::Comma | Token::RParen => None,
        Token::Number(..) => Some(Ident::new(parser.digits_behind("")?)),
        _ => Some(parser.word_or_string()?),
    };
    Ok((name, value))
}
