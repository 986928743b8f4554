//! The sessions of a process that wait for the same advisory lock. Only the first tries to take it, so a release wakes one
//! session, and one asks the other nodes.

use super::advisory::HeldLock;
use base::Timestamp;
use catalog::FenceOwner;
use futures::channel::oneshot::{Receiver, Sender, channel};
use parking_lot::Mutex;
use std::collections::BTreeMap;

/// A lock, the timestamp of the session's place, and a number in the order of arrival.
type Position = (HeldLock, Timestamp, u64);

#[derive(Default)]
pub(super) struct AdvisoryQueues(Mutex<Queues>);

#[derive(Default)]
struct Queues {
    waiters: BTreeMap<Position, Waiter>,
    by_session: BTreeMap<u64, HeldLock>,
    arrivals: u64,
}

struct Waiter {
    session: u64,
    /// Dropped when it becomes the first.
    turn: Option<Sender<()>>,
    /// Who has refused its last attempt.
    behind: Option<FenceOwner>,
}

impl Queues {
    fn head(&mut self, lock: HeldLock) -> Option<&mut Waiter> {
        self.waiters
            .range_mut((lock, Timestamp::ZERO, 0)..=(lock, Timestamp::MAX, u64::MAX))
            .next()
            .map(|(_, waiter)| waiter)
    }
}

impl AdvisoryQueues {
    /// Unless the session is the first, the receiver is ready when it becomes that.
    pub(super) fn join(
        &self,
        lock: HeldLock,
        since: Timestamp,
        session: u64,
    ) -> (QueueEntry<'_>, Option<Receiver<()>>) {
        let mut queues = self.0.lock();
        queues.arrivals += 1;
        let position = (lock, since, queues.arrivals);
        let has_earlier =
            queues.waiters.range((lock, Timestamp::ZERO, 0)..position).next().is_some();
        let (turn, receiver) = has_earlier.then(channel).unzip();
        queues.waiters.insert(position, Waiter { session, turn, behind: None });
        queues.by_session.insert(session, lock);
        (QueueEntry { all: self, position, session }, receiver)
    }

    /// The first session of the queue in which this one stands.
    pub(super) fn head_for(&self, session: u64) -> Option<u64> {
        let mut queues = self.0.lock();
        let lock = *queues.by_session.get(&session)?;
        queues.head(lock).map(|head| head.session)
    }

    /// Who has refused the first session of that queue.
    pub(super) fn blocker_of(&self, session: u64) -> Option<FenceOwner> {
        let mut queues = self.0.lock();
        let lock = *queues.by_session.get(&session)?;
        queues.head(lock)?.behind
    }
}

/// The session leaves its queue when this is dropped.
pub(super) struct QueueEntry<'a> {
    all: &'a AdvisoryQueues,
    position: Position,
    session: u64,
}

impl QueueEntry<'_> {
    pub(super) fn note_refusal(&self, by: FenceOwner) {
        if let Some(waiter) = self.all.0.lock().waiters.get_mut(&self.position) {
            waiter.behind = Some(by);
        }
    }
}

impl Drop for QueueEntry<'_> {
    fn drop(&mut self) {
        let mut queues = self.all.0.lock();
        queues.waiters.remove(&self.position);
        queues.by_session.remove(&self.session);
        drop(queues.head(self.position.0).and_then(|head| head.turn.take()));
    }
}
