//! The rows that UPDATE, DELETE and MERGE find.

use super::merge::{choose_clauses, may_act};
use super::{has_triggers_before_rows, is_instead, keys_in, lock_all, lock_found, spilling};
use crate::errors::{ExecError, ExecResult};
use crate::op::Operator;
use crate::spill::{Sorter, Store};
use crate::state::Cx;
use base::Key;
use base::api::lock::LockStrength;
use base::layout::PRIMARY_INDEX;
use plan::batch::{Batch, row_count};
use plan::eval::{Env, eval_row};
use plan::expr::{Expr, ExprKind};
use plan::lock_strength::key_columns;
use plan::logical::MergeAction;
use plan::physical::{MergeNode, Op, PhysicalPlan, SortSlot, UpdateNode};
use plan::volatility::is_volatile;
use schema::Table;
use schema::layout::is_stored_alike;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::slice::from_ref;
use txn::{LockMark, PreviousRow};
use types::Datum;

/// What a row takes besides its values until it is written: its lock, here and in its range.
const LOCK_BYTES: usize = 256;

/// A lock that becomes an intent passes the log once more, so that is put off for longer than a spill of writes.
const SPILLED_LOCK_BYTES: usize = 128;

/// All of them are found before the first is written, unless the statement calls functions that see what was
/// done to the rows before, or they are many and nothing can tell.
pub(super) struct TargetRows<'a> {
    /// These come first.
    known: &'a mut VecDeque<Batch>,
    rest: Rest,
    input: &'a mut Box<dyn Operator>,
    node: &'a PhysicalPlan,
    locks: Locks,
    /// False for the rows of a view.
    has_keys: bool,
    /// MERGE leaves out the rows that no clause acts on, before they are locked.
    merge: Option<&'a MergeNode>,
    /// The stored rows of the last batch, if they may have references.
    pub(super) previous: BTreeMap<Key, PreviousRow>,
}

enum Rest {
    Nothing,
    /// From the input, each batch when those before it are written.
    Pulled,
    /// The same from a scan that has locked them, and that finds each row once.
    Scanned,
    /// Locked, each row once except for MERGE; and the number of the next batch.
    Stored(Box<Store>, usize),
}

/// How rows are locked that the scan has not locked: they may have changed since the snapshot.
#[derive(Clone, Copy)]
pub(super) struct Locks {
    /// `None`: they are locked already.
    pub(super) strength: Option<LockStrength>,
    /// The column with their keys.
    pub(super) row_key: usize,
}

impl<'a> TargetRows<'a> {
    /// `node` is the plan of the input of `write`. `known` is empty.
    pub(super) async fn new(
        (input, known): (&'a mut Box<dyn Operator>, &'a mut VecDeque<Batch>),
        (write, node): (&'a PhysicalPlan, &'a PhysicalPlan),
        locks: Locks,
        cx: &mut Cx<'_>,
    ) -> ExecResult<TargetRows<'a>> {
        let (has_keys, merge) = match &write.op {
            Op::Update(update) => (!is_instead(&update.target), None),
            Op::Delete(delete) => (!is_instead(&delete.target), None),
            Op::Merge(merge) => (locks.strength.is_some(), Some(&**merge)),
            _ => (true, None),
        };
        let (is_merge, mark) = (merge.is_some(), LockMark::of(cx.txn));
        let mut rows = TargetRows {
            known,
            rest: Rest::Pulled,
            input,
            node,
            locks,
            has_keys,
            merge,
            previous: BTreeMap::new(),
        };
        if cx.state.plan.row_by_row && (!is_merge || cx.state.is_paced(node.id)) {
            return Ok(rows);
        }

        let mut bytes = 0;
        while let Some(mut batch) = rows.input.next(node, cx).await? {
            if let Some(plan) = merge {
                batch = Box::pin(choose_clauses(plan, batch, cx)).await?;
            }
            cx.state.charge(batch.memory())?;
            bytes += batch.memory() + batch.rows * LOCK_BYTES;
            rows.known.push_back(batch);
            if cx.txn.wants_spill(bytes) {
                cx.state.release(rows.known.iter().map(Batch::memory).sum());
                rows.rest = Rest::Scanned;
                if is_merge || !has_keys {
                    rows.rest = Rest::Stored(
                        Box::new(Box::pin(rows.store_in_order(write, mark, cx)).await?),
                        0,
                    );
                } else if !stays_behind_its_scan(write) {
                    rows.rest =
                        Rest::Stored(Box::new(Box::pin(rows.store(write, mark, cx)).await?), 0);
                }
                return Ok(rows);
            }
        }

