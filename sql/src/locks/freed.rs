//! Tells sessions that wait for advisory locks when another session of the process has given one back: they
//! look again at once. Of other nodes they find out with the next look.

use futures::channel::oneshot::{Receiver, Sender, channel};
use parking_lot::Mutex;

#[derive(Default)]
pub(crate) struct FreedLocks {
    waiting: Mutex<Vec<Sender<()>>>,
}

impl FreedLocks {
    /// Ready once a lock has been given back after this call.
    pub(crate) fn next(&self) -> Receiver<()> {
        let (sender, receiver) = channel();
        let mut waiting = self.waiting.lock();

        // Sessions that have found their lock free wait no more.
        waiting.retain(|sender| !sender.is_canceled());
        waiting.push(sender);
        receiver
    }

    pub(crate) fn tell(&self) {
        for sender in std::mem::take(&mut *self.waiting.lock()) {
            // A session that has gone need not hear of it.
            let _ = sender.send(());
        }
    }
}
