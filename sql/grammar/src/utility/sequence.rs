//! CREATE SEQUENCE and ALTER SEQUENCE.

use super::Utility;
use super::pieces::add_once;
use crate::ast::{ObjectType, SequenceOption};
use crate::lookahead::Lookahead;
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use sqlparser::tokenizer::Token;

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Utility>> {
    if !parser.take("alter sequence") {
        return Ok(None);
    }

    let if_exists = parser.take("if exists");
    let name = parser.qualified_name()?;
    if parser.take("rename to") {
        let to = parser.name()?;
        return Ok(Some(Utility::RenameSequence { name, if_exists, to }));
    }
    if parser.take("set schema") {
        let (kind, schema) = (ObjectType::Sequence, parser.name()?);
        return Ok(Some(Utility::SetSchema { kind, name, if_exists, schema }));
    }
    // All sequences are kept alike.
    if parser.take_any(&["set logged", "set unlogged"]) {
        return Ok(Some(Utility::Nothing("ALTER SEQUENCE")));
    }

    let (mut options, mut restart) = (Vec::new(), None);
    while !parser.is_end_ahead(0) {
        // CREATE SEQUENCE has no RESTART, so it is no option like the others.
        match self::restart(parser)? {
            Some(value) => restart = Some(value),
            None => options.push(option(parser)?),
        }
    }
    Ok(Some(Utility::AlterSequence { name, if_exists, options, restart }))
}

/// Reads CREATE SEQUENCE from behind SEQUENCE on.
pub(super) fn create(parser: &mut Parser<'_>, temporary: bool) -> Parsed<Utility> {
    let if_not_exists = parser.take("if not exists");
    let name = parser.qualified_name()?;

    // In CREATE SCHEMA the next element follows without a semicolon.
    let mut options = Vec::new();
    while !parser.is_end_ahead(0) && !parser.is_any_ahead(0, &["create", "grant"]) {
        let (at, option) = (parser.index(), option(parser)?);
        add_once(parser, &mut options, option, at)?;
    }
    Ok(Utility::CreateSequence { name, temporary, if_not_exists, options })
}

/// `RESTART WITH 5` if it is next; the value is not always there.
pub(crate) fn restart(parser: &mut Parser<'_>) -> Parsed<Option<Option<i64>>> {
    parser.clause("restart", |parser| {
        parser.take("with");
        if parser.is_number_next() { integer(parser).map(Some) } else { Ok(None) }
    })
}

/// An option that CREATE SEQUENCE has, too.
pub(crate) fn option(parser: &mut Parser<'_>) -> Parsed<SequenceOption> {
    if parser.take("as") {
        return parser.parse_data_type().map(SequenceOption::DataType);
    }
    if parser.take("increment") {
        parser.take("by");
        return Ok(SequenceOption::Increment(integer(parser)?));
    }
    if parser.take("start") {
        parser.take("with");
        return Ok(SequenceOption::Start(integer(parser)?));
    }
    if parser.take("minvalue") {
        return Ok(SequenceOption::MinValue(Some(integer(parser)?)));
    }
    if parser.take("maxvalue") {
        return Ok(SequenceOption::MaxValue(Some(integer(parser)?)));
    }
    if parser.take("no minvalue") {
        // Without a limit the type of the sequence sets it.
        return Ok(SequenceOption::MinValue(None));
    }
    if parser.take("no maxvalue") {
        return Ok(SequenceOption::MaxValue(None));
    }
    if parser.take("cache") {
        return Ok(SequenceOption::Cache(integer(parser)?));
    }
    if let Some(cycles) = parser.take_one(&[("cycle", true), ("no cycle", false)]) {
        return Ok(SequenceOption::Cycle(cycles));
    }
    if parser.take("owned by") {
        // The sequence is dropped together with the column that owns it.
        let owner = if parser.take("none") { None } else { Some(parser.qualified_name()?) };
        return Ok(SequenceOption::OwnedBy(owner));
    }
    parser.unexpected()
}

/// An integer with its sign.
pub(crate) fn integer(parser: &mut Parser<'_>) -> Parsed<i64> {
    let sign = parser.take_sign();
    let Token::Number(digits, _) = parser.ahead(0) else { return parser.unexpected() };
    let Ok(number) = format!("{sign}{digits}").parse() else { return parser.unexpected() };
    parser.advance_token();
    Ok(number)
}
