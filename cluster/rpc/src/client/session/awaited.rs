//! Requests whose callers wait for the answer.

use super::Session;
use crate::frame::Kind;
use bytes::Bytes;
use parking_lot::Mutex;
use std::collections::HashMap;
use tokio::sync::oneshot;

/// Callers that wait for an answer, by request id; `None` once the connection is closed.
pub(super) type Pending = Mutex<Option<HashMap<u64, oneshot::Sender<Bytes>>>>;

/// A request in flight. If its caller stops waiting, the future and this value are dropped: then
/// the server is told to stop working on the request.
pub(super) struct Awaited<'a> {
    pub(super) session: &'a Session,
    pub(super) id: u64,
    pub(super) is_sent: bool,
}

impl Drop for Awaited<'_> {
    fn drop(&mut self) {
        let mut pending = self.session.pending.lock();
        let is_unanswered = pending.as_mut().is_some_and(|p| p.remove(&self.id).is_some());
        drop(pending);

        if is_unanswered && self.is_sent {
            // If the connection is lost, the server stops by itself.
            let _ = self.session.link.send(Kind::Cancel, self.id, &[]);
        }
    }
}
