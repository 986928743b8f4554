//! One client connection, from startup to the end.
//!
//! ```text
//!   run ─► log_in    TLS, startup packets and password, until it is known who the client is
//!       ─► converse  opens the session and greets the client
//!       ─► messages  one message after the other ─► measured ─► dispatch
//! ```

mod client_watch;
mod replication;
mod startup;

use super::client::Client;
use super::dispatch::{Next, dispatch, status};
use super::listener::PgServer;
use super::peer::Peer;
use super::pool_check;
use super::proxy_protocol;
use super::refusal::Refusal;
use crate::metrics::{Metrics, Protocol};
use crate::open_files::Place;
use client_watch::{Watch, is_long, time_slices_of};
use sql::{Session, TxnStatus};
pub(super) use startup::turn_away;
use startup::{converse, log_in};
use std::io;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::Poll;
use std::time::{Duration, Instant};
use tokio::net::TcpStream;
use tokio::sync::watch;
use wire::{ErrorFields, FrontendEvent, Phase, Recovery, Severity, WireError};

/// SQLSTATE of a connection that an administrator ends (`pg_terminate_backend`, or a stop of the
/// server).
const ADMIN_SHUTDOWN: &str = "57P01";

/// Time limit for sending an error to a client that is not let in.
const REFUSAL_TIMEOUT: Duration = Duration::from_secs(1);

/// Serves one client until it disconnects, violates the protocol, or the server stops. It has a place among those
/// who log in, and one among all sockets.
pub(super) async fn run(
    stream: TcpStream,
    [mut pending, mut place]: [Place; 2],
    mut peer: Peer,
    server: Arc<PgServer>,
    stop: watch::Receiver<bool>,
) {
    let mut client = Client::new(stream);
    let mut stopping = stop.clone();
    let limit = server.authentication_timeout;
    let login = tokio::time::timeout(limit, async {
        peer = proxy_protocol::origin(&mut client, peer, &server.security.balancers).await?;
        log_in(&mut client, peer, &server).await
    });
    let logged_in = tokio::select! {
        logged_in = login => logged_in.unwrap_or(Err(Refusal::Timeout)),
        () = pending.evicted() => Err(Refusal::Evicted),
        () = place.evicted() => Err(Refusal::Evicted),
        // The client has no session yet, so it gets no message.
        () = stopped(&mut stopping) => return,
    };

    let startup = match logged_in {
        Ok(startup) => startup,
        Err(refusal) => {
            refusal.note(peer, &server.metrics);
            if let Some(fields) = refusal.into_fields() {
                // The message fits into the socket, unless the client is gone or has stopped reading.
                let _ = tokio::time::timeout(REFUSAL_TIMEOUT, refuse(&mut client, fields)).await;
            }
            return;
        }
    };
    drop(pending);
    place.keep();

    // An I/O error means that the client has disconnected, which ends the session like any other
    // end.
    let _ = converse(&mut client, &server, startup, stop).await;
}

