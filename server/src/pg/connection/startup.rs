//! The start of a connection, until the client has a session.

use super::{messages, refuse};
use crate::memory;
use crate::pg::auth::{self, Refusal};
use crate::pg::client::Client;
use crate::pg::dispatch::status;
use crate::pg::errors;
use crate::pg::listener::PgServer;
use crate::pg::trust::Auth;
use sql::{Charset, ConnectParams, Session};
use std::io;
use std::net::IpAddr;
use std::time::Duration;
use tokio::sync::watch;
use wire::{CancelKey, ErrorFields, FrontendEvent, Severity, Startup};

/// Time limit for the startup packet and the password. Then the connection is closed.
pub(super) const STARTUP_TIMEOUT: Duration = Duration::from_secs(60);

/// Finds out who the client is.
pub(super) async fn log_in(
    client: &mut Client,
    peer: IpAddr,
    server: &PgServer,
) -> Result<Startup, Refusal> {
    let startup = start(client, server).await.ok_or(None)?;

    // The version decides how all later messages are read, even a refusal.
    if let Some(options) = &startup.negotiate {
        client.out.negotiate_protocol_version(options);
    }

    if !server.trust.admits(peer) {
        match server.auth {
            Auth::Trust => return Err(Some(Box::new(not_trusted(peer, &startup)))),
            Auth::Scram => auth::authenticate(client, server, &startup).await?,
        }
    }
    Ok(startup)
}

pub(super) fn too_many_clients() -> ErrorFields {
    ErrorFields::new(Severity::Fatal, "53300", "sorry, too many clients already")
}

/// The error of PostgreSQL when no rule in `pg_hba.conf` admits a host.
fn not_trusted(peer: IpAddr, startup: &Startup) -> ErrorFields {
    let (user, database) = (&startup.user, &startup.database);
    let database = if database.is_empty() { user } else { database };
    let message = format!(
        "no pg_hba.conf entry for host \"{peer}\", user \"{user}\", database \"{database}\", \
         no encryption"
    );

    // There is no such file to look into. A client of a container is the first to meet this.
    let hint = "The server's settings sql_trust and sql_auth decide who may connect.";
    ErrorFields {
        hint: Some(hint.to_owned()),
        ..ErrorFields::new(Severity::Fatal, "28000", message)
    }
}

/// Handles startup packets until the client asks for a session. `None` if it wants none or fails.
async fn start(client: &mut Client, server: &PgServer) -> Option<Startup> {
    loop {
        match client.input.next_event() {
            Ok(Some(FrontendEvent::SslRequest | FrontendEvent::GssRequest)) => {
                // There is no TLS. The client may go on without encryption.
                client.out.encryption_refused();
                client.flush().await.ok()?;
            }
            // A request to cancel is all that its connection is for.
            Ok(Some(FrontendEvent::Cancel(key))) => {
                server.cancels.cancel(key);
                return None;
            }
            Ok(Some(FrontendEvent::Startup(startup))) => return Some(startup),
            Ok(Some(_)) => return None,
            Ok(None) => {
                if !client.read().await.ok()? {
                    return None;
                }
            }
            Err(error) => {
                client.out.error(&error.fields);
                client.flush().await.ok()?;
                return None;
            }
        }
    }
}

/// Opens the session of a client, greets the client, and handles its messages.
pub(super) async fn converse(
    client: &mut Client,
    server: &PgServer,
    startup: Startup,
    mut stop: watch::Receiver<bool>,
) -> io::Result<()> {
    // The end of this function frees the place for another client.
    let Some(_permit) = server.admit() else {
        return refuse(client, too_many_clients()).await;
    };

    let process_id = server.cancels.next_process_id();

    let params = ConnectParams {
        user: startup.user,
        database: startup.database,
        options: startup.parameters,
        process_id,
        connection: client.ends(),
    };

    let mut session = match server.engine.connect(params).await {
        Ok(session) => session,
        Err(error) => return refuse(client, errors::fatal(&error)).await,
    };

    session.describe_connection(server.max_connections, client.keepalive.system);
    client.set_tcp_options(session.tcp_settings());

    let registered = server.cancels.register(process_id, session.cancel_token());
    greet(client, &session, registered.key);
    client.flush().await?;

    let outcome = memory::session(messages(client, &mut session, &server.metrics, &mut stop)).await;
    session.close().await;
    match outcome {
        Ok(Ok(())) => Ok(()),
        // There was no memory for a message, or the client has disconnected.
        Ok(Err(error)) => client.end_out_of_memory(error.downcast()?).await,
        Err(eviction) => client.end_out_of_memory(eviction).await,
    }
}

/// Writes the greeting: authentication, settings, the key for cancel requests, and the first
/// ReadyForQuery.
fn greet(client: &mut Client, session: &Session, key: CancelKey) {
    client.input.authenticated();
    client.out.authentication_ok();
    for (name, value) in session.parameters() {
        // The values of settings are far shorter than the longest message.
        let _ = client.out.parameter_status(&name, &value);
        if name == "client_encoding" {
            client.speak(Charset::named(&value).and_then(Charset::if_foreign));
        }
    }

    client.out.backend_key_data(key);
    client.out.ready_for_query(status(session));
}
