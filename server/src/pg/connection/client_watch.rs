//! Watches the client while its statement runs.

use crate::memory::Busy;
use crate::node::RealClock;
use crate::pg::client::{Client, LONG_MESSAGE_BYTES};
use crate::pg::presence::Presence;
use crate::time_slices::TimeSlices;
use sql::{Arrived, CLIENT_CHECK_INTERVAL, CLIENT_GRACE_INTERVALS, CancelToken, Session};
use std::convert::Infallible;
use std::future::poll_fn;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Instant;
use types::Drafts;
use wire::FrontendEvent;

/// Watches the client while its statement runs.
pub(super) struct Watch {
    pub(super) presence: Arc<Presence>,
    pub(super) token: Arc<CancelToken>,
    pub(super) arrived: Arrived,
    drafts: Drafts,
}

impl Watch {
    pub(super) fn of(client: &Client, session: &Session) -> Watch {
        let (presence, token) = (Arc::new(client.presence()), session.cancel_token());

        // The token may outlive the connection, and must not keep its socket open.
        let weak = Arc::downgrade(&presence);
        token.watch_client(move || weak.upgrade().is_some_and(|presence| presence.is_over()));

        Watch { presence, token, arrived: session.arrived(), drafts: session.drafts() }
    }

    /// Runs the work for one message, in time slices with other tasks. If the client disconnects, the
    /// work is cancelled: its result is not needed, but other transactions may wait for its locks.
    pub(super) async fn over<T>(
        &self,
        mut work: Pin<&mut impl Future<Output = T>>,
        mut slices: TimeSlices,
        now: Instant,
    ) -> T {
        let _busy = Busy::begin();

        // Each time slice may run on another thread, which has to know the session's types.
        let mut slice = |cx: &mut Context<'_>, now| {
            if slices.needs_slot() && self.token.is_interrupted(RealClock::monotonic(), cx.waker())
            {
                slices.exempt();
            }
            self.drafts.apply(|| slices.poll(work.as_mut(), cx, now))
        };

        // Most messages are done after the first time slice. They need no look at the socket.
        let first = poll_fn(|cx| Poll::Ready(slice(cx, now))).await;
        if let Poll::Ready(done) = first {
            return done;
        }

        // A statement that waits does not ask the token, so this task checks for it.
        tokio::select! {
            biased;
            done = poll_fn(|cx| slice(cx, Instant::now())) => done,
            never = self.cancel_if_gone() => match never {},
        }
    }

    /// Cancels the running work when the client disconnects.
    async fn cancel_if_gone(&self) -> Infallible {
        let grace = CLIENT_CHECK_INTERVAL * u32::from(CLIENT_GRACE_INTERVALS);
        let begun = Instant::now();

        // No timer runs while the client is silent: hundreds of sessions may wait for one row, and each
        // would wake up again and again.
        self.presence.wait_for_change().await;

        // A client that only closes its sending side still gets the answer to a short statement.
        let mut waited = begun.elapsed();
        while waited < grace {
            tokio::time::sleep(CLIENT_CHECK_INTERVAL).await;
            waited += CLIENT_CHECK_INTERVAL;
        }

        // The socket stays readable if the client has sent more messages, so only a timer helps now.
        loop {
            if self.presence.is_over() {
                self.token.lose_client();
            }
            tokio::time::sleep(grace).await;
        }
    }
}

/// The time slices for a message. One with a long text counts as long work from the start.
pub(super) fn time_slices_of(event: &FrontendEvent) -> TimeSlices {
    if is_long(event) { TimeSlices::long() } else { TimeSlices::new() }
}

pub(super) fn is_long(event: &FrontendEvent) -> bool {
    let bytes = match event {
        FrontendEvent::Query(sql) => sql.len(),
        FrontendEvent::Parse(parse) => parse.sql.len(),
        FrontendEvent::Bind(bind) => bind.params.size(),
        _ => 0,
    };
    bytes >= LONG_MESSAGE_BYTES
}
