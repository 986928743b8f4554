//! Foreign keys as a write sees them: those of the written table, and those that refer to it.
//!
//! Either side may be partitioned. Then the rows lie in partitions, whose columns have numbers of their own.

use crate::partition_tree::PartitionTree;
use schema::descriptor::{ColumnId, ForeignKey, Table};
use smallvec::SmallVec;
use std::sync::Arc;
use types::{Datum, SqlResult};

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

impl ParentKey {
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
    /// The tables that hold the referencing rows, with the key's columns there.
    pub fn holders(&self) -> SmallVec<[(&Arc<Table>, &Vec<ColumnId>); 1]> {
        let Some((tree, columns)) = &self.partitions else {
            return [(&self.table, &self.key.columns)].into();
        };
        let leaves = tree.nodes.iter().filter(|node| node.fork.is_none());
        leaves.map(|leaf| (&leaf.table, &columns[leaf.shape])).collect()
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
