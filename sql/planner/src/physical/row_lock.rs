//! SELECT … FOR UPDATE.

use super::goal::driven_fraction;
use super::write::key_slot;
use super::{NeededColumns, PhysicalPlanner};
use plan::expr::ColId;
use plan::logical::{LogicalPlan, RowLock};
use plan::physical::*;
use schema::descriptor::Table;
use std::sync::Arc;
use types::SqlResult;

impl PhysicalPlanner<'_> {
    /// SELECT … FOR UPDATE. Where nothing stands between the locks and the one table, the scan locks
    /// by itself: it can check its condition again on the newest version of a row.
    pub(super) fn lock(
        &mut self,
        input: LogicalPlan,
        targets: Vec<(Arc<Table>, ColId)>,
        lock: RowLock,
        needed: &NeededColumns,
        rows: f64,
    ) -> SqlResult<PhysicalPlan> {
        self.is_read_only = false;
        let mut input = input;
        if lock_in_scan(&mut input, lock) {
            return self.rel(input, needed);
        }

        // So it does below a sort that its index saves.
        if driven_fraction(&input).is_some() {
            let mut sorted = input.clone();
            if lock_below_sort(&mut sorted, lock) {
                let node = self.rel(sorted, needed)?;
                if is_scan(&node) {
                    return Ok(node);
                }
            }
        }

        // Rows are locked by their keys, so the input has to give these.
        let mut below = needed.clone();
        below.extend(targets.iter().map(|(_, key)| *key));
        let mut node = self.rel(input, &below)?;

        // `FOR UPDATE OF a, b` has an operator for each table.
        for (_, key) in targets {
            let slot = key_slot(&node, key)?;
            let columns = node.columns.clone();
            let op = Op::Lock { input: Box::new(node), key: slot, lock, limit: None };
            node = self.node(op, columns, rows);
        }
        Ok(node)
    }
}

/// See [`Plan::may_restart`].
pub(super) fn may_restart(root: &PhysicalPlan, awaited: &[Awaited]) -> bool {
    let subqueries = awaited.iter().filter_map(|awaited| match awaited {
        Awaited::Query(sub) => Some(&sub.node),
        Awaited::Call(_) => None,
    });
    subqueries.chain([root]).flat_map(PhysicalPlan::descendants).any(|node| match &node.op {
        Op::Lock { .. } | Op::Merge(_) => true,
        Op::Update(update) => !update.locked,
        Op::Delete(delete) => !delete.locked,
        Op::Scan(scan) => scan.lock.is_some() && scan.table.is_partition(),
        _ => false,
    })
}

fn lock_below_sort(rel: &mut LogicalPlan, lock: RowLock) -> bool {
    match rel {
        LogicalPlan::Sort { input, .. }
        | LogicalPlan::Project { input, .. }
        | LogicalPlan::Extend { input, .. } => lock_below_sort(input, lock),
        _ => lock_in_scan(rel, lock),
    }
}

/// A scan, under projections at most.
fn is_scan(node: &PhysicalPlan) -> bool {
    match &node.op {
        Op::Project { input, .. } => is_scan(input),
        other => matches!(other, Op::Scan(_)),
    }
}

/// Marks the scan under projections and filters as locking; false when it is not that simple.
pub(super) fn lock_in_scan(rel: &mut LogicalPlan, lock: RowLock) -> bool {
    match rel {
        LogicalPlan::Get(get) => {
            get.lock = Some(lock);
            true
        }
        // A scan cannot wait for a subquery, so it would lock rows that the condition leaves out.
        LogicalPlan::Filter { input, predicate } => {
            matches!(**input, LogicalPlan::Get(_))
                && !predicate.waits()
                && lock_in_scan(input, lock)
        }
        LogicalPlan::Project { input, .. } => lock_in_scan(input, lock),
        _ => false,
    }
}
