//! Cumulative counters of tables, indexes and databases. A session counts for itself, so that none waits for another.

pub use super::cluster_counters::of_statement;

use crate::state::changed_rows::RowCounts;
use crate::state::engine::Engine;
use crate::state::session_state::SessionState;
use base::layout::PRIMARY_INDEX;
use catalog::{CatalogSnapshot, Oid};
use executor::TableUse;
use plan::physical::Scan;
use rustc_hash::FxHashMap;

/// Object, [`Counter`] and count.
pub type Entry = (Oid, u8, u64);

/// Nodes exchange and save the numbers, so new ones go last.
#[derive(Clone, Copy, Debug)]
pub enum Counter {
    /// Of a table those that read all of it.
    Scans,
    RowsRead,
    Inserted,
    Updated,
    Deleted,
    Commits,
    Rollbacks,
    Deadlocks,
    Sessions,
    ActiveMicros,
    /// Of a database, the rows that were read through indexes.
    RowsFetched,
    Vacuums,
    Analyses,
    /// Milliseconds since 1970. These two are not added up.
    LastVacuum,
    LastAnalysis,
    /// When the last transaction with a scan began, in microseconds since 2000. Not added up either.
    LastScan,
    AutoAnalyses,
    /// Milliseconds since 1970, as are the next two. None of them is added up.
    LastAutoAnalysis,
    /// Of a database, when any of its counters were last reset.
    LastReset,
    /// The last reset of the object that this node has taken part in. Of [`NODE`], when it began to count.
    Epoch,
    /// Those of [`Counter::Inserted`] and [`Counter::Deleted`] whose transaction has rolled back.
    UndoneInserts,
    UndoneDeletes,
}

/// Stands for the node itself in place of an object.
pub(super) const NODE: Oid = 0;

/// True for the counters that hold a time.
fn is_time(counter: u8) -> bool {
    (Counter::LastVacuum as u8..=Counter::Epoch as u8).contains(&counter)
        && counter != Counter::AutoAnalyses as u8
}

/// False for the counts of an object that is gone.
pub(super) fn exists(catalog: &CatalogSnapshot, object: Oid) -> bool {
    object == NODE || catalog.object(object).is_some() || catalog.index(object).is_some()
}

/// From this size on, those of objects that are gone are forgotten whenever it has doubled.
const PRUNED_MIN: usize = 1024;

/// By OID and counter.
#[derive(Debug, Default)]
pub struct Counters {
    counts: FxHashMap<(Oid, u8), u64>,
    pruned: usize,
    /// What the open transaction has changed. ANALYZE would not see that yet.
    uncommitted: FxHashMap<Oid, RowCounts>,
    /// The node's counts of the tables that it has analyzed. They go back if it rolls back.
    analyzed: Vec<(Oid, RowCounts)>,
}

impl Counters {
    /// Those of a node that begins to count at this time.
    pub(crate) fn since(millis: u64) -> Counters {
        Counters::of([(NODE, Counter::Epoch as u8, millis)])
    }

    pub(super) fn of(entries: impl IntoIterator<Item = Entry>) -> Counters {
        let mut sum = Counters::default();
        entries.into_iter().for_each(|entry| sum.add(entry));
        sum
    }

    pub fn get(&self, object: Oid, counter: Counter) -> u64 {
        self.counts.get(&(object, counter as u8)).copied().unwrap_or(0)
    }

    pub(super) fn add(&mut self, (object, counter, count): Entry) {
        if count > 0 {
            let known = self.counts.entry((object, counter)).or_default();
            *known = if is_time(counter) { count.max(*known) } else { known.saturating_add(count) };
        }
    }

    fn entries(&self) -> impl Iterator<Item = Entry> {
        self.counts.iter().map(|((object, counter), count)| (*object, *counter, *count))
    }

    fn prune(&mut self, engine: &Engine) {
        if self.counts.len() > PRUNED_MIN.max(2 * self.pruned) {
            let catalog: &CatalogSnapshot = &engine.catalog().current();
            self.counts.retain(|(object, _), _| exists(catalog, *object));
            self.pruned = self.counts.len();
        }
    }

    /// Takes over those of a session that ends.
    pub(crate) fn absorb(&mut self, other: Counters, engine: &Engine) {
        other.entries().for_each(|entry| self.add(entry));
        self.prune(engine);
    }
}

impl SessionState {
    pub(crate) fn count(&self, counts: &[(Oid, Counter, u64)]) {
        let mut own = self.info.counters.lock();
        counts
            .iter()
            .for_each(|(object, counter, count)| own.add((*object, *counter as u8, *count)));
        own.prune(&self.engine);
    }

