//! SELECT … FOR UPDATE, and the locks of UPDATE and DELETE.

use super::goal::driven_fraction;
use super::recheck::RecheckPlanner;
use super::subquery::read_ctes;
use super::write::key_slot;
use super::{NeededColumns, PhysicalPlanner, estimate};
use base::api::lock::{LockStrength, LockWait};
use plan::expr::{ColId, ExprKind, SubqueryKind};
use plan::logical::{LogicalPlan, RowLock};
use plan::physical::*;
use plan::volatility::is_pure;
use schema::{Table, TableKind};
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

        // Outputs with effects are computed before the lock, and again if the row has changed.
        let may_scan_lock = !(self.rechecks_rows && has_output_effects(&input));
        if may_scan_lock && lock_in_scan(&mut input, lock) {
            return self.rel(input, needed);
        }

        // So it does below a sort that its index saves.
        if may_scan_lock && driven_fraction(&input).is_some() {
            let mut sorted = input.clone();
            if lock_below_sort(&mut sorted, lock) {
                let node = self.rel(sorted, needed)?;
                if is_scan(&node) {
                    return Ok(node);
                }
            }
        }

        // One operator locks all tables: a row is checked again with the newest version of each.
        let mut keys: Vec<_> = targets.into_iter().map(|(table, key)| (table, key, lock)).collect();
        while let LogicalPlan::Lock { input: inner, targets, lock } = &mut input {
            keys.splice(..0, targets.iter().map(|(table, key)| (table.clone(), *key, *lock)));
            input = inner.take();
        }

        keys.retain(|(table, key, lock)| !lock_in_correlated_with(&mut input, table, *key, *lock));
        if keys.is_empty() {
            return self.rel(input, needed);
        }
        let keys: Vec<_> = keys.into_iter().map(|(_, key, lock)| (key, lock)).collect();
        self.lock_by_keys(input, &keys, needed, rows)
    }

    /// The rows of an UPDATE or DELETE, and whether they come locked. Otherwise the write locks them, and runs again if one
    /// has changed.
    pub(super) fn rows_to_write(
        &mut self,
        mut input: LogicalPlan,
        (table, row_key): (&Table, ColId),
        strength: LockStrength,
        needed: &NeededColumns,
    ) -> SqlResult<(PhysicalPlan, bool)> {
        // A plain scan checks its condition again by itself. A join may leave out rows that its scans would have locked.
        let lock = RowLock { strength, wait: LockWait::Block, is_lock_only: false };
        let is_plain = matches!(input, LogicalPlan::Get(_) | LogicalPlan::Filter { .. });
        if is_plain && lock_in_scan(&mut input, lock) {
            return Ok((self.rel(input, needed)?, true));
        }

        // A locking subquery hands on rows that have changed. They must not send the statement back to its start.
        if self.rechecks_writes && table.kind != TableKind::Virtual && !repeats_effects(&input) {
            let rows = estimate(&input);
            return Ok((self.lock_by_keys(input, &[(row_key, lock)], needed, rows)?, true));
        }
        Ok((self.rel(input, needed)?, false))
    }

    fn lock_by_keys(
        &mut self,
        mut input: LogicalPlan,
        keys: &[(ColId, RowLock)],
        needed: &NeededColumns,
        rows: f64,
    ) -> SqlResult<PhysicalPlan> {
        let shown: Vec<ColId> =
            input.columns().into_iter().filter(|c| needed.contains(c)).collect();
        let (numbered, is_wanted) =
            (Vec::from_iter(keys.iter().map(|(key, _)| *key).enumerate()), self.rechecks_rows);
        let mut rechecker =
            RecheckPlanner { planner: self, tables: Vec::new(), copies: Vec::new() };
        let single = is_wanted.then(|| rechecker.plan(&mut input, &numbered, needed)).flatten();
        let RecheckPlanner { tables, copies, .. } = rechecker;
        self.rechecks_rows &= single.is_some();

        let copies = if single.is_some() { copies } else { Vec::new() };
        let mut below = needed.clone();
        below.extend(numbered.iter().chain(&copies).map(|(_, column)| *column));
        let input = Box::new(self.rel(input, &below)?);

        let slot = |column: ColId| key_slot(&input, column);
        let targets = keys
            .iter()
            .map(|&(key, lock)| Ok(LockTarget { key: slot(key)?, lock }))
            .collect::<SqlResult<_>>()?;
        let copies = copies
            .into_iter()
            .map(|(outer, column)| Ok((outer, slot(column)?)))
            .collect::<SqlResult<_>>()?;
        let emit = shown.iter().copied().map(slot).collect::<SqlResult<_>>()?;

        let is_pure = single.as_ref().is_some_and(|rel| is_pure(rel) && read_ctes(rel).is_empty());
        let node = single.map(|rel| self.rel_arranged(rel, &shown)).transpose()?;
        let recheck = node.map(|node| Box::new(Recheck { node, tables, copies, is_pure }));
        Ok(self.node(Op::Lock { input, targets, emit, recheck, limit: None }, shown, rows))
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

/// True if the plan or one of its subqueries has FOR UPDATE or the like.
pub(super) fn has_locking_clause(rel: &LogicalPlan) -> bool {
    let mut found = false;
    let mut look = |rel: &LogicalPlan| found |= matches!(rel, LogicalPlan::Lock { .. });
    rel.visit(&mut look);
    rel.visit_exprs(&mut |expr| {
        if let ExprKind::Subquery(sub) = &expr.kind {
            sub.rel.visit(&mut look);
        }
    });
    found
}

/// True if a recheck might run a subquery once more that has effects and should run once. Only a single value is kept for it.
fn repeats_effects(rel: &LogicalPlan) -> bool {
    let mut found = false;
    rel.visit_exprs(&mut |expr| {
        if let ExprKind::Subquery(sub) = &expr.kind {
            let is_value = matches!(sub.kind, SubqueryKind::Scalar | SubqueryKind::Array);
            found |= !is_value && !is_pure(&sub.rel);
        }
    });
    found
}

fn has_output_effects(rel: &LogicalPlan) -> bool {
    match rel {
        LogicalPlan::Sort { input, .. } => has_output_effects(input),
        LogicalPlan::Project { input, exprs } | LogicalPlan::Extend { input, exprs } => {
            exprs.iter().any(|(_, expr)| expr.waits() && expr.has_volatile())
                || has_output_effects(input)
        }
        _ => false,
    }
}

/// Moves a lock into the subquery with a correlated WITH that its rows come from, if there is one. PostgreSQL locks there
/// too, and a recheck still finds the rows of the WITH queries.
fn lock_in_correlated_with(
    rel: &mut LogicalPlan,
    table: &Arc<Table>,
    key: ColId,
    lock: RowLock,
) -> bool {
    let below = |input: &mut LogicalPlan, key: ColId| {
        input.columns().contains(&key)
            && plan::walk::deep(|| lock_in_correlated_with(input, table, key, lock))
    };

    match rel {
        LogicalPlan::With { ctes, body }
            if ctes.iter().any(|cte| !cte.rel.free_columns().is_empty()) =>
        {
            let targets = vec![(table.clone(), key)];
            **body = LogicalPlan::Lock { input: Box::new(body.take()), targets, lock };
            true
        }
        LogicalPlan::Project { input, exprs } | LogicalPlan::Extend { input, exprs } => {
            let source = exprs.iter().find(|(id, _)| *id == key);
            source
                .map_or(Some(key), |(_, expr)| expr.as_column())
                .is_some_and(|key| below(input, key))
        }
        LogicalPlan::Join { left, right, .. } => below(left, key) || below(right, key),
        LogicalPlan::With { body: input, .. }
        | LogicalPlan::Filter { input, .. }
        | LogicalPlan::Sort { input, .. }
        | LogicalPlan::Limit { input, .. }
        | LogicalPlan::Barrier { input } => below(input, key),
        _ => false,
    }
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
fn lock_in_scan(rel: &mut LogicalPlan, lock: RowLock) -> bool {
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
