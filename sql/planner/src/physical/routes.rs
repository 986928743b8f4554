//! Partitions of a table that is written to.

use super::PhysicalPlanner;
use plan::expr::{ColId, Expr};
use plan::logical::{Conflict, ConflictUpdate};
use plan::physical::ConflictNode;
use plan::routes::{Fork, LeafNode, Membership, Routes, RoutesNode};
use std::sync::Arc;
use types::{SqlError, SqlResult};

impl PhysicalPlanner<'_> {
    /// The partitions of the table that a statement names. UPDATE has a plan for each partition, and all of
    /// them may move rows to any other: they share the routes. `update`: DO UPDATE of an INSERT, which all partitions share too.
    pub(super) fn routes(
        &mut self,
        routes: &Arc<Routes>,
        update: Option<&ConflictUpdate>,
    ) -> SqlResult<Arc<RoutesNode>> {
        if let Some((known, node)) = &self.known_routes
            && Arc::ptr_eq(known, routes)
        {
            return Ok(node.clone());
        }

        // The partition keys are over a new row of the named table.
        let mut forks = Vec::with_capacity(routes.forks.len());
        for fork in &routes.forks {
            forks.push(Fork {
                table: fork.table.clone(),
                names: fork.names.clone(),
                partitions: fork.partitions.clone(),
                key: self.exprs(fork.key.clone(), &routes.new)?,
                next: fork.next.clone(),
            });
        }

        // Each partition has constraints, triggers and indexes of its own.
        let mut leaves = Vec::with_capacity(routes.leaves.len());
        for leaf in &routes.leaves {
            let conflict = leaf
                .conflict
                .as_ref()
                .map(|c| self.leaf_conflict(c, update, &leaf.from.positions, &routes.new));
            leaves.push(LeafNode {
                target: self.target(leaf.target.clone())?,
                conflict: conflict.transpose()?,
                from: leaf.from.clone(),
            });
        }

        let node = Arc::new(RoutesNode { forks, leaves });
        self.known_routes = Some((routes.clone(), node.clone()));
        Ok(node)
    }

    /// ON CONFLICT for one partition. Its expressions are over rows of the named table, whose columns are
    /// found at the partition's positions.
    fn leaf_conflict(
        &mut self,
        conflict: &Conflict,
        update: Option<&ConflictUpdate>,
        from: &[Option<usize>],
        new: &[ColId],
    ) -> SqlResult<ConflictNode> {
        let indexes = conflict.indexes.clone();
        let Some(update) = update else {
            let (old_policies, new_policies) = (Vec::new(), Vec::new());
            return Ok(ConflictNode { indexes, update: None, old_policies, new_policies });
        };

        // A column that the named table does not have is read by none of the expressions.
        let mut own_row = |row: &[ColId]| -> Vec<ColId> {
            let mut own = || self.new_column("?own?", types::SqlType::UNKNOWN);
            from.iter().map(|position| position.map_or_else(&mut own, |at| row[at])).collect()
        };
        let (old, excluded, new) = (own_row(&update.old), own_row(&update.excluded), own_row(new));
        let layout = [old.as_slice(), &excluded, &[update.stamp]].concat();

        let mut assignments = Vec::with_capacity(update.assignments.len());

        // A column may have another position in the partition.
        for (position, value) in &update.assignments {
            let here = from.iter().position(|from| *from == Some(*position));
            let here = here.ok_or_else(|| SqlError::internal("a partition lacks a column"))?;
            assignments.push((here, self.expr(value.clone(), &layout)?));
        }
        let filter = self.optional_expr(update.filter.clone(), &layout)?;
        let old_policies = self.policies(update.old_policies.clone(), &old)?;
        let new_policies = self.policies(update.new_policies.clone(), &new)?;
        let update = Some((assignments, filter));
        Ok(ConflictNode { indexes, update, old_policies, new_policies })
    }

    pub(super) fn memberships(
        &mut self,
        memberships: Vec<Membership>,
        layout: &[ColId],
    ) -> SqlResult<Vec<Membership>> {
        let mut lowered = Vec::with_capacity(memberships.len());
        for membership in memberships {
            let key: Vec<Expr> = self.exprs(membership.key, layout)?;
            lowered.push(Membership { key, ..membership });
        }
        Ok(lowered)
    }
}
