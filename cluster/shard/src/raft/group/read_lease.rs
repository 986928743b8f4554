//! Connects a group's read leases with the evaluation of requests.

use crate::raft::group::Slot;
use crate::raft::group::hibernate::AWAKE_MAX;
use crate::raft::raft_loop::RaftLoop;
use crate::replication::LeaseObserver;
use base::{MonoTime, RangeId};
use consensus::{Entry, Message, ReadLease};
use std::sync::Arc;

/// The lease that readers know of. It ends with its slot, after which no entries are reported.
pub(crate) struct PublishedLease {
    lease: ReadLease,
    observer: Arc<dyn LeaseObserver>,
}

impl Drop for PublishedLease {
    fn drop(&mut self) {
        self.observer.on_lease(None);
    }
}

impl Slot {
    /// Publishes the follower's lease, and returns the messages about leases that may leave now.
    pub(crate) fn poll_read_leases(&mut self, now: MonoTime) -> Vec<Message> {
        let observer = self.shared.lease_observer.get();
        let messages =
            self.group.poll_read_leases(now, |wanted, index| observer?.close(wanted, index));

        match self.group.read_lease().zip(observer) {
            Some((lease, observer))
                if self.read_lease.as_ref().is_none_or(|own| own.lease != lease) =>
            {
                let new = || PublishedLease { lease, observer: observer.clone() };
                self.read_lease.get_or_insert_with(new).lease = lease;
                observer.on_lease(Some(lease));
            }
            Some(_) => {}
            None => self.read_lease = None,
        }
        messages
    }

    /// Must precede the acknowledgement of these entries.
    pub(crate) fn report_appended(&self, entries: &[Entry]) {
        if let Some(published) = &self.read_lease {
            published.observer.on_append(entries);
        }
    }
}

impl RaftLoop {
    /// Takes, renews or returns a follower's lease. `is_urgent`: a read has needed more than the lease allows.
    pub(crate) fn renew_read_lease(&mut self, range: RangeId, is_urgent: bool, now: MonoTime) {
        let may_wake = self.groups.awake().len() < AWAKE_MAX;
        let Some(slot) = self.groups.get_mut(range) else { return };
        let is_allowed = self.drain.is_none() && (may_wake || slot.read_lease.is_some());
        let observer = slot.shared.lease_observer.get().filter(|_| is_allowed);

        match observer.and_then(|observer| observer.demand(now)) {
            Some(wanted) if is_urgent || slot.group.is_read_lease_due(now) => {
                slot.group.request_read_lease(wanted, now)
            }
            None if slot.group.read_lease().is_some() => slot.group.release_read_lease(),
            _ => return,
        }
        self.groups.touch(range);
    }

    /// Tells a leader which of its replicas are distant lease holders.
    pub(crate) fn note_distances(&mut self, range: RangeId) {
        let Some(slot) = self.groups.get_mut(range).filter(|slot| slot.group.is_leader()) else {
            return;
        };
        let (known, descriptor) = (self.core.read_distances.lock(), slot.shared.descriptor());
        let distances = descriptor
            .replicas
            .iter()
            .filter_map(|own| Some((own.replica.0, *known.get(&own.node)?)));
        slot.group.set_distances(distances.collect());
    }

    /// Returns all leases of a node that stops. True if there were any.
    pub(crate) fn release_read_leases(&mut self) -> bool {
        let mut has_released = false;
        for range in self.groups.ranges() {
            if let Some(slot) = self.groups.get_mut(range)
                && slot.group.read_lease().is_some()
            {
                slot.group.release_read_lease();
                self.groups.look_at(range);
                has_released = true;
            }
        }
        has_released
    }
}
