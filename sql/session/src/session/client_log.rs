//! What the log learns of logins, logouts and failed statements.

use super::Session;
use super::measured::cut;
use crate::audit::redact;
use crate::common::api::ConnectParams;
use crate::monitor::log::session_line;
use crate::state::guc::parse_bool;
use types::{SqlError, sqlstate};

/// Levels of `log_min_messages` and `log_min_error_statement` that leave errors out.
const ABOVE_ERROR: [&str; 3] = ["log", "fatal", "panic"];

/// What has failed.
#[derive(Clone, Copy)]
pub enum Failed<'a> {
    Text(&'a str),
    /// A prepared statement, by its name.
    Prepared(&'a str),
    /// The statement that ran last, or its commit.
    Last,
}

/// A client that has authenticated itself may not use the database or its role.
pub(super) fn log_refusal(params: &ConnectParams, error: &SqlError) {
    let ConnectParams { user, system_user, database, connection, .. } = params;
    let client = connection.map(|[client, _]| client.to_string());
    tracing::info!(target: "query", user, system_user, database, client, code = error.code.0, error = error.message, "connection refused");
}

impl Session {
    fn logs(&self, parameter: &str) -> bool {
        self.shared.guc.lock().get(parameter).and_then(parse_bool) == Some(true)
    }

    pub(super) fn log_connection(&self) {
        if self.logs("log_connections") {
            let system_user = self.shared.guc.lock().system_user().map(str::to_owned);
            let tls = self.info.tls.is_some();
            session_line!(&self.shared, system_user, tls, "connection authorized");
        }
    }

    pub(super) fn log_disconnection(&self) {
        // The server's own sessions have no configuration to follow.
        if self.configuration.is_none() || !self.logs("log_disconnections") {
            return;
        }

        let millis = self.clock().wall_millis().saturating_sub(self.info.started_millis);
        let (minutes, seconds) = (millis / 60_000, (millis % 60_000) as f64 / 1000.0);
        let time = format!("{}:{:02}:{seconds:06.3}", minutes / 60, minutes % 60);
        session_line!(&self.shared, "disconnection: session time: {}", time);
    }

    /// Logs an error that the client gets, as `log_min_messages` and `log_min_error_statement` say.
    pub fn log_error(&self, error: &SqlError, failed: Failed<'_>) {
        let is_wanted = |name| {
            !self.shared.guc.lock().get(name).is_some_and(|level| ABOVE_ERROR.contains(&level))
        };
        if !is_wanted("log_min_messages") {
            return;
        }

        let text = match failed {
            Failed::Text(text) => text.into(),
            Failed::Prepared(name) => {
                self.statement(name).map(|own| own.text.clone()).unwrap_or_default()
            }
            Failed::Last => self.info.activity.lock().query.clone(),
        };
        let redacted = redact(&text);
        let statement = is_wanted("log_min_error_statement").then(|| cut(&redacted.text));

        // The message may quote the secret.
        let is_shown = !redacted.has_secret() || error.code == sqlstate::INSUFFICIENT_PRIVILEGE;
        let message = redact(&error.message).text;
        let message = is_shown.then(|| cut(&message));
        session_line!(
            &self.shared,
            code = error.code.0,
            error = message,
            statement,
            "a statement has failed"
        );
    }
}
