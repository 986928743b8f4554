//! The sessions of a process that wait for the same advisory lock. Only the first tries to take it, so a release wakes one
//! session, and one asks the other nodes.

use super::advisory::HeldLock;
use futures::channel::oneshot::{Receiver, Sender, channel};
use parking_lot::Mutex;
use std::collections::BTreeMap;

/// A lock, and a number in the order of arrival.
type Position = (HeldLock, u64);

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
}

impl Queues {
    fn head(&mut self, lock: HeldLock) -> Option<&mut Waiter> {
        self.waiters.range_mut((lock, 0)..=(lock, u64::MAX)).next().map(|(_, waiter)| waiter)
    }
}

impl AdvisoryQueues {
    /// Unless the session is the first, the receiver is ready when it becomes that.
    pub(super) fn join(
        &self,
        lock: HeldLock,
        session: u64,
    ) -> (QueueEntry<'_>, Option<Receiver<()>>) {
        let mut queues = self.0.lock();
        let (turn, receiver) = queues.head(lock).is_some().then(channel).unzip();
        queues.arrivals += 1;
        let position = (lock, queues.arrivals);
        queues.waiters.insert(position, Waiter { session, turn });
        queues.by_session.insert(session, lock);
        (QueueEntry { all: self, position, session }, receiver)
    }

    /// The first session of the queue in which this one stands.
    pub(super) fn head_for(&self, session: u64) -> Option<u64> {
        let mut queues = self.0.lock();
        let lock = *queues.by_session.get(&session)?;
        queues.head(lock).map(|head| head.session)
    }
}

/// The session leaves its queue when this is dropped.
pub(super) struct QueueEntry<'a> {
    all: &'a AdvisoryQueues,
    position: Position,
    session: u64,
}

impl Drop for QueueEntry<'_> {
    fn drop(&mut self) {
        let mut queues = self.all.0.lock();
        queues.waiters.remove(&self.position);
        queues.by_session.remove(&self.session);
        drop(queues.head(self.position.0).and_then(|head| head.turn.take()));
    }
}
