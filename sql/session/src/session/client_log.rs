//! What the log learns of logins and of failed statements.

use super::Session;
use super::measured::{cut, user_of};
use crate::audit::redact;
use crate::common::api::ConnectParams;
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
    /// `log_connections`.
    pub(super) fn log_connection(&self) {
        let (shared, guc) = (&self.shared, self.shared.guc.lock());
        if guc.get("log_connections").and_then(parse_bool) != Some(true) {
            return;
        }

        let client = self.info.connection.map(|[client, _]| client.to_string());
        let (system_user, application) = (guc.system_user(), guc.get("application_name"));
        tracing::info!(target: "query", pid = shared.process_id, user = user_of(shared), system_user, database = shared.database_name, client, application, tls = self.info.tls.is_some(), "connection authorized");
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
        let (shared, message) = (&self.shared, is_shown.then(|| cut(&message)));
        let client = self.info.connection.map(|[client, _]| client.to_string());
        tracing::info!(target: "query", pid = shared.process_id, user = user_of(shared), database = shared.database_name, client, code = error.code.0, error = message, statement, "a statement has failed");
    }
}