        // All rows are locked together, which takes fewer requests than one by one.
        lock(rows.known.make_contiguous(), locks, cx).await?;
        rows.rest = Rest::Nothing;
        Ok(rows)
    }

    /// True when no row comes twice.
    pub(super) fn is_distinct(&self) -> bool {
        match self.rest {
            Rest::Nothing => row_count(self.known.iter()) <= 1,
            Rest::Pulled => false,
            Rest::Scanned | Rest::Stored(..) => true,
        }
    }

    /// True if they are too many to keep in memory.
    pub(super) fn are_stored(&self) -> bool {
        matches!(self.rest, Rest::Stored(..))
    }

    pub(super) async fn next(&mut self, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        let batch = self.next_locked(cx).await?;
        if let Some(batch) = batch.as_ref().filter(|_| self.has_keys) {
            spilling::recall_all(batch, self.locks.row_key, cx).await?;
            let row_key = self.locks.row_key;
            self.previous = cx.txn.previous_rows(|| keys_in(from_ref(batch), row_key)).await?;
        }
        Ok(batch)
    }

    async fn next_locked(&mut self, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        if let Some(batch) = self.known.pop_front() {
            return Ok(Some(batch));
        }

        match &mut self.rest {
            Rest::Nothing => Ok(None),
            Rest::Pulled | Rest::Scanned => {
                spilling::make_room(cx).await?;
                let batch = self.pull(cx).await?;
                if let Some(batch) = &batch {
                    lock(from_ref(batch), self.locks, cx).await?;
                }
                Ok(batch)
            }
            Rest::Stored(store, next) => {
                spilling::make_room(cx).await?;
                let batch = Box::pin(store.get(std::mem::replace(next, *next + 1))).await?;
                if batch.is_none() {
                    store.clear(cx.state);
                }
                Ok(batch)
            }
        }
    }

    async fn pull(&mut self, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        if let Some(batch) = self.known.pop_front() {
            return Ok(Some(batch));
        }
        match (self.input.next(self.node, cx).await?, self.merge) {
            (Some(batch), Some(plan)) => Box::pin(choose_clauses(plan, batch, cx)).await.map(Some),
            (batch, _) => Ok(batch),
        }
    }

    /// Finds and locks all rows, in memory that does not grow with their number.
    async fn store_in_order(
        &mut self,
        write: &PhysicalPlan,
        mark: LockMark,
        cx: &mut Cx<'_>,
    ) -> ExecResult<Store> {
        let (mut store, mut held, mut has_changed) =
            (Store::of_write(), HeldLocks::default(), false);
        while let Some(batch) = self.pull(cx).await? {
            if let Some(strength) = self.locks.strength {
                let keys = keys_in(from_ref(&batch), self.locks.row_key);
                has_changed |= lock_all(&keys, strength, cx).await?;
                has_changed |= upgrade_ahead(write, &batch, mark, cx).await?;
                held.note(keys, cx).await?;
            }
            store.push(batch, cx.state).await?;
        }
        if has_changed { Err(ExecError::Restart) } else { Ok(store) }
    }

    /// The same in the order of their keys, each row once. `mark`: where the locks of the write begin.
    async fn store(
        &mut self,
        write: &PhysicalPlan,
        mark: LockMark,
        cx: &mut Cx<'_>,
    ) -> ExecResult<Store> {
        let (Locks { strength, row_key }, types) = (self.locks, &self.node.types);
        let by_key =
            SortSlot { slot: row_key, desc: false, nulls_first: false, ty: types[row_key] };
        let mut sorter = Sorter::new(types.clone(), vec![by_key], None);
        let (mut held, mut has_changed) = (HeldLocks::default(), false);
        while let Some(batch) = self.pull(cx).await? {
            if strength.is_none() {
                has_changed |= upgrade_ahead(write, &batch, mark, cx).await?;
                held.note(keys_in(from_ref(&batch), row_key), cx).await?;
            }
            sorter.push(batch, cx.state).await?;
        }

        let mut sorted = sorter.finish(None, cx.state).await?;
        let (mut store, mut last) = (Store::of_write(), None);
        while let Some(batch) = sorted.next(types, cx.state).await? {
            // A join may find a row several times.
            let is_new = |row: &u32| {
                let key = batch.key_at(row_key, *row as usize);
                std::mem::replace(&mut last, key) != last
            };
            let batch = batch.gather(&(0..batch.rows as u32).filter(is_new).collect::<Vec<_>>());
            if let Some(strength) = strength {
                let keys = keys_in(from_ref(&batch), row_key);
                has_changed |= lock_all(&keys, strength, cx).await?;
                has_changed |= upgrade_ahead(write, &batch, mark, cx).await?;
                held.note(keys, cx).await?;
            }
            store.push(batch, cx.state).await?;
            cx.state.pause().await?;
        }

        // The locks are kept. So the next attempt finds all of these rows as they are now.
        if has_changed { Err(ExecError::Restart) } else { Ok(store) }
    }
}

