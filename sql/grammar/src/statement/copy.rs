//! COPY with its options in the new spelling and the old.

use super::copy_option::{add, character, old_option, option, text};
use crate::phrases::Phrases;
use crate::query;
use crate::words::{Parsed, Words};
use sqlparser::ast::{CopyOption, CopyPayload, CopySource, CopyTarget, Ident, Statement};
use sqlparser::parser::Parser;
use sqlparser::tokenizer::Token;

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Statement>> {
    if !parser.take("copy") {
        return Ok(None);
    }
    // BINARY and DELIMITERS stand here in the spelling from before PostgreSQL 7.3.
    let mut options = Vec::new();
    if parser.take("binary") {
        options.push(CopyOption::Format(Ident::new("binary")));
    }

    let source = source(parser)?;
    let to = parser.need_one(&[("to", true), ("from", false)])?;
    let target = target(parser, to)?;

    if parser.take_any(&["using delimiters", "delimiters"]) {
        options.push(CopyOption::Delimiter(character(&text(parser)?)));
    }
    parser.take("with");

    read_options(parser, &mut options)?;

    // `COPY t FROM STDIN WHERE a > 0` skips the other rows.
    let condition = match parser.take("where") {
        true => Some(parser.parse_expr()?.to_string()),
        false => None,
    };
    Ok(Some(Statement::Copy {
        source,
        to,
        target,
        options,
        legacy_options: Vec::new(),
        // The tree has no place for a condition, so it is kept as if it were data.
        payload: condition.map(|data| CopyPayload { data, terminated: false }),
    }))
}

fn read_options(parser: &mut Parser<'_>, options: &mut Vec<CopyOption>) -> Parsed<()> {
    // `WITH (FORMAT csv, HEADER)` is the new spelling, `WITH CSV HEADER` the old one.
    if *parser.ahead(0) == Token::LParen {
        parser.parenthesized_list(|parser| {
            let at = parser.index();
            let option = option(parser)?;
            add(parser, options, option, at)
        })?;
    } else {
        let mut at = parser.index();
        while let Some(option) = old_option(parser)? {
            add(parser, options, option, at)?;
            at = parser.index();
        }
    }
    Ok(())
}

/// The text of the condition behind WHERE: COPY FROM takes the rows for which it is true. It stands
/// where other clients write the rows themselves, which PostgreSQL's send on their own.
pub fn copy_condition(payload: &Option<CopyPayload>) -> Option<&str> {
    payload.as_ref().map(|condition| condition.data.as_str())
}

fn source(parser: &mut Parser<'_>) -> Parsed<CopySource> {
    // A query has parentheses around it, a table has none.
    if *parser.ahead(0) == Token::LParen {
        // `COPY (DELETE FROM t RETURNING a) TO STDOUT`
        return parser.parenthesized(query::read_or_write).map(CopySource::Query);
    }
    let table_name = parser.qualified_name()?;
    Ok(CopySource::Table { table_name, columns: parser.optional_list(Words::name)? })
}

fn target(parser: &mut Parser<'_>, to: bool) -> Parsed<CopyTarget> {
    if parser.take_any(&["stdin", "stdout"]) {
        return Ok(if to { CopyTarget::Stdout } else { CopyTarget::Stdin });
    }
    if parser.take("program") {
        return Ok(CopyTarget::Program { command: text(parser)? });
    }
    Ok(CopyTarget::File { filename: text(parser)? })
}
