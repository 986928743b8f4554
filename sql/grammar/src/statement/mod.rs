//! Statements for which `sqlparser` has a node and not PostgreSQL's whole syntax.

mod alter_table;
mod constraint;
mod copy;
mod copy_option;
mod create_as;
mod create_table;
mod cursor;
mod explain;
mod foreign_key;
mod index;
mod operator;
mod set;
mod table_element;
mod transaction;
mod view;

pub(crate) use alter_table::{head as alter_table_head, operation as alter_table_operation};
pub(crate) use constraint::marks;
pub use copy::copy_condition;
pub use copy_option::is_header_match;
pub use cursor::is_move;
pub(crate) use operator::qualified as qualified_operator;
pub(crate) use table_element::column_option;
pub(crate) use view::options;

use crate::lookahead::Lookahead;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use crate::{query, write};
use sqlparser::ast::Statement;
use sqlparser::parser::Parser;
use sqlparser::tokenizer::Token;

type Reader = fn(&mut Parser<'_>) -> Parsed<Option<Statement>>;

const READERS: &[Reader] = &[
    transaction::read,
    set::read,
    explain::read,
    cursor::read,
    copy::read,
    view::read,
    create_as::read,
    create_table::read,
    alter_table::read,
    index::read,
    operator::read,
    unlogged_sequence,
    notify,
    prepare,
];

/// `NOTIFY channel, 'payload'`
fn notify(parser: &mut Parser<'_>) -> Parsed<Option<Statement>> {
    if !parser.take("notify") {
        return Ok(None);
    }
    let channel = parser.name()?;
    let payload = match parser.consume_token(&Token::Comma) {
        true => Some(copy_option::text(parser)?),
        false => None,
    };
    Ok(Some(Statement::NOTIFY { channel, payload }))
}

/// `PREPARE name (int, text) AS statement`
fn prepare(parser: &mut Parser<'_>) -> Parsed<Option<Statement>> {
    if !parser.take("prepare") {
        return Ok(None);
    }
    let name = parser.name()?;
    let data_types = parser.optional_list(Parser::parse_data_type)?;
    parser.need("as")?;

    // Only queries and statements that write have parameters.
    let statement = match write::read(parser)? {
        Some(statement) => statement,
        None => Statement::Query(query::read_or_write(parser)?),
    };
    Ok(Some(Statement::Prepare { name, data_types, statement: Box::new(statement) }))
}

/// Every sequence is kept in the same way, so that UNLOGGED changes nothing.
fn unlogged_sequence(parser: &mut Parser<'_>) -> Parsed<Option<Statement>> {
    match parser.take("create unlogged sequence") {
        true => Ok(Some(parser.parse_create_sequence(false)?)),
        false => Ok(None),
    }
}

/// Reads a statement; `None` leaves it to `sqlparser`.
pub(crate) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Statement>> {
    if let Some(statement) = write::read(parser)? {
        return Ok(Some(statement));
    }

    // `(SELECT 1) UNION (SELECT 2)` begins with a parenthesis.
    let begins_query = ["select", "with", "values", "table"];
    if *parser.ahead(0) == Token::LParen || parser.is_any_ahead(0, &begins_query) {
        return query::read_or_write(parser).map(|query| Some(Statement::Query(query)));
    }

    for reader in READERS {
        if let Some(statement) = reader(parser)? {
            return Ok(Some(statement));
        }
    }
    Ok(None)
}
