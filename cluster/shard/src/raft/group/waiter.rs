//! The requests that wait for a proposal or another operation of the Raft loop.

use crate::command::Command;
use crate::raft::group::shared::ReplicaShared;
use base::{BoxFuture, KvError, KvResult};
use bytes::Bytes;
use futures::channel::oneshot;
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// The request that waits for one proposal. As long as it exists, it counts against the group's
/// limits, and a split also stops reads by lease. Dropping it always ends both.
pub(crate) struct ProposalWaiter {
    answer: Option<oneshot::Sender<KvResult<Bytes>>>,
    shared: Arc<ReplicaShared>,
    command: Option<Box<Command>>,
    bytes: usize,
    suspends: bool,
}

impl ProposalWaiter {
    /// Registers a proposal. Refuses it if too many are waiting.
    pub(crate) fn register(
        shared: &Arc<ReplicaShared>,
        bytes: usize,
        suspends: bool,
        limits: (usize, usize),
    ) -> KvResult<(ProposalWaiter, oneshot::Receiver<KvResult<Bytes>>)> {
        let waiting = shared.waiting.fetch_add(1, Ordering::Relaxed);
        let waiting_bytes = shared.waiting_bytes.fetch_add(bytes, Ordering::Relaxed);
        if suspends {
            shared.suspend();
        }

        // Create the waiter before checking the limits: if it is refused, dropping it corrects the
        // counts.
        let shared = shared.clone();
        let mut waiter = ProposalWaiter { answer: None, shared, command: None, bytes, suspends };
        if waiting >= limits.0 || (waiting > 0 && waiting_bytes >= limits.1) {
            return Err(KvError::Unavailable(format!(
                "{} has too much to do",
                waiter.shared.range
            )));
        }

        let (sender, receiver) = oneshot::channel();
        waiter.answer = Some(sender);
        Ok((waiter, receiver))
    }

    /// Answers the waiting request. Releases the limits and the lease first, so that the request
    /// finds them free.
    pub(crate) fn finish(mut self, result: KvResult<Bytes>) {
        let answer = self.answer.take();
        drop(self);
        if let Some(answer) = answer {
            // Sending fails if the caller has stopped waiting.
            let _ = answer.send(result);
        }
    }

    /// Keeps the command in decoded form, so that the applier on this node need not decode it.
    pub(crate) fn keep(&mut self, command: Command) {
        self.command = Some(Box::new(command));
    }

    /// The command that was proposed, if it was kept.
    pub(crate) fn take_command(&mut self) -> Option<Box<Command>> {
        self.command.take()
    }
}

impl Drop for ProposalWaiter {
    fn drop(&mut self) {
        if self.answer.is_some() {
            // The Raft loop has ended, but the entry may still be committed by other nodes. So this
            // replica must not serve any request until the process has exited.
            self.shared.set_destroyed();
        }
        self.shared.waiting.fetch_sub(1, Ordering::Relaxed);
        self.shared.waiting_bytes.fetch_sub(self.bytes, Ordering::Relaxed);
        if self.suspends {
            self.shared.resume();
        }
    }
}

/// The channel for the answer of an operation.
pub(crate) type Reply<T> = oneshot::Sender<KvResult<T>>;

/// Creates a channel for an answer, and the future that waits for it. If the Raft loop ends first,
/// the answer is `Shutdown`.
pub(crate) fn reply<T: Send + 'static>() -> (Reply<T>, BoxFuture<'static, KvResult<T>>) {
    let (sender, receiver) = oneshot::channel();
    let future = async move { receiver.await.unwrap_or(Err(KvError::Shutdown)) };
    (sender, Box::pin(future))
}

/// A future that fails at once.
pub(crate) fn failed<T: Send + 'static>(error: KvError) -> BoxFuture<'static, KvResult<T>> {
    Box::pin(std::future::ready(Err(error)))
}
