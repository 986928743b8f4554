//! Foreign keys as a write sees them: those of the written table, and those that refer to it.
//!
//! Either side may be partitioned. Then the rows lie in partitions, whose columns have numbers of their own.

use crate::partition_tree::{Fork, PartitionTree};
use crate::pruning::Values;
use schema::descriptor::{ColumnId, ForeignKey, PartitionStrategy, Table};
use std::collections::{BTreeMap, VecDeque};
use std::ops::Bound::Included;
use std::sync::Arc;
use types::{Datum, SqlError, SqlResult};

/// A foreign key of the written table.
#[derive(Clone, Debug)]
pub struct ParentKey {
    pub key: ForeignKey,
    /// The table that it refers to.
    pub table: Arc<Table>,
    /// Where the rows of that table lie, if it is partitioned.
    pub partitions: Option<Arc<PartitionedParent>>,
}

/// A referenced table that is partitioned.
#[derive(Debug)]
pub struct PartitionedParent {
    pub tree: Arc<PartitionTree>,
    /// For each of [`PartitionTree::keys`]: the places of its parts among the referenced columns.
    pub places: Vec<Vec<usize>>,
    /// For each of [`PartitionTree::shapes`]: the referenced columns there.
    pub columns: Vec<Vec<ColumnId>>,
}

/// A foreign key that refers to the written table.
#[derive(Clone, Debug)]
pub struct ChildKey {
    pub key: ForeignKey,
    /// The table that it belongs to.
    pub table: Arc<Table>,
    /// If that table is partitioned: its tree, and the key's columns in each of [`PartitionTree::shapes`].
    pub partitions: Option<(Arc<PartitionTree>, Vec<Vec<ColumnId>>)>,
}

/// A table that may hold referencing rows.
pub struct Holder<'a> {
    pub table: Arc<Table>,
    /// Those of the foreign key there.
    pub columns: &'a [ColumnId],
    /// The ascending numbers of the keys that its bounds allow.
    pub keys: Arc<[usize]>,
}

impl ParentKey {
    /// A key that refers to the root of a tree.
    pub fn partitioned(key: &ForeignKey, tree: Arc<PartitionTree>) -> SqlResult<ParentKey> {
        let (table, columns) = (tree.root(), &key.referenced_columns[..]);

        // A unique index includes the partition keys, so the values of a foreign key tell in which partition their row lies.
        let mut places = Vec::with_capacity(tree.keys.len());
        for fork in &tree.keys {
            let columns = same_columns(table, columns, fork)?;
            let parts = fork.partition_key.iter().flat_map(|key| &key.parts);
            let own: Option<Vec<usize>> =
                parts.map(|part| columns.iter().position(|id| *id == part.column)).collect();
            places.push(
                own.ok_or_else(|| SqlError::internal("a unique key lacks the partition key"))?,
            );
        }

        let columns = tree
            .shapes
            .iter()
            .map(|leaf| same_columns(table, columns, leaf))
            .collect::<SqlResult<_>>()?;
        let table = table.clone();
        let partitions = Some(Arc::new(PartitionedParent { tree, places, columns }));
        Ok(ParentKey { key: key.clone(), table, partitions })
    }

    /// The table that holds the row with these values, and the referenced columns there. It is the
    /// partitioned table itself, which holds nothing, if no partition takes such a row.
    pub fn holder(&self, values: &[Datum]) -> SqlResult<(&Arc<Table>, &[ColumnId])> {
        let nowhere = (&self.table, self.key.referenced_columns.as_slice());
        let Some(parent) = &self.partitions else { return Ok(nowhere) };

        let mut node = &parent.tree.nodes[0];
        while let Some(fork) = &node.fork {
            let key: Vec<Datum> =
                parent.places[fork.key].iter().map(|at| values[*at].clone()).collect();
            let Some(place) = fork.bounds.find(&key)? else { return Ok(nowhere) };
            node = &parent.tree.nodes[fork.first_child + place];
        }
        Ok((&node.table, &parent.columns[node.shape]))
    }
}

