//! The tables above and below a table. A generation tells in constant time whether any below have changed.

use super::{CatalogSnapshot, NEXT_ID};
use crate::descriptor::{Oid, Table};
use std::sync::Arc;
use std::sync::atomic::Ordering;

impl CatalogSnapshot {
    /// Unique in the process to one state of a partitioned table and all its partitions.
    pub fn partition_generation(&self, table: Oid) -> Option<u64> {
        self.generations.get(&table).copied()
    }

    /// The partitions of a table, or the tables that inherit from it.
    pub fn children<'a>(&'a self, table: &Table) -> impl Iterator<Item = &'a Arc<Table>> {
        table.children_by(|oid| self.table(oid))
    }

    pub fn has_children(&self, table: &Table) -> bool {
        self.children(table).next().is_some()
    }

    /// The partitioned tables above a partition, the nearest first.
    pub fn partition_ancestors<'a>(
        &'a self,
        table: &Table,
    ) -> impl Iterator<Item = &'a Arc<Table>> + use<'a> {
        let parent = move |table: &Table| {
            self.table(*table.parents.first().filter(|_| table.is_partition())?)
        };
        std::iter::successors(parent(table), move |table| parent(table))
    }

    /// An ancestor that is missing is being replaced too, and renews those above it when it is added.
    pub(super) fn renew_generations(&mut self, changed: &Table) {
        // A transaction's stale ATTACH may close a cycle with a committed one.
        let ancestors = self.partition_ancestors(changed).take(self.generations.len());
        let tables: Vec<Oid> = ancestors.map(|table| table.oid).collect();
        for table in tables.into_iter().chain(changed.is_partitioned().then_some(changed.oid)) {
            self.generations.insert(table, NEXT_ID.fetch_add(1, Ordering::Relaxed));
        }
    }
}
