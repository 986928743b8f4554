//! The safe points of a replica: one for all its keys, and higher ones for single tables.
//!
//! **No version is removed that a snapshot at or above the safe point of its key sees, and older snapshots of the key are
//! refused.** So a safe point is raised before anything goes, never falls, and follows its keys through restarts, snapshots,
//! splits, merges and span transfers.

use crate::raft::local;
use crate::sequencer::latches::LatchSpans;
use base::safe_points::TableSafePoints;
use base::zoo::Bug;
use base::{RangeId, Timestamp};
use parking_lot::RwLock;
use std::sync::atomic::{AtomicU64, Ordering};
use storage::WriteBatch;

/// The applier raises them, and requests read them.
#[derive(Default)]
pub(crate) struct ReplicaSafePoints {
    all: AtomicU64,
    /// Mostly it is that of all keys, and nobody has to look at the tables.
    highest: AtomicU64,
    tables: RwLock<TableSafePoints>,
}

impl ReplicaSafePoints {
    /// That of all keys.
    pub(crate) fn lowest(&self) -> Timestamp {
        Timestamp(self.all.load(Ordering::Acquire))
    }

    pub(crate) fn highest(&self) -> Timestamp {
        Timestamp(self.highest.load(Ordering::Acquire))
    }

    /// The highest one of some keys.
    pub(crate) fn of(&self, LatchSpans { keys, spans }: LatchSpans<'_>) -> Timestamp {
        let lowest = self.lowest();
        if self.highest() <= lowest {
            return lowest;
        }

        // That of all keys is read again under the lock: it replaces those of tables that it has passed.
        let tables = self.tables.read();
        let of_spans = spans.iter().flat_map(|span| tables.within(span)).map(|(_, at)| at);
        keys.iter().map(|key| tables.of(key)).chain(of_spans).fold(self.lowest(), Timestamp::max)
    }

    /// What another range or replica needs along with the keys.
    pub(crate) fn tables(&self) -> TableSafePoints {
        match Bug::TableSafePointsLost.is_planted() {
            true => TableSafePoints::default(),
            false => self.tables.read().clone(),
        }
    }

    /// Raises that of all keys, which is stored with the applied index.
    pub(crate) fn raise(&self, at: Timestamp) {
        self.highest.fetch_max(at.0, Ordering::AcqRel);
        self.all.fetch_max(at.0, Ordering::AcqRel);
    }

    /// Raises that of a table in memory. False if that changes nothing.
    pub(crate) fn raise_table(&self, table: u32, at: Timestamp) -> bool {
        self.highest.fetch_max(at.0, Ordering::AcqRel);
        at > self.lowest() && self.tables.write().raise(table, at)
    }

    /// The same for some tables, also on disk.
    pub(crate) fn store_tables(
        &self,
        (batch, range): (&mut WriteBatch, RangeId),
        tables: impl IntoIterator<Item = (u32, Timestamp)>,
    ) {
        for (table, at) in tables.into_iter().filter(|(table, at)| self.raise_table(*table, *at)) {
            local::put_table_safe_point(batch, range, table, Some(at));
        }
    }

    /// Drops those of tables that are ahead no more. The batch must store that of all keys.
    pub(crate) fn prune(&self, batch: &mut WriteBatch, range: RangeId) {
        for table in self.tables.write().remove_up_to(self.lowest()) {
            local::put_table_safe_point(batch, range, table, None);
        }
    }
}
