//! BEGIN, COMMIT, ROLLBACK, savepoints, and the modes of transactions.

use super::skip_before_name;
use crate::ast::{Ident, IsolationLevel, Statement, TransactionCommand, TransactionMode};
use crate::lookahead::Lookahead;
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use sqlparser::tokenizer::Token;

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Statement>> {
    // `PREPARE transaction AS …` names a statement.
    let is_named = parser.is_ahead(2, "as") || *parser.ahead(2) == Token::LParen;

    let command = if take_verb(parser, "begin") {
        begin(parser, false)?
    } else if parser.take("start transaction") {
        begin(parser, true)?
    } else if take_verb(parser, "commit") || take_verb(parser, "end") {
        TransactionCommand::Commit { chain: chain(parser) }
    } else if take_verb(parser, "abort") {
        TransactionCommand::Rollback { chain: chain(parser) }
    } else if take_verb(parser, "rollback") {
        match parser.clause("to", savepoint)? {
            Some(name) => TransactionCommand::RollbackTo(name),
            None => TransactionCommand::Rollback { chain: chain(parser) },
        }
    } else if parser.take("savepoint") {
        TransactionCommand::Savepoint(parser.name()?)
    } else if parser.take("release") {
        TransactionCommand::Release(savepoint(parser)?)
    } else if !is_named && parser.take("prepare transaction") {
        TransactionCommand::Prepare(parser.string()?)
    } else {
        return Ok(None);
    };
    Ok(Some(Statement::Transaction(command)))
}

/// `BEGIN`, `BEGIN WORK` and `BEGIN TRANSACTION` mean the same.
fn take_verb(parser: &mut Parser<'_>, verb: &str) -> bool {
    let is_next = parser.take(verb);
    if is_next {
        parser.take_any(&["work", "transaction"]);
    }
    is_next
}

fn chain(parser: &mut Parser<'_>) -> bool {
    parser.take_one(&[("and chain", true), ("and no chain", false)]).unwrap_or(false)
}

fn savepoint(parser: &mut Parser<'_>) -> Parsed<Ident> {
    skip_before_name(parser, "savepoint");
    parser.name()
}

fn begin(parser: &mut Parser<'_>, is_start: bool) -> Parsed<TransactionCommand> {
    let modes = if parser.is_end_ahead(0) { Vec::new() } else { modes(parser)? };
    Ok(TransactionCommand::Begin { modes, is_start })
}

/// Modes, with commas between them or not.
pub(super) fn modes(parser: &mut Parser<'_>) -> Parsed<Vec<TransactionMode>> {
    let mut modes = vec![mode(parser)?];
    while !parser.is_end_ahead(0) {
        parser.consume_token(&Token::Comma);
        modes.push(mode(parser)?);
    }
    Ok(modes)
}

fn mode(parser: &mut Parser<'_>) -> Parsed<TransactionMode> {
    if parser.take("isolation level") {
        let levels = IsolationLevel::ALL.map(|level| (level.name(), level));
        return parser.need_one(&levels).map(TransactionMode::Isolation);
    }
    parser.need_one(&[
        ("read only", TransactionMode::ReadOnly(true)),
        ("read write", TransactionMode::ReadOnly(false)),
        ("deferrable", TransactionMode::Deferrable(true)),
        ("not deferrable", TransactionMode::Deferrable(false)),
    ])
}