/// Upgrades the locks of rows that are going to lose a key: once they are intents, they cannot be given up
/// during a wait. True if a row has changed meanwhile.
async fn upgrade_ahead(
    write: &PhysicalPlan,
    batch: &Batch,
    mark: LockMark,
    cx: &mut Cx<'_>,
) -> ExecResult<bool> {
    let keys = match &write.op {
        Op::Update(plan) => rekeyed_rows(plan, batch, &cx.state.env()),
        Op::Merge(plan) => rekeyed_or_deleted_rows(plan, batch, &cx.state.env()),
        _ => BTreeSet::new(),
    };
    let keys = Vec::from_iter(keys);
    Ok(!keys.is_empty() && cx.txn.upgrade_rows(keys, Some(mark)).await?)
}

fn rekeyed_rows(plan: &UpdateNode, batch: &Batch, env: &Env<'_>) -> BTreeSet<Key> {
    let mut keys = BTreeSet::new();
    for (at, expr) in
        plan.assignments.iter().filter(|(at, _)| is_key_column(&plan.target.table, *at))
    {
        let rows =
            (0..batch.rows).filter(|row| may_differ(expr, plan.old[*at], &batch.row(*row), env));
        keys.extend(rows.filter_map(|row| batch.key_at(plan.row_key, row)));
    }
    keys
}

fn rekeyed_or_deleted_rows(plan: &MergeNode, batch: &Batch, env: &Env<'_>) -> BTreeSet<Key> {
    let is_key = |named: usize| match &plan.spread {
        None => is_key_column(&plan.target.table, named),
        Some(spread) => spread.holders.iter().any(|holder| {
            let at = holder.place.positions.iter().position(|own| *own == Some(named));
            at.is_some_and(|at| is_key_column(&holder.target.table, at))
        }),
    };

    let mut keys = BTreeSet::new();
    for (number, clause) in plan.clauses.iter().enumerate() {
        let rows = (0..batch.rows).filter(|row| may_act(plan, number, batch, *row));
        let key = |row: usize| batch.key_at(plan.row_key, row);
        match &clause.action {
            MergeAction::Delete => keys.extend(rows.filter_map(key)),
            MergeAction::Update(assignments) => {
                for (at, expr) in assignments.iter().filter(|(at, _)| is_key(*at)) {
                    let old = plan.old.get(*at).copied().flatten();
                    keys.extend(
                        rows.clone()
                            .filter(|row| may_differ(expr, old, &batch.row(*row), env))
                            .filter_map(key),
                    );
                }
            }
            MergeAction::Insert(_) | MergeAction::Nothing => {}
        }
    }
    keys
}

fn is_key_column(table: &Table, position: usize) -> bool {
    key_columns(table).any(|id| id == table.columns[position].id)
}

/// Compares an assigned value with that in the slot `old`. One that cannot be computed twice, or not yet, may differ.
fn may_differ(value: &Expr, old: Option<usize>, row: &[Datum], env: &Env<'_>) -> bool {
    let is_open = |part: &Expr| matches!(part.kind, ExprKind::Awaited { .. }) || is_volatile(part);
    let is_kept =
        |slot: usize| eval_row(value, row, env).is_ok_and(|new| is_stored_alike(&new, &row[slot]));
    value.any(&is_open) || !old.is_some_and(is_kept)
}

/// Counts the locks of a statement, and turns the later ones into intents.
#[derive(Default)]
struct HeldLocks {
    count: usize,
    /// The transaction's locks from here on are the later ones.
    mark: Option<LockMark>,
}

impl HeldLocks {
    async fn note(&mut self, keys: Vec<Key>, cx: &mut Cx<'_>) -> ExecResult<()> {
        self.count += keys.len();
        match self.mark {
            Some(mark) => Box::pin(mark.spill(cx.txn, keys)).await?,
            None if cx.txn.wants_spill(self.count * SPILLED_LOCK_BYTES) => {
                self.mark = Some(LockMark::of(cx.txn))
            }
            None => {}
        }
        Ok(())
    }
}

/// The scan that finds and locks the rows of an UPDATE or DELETE by itself.
fn scanned_input(write: &PhysicalPlan) -> Option<&plan::physical::Scan> {
    let mut node = *write.inputs().first()?;
    loop {
        match &node.op {
            Op::Filter { input, .. } | Op::Project { input, .. } => node = input,
            Op::Scan(scan) if scan.lock.is_some() => return Some(scan),
            _ => return None,
        }
    }
}

/// True if a write changes nothing that its scan has still to pass.
fn stays_behind_its_scan(write: &PhysicalPlan) -> bool {
    let Some(scan) = scanned_input(write) else { return false };
    match &write.op {
        Op::Delete(delete) => delete.locked && !has_triggers_before_rows(&delete.target),
        // Rows with new keys are hidden from it, or wait for the end of the statement.
        Op::Update(update) => {
            update.locked
                && !has_triggers_before_rows(&update.target)
                && scan.index == PRIMARY_INDEX
        }
        _ => false,
    }
}

async fn lock(batches: &[Batch], locks: Locks, cx: &mut Cx<'_>) -> ExecResult<()> {
    let Some(strength) = locks.strength else { return Ok(()) };
    lock_found(&keys_in(batches, locks.row_key), strength, cx).await
}
