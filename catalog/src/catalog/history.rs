//! What tables were before their recent changes, kept while a snapshot of this process is older than the change.
//!
//! A change is dated by the load that has found it, which is a little later than its commit. So "unchanged since" is certain,
//! while "was this table" is a guess that readers check ([`super::lifetime`]).

use base::Timestamp;
use schema::CatalogSnapshot;
use schema::descriptor::{Object, Oid, Table, TableKind};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

/// A snapshot is registered only when the oracle has answered, so changes stay for this much longer.
const MARGIN_MILLIS: u64 = 10_000;

struct Change {
    at: Timestamp,
    table: Oid,
    /// `None` for a new table.
    before: Option<Arc<Table>>,
}

#[derive(Default)]
pub(super) struct History {
    /// Changes up to this time are unknown.
    floor: Timestamp,
    /// The oldest first.
    changes: VecDeque<Change>,
    /// The last of `changes` for each table.
    latest: BTreeMap<Oid, Timestamp>,
}

impl History {
    /// Notes the differences that a load at this time has found.
    pub(super) fn note(&mut self, old: &CatalogSnapshot, new: &CatalogSnapshot, at: Timestamp) {
        if self.floor == Timestamp::ZERO {
            self.floor = at;
            return;
        }

        let changed = new.changed_since(old).chain(old.changed_since(new)).filter_map(Table::of);
        let shared = changed.filter(|table| table.kind == TableKind::Ordinary);
        for table in shared.map(|table| table.oid).collect::<BTreeSet<Oid>>() {
            self.changes.push_back(Change { at, table, before: old.table(table).cloned() });
            self.latest.insert(table, at);
        }
    }

    /// Forgets the changes that all snapshots from this one on see.
    pub(super) fn trim(&mut self, oldest: Timestamp) {
        let seen = |change: &Change| change.at.millis() + MARGIN_MILLIS < oldest.millis();
        let count = self.changes.partition_point(seen);
        for change in self.changes.drain(..count) {
            self.floor = change.at;
            if self.latest.get(&change.table) == Some(&change.at) {
                self.latest.remove(&change.table);
            }
        }
    }

    /// No table has changed since then.
    pub(super) fn last_change(&self) -> Timestamp {
        self.changes.back().map_or(self.floor, |change| change.at)
    }

    /// The table has not changed since then.
    pub(super) fn last_change_of(&self, table: Oid) -> Timestamp {
        self.latest.get(&table).copied().unwrap_or(self.floor)
    }

    /// The tables that have changed since a time, as they were then.
    pub(super) fn tables_at(&self, at: Timestamp) -> BTreeMap<Oid, Arc<Table>> {
        let mut tables = BTreeMap::new();
        for change in self.changes.iter().rev().take_while(|change| change.at > at) {
            match &change.before {
                Some(before) => tables.insert(change.table, before.clone()),
                None => tables.remove(&change.table),
            };
        }
        tables
    }
}
