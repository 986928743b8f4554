//! Where the rows go that a statement writes to a partitioned table.
//!
//! A plan has one sample leaf for each shape of partition. The others are planned when a row gets there.

use crate::expr::{ColId, Expr};
use crate::logical::Target;
use crate::partition::Partitions;
use crate::partition_tree::PartitionTree;
use crate::physical::{ConflictNode, WriteTarget};
use schema::descriptor::{Column, Table};
use std::ops::Range;
use std::sync::Arc;
use types::{Datum, Oid};

/// The partitions of the table that a statement names.
#[derive(Debug)]
pub struct Routes {
    /// Columns of a new row, by position in the named table.
    pub new: Vec<ColId>,
    pub tree: Arc<PartitionTree>,
    /// One for each of [`PartitionTree::keys`].
    pub keys: Vec<RoutingKey>,
    pub conflict: Option<RoutedConflict>,
    /// One for each of [`PartitionTree::shapes`].
    pub samples: Vec<Leaf>,
}

/// A partition key.
#[derive(Clone, Debug)]
pub struct RoutingKey {
    /// Over the named table's new row; over its slots once the plan is lowered.
    pub parts: Vec<Expr>,
    /// The schema of its tables, and its parts, as errors show them.
    pub schema: String,
    pub names: Vec<String>,
}

/// ON CONFLICT in terms that hold for every partition.
#[derive(Clone, Debug)]
pub struct RoutedConflict {
    /// The arbiter indexes of the named table. `None` stands for all, also those that only a partition has.
    pub arbiters: Option<Vec<Oid>>,
    /// The columns that DO UPDATE assigns to.
    pub assigned: Option<Vec<String>>,
}

/// A partition that holds rows.
#[derive(Debug)]
pub struct Leaf {
    pub target: Target,
    /// Its own indexes for ON CONFLICT. DO UPDATE stays with the statement, where rewrites find it.
    pub arbiters: Option<Vec<u16>>,
    /// How its rows look there.
    pub from: PlaceInNamed,
}

/// Where the columns of a table stand in the one that the statement names.
#[derive(Clone, Debug)]
pub struct PlaceInNamed {
    /// For each column its position there; `None` for those of its own.
    pub positions: Vec<Option<usize>>,
    /// How many columns the named table has.
    pub width: usize,
}

impl PlaceInNamed {
    pub fn new(table: &Table, named: &Table) -> PlaceInNamed {
        let positions =
            table.columns.iter().map(|column| position_in(named, table, column)).collect();
        PlaceInNamed { positions, width: named.columns.len() }
    }

    /// A row of the table as the named one has it.
    pub fn row(&self, row: &[Datum]) -> Vec<Datum> {
        let mut out = vec![Datum::Null; self.width];
        for (value, position) in row.iter().zip(&self.positions) {
            if let Some(position) = position {
                out[*position] = value.clone();
            }
        }
        out
    }
}

/// Where the named table has a column of another table.
fn position_in(named: &Table, table: &Table, column: &Column) -> Option<usize> {
    // RETURNING makes `ctid` of the row id. A new row always gets one of its own table.
    if column.is_hidden && table.row_id().is_some_and(|own| own.id == column.id) {
        return named.position(named.row_id()?.id);
    }

    // So it does of a former key, whose columns may be dropped.
    if column.is_dropped && table.oid == named.oid && table.has_values(column) {
        return named.position(column.id);
    }

    // Columns belong together by their names, as a partition may have them in another order.
    let is_same = |other: &Column| other.is_visible() && other.name == column.name;
    named.columns.iter().position(is_same).filter(|_| column.is_visible())
}

/// [`Routes`] of a physical plan.
#[derive(Debug)]
pub struct RoutesNode {
    /// Unique in the process.
    pub id: u64,
    pub tree: Arc<PartitionTree>,
    pub keys: Vec<RoutingKey>,
    pub conflict: Option<RoutedConflict>,
    pub samples: Vec<LeafNode>,
}

/// [`Leaf`] of a physical plan.
#[derive(Debug)]
pub struct LeafNode {
    pub target: Arc<WriteTarget>,
    /// What the expressions of the target wait for, in [`crate::Plan::awaited`]. All leaves of one shape share it.
    pub awaited: Range<usize>,
    pub conflict: Option<ConflictNode>,
    pub from: PlaceInNamed,
}

/// A partitioned table above a partition: it says which rows the partition may hold.
#[derive(Clone, Debug)]
pub struct Membership {
    pub partitions: Arc<Partitions>,
    /// The partition key over the partition's new row.
    pub key: Vec<Expr>,
    /// The place of the partition, or of the one that it lies in.
    pub place: usize,
}

impl LeafNode {
    /// A row of this partition as the named table has it. What stands behind the row's columns stays behind
    /// them.
    pub fn root_row(&self, mut row: Vec<Datum>) -> Vec<Datum> {
        let behind = row.split_off(self.from.positions.len());
        let mut out = self.from.row(&row);
        out.extend(behind);
        out
    }
}
