//! What tables and views were before their recent changes, kept while a snapshot or pin of this process is older than the change.
//!
//! A change is dated by the load that has found it, which is a little later than its commit. So "unchanged since" is certain,
//! while "was this table" is a guess that readers check ([`super::lifetime`]).

use base::Timestamp;
use schema::CatalogSnapshot;
use schema::descriptor::{Descriptor, Oid, TableKind};
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// A snapshot is registered only when the oracle has answered, so changes stay for this much longer.
const MARGIN_MILLIS: u64 = 10_000;

struct Change {
    at: Timestamp,
    table: Oid,
    /// `None` for a new one.
    before: Option<Descriptor>,
}

/// True for a table or view that several sessions can use.
pub fn has_history(catalog: &CatalogSnapshot, object: &Descriptor) -> bool {
    match object {
        Descriptor::Table(table) => table.kind == TableKind::Ordinary,
        Descriptor::View(view) => {
            catalog.schema(view.schema).is_some_and(|own| !own.name.starts_with("pg_temp_"))
        }
        _ => false,
    }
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

        let changed = new.changed_since(old).filter(|own| has_history(new, own));
        let dropped = old.changed_since(new).filter(|own| has_history(old, own));
        for table in changed.chain(dropped).map(Descriptor::oid).collect::<BTreeSet<Oid>>() {
            self.changes.push_back(Change { at, table, before: old.object(table).cloned() });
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

    /// A relation as it was at a time, if it has changed since.
    pub(super) fn relation_at(&self, table: Oid, at: Timestamp) -> Option<&Descriptor> {
        self.latest.get(&table).filter(|latest| **latest > at)?;
        let later = self.changes.iter().rev().take_while(|change| change.at > at);
        later.filter(|change| change.table == table).last()?.before.as_ref()
    }

    /// The relations that have changed since a time, as they were then.
    pub(super) fn relations_at(&self, at: Timestamp) -> BTreeMap<Oid, Descriptor> {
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
