//! The slots of `max_connections`, of which the last ones are kept for superusers, and some before those for
//! `pg_use_reserved_connections`.

use super::refusal::{fatal, too_many_clients};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use wire::ErrorFields;

pub(super) struct ConnectionSlots {
    taken: Arc<AtomicUsize>,
    all: usize,
    pub(super) for_superusers: usize,
    pub(super) reserved: usize,
}

/// Which of the last slots a role may take.
#[derive(Clone, Copy)]
pub(super) enum SlotAccess {
    Ordinary,
    Reserved,
    Superuser,
}

/// Free again when it is dropped.
pub(crate) struct ConnectionSlot(Arc<AtomicUsize>);

impl ConnectionSlots {
    /// Other roles keep one slot at least.
    pub(super) fn new(all: usize, for_superusers: usize, reserved: usize) -> ConnectionSlots {
        let for_superusers = for_superusers.min(all.saturating_sub(1));
        let reserved = reserved.min(all.saturating_sub(for_superusers + 1));
        ConnectionSlots { taken: Arc::default(), all, for_superusers, reserved }
    }

    pub(super) fn take(&self, access: SlotAccess) -> Result<ConnectionSlot, Box<ErrorFields>> {
        let limit = match access {
            SlotAccess::Ordinary => self.all - self.for_superusers - self.reserved,
            SlotAccess::Reserved => self.all - self.for_superusers,
            SlotAccess::Superuser => self.all,
        };

        let one_more = |taken: usize| (taken < limit).then_some(taken + 1);
        match self.taken.try_update(Ordering::Relaxed, Ordering::Relaxed, one_more) {
            Ok(_) => Ok(ConnectionSlot(self.taken.clone())),
            Err(taken) if taken >= self.all => Err(Box::new(too_many_clients())),
            Err(taken) if taken < self.all - self.for_superusers => Err(fatal(
                "53300",
                "remaining connection slots are reserved for roles with privileges of the \"pg_use_reserved_connections\" role",
            )),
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
