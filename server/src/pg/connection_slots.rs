//! The slots of `max_connections`, of which the last ones are kept for superusers.

use super::refusal::{fatal, too_many_clients};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use wire::ErrorFields;

pub(super) struct ConnectionSlots {
    taken: Arc<AtomicUsize>,
    all: usize,
    pub(super) reserved: usize,
}

/// Free again when it is dropped.
pub(crate) struct ConnectionSlot(Arc<AtomicUsize>);

impl ConnectionSlots {
    /// Other roles keep one slot at least.
    pub(super) fn new(all: usize, reserved: usize) -> ConnectionSlots {
        ConnectionSlots {
            taken: Arc::default(),
            all,
            reserved: reserved.min(all.saturating_sub(1)),
        }
    }

    pub(super) fn take(&self, may_use_reserve: bool) -> Result<ConnectionSlot, Box<ErrorFields>> {
        let limit = if may_use_reserve { self.all } else { self.all - self.reserved };
        let one_more = |taken: usize| (taken < limit).then_some(taken + 1);
        match self.taken.fetch_update(Ordering::Relaxed, Ordering::Relaxed, one_more) {
            Ok(_) => Ok(ConnectionSlot(self.taken.clone())),
            Err(taken) if taken >= self.all => Err(Box::new(too_many_clients())),
            Err(_) => Err(fatal(
                "53300",
                "remaining connection slots are reserved for non-replication superuser connections",
            )),
        }
    }

    pub(super) fn taken(&self) -> usize {
        self.taken.load(Ordering::Relaxed)
    }
}

impl Drop for ConnectionSlot {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}
