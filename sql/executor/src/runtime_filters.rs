//! Runtime filters: the keys for which the rows of a scan find a partner in a join above it.

use crate::host::RemoteOperands;
use crate::pushdown::KeyFilter;
use std::collections::BTreeMap;
use std::sync::Arc;
use types::Datum;

/// Sets of keys by the scan, its slot, and the join that wants no others.
#[derive(Default)]
pub(crate) struct RuntimeFilters {
    /// For scans of stored tables.
    stored: BTreeMap<(usize, usize, usize), Arc<KeyFilter>>,
    /// For rows that the session makes up: the keys themselves, as it looks them up.
    made: BTreeMap<(usize, usize, usize), Arc<[Datum]>>,
    /// For foreign tables, whose server is sent the keys.
    remote: BTreeMap<(usize, usize, usize), RemoteOperands>,
}

impl RuntimeFilters {
    /// Notes the keys that a join wants in a scan's slot.
    pub(crate) fn add(&mut self, (scan, slot): (usize, usize), join: usize, keys: Arc<KeyFilter>) {
        self.stored.insert((scan, slot, join), keys);
    }

    /// The same for rows that the session makes up.
    pub(crate) fn add_made(
        &mut self,
        (scan, slot): (usize, usize),
        join: usize,
        keys: Arc<[Datum]>,
    ) {
        self.made.insert((scan, slot, join), keys);
    }

    /// The same for a foreign table.
    pub(crate) fn add_remote(
        &mut self,
        (scan, slot): (usize, usize),
        join: usize,
        keys: RemoteOperands,
    ) {
        self.remote.insert((scan, slot, join), keys);
    }

    /// Forgets what a join has told. It may run again with other rows, and then wants other keys.
    pub(crate) fn forget(&mut self, join: usize) {
        self.stored.retain(|(_, _, by), _| *by != join);
        self.made.retain(|(_, _, by), _| *by != join);
        self.remote.retain(|(_, _, by), _| *by != join);
    }

    /// What a scan may leave out, by its slots.
    pub(crate) fn of_scan(&self, scan: usize) -> Vec<(usize, Arc<KeyFilter>)> {
        let own = self.stored.range((scan, 0, 0)..(scan + 1, 0, 0));
        own.map(|((_, slot, _), keys)| (*slot, keys.clone())).collect()
    }

    /// The keys that are wanted of rows that the session makes up, by their slots.
    pub(crate) fn of_made(&self, scan: usize) -> impl Iterator<Item = (usize, &[Datum])> {
        let own = self.made.range((scan, 0, 0)..(scan + 1, 0, 0));
        own.map(|((_, slot, _), keys)| (*slot, &**keys))
    }

    /// The same for a foreign table.
    pub(crate) fn of_remote(&self, scan: usize) -> impl Iterator<Item = (usize, &RemoteOperands)> {
        let own = self.remote.range((scan, 0, 0)..(scan + 1, 0, 0));
        own.map(|((_, slot, _), keys)| (*slot, keys))
    }
}
