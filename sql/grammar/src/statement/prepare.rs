//! PREPARE, EXECUTE and DEALLOCATE.

use super::{name_or_all, skip_before_name};
use crate::ast::{Execute, SessionCommand, Statement};
use crate::lookahead::Lookahead;
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::utility::possibly_empty_list;
use crate::words::{Parsed, Words};
use crate::{ignored, query, write};
use sqlparser::tokenizer::Token;

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Statement>> {
    let command = if parser.take("prepare") {
        prepare(parser)?
    } else if parser.take_any(&["execute", "exec"]) {
        SessionCommand::Execute(whole_execute(parser)?)
    } else if parser.take("deallocate") {
        skip_before_name(parser, "prepare");
        SessionCommand::Deallocate(name_or_all(parser)?)
    } else {
        return Ok(None);
    };
    Ok(Some(Statement::Session(command)))
}

/// `name (int, text) AS statement`
fn prepare(parser: &mut Parser<'_>) -> Parsed<SessionCommand> {
    let name = parser.name()?;
    let data_types = parser.optional_list(Parser::parse_data_type)?;
    parser.need("as")?;

    // Only queries and statements that write have parameters.
    let statement = match write::read(parser)? {
        Some(dml) => Statement::Dml(dml),
        None => Statement::Query(query::read_or_write(parser)?),
    };
    Ok(SessionCommand::Prepare { name, data_types, statement: Box::new(statement) })
}

/// `name (1, 'a')`
pub(crate) fn execute(parser: &mut Parser<'_>) -> Parsed<Execute> {
    Ok(Execute { name: parser.name()?, arguments: parser.optional_list(Parser::parse_expr)? })
}

/// The same as a statement of its own, where the parentheses may be empty or missing.
fn whole_execute(parser: &mut Parser<'_>) -> Parsed<Execute> {
    let name = parser.parse_object_name()?.last().clone();
    let arguments = if *parser.ahead(0) == Token::LParen {
        possibly_empty_list(parser, Parser::parse_expr)?
    } else if parser.is_end_ahead(0) || parser.is_ahead(0, "using") {
        Vec::new()
    } else {
        parser.list(Parser::parse_expr)?
    };

    while ignored::take(parser, &["INTO", "USING"]) {
        parser.list(Parser::parse_expr)?;
    }
    Ok(Execute { name, arguments })
}
