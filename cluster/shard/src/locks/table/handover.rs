//! Copies the locks for another table. From then on this one is frozen: the copy would miss a change.

use super::txns::Hold;
use super::{LockTable, Ticket};
use base::api::lock::GrantedLock;
use base::codec::Since;
use base::{MonoTime, SpanSet};

/// A point in the order of events in the table.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Moment(Ticket);

/// Whether a table is frozen.
#[derive(Default)]
pub(super) struct Freeze {
    is_on: bool,
    /// When it was last.
    ended: Ticket,
}

impl LockTable {
    pub(crate) fn moment(&self) -> Moment {
        Moment(self.next)
    }

    /// Freezes the table, and returns the locks in some spans that their transactions have been told of.
    pub(crate) fn freeze(&mut self, spans: &SpanSet) -> Vec<GrantedLock> {
        self.freeze.is_on = true;
        let mut granted = Vec::new();
        for (txn, locks) in self.txns.iter() {
            let last_release = Since(locks.last_release);
            for (key, hold) in locks.held.iter().filter(|(key, _)| spans.contains(key)) {
                let strength = self.locks.get(key).and_then(|lock| lock.holds(txn));
                if let (&Hold::Kept(since), Some(strength)) = (hold, strength) {
                    granted.push(GrantedLock {
                        txn,
                        key: key.clone(),
                        strength,
                        since,
                        last_release,
                    });
                }
            }
        }

        // They come last, so that they queue behind the same holders again.
        granted.extend(self.waiting_heirs().filter(|own| spans.contains(&own.key)).cloned());
        granted
    }

    pub(crate) fn thaw(&mut self) {
        self.next += 1;
        self.freeze = Freeze { is_on: false, ended: self.next };
    }

    /// True if the table was frozen at any time from this moment on.
    pub(crate) fn was_frozen(&self, since: Moment) -> bool {
        self.freeze.is_on || since.0 < self.freeze.ended
    }

    /// Takes over the locks of a copy.
    pub(crate) fn inherit(&mut self, granted: Vec<GrantedLock>, now: MonoTime) {
        for lock in granted {
            if !self.try_install(&lock, now) {
                self.queue_heir(lock, None, now);
            }
        }
    }
}
