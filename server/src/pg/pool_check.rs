//! Recognises the statements by which pools check a connection before they lend it out.
//!
//! An application in autocommit is in the middle of a request between any two statements, except at such a check. So a
//! node that is about to stop fails the check, and the pool takes another node.

use super::client::Client;
use grammar::scanner;
use sql::{Session, TxnStatus};
use std::time::Duration;
use wire::FrontendEvent;

/// A younger session passes. The balancer may not have noticed the stop yet, and a pool gives up if new connections fail too.
pub(super) const SESSION_AGE_MIN: Duration = Duration::from_secs(1);

/// Leaves room for a comment.
const TEXT_BYTES_MAX: usize = 1 << 10;

/// True if the message begins a check, outside of any transaction.
pub(super) fn is_begun_by(event: &FrontendEvent, session: &Session, client: &Client) -> bool {
    if session.status() != TxnStatus::Idle || client.is_in_pipeline {
        return false;
    }
    match event {
        FrontendEvent::Query(sql) => is_check(sql),
        FrontendEvent::Parse(parse) => is_check(&parse.sql),
        FrontendEvent::Bind(bind) => {
            session.prepared_text(&bind.statement).is_some_and(|sql| is_check(&sql))
        }
        _ => false,
    }
}

/// Nothing or `SELECT 1`, apart from comments and semicolons.
fn is_check(sql: &str) -> bool {
    if sql.len() > TEXT_BYTES_MAX {
        return false;
    }

    let code = scanner::tokens(sql).filter(|token| !token.is_blank() && token.text != ";");
    match Vec::from_iter(code.map(|token| token.text))[..] {
        [] => true,
        [verb, "1"] => verb.eq_ignore_ascii_case("select"),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::is_check;

    #[test]
    fn checks_are_empty_or_select_one() {
        for sql in ["", ";", "-- ping", "SELECT 1", "select 1;\n", "/* ping */ SELECT 1 -- é"] {
            assert!(is_check(sql), "{sql}");
        }
        for sql in ["SELECT 1 FROM t", "SELECT 11", "SELECT 1; SELECT 1", "-- a\nTABLE é", "BEGIN"]
        {
            assert!(!is_check(sql), "{sql}");
        }
    }
}
