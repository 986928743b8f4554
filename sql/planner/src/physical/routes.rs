//! Partitions of a table that is written to.

use super::{PhysicalPlanner, PlanContext};
use plan::expr::{ColId, Expr};
use plan::logical::ConflictUpdate;
use plan::physical::{Awaited, ConflictNode};
use plan::routes::{Leaf, LeafNode, Membership, Routes, RoutesNode};
use plan::{ColumnMeta, Plan};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use types::{SqlError, SqlResult};

/// Plans the write to one more partition for a finished plan. `None` if it makes other calls than the sample of its shape.
pub fn plan_leaf(
    leaf: Leaf,
    columns: Vec<ColumnMeta>,
    (plan, sample): (&Plan, &LeafNode),
    context: &PlanContext<'_>,
) -> SqlResult<Option<LeafNode>> {
    let mut lower = PhysicalPlanner::new(columns, context);
    lower.first_awaited = sample.awaited.start;
    let target = lower.target(leaf.target)?;

    let known = &plan.awaited[sample.awaited.clone()];
    let is_same = |pair: (&Awaited, &Awaited)| match pair {
        (Awaited::Call(own), Awaited::Call(other)) => own == other,
        _ => matches!(pair, (Awaited::Query(_), Awaited::Query(_))),
    };
    let fits = lower.awaited.len() <= known.len() && lower.awaited.iter().zip(known).all(is_same);

    let conflict = sample
        .conflict
        .clone()
        .zip(leaf.arbiters)
        .map(|(shared, indexes)| ConflictNode { indexes, ..shared });
    Ok(fits.then(|| LeafNode {
        target,
        awaited: sample.awaited.clone(),
        conflict,
        from: leaf.from,
    }))
}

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
        let mut keys = routes.keys.clone();
        for key in &mut keys {
            key.parts = self.exprs(std::mem::take(&mut key.parts), &routes.new)?;
        }

        let mut samples = Vec::with_capacity(routes.samples.len());
        for leaf in &routes.samples {
            let conflict = leaf.arbiters.clone().map(|indexes| {
                self.leaf_conflict(indexes, update, &leaf.from.positions, &routes.new)
            });
            // Its calls are numbered as `plan_leaf` will number them.
            let (first, shared) = (self.awaited.len(), std::mem::take(&mut self.shared_calls));
            let target = self.target(leaf.target.clone())?;
            self.shared_calls = shared;
            samples.push(LeafNode {
                target,
                awaited: first..self.awaited.len(),
                conflict: conflict.transpose()?,
                from: leaf.from.clone(),
            });
        }

        static NEXT_ID: AtomicU64 = AtomicU64::new(0);
        let id = NEXT_ID.fetch_add(1, Ordering::Relaxed);
        let node = Arc::new(RoutesNode {
            id,
            tree: routes.tree.clone(),
            keys,
            conflict: routes.conflict.clone(),
            samples,
        });
        self.known_routes = Some((routes.clone(), node.clone()));
        Ok(node)
    }

    /// ON CONFLICT for one partition. Its expressions are over rows of the named table, whose columns are
    /// found at the partition's positions.
    fn leaf_conflict(
        &mut self,
        indexes: Vec<u16>,
        update: Option<&ConflictUpdate>,
        from: &[Option<usize>],
        new: &[ColId],
    ) -> SqlResult<ConflictNode> {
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
        let layout = [old.as_slice(), &excluded, &[update.stamp, update.holder]].concat();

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
