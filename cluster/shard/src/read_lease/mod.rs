//! Read leases for the evaluation of requests (`docs/design/replication.md#read-leases`): what a holder may serve, and
//! which timestamps a leader closes.

mod closing;
pub(crate) mod holder;
mod unapplied;

use crate::call::Call;
use crate::replica::observer::Observer;
use crate::replication::LeaseObserver;
use crate::{Store, eval};
use base::api::refresh::RefreshRequest;
use base::{MonoTime, RangeDescriptor, RangeId, ReadLeases, Timestamp};
use closing::ClosingPolicy;
use consensus::{ClosedTimestamp, Entry, ReadLease};
use parking_lot::Mutex;
use std::collections::BTreeSet;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU64};

/// What the leases of a node share.
#[derive(Default)]
pub(crate) struct NodeLeases {
    is_disabled: AtomicBool,
    pub(crate) closing: ClosingPolicy,
    /// The closed timestamps of the held leases.
    held: Mutex<BTreeSet<(Timestamp, RangeId)>>,
    /// The first of them, or zero.
    lowest: AtomicU64,
    pub(crate) reads: base::Striped<AtomicU64>,
}

impl NodeLeases {
    fn replace(&self, range: RangeId, old: Option<Timestamp>, new: Option<Timestamp>) {
        let mut held = self.held.lock();
        if let Some(old) = old {
            held.remove(&(old, range));
        }
        held.extend(new.map(|new| (new, range)));
        self.lowest.store(held.first().map_or(0, |(ts, _)| ts.0), Relaxed);
    }
}

impl Store {
    /// Lets followers take read leases, or makes them return those that they hold.
    pub fn enable_read_leases(&self, is_enabled: bool) {
        self.ranges.env.leases.is_disabled.store(!is_enabled, Relaxed);
    }

    /// See [`base::Transport::read_leases`].
    pub fn read_leases(&self) -> Option<&dyn ReadLeases> {
        (!self.ranges.env.leases.is_disabled.load(Relaxed)).then_some(self as _)
    }

    /// The number of ranges whose read lease this node holds.
    pub fn held_read_leases(&self) -> usize {
        self.ranges.env.leases.held.lock().len()
    }

    /// The reads that this node has served under such leases.
    pub fn leased_reads(&self) -> u64 {
        self.ranges.env.leases.reads.iter().map(|reads| reads.load(Relaxed)).sum()
    }
}

impl ReadLeases for Store {
    fn is_held(&self, range: RangeId) -> bool {
        self.ranges.replica(range).is_some_and(|replica| replica.holds_read_lease())
    }

    fn note_demand(&self, range: RangeId) {
        if let Some(replica) = self.ranges.replica(range) {
            replica.note_lease_demand();
        }
    }

    fn closed_timestamp(&self, observed: Timestamp) -> Option<Timestamp> {
        let leases = &self.ranges.env.leases;
        leases.closing.observe(observed);
        Some(Timestamp(leases.lowest.load(Relaxed))).filter(|ts| *ts > Timestamp::ZERO)
    }

    fn refresh(&self, range: &RangeDescriptor, request: &RefreshRequest) -> bool {
        self.ranges.replica(range.range).is_some_and(|replica| {
            eval::leased::refresh(&Call::new(replica, range.epoch, None), request).unwrap_or(false)
        })
    }
}

impl LeaseObserver for Observer {
    fn demand(&self, now: MonoTime) -> Option<Timestamp> {
        let replica = self.0.upgrade()?;
        let env = &replica.env;
        let is_fit = !env.leases.is_disabled.load(Relaxed)
            && !env.engine.is_damaged()
            && env.engine.check_room(storage::Room::Log).is_ok();
        (is_fit && replica.has_lease_demand(now)).then(|| env.leases.closing.highest())
    }

    fn on_lease(&self, lease: Option<ReadLease>) {
        if let Some(replica) = self.0.upgrade() {
            replica.set_read_lease(lease);
        }
    }

    fn on_append(&self, entries: &[Entry]) {
        if let Some(replica) = self.0.upgrade() {
            replica.note_unapplied(entries);
        }
    }

    fn close(&self, wanted: Timestamp, index: u64) -> Option<ClosedTimestamp> {
        self.0.upgrade()?.close_timestamp(wanted, index)
    }
}
