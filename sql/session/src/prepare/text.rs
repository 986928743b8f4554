//! Reading query strings. The grammar has no pauses, so long ones are read on another thread than the session,
//! which hears a cancel request meanwhile and then leaves the reader behind.

use crate::common::tokens::parse_within_budget;
use crate::state::cancel::interruptible;
use crate::state::offload::LONG_TEXT_BYTES;
use crate::state::session_state::SessionState;
use bytestring::ByteString;
use futures::channel::oneshot;
use grammar::ast;
use grammar::{ParsedStatement, function_body, parse};
use std::ops::ControlFlow;
use types::{SqlError, SqlResult, sqlstate};

/// Cuts a text that a running statement has made into statements, as for EXECUTE in PL/pgSQL.
pub(crate) async fn parse_dynamic(
    shared: &SessionState,
    sql: &str,
) -> SqlResult<Vec<ParsedStatement>> {
    if sql.len() < LONG_TEXT_BYTES {
        return parse(sql);
    }
    Box::pin(parse_long(shared, sql.into(), parse)).await
}

/// Cuts the body of a function in SQL into statements.
pub(crate) async fn parse_body(
    shared: &SessionState,
    body: &str,
) -> SqlResult<Vec<ParsedStatement>> {
    if grammar::is_quoted_body(body) {
        shared.check_code_strings(body)?;
    }
    if body.len() < LONG_TEXT_BYTES {
        return function_body(body);
    }
    Box::pin(parse_long(shared, body.into(), function_body)).await
}

pub(crate) async fn parse_long(
    shared: &SessionState,
    sql: ByteString,
    parse: fn(&str) -> SqlResult<Vec<ParsedStatement>>,
) -> SqlResult<Vec<ParsedStatement>> {
    let clock = shared.engine.clock();
    let (sender, receiver) = oneshot::channel();
    clock.compute(Box::new(move || {
        // A session that was interrupted does not wait.
        let _ = sender.send(parse_within_budget(&sql, parse));
    }));

    let lost = |_| SqlError::internal("the text could not be read");
    interruptible(&shared.cancel, clock, async { receiver.await.map_err(lost) }).await?
}

/// The error for the first parameter beyond the `count` that there are.
pub(crate) fn missing_parameter(
    statement: Option<&ast::Statement>,
    sql: &str,
    count: usize,
) -> Option<SqlError> {
    // The statement in PREPARE has parameters of its own.
    let has_own = |statement: &&ast::Statement| {
        matches!(statement, ast::Statement::Session(ast::SessionCommand::Prepare { .. }))
            || binder::explains_generic_plan(statement)
    };
    let statement = statement.filter(|statement| sql.contains('$') && !has_own(statement))?;

    let is_missing = |value: &ast::Value| match value {
        ast::Value::Placeholder(name) => {
            !name.trim_start_matches('$').parse::<usize>().is_ok_and(|number| number <= count)
        }
        _ => false,
    };
    let found = ast::visit_expressions(statement, |expr| match expr {
        ast::Expr::Value(value) if is_missing(&value.value) => ControlFlow::Break(value.clone()),
        _ => ControlFlow::Continue(()),
    });
    let parameter = found.break_value()?;

    let message = format!("there is no parameter {}", parameter.value);
    let error = SqlError::new(sqlstate::UNDEFINED_PARAMETER, message);
    Some(match grammar::Locator::new(sql).position(parameter.span.start) {
        Some(position) => error.with_position(position),
        None => error,
    })
}
