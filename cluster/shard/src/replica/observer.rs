//! Receives the events of replication for a replica.

use crate::command::Command;
use crate::eval::{merge, span_transfer};
use crate::replica::Replica;
use crate::replica::waits::wake;
use crate::replication::{LeaseObserver, ReplicaObserver};
use base::{KvError, RangeDescriptor, ReplicaDescriptor};
use std::sync::{Arc, Weak};

/// Receives the events of replication for a replica.
pub(crate) struct Observer(pub(crate) Weak<Replica>);

impl ReplicaObserver for Observer {
    fn leases(self: Arc<Self>) -> Option<Arc<dyn LeaseObserver>> {
        Some(self)
    }

    fn on_lead(&self, term: u64) {
        let Some(replica) = self.0.upgrade() else { return };
        replica.leadership.begin(term);

        // Locks from an earlier term are outdated: another replica may have led since.
        replica.drop_locks(&replica.not_leader());
        let (copy, is_complete) = replica.take_inheritance(term);

        // Every earlier entry is applied, so a merge that is not complete now never will be.
        merge::give_up_later(&replica, term);
        span_transfer::resume(&replica, term);
        let clock = Arc::clone(&replica.env.clock);
        clock.spawn(Box::pin(replica.prepare(term, copy, is_complete)));
    }

    fn on_follow(&self, leader: Option<ReplicaDescriptor>) {
        let Some(replica) = self.0.upgrade() else { return };
        replica.leadership.end();
        replica.garbage.clear();
        replica.drop_locks(&KvError::NotLeader { range: replica.range, leader });
    }

    fn on_apply(&self, command: &Command) {
        let Some(replica) = self.0.upgrade() else { return };
        replica.saw(command.max_ts);
        replica.env.leases.closing.observe(command.max_ts);
        replica.env.admission.note_applied(command, || replica.env.clock.now());
        replica.follow_inheritance(command);
        let waiters = std::mem::take(&mut *replica.applied.lock());
        wake(waiters);
    }

    fn take_files(&self, ts: base::Timestamp) -> Option<storage::SortedFiles> {
        self.0.upgrade()?.take_files(ts)
    }

    fn on_ingest(&self, keys: u64) {
        let Some(replica) = self.0.upgrade() else { return };
        replica.env.ingested_keys.fetch_add(keys, std::sync::atomic::Ordering::Relaxed);
    }

    fn on_descriptor(&self, descriptor: &Arc<RangeDescriptor>) {
        let Some(replica) = self.0.upgrade() else { return };
        replica.check_inheritance(descriptor);
        let old = std::mem::replace(&mut *replica.spans.lock(), descriptor.spans.clone());
        if old != descriptor.spans {
            if let Some(store) = replica.store.upgrade() {
                store.reindex(replica.range, &old, &descriptor.spans);
            }
            let error = KvError::StaleEpoch { current: Box::new((**descriptor).clone()) };
            replica.locks.lock().retain(&descriptor.spans, &error);
        }
    }

    fn on_destroy(&self) {
        let Some(replica) = self.0.upgrade() else { return };
        replica.leadership.end();
        replica.destroy_read_lease();
        replica.drop_locks(&KvError::RangeNotFound(replica.range));
        if let Some(store) = replica.store.upgrade() {
            store.remove(&replica);
        }
    }
}
