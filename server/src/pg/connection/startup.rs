//! The start of a connection, until the client has a session.

use super::{messages, refuse};
use crate::memory;
use crate::pg::auth;
use crate::pg::client::Client;
use crate::pg::dispatch::status;
use crate::pg::errors;
use crate::pg::listener::PgServer;
use crate::pg::peer::Peer;
use crate::pg::proxy_protocol;
use crate::pg::refusal::{Refusal, fatal};
use crate::pg::tls::Negotiation;
use crate::security::Security;
use crate::tls::HANDSHAKE_RECORD;
use sql::monitor::Question;
use sql::{Charset, ConnectParams, Engine, Session};
use std::io;
use std::sync::Arc;
use tokio::sync::watch;
use wire::{CancelKey, FrontendEvent, Startup};

/// What a client has asked for, and its SYSTEM_USER.
type Authenticated = (Startup, Option<String>);

/// Finds out who the client is.
pub(super) async fn log_in(
    client: &mut Client,
    peer: Peer,
    server: &PgServer,
) -> Result<Authenticated, Refusal> {
    let startup = start(client, peer, &server.security, Some(&server.engine)).await?;

    // The version decides how all later messages are read, even a refusal.
    if let Some(options) = &startup.negotiate {
        client.out.negotiate_protocol_version(options);
    }

    let system_user = auth::admit(client, peer, server, &startup).await?;
    Ok((startup, system_user))
}

/// Tells a client that the node is still starting.
pub(in crate::pg) async fn turn_away(
    mut client: Client,
    peer: Peer,
    security: &Security,
) -> Result<(), Refusal> {
    proxy_protocol::origin(&mut client, peer, &security.balancers).await?;
    start(&mut client, peer, security, None).await?;

    let mut fields = fatal("57P03", "the database system is starting up");
    fields.hint =
        Some("The node's log and `sharddb status` say what it is waiting for.".to_owned());
    Ok(refuse(&mut client, *fields).await?)
}

/// Handles startup packets until the client asks for a session.
async fn start(
    client: &mut Client,
    peer: Peer,
    security: &Security,
    engine: Option<&Arc<Engine>>,
) -> Result<Startup, Refusal> {
    // As in PostgreSQL, there is no TLS on a Unix-domain socket.
    let mut certificates = security.certificates.as_deref().filter(|_| !peer.is_local());

    // No startup packet is so long that it would begin with this byte.
    auth::read_more(client).await?;
    let is_direct = client.input.input_mut().first() == Some(&HANDSHAKE_RECORD);
    if let Some(certificates) = certificates.take_if(|_| is_direct) {
        client.encrypt(certificates, Negotiation::Direct).await.map_err(Refusal::Handshake)?;
    }

    loop {
        match client.input.next_event()? {
            Some(FrontendEvent::SslRequest) if certificates.is_some() => {
                client.out.encryption_accepted();
                client.flush().await?;
                let certificates = certificates.take().expect("checked above");
                let handshake = client.encrypt(certificates, Negotiation::Requested);
                handshake.await.map_err(Refusal::Handshake)?;
            }
            Some(FrontendEvent::SslRequest | FrontendEvent::GssRequest) => {
                // The client may go on as it is.
                client.out.encryption_refused();
                client.flush().await?;
            }
            // A request to cancel is all that its connection is for.
            Some(FrontendEvent::Cancel(key)) => {
                // A wrong key has no effect and gets no answer, so keys cannot be guessed.
                engine
                    .ok_or(Refusal::Gone)?
                    .ask(Question::Cancel { pid: key.process, secret: key.secret })
                    .await;
                return Err(Refusal::Gone);
            }
            Some(FrontendEvent::Startup(startup)) => return Ok(startup),
            Some(_) => return Err(Refusal::Gone),
            None => auth::read_more(client).await?,
        }
    }
}

/// Opens the session of a client, greets the client, and handles its messages.
pub(super) async fn converse(
    client: &mut Client,
    server: &PgServer,
    (startup, system_user): Authenticated,
    mut stop: watch::Receiver<bool>,
) -> io::Result<()> {
    // The end of this function frees the place for another client.
    let is_replication =
        startup.parameters.iter().any(|(name, value)| name == "replication" && value == "database");
    let _slot = match server.admit(&startup.user, is_replication) {
        Ok(slot) => slot,
        Err(fields) => return refuse(client, *fields).await,
    };

    let secret = rand::random();
    let params = ConnectParams {
        user: startup.user,
        system_user,
        database: startup.database,
        options: startup.parameters,
        secret: Some(secret),
        is_untracked: false,
        connection: client.ends(),
        tls: client.tls().map(|tls| tls.info()),
    };

    let mut session = match server.engine.connect(params).await {
        Ok(session) => session,
        Err(error) => return refuse(client, errors::fatal(&error)).await,
    };

    session.describe_connection(&server.parameters, client.keepalive.system);
    client.set_tcp_options(session.tcp_settings());

    let notices = match memory::statement(session.fire_login_triggers()).await {
        Ok(notices) => notices,
        Err(error) => {
            session.close().await;
            return refuse(client, errors::fatal(&error)).await;
        }
    };
    greet(client, &session, CancelKey { process: session.process_id(), secret }, &notices);
    client.flush().await?;

    let id = session.process_id() as u64;
    let outcome = crate::node::lone_commits::session(
        id,
        memory::session(messages(client, &mut session, server, &mut stop)),
    )
    .await;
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
fn greet(client: &mut Client, session: &Session, key: CancelKey, notices: &[types::SqlError]) {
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
    notices.iter().for_each(|notice| client.out.notice(&errors::fields(notice)));
    client.out.ready_for_query(status(session));
}
