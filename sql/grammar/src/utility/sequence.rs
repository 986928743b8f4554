//! ALTER SEQUENCE.

use super::Utility;
use crate::lookahead::Lookahead;
use crate::parts::value_expr;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use sqlparser::ast::{Expr, SequenceOptions, Value};
use sqlparser::parser::Parser;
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
        let (tag, schema) = ("ALTER SEQUENCE", parser.name()?);
        return Ok(Some(Utility::SetSchema { tag, name, if_exists, schema }));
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

/// `RESTART WITH 5` if it is next; the value is not always there.
pub(crate) fn restart(parser: &mut Parser<'_>) -> Parsed<Option<Option<i64>>> {
    parser.clause("restart", |parser| {
        parser.take("with");
        if parser.is_number_next() { integer(parser).map(Some) } else { Ok(None) }
    })
}

/// An option that CREATE SEQUENCE has, too.
pub(crate) fn option(parser: &mut Parser<'_>) -> Parsed<SequenceOptions> {
    if parser.take("as") {
        return parser.parse_data_type().map(SequenceOptions::DataType);
    }
    if parser.take("increment") {
        let by = parser.take("by");
        return Ok(SequenceOptions::IncrementBy(number(parser)?, by));
    }
    if parser.take("start") {
        let with = parser.take("with");
        return Ok(SequenceOptions::StartWith(number(parser)?, with));
    }
    if parser.take("minvalue") {
        return Ok(SequenceOptions::MinValue(Some(number(parser)?)));
    }
    if parser.take("maxvalue") {
        return Ok(SequenceOptions::MaxValue(Some(number(parser)?)));
    }
    if parser.take("no minvalue") {
        // Without a limit the type of the sequence sets it.
        return Ok(SequenceOptions::MinValue(None));
    }
    if parser.take("no maxvalue") {
        return Ok(SequenceOptions::MaxValue(None));
    }
    if parser.take("cache") {
        return Ok(SequenceOptions::Cache(number(parser)?));
    }
    // The tree's flag says NO.
    if parser.take("no cycle") {
        return Ok(SequenceOptions::Cycle(true));
    }
    if parser.take("cycle") {
        return Ok(SequenceOptions::Cycle(false));
    }
    if parser.take("owned by") {
        // The sequence is dropped together with the column that owns it.
        let owner = if parser.take("none") { None } else { Some(parser.qualified_name()?) };
        return Ok(SequenceOptions::OwnedBy(owner));
    }
    parser.unexpected()
}

fn number(parser: &mut Parser<'_>) -> Parsed<Expr> {
    let text = integer(parser)?.to_string();
    Ok(value_expr(Value::Number(text, false)))
}

fn integer(parser: &mut Parser<'_>) -> Parsed<i64> {
    let sign = parser.take_sign();
    let Token::Number(digits, _) = parser.ahead(0) else { return parser.unexpected() };
    let Ok(number) = format!("{sign}{digits}").parse() else { return parser.unexpected() };
    parser.advance_token();
    Ok(number)
}
