//! A partitioned table with all its partitions and their sorted bounds. All plans of a process share it
//! (`docs/design/queries.md#partitioned-tables`).

use crate::eval::Env;
use crate::expr::Expr;
use crate::partition::{Limits, Partitions};
use crate::partition_shape::Shape;
use crate::pruning::KeyTest;
use rustc_hash::FxHashMap;
use schema::{Oid, Table};
use std::sync::Arc;
use types::SqlResult;

#[derive(Debug, Default)]
pub struct PartitionTree {
    /// Breadth first, so the root is number 0 and siblings stand together.
    pub nodes: Vec<PartitionNode>,
    /// A table for each distinct partition key.
    pub keys: Vec<Arc<Table>>,
    /// A leaf for each distinct shape: its columns, triggers and constraints.
    pub shapes: Vec<Arc<Table>>,
    /// The catalog's number for this state of the table, if it has one.
    pub generation: Option<u64>,
    numbers: FxHashMap<Oid, usize>,
}

#[derive(Debug)]
pub struct PartitionNode {
    pub table: Arc<Table>,
    parent: Option<usize>,
    /// Set if it is partitioned.
    pub fork: Option<Fork>,
    /// For a leaf: its place in [`PartitionTree::shapes`].
    pub shape: usize,
}

/// How a partitioned table divides its rows.
#[derive(Debug)]
pub struct Fork {
    /// A place in [`PartitionTree::keys`].
    pub key: usize,
    pub bounds: Arc<Partitions>,
    /// The node of the partition that the bounds know as 0.
    pub first_child: usize,
    pub(crate) children: usize,
}

impl PartitionTree {
    pub fn new(
        root: &Arc<Table>,
        find: &dyn Fn(Oid) -> Option<Arc<Table>>,
    ) -> SqlResult<PartitionTree> {
        let node = |table, parent| PartitionNode { table, parent, fork: None, shape: 0 };
        let mut tree =
            PartitionTree { nodes: vec![node(root.clone(), None)], ..PartitionTree::default() };
        let (mut keys, mut shapes, mut at) = (FxHashMap::default(), FxHashMap::default(), 0);

        while let Some(table) = tree.nodes.get(at).map(|node| node.table.clone()) {
            tree.numbers.insert(table.oid, at);
            let children: Vec<_> = table.children_by(find).collect();
            if let Some(bounds) = Partitions::of(&table, &children)? {
                let key = intern(&mut keys, Shape::of_key(&table), &mut tree.keys, &table);
                let (bounds, first_child) = (Arc::new(bounds), tree.nodes.len());
                tree.nodes[at].fork =
                    Some(Fork { key, bounds, first_child, children: children.len() });
                tree.nodes.extend(children.into_iter().map(|child| node(child, Some(at))));
            } else {
                let ancestors =
                    tree.path(at).filter_map(|own| Some((&*own.table, own.fork.as_ref()?.key)));
                let shape = Shape::of_leaf(&table, ancestors);
                tree.nodes[at].shape = intern(&mut shapes, shape, &mut tree.shapes, &table);
            }
            at += 1;
        }
        Ok(tree)
    }

    pub fn root(&self) -> &Arc<Table> {
        &self.nodes[0].table
    }

    pub fn number(&self, table: Oid) -> Option<usize> {
        self.numbers.get(&table).copied()
    }

    pub fn node(&self, table: Oid) -> Option<&PartitionNode> {
        Some(&self.nodes[self.number(table)?])
    }

    /// A node and its ancestors, up to the root.
    pub fn path(&self, node: usize) -> impl Iterator<Item = &PartitionNode> {
        std::iter::successors(self.nodes.get(node), |own| self.nodes.get(own.parent?))
    }

    /// The partitions that hold rows.
    pub fn leaves(&self) -> impl Iterator<Item = &Arc<Table>> {
        self.nodes.iter().filter(|node| node.fork.is_none()).map(|node| &node.table)
    }

    /// Adds the leaves that may hold rows which pass the tests, one for each of [`PartitionTree::keys`].
    pub fn prune(
        &self,
        tests: &[Option<(KeyTest, Arc<Limits>)>],
        env: &Env<'_>,
        leaves: &mut Vec<usize>,
    ) {
        // A value that fails prunes nothing. The scan reports it, if a row gets there.
        let regions = tests
            .iter()
            .map(|test| test.as_ref().and_then(|(test, all)| test.regions(all, env).ok()));
        let regions: Vec<_> = regions.collect();

        let mut left = vec![0];
        while let Some(at) = left.pop() {
            let Some(fork) = &self.nodes[at].fork else {
                leaves.push(at);
                continue;
            };
            match &regions[fork.key] {
                Some(regions) => left.extend(
                    fork.bounds.meeting(regions).into_iter().map(|place| fork.first_child + place),
                ),
                None => left.extend(fork.first_child..fork.first_child + fork.children),
            }
        }
    }
}

/// The number of a shape. The first table that has it becomes its sample.
fn intern(
    known: &mut FxHashMap<Shape, usize>,
    shape: Shape,
    samples: &mut Vec<Arc<Table>>,
    table: &Arc<Table>,
) -> usize {
    *known.entry(shape).or_insert_with(|| {
        samples.push(table.clone());
        samples.len() - 1
    })
}

/// Marks the scan of a partitioned table that stands for those of its partitions. It is expanded before a plan runs.
#[derive(Clone, Debug)]
pub struct Unexpanded {
    pub tree: Arc<PartitionTree>,
    /// Each of [`PartitionTree::keys`] over the columns of the scan; empty if it cannot prune.
    pub keys: Vec<Vec<Expr>>,
    /// It finds the rows of an UPDATE or DELETE.
    pub is_target: bool,
}

/// The leaves that pruning has left, by table and [`Unexpanded::is_target`]. A table that is not listed keeps all.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Selection(pub Vec<((Oid, bool), Vec<usize>)>);

impl Selection {
    pub const ALL: &Selection = &Selection(Vec::new());

    pub fn leaves(&self, tree: &PartitionTree, is_target: bool) -> Vec<Arc<Table>> {
        match self.0.iter().find(|(of, _)| *of == (tree.root().oid, is_target)) {
            Some((_, leaves)) => leaves.iter().map(|at| tree.nodes[*at].table.clone()).collect(),
            None => tree.leaves().cloned().collect(),
        }
    }
}