/// The main loop of a connection. Answers gather in the output buffer. They are sent when all
/// received messages are handled and the client waits for an answer: after a simple query, Sync or
/// Flush, but not after each message of the extended protocol.
async fn messages(
    client: &mut Client,
    session: &mut Session,
    server: &PgServer,
    stop: &mut watch::Receiver<bool>,
) -> io::Result<()> {
    let (watch, metrics) = (Watch::of(client, session), &*server.metrics);
    let (mut is_owed, begun) = (false, Instant::now());

    let stop_of_stream = session.is_replication().then(|| stop.clone());

    // One future for all messages: it enters the list of those that wait for the stop only once.
    let mut stopping = pin!(stopped_in_task(stop));
    loop {
        let handled = match client.next_event() {
            Ok(Some(event))
                if server.is_stopping()
                    && begun.elapsed() >= pool_check::SESSION_AGE_MIN
                    && pool_check::is_begun_by(&event, session, client) =>
            {
                return Box::pin(shut_down(client)).await;
            }
            Ok(Some(event)) => {
                measured(event, session, client, metrics, (&watch, stop_of_stream.as_ref())).await
            }
            Ok(None) => {
                if !pause(client, session, &watch, stopping.as_mut(), &mut is_owed).await? {
                    return Ok(());
                }
                continue;
            }
            Err(error) => Err(error),
        };

        match handled {
            Ok(Next::Continue) => flush_if_large(client, session).await?,
            Ok(Next::Flush) => is_owed = true,
            // The client has violated the protocol during COPY: the next event is the FATAL error.
            Ok(Next::Ready) if client.input.phase() == Phase::Closed => {}
            Ok(Next::Ready) => {
                send_notifications(client, session);
                client.out.ready_for_query(status(session));
                is_owed = true;
                flush_if_large(client, session).await?;
            }
            Ok(Next::Close) => return client.flush().await,
            Err(error) => {
                if protocol_error(client, session, &error).await? {
                    return Ok(());
                }
                is_owed = true;
            }
        }
    }
}

/// A client that does not read cannot keep its transaction beyond `transaction_timeout`.
async fn flush(client: &mut Client, session: &mut Session) -> io::Result<()> {
    match session.transaction_time_left() {
        None => client.flush().await,
        Some(left) => Box::pin(tokio::time::timeout(left, client.flush())).await?,
    }
}

async fn flush_if_large(client: &mut Client, session: &mut Session) -> io::Result<()> {
    if client.is_output_large() { flush(client, session).await } else { Ok(()) }
}

/// Sends what is owed to the client, then waits for its next bytes. False when the connection has
/// ended.
async fn pause(
    client: &mut Client,
    session: &mut Session,
    watch: &Watch,
    stopping: Pin<&mut impl Future<Output = ()>>,
    is_owed: &mut bool,
) -> io::Result<bool> {
    client.set_tcp_options(session.tcp_settings());
    if std::mem::take(is_owed) {
        flush(client, session).await?;
    }

    let (idle, left) = (session.idle_timeout(), session.transaction_time_left());
    tokio::select! {
        // Check for a stop first, even if the client sends without a pause. An open transaction may end before.
        biased;
        () = stopping, if session.status() == TxnStatus::Idle => shut_down(client).await?,
        // At the end of the stream the client has gone without a Terminate message.
        more = client.read() => return more,
        () = watch.token.terminated() => shut_down(client).await?,
        // PostgreSQL sends notifications only between transactions.
        () = watch.arrived.wait(), if session.status() == TxnStatus::Idle => {
            *is_owed = send_notifications(client, session);
            return Ok(true);
        }
        () = idle_too_long(left) => {
            refuse(client, super::errors::fields(&sql::transaction_timed_out())).await?;
        }
        () = idle_too_long(idle) => idle_timeout(client, session.status()).await?,
    }
    Ok(false)
}

/// Puts waiting notifications into the output; true if there were any.
fn send_notifications(client: &mut Client, session: &Session) -> bool {
    let notifications = session.take_notifications();
    for note in &notifications {
        // Channel and payload are far shorter than the longest message.
        let _ = client.out.notification(note.process, &note.channel, &note.payload);
    }
    !notifications.is_empty()
}

/// Completes when the server stops.
async fn stopped(stop: &mut watch::Receiver<bool>) {
    // An error means that the sender was dropped, which also means that the server stops.
    let _ = stop.wait_for(|stop| *stop).await;
}

/// The same for one task that polls it often. Its waker stays registered, so later polls need not lock the list of all waiters.
async fn stopped_in_task(stop: &mut watch::Receiver<bool>) {
    let (unseen, mut is_registered) = (stop.clone(), false);
    let mut stopped = pin!(tokio::task::unconstrained(stopped(stop)));
    std::future::poll_fn(|cx| {
        match std::mem::replace(&mut is_registered, true)
            && matches!(unseen.has_changed(), Ok(false))
        {
            true => Poll::Pending,
            false => stopped.as_mut().poll(cx),
        }
    })
    .await
}

