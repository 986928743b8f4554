//! COPY with its options in the new spelling and the old.

use super::copy_option::{old_option, option};
use crate::ast::{CopyOption, CopySource, CopyStatement, CopyTarget, Statement};
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::query;
use crate::utility::add_once;
use crate::words::{Parsed, Words};
use sqlparser::tokenizer::Token;

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Statement>> {
    if !parser.take("copy") {
        return Ok(None);
    }
    // BINARY and DELIMITERS stand here in the spelling from before PostgreSQL 7.3.
    let mut options = Vec::new();
    if parser.take("binary") {
        options.push(CopyOption::Format("binary".to_owned()));
    }

    let source = source(parser)?;
    let to = parser.need_one(&[("to", true), ("from", false)])?;
    let target = target(parser)?;

    if parser.take_any(&["using delimiters", "delimiters"]) {
        options.push(CopyOption::Delimiter(parser.string()?));
    }
    parser.take("with");

    read_options(parser, &mut options)?;

    // `COPY t FROM STDIN WHERE a > 0` skips the other rows.
    let condition = parser.clause("where", Parser::parse_expr)?;
    Ok(Some(Statement::Copy(Box::new(CopyStatement { source, to, target, options, condition }))))
}

fn read_options(parser: &mut Parser<'_>, options: &mut Vec<CopyOption>) -> Parsed<()> {
    // `WITH (FORMAT csv, HEADER)` is the new spelling, `WITH CSV HEADER` the old one.
    if *parser.ahead(0) == Token::LParen {
        parser.parenthesized_list(|parser| {
            let at = parser.index();
            let option = option(parser)?;
            add_once(parser, options, option, at)
        })?;
    } else {
        let mut at = parser.index();
        while let Some(option) = old_option(parser)? {
            add_once(parser, options, option, at)?;
            at = parser.index();
        }
    }
    Ok(())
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

fn target(parser: &mut Parser<'_>) -> Parsed<CopyTarget> {
    if parser.take_any(&["stdin", "stdout"]) {
        return Ok(CopyTarget::Client);
    }
    if parser.take("program") {
        return parser.string().map(CopyTarget::Program);
    }
    parser.string().map(CopyTarget::File)
}