impl ChildKey {
    /// The key of a table, which comes with its tree if it is partitioned.
    pub fn new(
        key: &ForeignKey,
        table: Arc<Table>,
        tree: Option<Arc<PartitionTree>>,
    ) -> SqlResult<ChildKey> {
        let mut partitions = None;
        if let Some(tree) = tree {
            let columns = tree.shapes.iter().map(|leaf| same_columns(&table, &key.columns, leaf));
            let columns = columns.collect::<SqlResult<_>>()?;
            partitions = Some((tree, columns));
        }
        Ok(ChildKey { key: key.clone(), table, partitions })
    }

    /// The tables that may hold references to so many keys. `values` gives a key in the types of the referencing
    /// columns, or `None` if it must not prune.
    pub fn holders(
        &self,
        count: usize,
        values: &dyn Fn(usize) -> Option<Vec<Datum>>,
    ) -> Vec<Holder<'_>> {
        let keys: Arc<[usize]> = (0..count).collect();
        let Some((tree, columns)) = &self.partitions else {
            return vec![Holder { table: self.table.clone(), columns: &self.key.columns, keys }];
        };

        let (mut holders, mut left) =
            (Vec::new(), VecDeque::from_iter((count > 0).then_some((0, keys))));
        while let Some((at, keys)) = left.pop_front() {
            let node = &tree.nodes[at];
            let Some(fork) = &node.fork else {
                holders.push(Holder {
                    table: node.table.clone(),
                    columns: &columns[node.shape],
                    keys,
                });
                continue;
            };
            match self.divide(&node.table, fork, &keys, values) {
                Some(parts) => left.extend(
                    parts.into_iter().map(|(place, keys)| (fork.first_child + place, keys.into())),
                ),
                None => left.extend(
                    (0..fork.children).map(|place| (fork.first_child + place, keys.clone())),
                ),
            }
        }
        holders
    }

    /// The keys for each partition of one table, by its place. `None` if they do not prune there.
    fn divide(
        &self,
        table: &Table,
        fork: &Fork,
        keys: &[usize],
        values: &dyn Fn(usize) -> Option<Vec<Datum>>,
    ) -> Option<BTreeMap<usize, Vec<usize>>> {
        let (key, columns) = (
            table.partition_key.as_ref()?,
            same_columns(&self.table, &self.key.columns, table).ok()?,
        );
        let places: Vec<_> = key
            .parts
            .iter()
            .map(|part| columns.iter().position(|id| *id == part.column && part.hash == 0))
            .collect();
        let needed = if matches!(key.strategy, PartitionStrategy::Hash) { places.len() } else { 1 };
        if places[..needed].contains(&None) {
            return None;
        }

        let mut parts: BTreeMap<usize, Vec<usize>> = BTreeMap::new();
        for number in keys {
            let values = values(*number)?;
            let only = |at: usize| {
                Values::Between(Included(values[at].clone()), Included(values[at].clone()))
            };
            let region = places.iter().map(|place| place.map_or(Values::Any, only)).collect();
            for place in fork.bounds.meeting(&[region]) {
                parts.entry(place).or_default().push(*number);
            }
        }
        Some(parts)
    }

    /// The key that this one stands for in another table above: a foreign key that refers to a partitioned
    /// table has a copy for each partition.
    pub fn above(&self, table: &Table) -> Option<&ForeignKey> {
        let mut key = &self.key;
        while key.references != table.oid {
            key = self.table.foreign_keys.iter().find(|above| above.oid == key.parent)?;
        }
        Some(key)
    }

    /// The key that a user has declared.
    pub fn declared(&self) -> &ForeignKey {
        let mut key = &self.key;
        while let Some(above) = self.table.foreign_keys.iter().find(|k| k.oid == key.parent) {
            key = above;
        }
        key
    }
}

/// Columns of a table in a partition of it.
pub fn same_columns(
    table: &Table,
    columns: &[ColumnId],
    partition: &Table,
) -> SqlResult<Vec<ColumnId>> {
    if table.oid == partition.oid {
        return Ok(columns.to_vec());
    }
    let there = |id: &ColumnId| Some(partition.column_named(&table.column(*id)?.name)?.id);
    let found: Option<Vec<ColumnId>> = columns.iter().map(there).collect();
    found.ok_or_else(|| SqlError::internal("a partition lacks a column of a foreign key"))
}
