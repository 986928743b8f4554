//! BEGIN, START TRANSACTION and SET TRANSACTION with their modes.

use crate::lookahead::Lookahead;
use crate::node;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use sqlparser::ast::{
    BeginTransactionKind, Set, Statement, TransactionAccessMode, TransactionIsolationLevel,
    TransactionMode,
};
use sqlparser::parser::Parser;
use sqlparser::tokenizer::Token;

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Statement>> {
    if parser.take("begin") {
        // `BEGIN`, `BEGIN WORK` and `BEGIN TRANSACTION` mean the same.
        parser.take_any(&["work", "transaction"]);
        return start(parser, true).map(Some);
    }
    if parser.take("start transaction") {
        return start(parser, false).map(Some);
    }
    // `PREPARE transaction AS …` names a statement.
    if !parser.is_ahead(2, "as") && parser.take("prepare transaction") {
        return Ok(Some(node::first_phase(parser.parse_literal_string()?)));
    }

    if parser.take("set transaction snapshot") {
        let snapshot = Some(parser.parse_value()?);
        let set = Set::SetTransaction { modes: Vec::new(), snapshot, session: false };
        return Ok(Some(Statement::Set(set)));
    }

    // SESSION CHARACTERISTICS are for later transactions, the others for the current one.
    let is_session = parser.take("set session characteristics as transaction");
    let is_local = !is_session && parser.take_any(&["set transaction", "set local transaction"]);
    if is_session || is_local {
        let modes = modes(parser)?;
        let set = Set::SetTransaction { modes, snapshot: None, session: is_session };
        return Ok(Some(Statement::Set(set)));
    }
    Ok(None)
}

fn start(parser: &mut Parser<'_>, begin: bool) -> Parsed<Statement> {
    let modes = match parser.ahead(0) {
        // `BEGIN` alone takes the defaults of the session.
        Token::EOF | Token::SemiColon => Vec::new(),
        _ => modes(parser)?,
    };
    Ok(Statement::StartTransaction {
        modes,
        begin,
        transaction: Some(BeginTransactionKind::Transaction),
        modifier: None,
        statements: Vec::new(),
        exception: None,
        has_end_keyword: false,
    })
}

/// Modes with commas between them or not. DEFERRABLE lets a transaction wait for a snapshot that
/// spares it serialization failures; transactions that only read have none here.
fn modes(parser: &mut Parser<'_>) -> Parsed<Vec<TransactionMode>> {
    let mut modes = Vec::new();

    loop {
        if parser.take("isolation level") {
            // PostgreSQL has these four names, but treats READ UNCOMMITTED like READ COMMITTED.
            let level = parser.need_one(&[
                ("read uncommitted", TransactionIsolationLevel::ReadUncommitted),
                ("read committed", TransactionIsolationLevel::ReadCommitted),
                ("repeatable read", TransactionIsolationLevel::RepeatableRead),
                ("serializable", TransactionIsolationLevel::Serializable),
            ])?;
            modes.push(TransactionMode::IsolationLevel(level));
        } else if parser.take("read only") {
            modes.push(TransactionMode::AccessMode(TransactionAccessMode::ReadOnly));
        } else if parser.take("read write") {
            modes.push(TransactionMode::AccessMode(TransactionAccessMode::ReadWrite));
        } else if parser.take("deferrable") {
            node::set_deferrable(&mut modes, true);
        } else if parser.take("not deferrable") {
            node::set_deferrable(&mut modes, false);
        } else {
            return parser.unexpected();
        }
        let _ = parser.consume_token(&Token::Comma);
        if parser.is_end_ahead(0) {
            return Ok(modes);
        }
    }
}
