//! The timestamps below which old versions may go (`docs/design/storage.md#safe-points`).
//!
//! A transaction or a slot of one database reads no table of another. So it keeps the history of its own database and of the
//! system tables, while the other databases move on:
//!
//! ```text
//!   a snapshot at 40 in database A, the retention reaches back to 90
//!
//!   SafePoints   general 90, A 40                       meta announces them
//!   Horizon      40, and 90 for each table of B         a node applies them to its catalog
//!   range        40, and 90 for the tables of B in which it has removed something
//! ```
//!
//! **No answer rests on the first two lines.** A range refuses what lies below the safe points in its own log.

use crate::layout::{table_of, table_span};
use crate::{Key, Span, Timestamp};
use bincode::{Decode, Encode};
use std::collections::BTreeMap;
use std::sync::Arc;

/// A timestamp for each database.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct SafePoints {
    general: Timestamp,
    /// The databases that lie below it, by OID.
    held: BTreeMap<u32, Timestamp>,
}

impl SafePoints {
    /// The same for all databases.
    pub fn uniform(general: Timestamp) -> SafePoints {
        SafePoints { general, held: BTreeMap::new() }
    }

    /// That of a database which nothing of its own holds back. None is higher.
    pub fn highest(&self) -> Timestamp {
        self.general
    }

    /// That of the system tables and of transaction records, which all databases share.
    pub fn lowest(&self) -> Timestamp {
        self.held.values().copied().min().unwrap_or(self.general)
    }

    /// That of a database; without one, that of a reader of all.
    pub fn of(&self, database: Option<u32>) -> Timestamp {
        database.and_then(|own| self.held.get(&own)).copied().unwrap_or(self.general)
    }

    /// Lowers that of a database, or without one those of all.
    pub fn hold(&mut self, database: Option<u32>, at: Timestamp) {
        match database {
            _ if at >= self.of(database) => {}
            Some(database) => _ = self.held.insert(database, at),
            None => {
                self.general = at;
                self.held.retain(|_, own| *own < at);
            }
        }
    }

    /// Takes the lower one for each database.
    pub fn lower(&mut self, other: &SafePoints) {
        self.hold(None, other.general);
        other.held.iter().for_each(|(database, at)| self.hold(Some(*database), *at));
    }

    /// Takes the higher one for each database.
    pub fn raise(&mut self, other: &SafePoints) {
        let mut raised = SafePoints::uniform(self.general.max(other.general));
        for database in self.held.keys().chain(other.held.keys()).copied().map(Some) {
            raised.hold(database, self.of(database).max(other.of(database)));
        }
        *self = raised;
    }

    /// What may be collected, given storage ids with their databases. All other keys go by the lowest.
    pub fn horizon(&self, storages: impl IntoIterator<Item = (u32, u32)>) -> Horizon {
        let (safe_point, mut tables) = (self.lowest(), TableSafePoints::default());
        for (storage, database) in storages {
            if self.of(Some(database)) > safe_point {
                tables.raise(storage, self.of(Some(database)));
            }
        }
        Horizon { safe_point, tables: Arc::new(tables) }
    }
}

/// Safe points of single tables, by storage id.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct TableSafePoints(BTreeMap<u32, Timestamp>);

impl TableSafePoints {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn iter(&self) -> impl Iterator<Item = (u32, Timestamp)> {
        self.0.iter().map(|(table, at)| (*table, *at))
    }

    /// That of a key's table; zero if it has none.
    pub fn of(&self, key: &Key) -> Timestamp {
        table_of(key).and_then(|table| self.0.get(&table)).copied().unwrap_or_default()
    }

    /// Those of the tables that have keys in a span.
    pub fn within(&self, span: &Span) -> impl Iterator<Item = (u32, Timestamp)> {
        let later = self.0.range(table_of(&span.start).unwrap_or(0)..);
        later
            .take_while(|(table, _)| table_span(**table).start < span.end)
            .filter(|(table, _)| span.start < table_span(**table).end)
            .map(|(table, at)| (*table, *at))
    }

    /// False if the table's is as high already.
    pub fn raise(&mut self, table: u32, at: Timestamp) -> bool {
        let own = self.0.entry(table).or_default();
        let is_higher = at > *own;
        *own = at.max(*own);
        is_higher
    }

    /// Removes those that the safe point of all keys has reached, and answers their tables.
    pub fn remove_up_to(&mut self, at: Timestamp) -> Vec<u32> {
        self.0.extract_if(.., |_, own| *own <= at).map(|(table, _)| table).collect()
    }
}

impl FromIterator<(u32, Timestamp)> for TableSafePoints {
    fn from_iter<I: IntoIterator<Item = (u32, Timestamp)>>(tables: I) -> TableSafePoints {
        TableSafePoints(tables.into_iter().collect())
    }
}

/// How far one round of garbage collection may go.
#[derive(Clone, Debug, Default)]
pub struct Horizon {
    /// For all keys.
    pub safe_point: Timestamp,
    /// The tables in which it may go further.
    pub tables: Arc<TableSafePoints>,
}

impl Horizon {
    /// That of a span's table; zero unless the span lies within one that is ahead.
    pub fn ahead(&self, span: &Span) -> Timestamp {
        let is_within = |table| span.end <= table_span(table).end;
        Some(self.tables.of(&span.start))
            .filter(|own| *own > self.safe_point && table_of(&span.start).is_some_and(is_within))
            .unwrap_or_default()
    }

    /// How far all keys of a span may be collected.
    pub fn of(&self, span: &Span) -> Timestamp {
        self.ahead(span).max(self.safe_point)
    }
}

impl From<Timestamp> for Horizon {
    fn from(safe_point: Timestamp) -> Horizon {
        Horizon { safe_point, tables: Arc::default() }
    }
}
