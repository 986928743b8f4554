//! Why a client is not let in: what it is told, and what the log and the metrics say.

use super::peer::Peer;
use crate::metrics::Metrics;
use std::io;
use wire::{ErrorFields, Severity, WireError};

/// SQLSTATE of a client that is refused for another reason than its password.
pub(super) const INVALID_AUTHORIZATION: &str = "28000";

const CUT_OFF: &str = "this node is cut off from the cluster";

/// Most bytes of a refusal in the log.
const LOGGED_BYTES_MAX: usize = 400;

pub(super) enum Refusal {
    /// It has disconnected, or wanted no session. psql does so before it asks for a password.
    Gone,
    Timeout,
    /// It had to make room for another one.
    Evicted,
    Handshake(io::Error),
    Protocol(Box<ErrorFields>),
    /// No rule admits it.
    Rule(Box<ErrorFields>),
    Certificate(Box<ErrorFields>),
    Password(Box<ErrorFields>),
    /// A directory has refused its password, or its token is invalid. With the reason for the log.
    Denied(Box<ErrorFields>, String),
    /// The directory or the provider could not be asked.
    Provider(Box<ErrorFields>, String),
    /// It has only asked where tokens come from.
    Discovery(Box<ErrorFields>),
    /// Too many passwords from its address were wrong.
    Rate,
    /// The node may not know the current roles and passwords.
    CutOff,
}

impl Refusal {
    /// Counts and logs it. Only wrong passwords and outages are warnings: nothing bounds how often the others come.
    pub(super) fn note(&self, peer: Peer, metrics: &Metrics) {
        let (reason, text) = match self {
            Refusal::Gone | Refusal::Discovery(_) => return,
            Refusal::Timeout => ("timeout", "it took too long to log in".to_owned()),
            Refusal::Evicted => ("evicted", "too many clients have not logged in".to_owned()),
            Refusal::Rate => ("rate", "too many wrong passwords".to_owned()),
            Refusal::CutOff => ("cut_off", CUT_OFF.to_owned()),
            Refusal::Handshake(error) => ("tls", error.to_string()),
            Refusal::Protocol(fields) => ("protocol", fields.message.to_string()),
            Refusal::Rule(fields) => ("rule", fields.message.to_string()),
            Refusal::Certificate(fields) => ("certificate", fields.message.to_string()),
            Refusal::Password(fields) => ("password", fields.message.to_string()),
            Refusal::Denied(fields, why) => ("password", format!("{}: {why}", fields.message)),
            Refusal::Provider(fields, why) => ("provider", format!("{}: {why}", fields.message)),
        };
        metrics.login_failed(reason);

        // The client chooses the names in the text, which must not begin a new line.
        let text =
            text[..text.floor_char_boundary(LOGGED_BYTES_MAX)].replace(char::is_control, " ");
        match self {
            Refusal::Password(_) | Refusal::Denied(..) | Refusal::Provider(..) => {
                tracing::warn!(%peer, reason, "login refused: {text}")
            }
            _ => tracing::info!(%peer, reason, "login refused: {text}"),
        }
    }

    /// The error for the client, if it gets one.
    pub(super) fn into_fields(self) -> Option<ErrorFields> {
        match self {
            Refusal::Gone | Refusal::Timeout | Refusal::Handshake(_) => None,
            Refusal::Evicted => Some(too_many_clients()),
            Refusal::Rate => {
                let message = "too many failed logins from this address";
                let hint = "Try again in a minute.".to_owned();
                Some(ErrorFields { hint: Some(hint), ..*fatal(INVALID_AUTHORIZATION, message) })
            }
            Refusal::CutOff => {
                let hint =
                    "Try another node, or again once a majority of the nodes is up.".to_owned();
                Some(ErrorFields { hint: Some(hint), ..*fatal("57P03", CUT_OFF) })
            }
            Refusal::Protocol(fields)
            | Refusal::Rule(fields)
            | Refusal::Certificate(fields)
            | Refusal::Denied(fields, _)
            | Refusal::Provider(fields, _)
            | Refusal::Discovery(fields)
            | Refusal::Password(fields) => Some(*fields),
        }
    }
}

impl From<io::Error> for Refusal {
    fn from(_: io::Error) -> Refusal {
        Refusal::Gone
    }
}

impl From<WireError> for Refusal {
    /// Before there is a session every error ends the connection.
    fn from(error: WireError) -> Refusal {
        Refusal::Protocol(Box::new(ErrorFields { severity: Severity::Fatal, ..*error.fields }))
    }
}

pub(super) fn fatal(code: &'static str, message: impl Into<String>) -> Box<ErrorFields> {
    Box::new(ErrorFields::new(Severity::Fatal, code, message.into()))
}

pub(super) fn too_many_clients() -> ErrorFields {
    ErrorFields::new(Severity::Fatal, "53300", "sorry, too many clients already")
}
