//! The writer of many large values waits until their intents are resolved (`docs/design/transactions.md#intent-resolution`).
//!
//! Resolution copies each value. Left to the background, that falls on the next writer of the rows, however little it
//! writes itself.
//!
//! **The wait begins when the commit is certain, and nothing waits for its end.** So neither a timeout nor an interrupt
//! changes the outcome.

use crate::backoff::within;
use base::layout::{CHUNK_INDEX, split_key};
use base::{Clock, Key};
use futures::channel::oneshot;
use futures::future::select;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

/// The rest is left to the background: a range may be unavailable, or the values may be gigabytes.
const WAIT_MAX: Duration = Duration::from_secs(1);

/// The wait ends when all copies are dropped.
#[derive(Clone)]
pub(super) struct ChunkWaiter {
    _end: Arc<oneshot::Sender<()>>,
}

/// The side of the client.
pub(super) struct ChunkWait(oneshot::Receiver<()>);

impl ChunkWait {
    pub(super) fn new() -> (ChunkWait, ChunkWaiter) {
        let (end, ended) = oneshot::channel();
        (ChunkWait(ended), ChunkWaiter { _end: Arc::new(end) })
    }

    pub(super) async fn run(
        self,
        clock: &dyn Clock,
        interrupt: Pin<&mut impl Future<Output = ()>>,
    ) {
        select(Box::pin(within(clock, WAIT_MAX, Box::pin(self.0))), interrupt).await;
    }
}

pub(super) fn is_chunk(key: &Key) -> bool {
    split_key(key).is_some_and(|(_, index, _)| index == CHUNK_INDEX)
}
