//! What a foreign key needs in order to act: its table, a unique index there, and a copy for each partition.

use super::{Invariant, Validator};
use crate::descriptor::{ForeignKey, Oid, Table};
use std::collections::{BTreeMap, BTreeSet};

impl Validator<'_> {
    pub(super) fn foreign_keys(&mut self, table: &Table) {
        // A key has as many copies as its table has partitions, so no step searches the list.
        let mut copies: BTreeMap<Oid, BTreeSet<Oid>> =
            table.foreign_keys.iter().map(|key| (key.oid, BTreeSet::new())).collect();
        for key in &table.foreign_keys {
            copies.entry(key.parent).and_modify(|own| _ = own.insert(key.references));
        }

        // The key of a partition does what that of the table above says, which answers for it.
        for key in &table.foreign_keys {
            if key.parent == 0 || copies.contains_key(&key.parent) {
                self.foreign_key(key, &copies[&key.oid]);
            }
        }
    }

    /// `covered`: the tables that the copies of the key refer to.
    fn foreign_key(&mut self, key: &ForeignKey, covered: &BTreeSet<Oid>) {
        let catalog = self.catalog;
        let Some(parent) = catalog.table(key.references) else {
            let detail = format!("relation {} does not exist", key.references);
            return self.add(Invariant::DependencyExists, key.oid, key.references, detail);
        };
        if key.parent == 0 && !parent.index_for(key).is_some_and(|index| index.is_finished()) {
            let detail =
                format!("table {} has no unique key on the referenced columns", parent.name);
            self.add(Invariant::ForeignKeyHasIndex, key.oid, parent.oid, detail);
        }

        let rule = Invariant::ForeignKeyCoversPartitions;
        if parent.is_partitioned() {
            for partition in catalog.children(parent).filter(|own| !covered.contains(&own.oid)) {
                let detail = format!("partition {} is not covered", partition.name);
                self.add(rule, key.oid, partition.oid, detail);
            }
        }
        let covered = covered.iter().filter_map(|oid| catalog.table(*oid));
        for former in covered.filter(|own| !own.parents.contains(&parent.oid)) {
            let detail =
                format!("table {} is no longer a partition of {}", former.name, parent.name);
            self.add(rule, key.oid, former.oid, detail);
        }
    }
}
