//! Which statement is next, and the readers of those about transactions and sessions.

mod copy;
mod copy_option;
mod cursor;
mod explain;
mod lock;
mod prepare;
mod set;
mod transaction;

pub(crate) use prepare::execute;
pub(crate) use set::setting_change;

use crate::ast::{Ident, Statement};
use crate::lookahead::Lookahead;
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use crate::{expr, query, utility, write};
use sqlparser::tokenizer::Token;

type Reader = fn(&mut Parser<'_>) -> Parsed<Option<Statement>>;

const READERS: &[Reader] = &[
    transaction::read,
    set::read,
    explain::read,
    load,
    cursor::read,
    copy::read,
    prepare::read,
    lock::read,
    notification,
    routine,
];

/// Reads any statement.
pub(crate) fn read(parser: &mut Parser<'_>) -> Parsed<Statement> {
    if let Some(dml) = write::read(parser)? {
        return Ok(Statement::Dml(dml));
    }

    // `(SELECT 1) UNION (SELECT 2)` begins with a parenthesis.
    let begins_query = ["select", "with", "values", "table"];
    if *parser.ahead(0) == Token::LParen || parser.is_any_ahead(0, &begins_query) {
        return query::read_or_write(parser).map(Statement::Query);
    }

    // These come first for COMMIT PREPARED and SET CONSTRAINTS.
    if let Some(utility) = utility::read(parser)? {
        return Ok(Statement::Utility(Box::new(utility)));
    }
    for reader in READERS {
        if let Some(statement) = reader(parser)? {
            return Ok(statement);
        }
    }
    parser.unexpected()
}

fn load(parser: &mut Parser<'_>) -> Parsed<Option<Statement>> {
    parser.take("load").then(|| parser.string().map(Statement::Load)).transpose()
}

/// LISTEN, UNLISTEN and NOTIFY.
fn notification(parser: &mut Parser<'_>) -> Parsed<Option<Statement>> {
    Ok(Some(if parser.take("listen") {
        Statement::Listen(parser.name()?)
    } else if parser.take("unlisten") {
        let is_all = parser.consume_token(&Token::Mul);
        Statement::Unlisten(if is_all { None } else { Some(parser.name()?) })
    } else if parser.take("notify") {
        let channel = parser.name()?;
        let payload = parser.consume_token(&Token::Comma).then(|| parser.string()).transpose()?;
        Statement::Notify { channel, payload }
    } else {
        return Ok(None);
    }))
}

/// CALL and RETURN.
fn routine(parser: &mut Parser<'_>) -> Parsed<Option<Statement>> {
    if let Some(name) = parser.clause("call", Words::function_name)? {
        return Ok(Some(Statement::Call(Box::new(expr::call(parser, name)?))));
    }
    let value = parser.clause("return", Parser::parse_expr)?;
    Ok(value.map(|value| Statement::Return(Box::new(value))))
}

/// A name, or `None` for ALL.
fn name_or_all(parser: &mut Parser<'_>) -> Parsed<Option<Ident>> {
    if parser.take("all") { Ok(None) } else { parser.name().map(Some) }
}

/// Takes an optional keyword in front of the last name. By itself the word is that name: `RELEASE savepoint`.
fn skip_before_name(parser: &mut Parser<'_>, word: &str) {
    if !parser.is_end_ahead(1) {
        parser.take(word);
    }
}