/// Completes when a transaction was idle for longer than the session allows.
async fn idle_too_long(limit: Option<Duration>) {
    match limit {
        Some(limit) => tokio::time::sleep(limit).await,
        None => std::future::pending().await,
    }
}

/// Handles a message and measures it. A statement is counted when it is executed, or when it
/// fails earlier, for example in Parse.
async fn measured(
    event: FrontendEvent,
    session: &mut Session,
    client: &mut Client,
    metrics: &Metrics,
    (watch, stop_of_stream): (&Watch, Option<&watch::Receiver<bool>>),
) -> Result<Next, WireError> {
    let is_simple = matches!(event, FrontendEvent::Query(_));
    let (mut runs, delegated_before) = (is_simple, std::mem::take(&mut client.delegated_for));

    let (start, slices) = (Instant::now(), time_slices_of(&event));
    let next = if let Some(stop) = stop_of_stream.filter(|_| is_simple) {
        let mut work = Box::pin(replication::query(event, session, client, stop));
        watch.over(work.as_mut(), slices, start).await
    } else {
        let work = pin!(dispatch_to_execute(event, session, client, &mut runs));
        watch.over(work, slices, start).await?
    };

    let failure = client.failure.take();
    if runs || failure.is_some() {
        let protocol = if is_simple { Protocol::Simple } else { Protocol::Extended };
        metrics.sql(protocol, start.elapsed() + delegated_before, failure);
        client.delegated_for = Duration::ZERO;
    } else {
        client.delegated_for += delegated_before;
    }

    // The SQLSTATE says nothing: a function may raise any, and another server may send any.
    let is_fatal = client.has_fatal_error
        || failure.is_some()
            && (watch.token.is_client_lost() || watch.token.has_transaction_timed_out());
    Ok(if is_fatal { Next::Close } else { next })
}

/// Handles a message, and goes on up to the Execute behind it: they share one watch and its time slices.
async fn dispatch_to_execute(
    mut event: FrontendEvent,
    session: &mut Session,
    client: &mut Client,
    runs: &mut bool,
) -> Result<Next, WireError> {
    // After a long message the statement would count as long work too.
    let is_alone = is_long(&event);
    loop {
        *runs |= matches!(event, FrontendEvent::Execute(_));
        let next = dispatch(event, session, client).await;

        let is_last = *runs || is_alone || !matches!(next, Next::Continue);
        if is_last || !client.input.describe_or_execute_follows() || client.is_output_large() {
            return Ok(next);
        }
        let Some(following) = client.next_event()? else { return Ok(next) };
        event = following;
    }
}

/// Answers a violation of the protocol. Returns true if the connection ends.
async fn protocol_error(
    client: &mut Client,
    session: &mut Session,
    error: &WireError,
) -> io::Result<bool> {
    client.out.error(&error.fields);
    session.fail().await;
    match error.recovery {
        Recovery::Close => {
            client.say_goodbye().await?;
            return Ok(true);
        }
        Recovery::SkipUntilSync => {}
        Recovery::Ready => client.out.ready_for_query(status(session)),
    }
    Ok(false)
}

async fn idle_timeout(client: &mut Client, status: TxnStatus) -> io::Result<()> {
    let (code, message) = match status {
        TxnStatus::Idle => ("57P05", "terminating connection due to idle-session timeout"),
        _ => ("25P03", "terminating connection due to idle-in-transaction timeout"),
    };
    refuse(client, ErrorFields::new(Severity::Fatal, code, message)).await
}

async fn shut_down(client: &mut Client) -> io::Result<()> {
    let message = "terminating connection due to administrator command";
    refuse(client, ErrorFields::new(Severity::Fatal, ADMIN_SHUTDOWN, message)).await
}

async fn refuse(client: &mut Client, fields: ErrorFields) -> io::Result<()> {
    client.out.error(&fields);
    client.flush().await
}
