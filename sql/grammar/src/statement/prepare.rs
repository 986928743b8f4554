//! PREPARE, EXECUTE and DEALLOCATE.

use super::{name_or_all, skip_before_name};
use crate::ast::{Execute, SessionCommand, Statement};
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use crate::{query, write};

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Statement>> {
    let command = if parser.take("prepare") {
        prepare(parser)?
    } else if parser.take("execute") {
        SessionCommand::Execute(execute(parser)?)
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
