//! Clients prove that they know the password of their role: by SCRAM-SHA-256, or by MD5 if it was kept so.
//!
//! ```text
//! client                                  server
//!                                         AuthenticationSASL        the methods
//! SASLInitialResponse  its nonce
//!                                         AuthenticationSASLContinue  nonce, salt
//! SASLResponse         its proof
//!                                         AuthenticationSASLFinal   the server's own proof
//! ```
//!
//! Every failure ends the connection, and says no more than that it has failed.

use super::client::Client;
use super::listener::PgServer;
use sql::auth::md5;
use sql::auth::scram::{Exchange, Failure, MECHANISM};
use wire::{ErrorFields, FrontendEvent, SaslInitial, Severity, Startup};

/// SQLSTATE of a wrong password.
const INVALID_PASSWORD: &str = "28P01";
/// SQLSTATE of a breach of the protocol.
const PROTOCOL_VIOLATION: &str = "08P01";

/// Why a client is not let in. `None`: it is gone.
pub(super) type Refusal = Option<Box<ErrorFields>>;

/// Asks a client for its password. `Ok`: it knows it.
pub(super) async fn authenticate(
    client: &mut Client,
    server: &PgServer,
    startup: &Startup,
) -> Result<(), Refusal> {
    client.input.ask_password();
    let stored = server.engine.password_of(&startup.user);

    // SCRAM cannot check a password that is stored as an MD5 hash.
    if let Some(stored) = stored.as_deref().filter(|stored| md5::is_stored(stored)) {
        let salt: [u8; 4] = rand::random();
        let _ = client.out.authentication_md5(salt);
        let answer = answer(client).await?;
        return match md5::proves(stored, salt, &answer) {
            true => Ok(()),
            false => Err(refused(Failure::WrongPassword, &startup.user)),
        };
    }

    // Neither the list of methods nor an answer comes near the longest message.
    let _ = client.out.authentication_sasl(&[MECHANISM]);

    let first = answer(client).await?;
    let first = SaslInitial::decode(&first).map_err(|error| Some(into_fatal(*error.fields)))?;
    if first.mechanism != MECHANISM {
        return Err(malformed("client selected an invalid SASL authentication mechanism"));
    }
    let nonce: [u8; 18] = rand::random();

    // A role without a password gets the same questions. So a client cannot find out which roles
    // exist.
    let begun =
        Exchange::begin(stored.as_deref(), &startup.user, &first.data, &nonce, &server.seed);
    let (exchange, question) = begun.map_err(|failure| refused(failure, &startup.user))?;
    let _ = client.out.authentication_continue(&question);

    let last = answer(client).await?;
    let proof = exchange.finish(&last).map_err(|failure| refused(failure, &startup.user))?;
    let _ = client.out.authentication_final(&proof);
    Ok(())
}

/// Sends the question, and waits for the answer.
async fn answer(client: &mut Client) -> Result<bytes::Bytes, Refusal> {
    client.flush().await.map_err(|_| None)?;
    loop {
        match client.input.next_event() {
            Ok(Some(FrontendEvent::Password(body))) => return Ok(body),
            Ok(Some(_)) => return Err(malformed("expected SASL response")),
            Err(error) => return Err(Some(error.fields)),
            Ok(None) => {
                if !client.read().await.map_err(|_| None)? {
                    return Err(None);
                }
            }
        }
    }
}

fn refused(failure: Failure, user: &str) -> Refusal {
    match failure {
        Failure::Malformed(detail) => {
            let message = "malformed SCRAM message";
            let mut fields = ErrorFields::new(Severity::Fatal, PROTOCOL_VIOLATION, message);
            fields.detail = Some(format!("{detail}."));
            Some(Box::new(fields))
        }
        Failure::WrongPassword => {
            let message = format!("password authentication failed for user \"{user}\"");
            Some(Box::new(ErrorFields::new(Severity::Fatal, INVALID_PASSWORD, message)))
        }
    }
}

fn malformed(message: &'static str) -> Refusal {
    Some(Box::new(ErrorFields::new(Severity::Fatal, PROTOCOL_VIOLATION, message)))
}

/// Before there is a session every error ends the connection.
fn into_fatal(fields: ErrorFields) -> Box<ErrorFields> {
    Box::new(ErrorFields { severity: Severity::Fatal, ..fields })
}
