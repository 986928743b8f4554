//! Reading query strings. The grammar has no pauses, so long ones are read apart from the session,
//! which hears a cancel request meanwhile and then leaves the reader behind.

use super::apart::LONG_TEXT_BYTES;
use super::cancel::interruptible;
use super::session::Session;
use super::shared::Shared;
use super::tokens::parse_within_budget;
use bytestring::ByteString;
use futures::channel::oneshot;
use grammar::{Parsed, cut_names, function_body, parse, standard_strings};
use types::{Severity, SqlError, SqlResult, sqlstate};

impl Session {
    /// A text of the client as it is with `standard_conforming_strings = on`.
    pub(super) fn standard_text(&self, sql: &ByteString) -> SqlResult<ByteString> {
        let have_escapes = self.shared.guc.lock().derived().strings_have_escapes;
        match have_escapes {
            true => Ok(standard_strings(sql)?.into_owned().into()),
            false => Ok(sql.clone()),
        }
    }

    /// Cuts a query string into statements.
    pub(super) async fn parse_text(&mut self, sql: &ByteString) -> SqlResult<Vec<Parsed>> {
        if sql.len() < LONG_TEXT_BYTES {
            let parsed = parse(sql)?;
            for (written, cut) in cut_names(sql) {
                self.notice(name_too_long(&written, &cut));
            }
            return Ok(parsed);
        }

        // Its timeout begins here: the statement itself is not known yet.
        self.start_statement();
        Box::pin(parse_long(&self.shared, sql.clone(), parse)).await
    }
}

/// Cuts a text that a running statement has made into statements, as for EXECUTE in PL/pgSQL.
pub(super) async fn parse_dynamic(shared: &Shared, sql: &str) -> SqlResult<Vec<Parsed>> {
    if sql.len() < LONG_TEXT_BYTES {
        return parse(sql);
    }
    Box::pin(parse_long(shared, sql.into(), parse)).await
}

/// Cuts the body of a function in SQL into statements.
pub(super) async fn parse_body(shared: &Shared, body: &str) -> SqlResult<Vec<Parsed>> {
    if body.len() < LONG_TEXT_BYTES {
        return function_body(body);
    }
    Box::pin(parse_long(shared, body.into(), function_body)).await
}

async fn parse_long(
    shared: &Shared,
    sql: ByteString,
    parse: fn(&str) -> SqlResult<Vec<Parsed>>,
) -> SqlResult<Vec<Parsed>> {
    let clock = shared.engine.clock();
    let (sender, receiver) = oneshot::channel();
    clock.compute(Box::new(move || {
        // A session that was interrupted does not wait.
        let _ = sender.send(parse_within_budget(&sql, parse));
    }));

    let lost = |_| Err(SqlError::internal("the text could not be read"));
    interruptible(&shared.cancel, clock, async { receiver.await.unwrap_or_else(lost) }).await
}

fn name_too_long(written: &str, cut: &str) -> SqlError {
    let message = format!("identifier \"{written}\" will be truncated to \"{cut}\"");
    SqlError::new(sqlstate::NAME_TOO_LONG, message).with_severity(Severity::Notice)
}
