//! A Query on a replication connection, and the stream that it may begin.

use crate::pg::client::Client;
use crate::pg::dispatch::{Next, settle};
use crate::remote::lost;
use futures::FutureExt;
use replication::stream::Frame;
use sql::{Sender, Session};
use std::time::Duration;
use tokio::sync::watch;
use types::{SqlError, SqlResult, sqlstate};
use wire::FrontendEvent;

/// How often the slot is looked after while the client does not read.
const KEEP_SLOT: Duration = Duration::from_secs(1);

pub(super) async fn query(
    event: FrontendEvent,
    session: &mut Session,
    client: &mut Client,
    stop: &watch::Receiver<bool>,
) -> Next {
    let FrontendEvent::Query(text) = event else { return Next::Continue };
    let mut sender = match session.replication_query(&text, client).await {
        Ok(Some(sender)) => sender,
        other => {
            settle(other.map(drop), client);
            return Next::Ready;
        }
    };

    client.out.copy_both_response();
    client.input.enter_copy_in();
    let outcome = stream(&mut sender, session, client, stop).await;
    sender.stop().await;
    session.end_stream();

    // A client that does not read would not read an error either.
    if outcome.as_ref().is_err_and(|error| error.code == sqlstate::CONNECTION_FAILURE) {
        client.abandon_output();
        return Next::Close;
    }
    if outcome.is_ok() {
        client.out.copy_done();
        ["COPY 0", "START_REPLICATION"]
            .into_iter()
            .for_each(|tag| sql::RowSink::complete(client, tag));
    }
    settle(outcome, client);
    Next::Ready
}

/// Ends well when the client has sent CopyDone.
async fn stream(
    sender: &mut Sender,
    session: &mut Session,
    client: &mut Client,
    stop: &watch::Receiver<bool>,
) -> SqlResult<()> {
    loop {
        let is_flushed = tokio::time::timeout(KEEP_SLOT, client.flush())
            .await
            .ok()
            .transpose()
            .map_err(lost)?
            .is_some();
        if hear(sender, client)? {
            return Ok(());
        }
        if *stop.borrow() {
            let error = SqlError::new(
                sqlstate::ADMIN_SHUTDOWN,
                "terminating connection due to administrator command",
            );
            return Err(error.with_severity(types::Severity::Fatal));
        }
        session.check_interrupts()?;

        if !is_flushed {
            sender.keep_slot().await?;
            continue;
        }
        let frames = sender.next().await;
        session.send_stream_notices(client);
        for frame in frames? {
            client.out.copy_data_with(|out| frame.encode(out)).map_err(|_| {
                SqlError::new(sqlstate::PROGRAM_LIMIT_EXCEEDED, "message is too long")
            })?;
        }
    }
}

/// Takes what the client has sent so far. True for CopyDone.
fn hear(sender: &mut Sender, client: &mut Client) -> SqlResult<bool> {
    loop {
        match client.next_event() {
            Ok(Some(FrontendEvent::CopyData(data))) => {
                Frame::decode(data)?.iter().for_each(|frame| sender.hear(frame))
            }
            Ok(Some(FrontendEvent::CopyDone)) => return Ok(true),
            Ok(None) => match client.read().now_or_never().transpose().map_err(lost)? {
                Some(true) => {}
                Some(false) => return Err(lost("unexpected EOF on standby connection")),
                None => return Ok(false),
            },
            _ => return Err(lost("invalid standby message")),
        }
    }
}