    pub(crate) fn count_in_database(&self, counter: Counter) {
        let mut own = self.info.counters.lock();
        own.add((self.database, counter as u8, 1));
        match counter {
            _ if own.uncommitted.is_empty() && own.analyzed.is_empty() => {}
            Counter::Commits => {
                own.analyzed = Vec::new();
                self.engine.changed_rows().note_committed(own.uncommitted.drain());
            }
            Counter::Rollbacks => {
                for (table, rows) in std::mem::take(&mut own.uncommitted) {
                    own.add((table, Counter::UndoneInserts as u8, rows.inserted));
                    own.add((table, Counter::UndoneDeletes as u8, rows.deleted));
                }
                self.engine.changed_rows().note_committed(std::mem::take(&mut own.analyzed));
            }
            _ => {}
        }
    }

    /// The rows that the open transaction has inserted into a table, also those that it has taken back.
    pub(crate) fn inserted_rows(&self, table: Oid) -> Option<u64> {
        Some(self.info.counters.lock().uncommitted.get(&table)?.inserted)
    }

    /// ANALYZE is about to see the changes so far, so they call for no automatic one.
    pub(crate) fn reset_changes(&self, table: Oid) {
        let committed = self.engine.changed_rows().take(table);
        let mut own = self.info.counters.lock();
        own.uncommitted.remove(&table);
        own.analyzed.extend((committed.changed > 0).then_some((table, committed)));
    }

    /// The transaction is being prepared under this identifier.
    pub(crate) fn count_prepared(&self, identifier: &str) {
        self.engine
            .changed_rows()
            .note_prepared(self.info.counters.lock().uncommitted.drain(), identifier);
    }

    pub fn count_use(&self, used: TableUse<'_>) {
        match used {
            TableUse::Read { scan, scans, rows } => {
                let index = index_of(scan);
                let (object, fetched) =
                    (index.unwrap_or(scan.table.oid), index.map_or(0, |_| rows));
                self.count(&[
                    (object, Counter::Scans, scans),
                    (
                        object,
                        Counter::LastScan,
                        self.transaction.began().max(0) as u64 * scans.min(1),
                    ),
                    (object, Counter::RowsRead, rows),
                    (self.database, Counter::RowsRead, rows),
                    (self.database, Counter::RowsFetched, fetched),
                ]);
            }

            TableUse::Written { table, inserted, updated, deleted } => {
                let rows = RowCounts { changed: inserted + updated + deleted, inserted, deleted };
                self.info.counters.lock().uncommitted.entry(table).or_default().add(rows);
                for object in [table, self.database] {
                    self.count(&[
                        (object, Counter::Inserted, inserted),
                        (object, Counter::Updated, updated),
                        (object, Counter::Deleted, deleted),
                    ]);
                }
            }
        }
    }
}

/// `None` for what EXPLAIN calls a Seq Scan.
fn index_of(scan: &Scan) -> Option<Oid> {
    let id = match &scan.search {
        Some(search) => search.wanted.iter().flat_map(|wanted| wanted.indexes()).next()?,
        None if scan.index == PRIMARY_INDEX
            && !scan.ordered
            && scan.keys.is_full()
            && scan.skip.is_none() =>
        {
            return None;
        }
        None => scan.index,
    };
    Some(scan.table.index(id)?.oid)
}

pub(super) fn of_node(engine: &Engine) -> Vec<Entry> {
    // While this is locked, no session moves its counts there.
    let (ended, mut sum) = (engine.ended_counters.lock(), Counters::default());
    ended.entries().for_each(|entry| sum.add(entry));
    for session in engine.sessions_and_shadows() {
        session.counters.lock().entries().for_each(|entry| sum.add(entry));
    }
    sum.entries().collect()
}

/// Forgets this node's counts.
pub(crate) fn reset(engine: &Engine, mut objects: Vec<Oid>) {
    objects.sort_unstable();
    let forget = |counters: &mut Counters| {
        counters.counts.retain(|(object, counter), _| {
            *counter == Counter::Epoch as u8 || objects.binary_search(object).is_err()
        })
    };
    let mut ended = engine.ended_counters.lock();
    forget(&mut ended);
    engine.sessions_and_shadows().iter().for_each(|session| forget(&mut session.counters.lock()));
}

/// Takes part in resets of the cluster, each of an object and with its time.
pub(super) fn reset_at(engine: &Engine, resets: Vec<(Oid, u64)>) {
    reset(engine, resets.iter().map(|(object, _)| *object).collect());
    let mut ended = engine.ended_counters.lock();
    for (object, millis) in resets.into_iter().filter(|(object, _)| *object != NODE) {
        ended.add((object, Counter::Epoch as u8, millis));
    }
}
