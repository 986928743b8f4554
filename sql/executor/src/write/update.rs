//! UPDATE.

use super::changes::Changes;
use super::inherited_write::tell;
use super::returning::ReturningRows;
use super::row::{
    check_policies, check_shown, complete_changed, is_member, know_entries, know_replaced,
    leave_former_key,
};
use super::stored_row::{FoundRow, with_values};
use super::target_rows::{Locks, TargetRows};
use super::triggers::{self, TriggerOp, TriggerRow};
use super::{
    RowChange, foreign, has_triggers_after, has_triggers_before_rows, is_instead, key_of,
    replacements, routed, spilling, update_strength, written,
};
use crate::errors::ExecResult;
use crate::host::TriggerEvent;
use crate::op::{Operator, Step, mismatch};
use crate::reuse;
use crate::state::Cx;
use base::{FingerMap, Key};
use plan::batch::Batch;
use plan::eval::eval_row;
use plan::physical::{Awaited, Locking, Op, PhysicalPlan, UpdateNode};
use plan::routes::RoutesNode;
use std::collections::VecDeque;
use std::mem::take;
use txn::PreviousRow;
use types::Datum;

/// About what a row takes until it has moved to another partition.
const MOVED_ROW_BYTES: usize = 1 << 10;

/// A running UPDATE.
pub(crate) struct UpdateOp {
    input: Box<dyn Operator>,
    batches: VecDeque<Batch>,
    /// The positions of the columns that it assigns to.
    assigned: Vec<usize>,
    buffers: Buffers,
    is_written: bool,
}

/// What is kept from row to row, and from run to run.
#[derive(Default)]
struct Buffers {
    /// The row at hand: the slots of the input, and the table's columns before and after.
    found: Vec<Datum>,
    old: Vec<Datum>,
    new: Vec<Datum>,
    changes: Changes,
    /// New rows and the slots of the input, side by side.
    returned: ReturningRows,
}

impl UpdateOp {
    pub(crate) fn new(input: Box<dyn Operator>) -> UpdateOp {
        let (batches, assigned, buffers) = Default::default();
        UpdateOp { input, batches, assigned, buffers, is_written: false }
    }

    async fn write(
        &mut self,
        node: &PhysicalPlan,
        plan: &UpdateNode,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        if self.assigned.is_empty() {
            self.assigned = plan.assigned();
        }
        let trigger_op = TriggerOp::update(&self.assigned);
        triggers::before_statement(&plan.target, trigger_op, cx).await?;

        self.buffers.changes.begin(&plan.target, cx);
        let strength = (!plan.locked).then(|| update_strength(&plan.target, &self.assigned));
        let locks = Locks { strength, row_key: plan.row_key };
        let method = cx.state.plan.scan_method(plan.input.id);
        let is_blind = method.is_some_and(|method| method.locking == Locking::Blind);
        let input = (&mut self.input, &mut self.batches);
        let found = TargetRows::new(input, (node, &plan.input), locks, cx).await?;

        self.buffers.returned.begin(node, cx);
        let mut work = Work {
            plan,
            trigger_op,
            buffers: &mut self.buffers,
            count: 0,
            in_order: Vec::new(),
            changed: Vec::new(),
            has_triggers_after: has_triggers_after(&plan.target),
            at_once: cx.state.plan.row_by_row
                || cx.state.plan.writes_aside && !cx.state.plan.awaited.is_empty()
                || has_triggers_before_rows(&plan.target),
            left: Left::default(),
        };
        let updated = work.update_all(node, found, cx).await;

        // An error tells of the old row, and so may the entries of indexes.
        if is_blind && (updated.is_err() || work.count > 0 && !work.buffers.changes.is_one_put()) {
            cx.txn.confirm().await?;
        }
        updated?;
        work.finish(cx).await
    }
}

impl Step for UpdateOp {
    async fn step(&mut self, node: &PhysicalPlan, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        let Op::Update(plan) = &node.op else { return mismatch() };
        if !self.is_written {
            self.write(node, plan, cx).await?;
            self.is_written = true;
        }
        self.buffers.returned.next(node, cx).await
    }

    fn reset(&mut self) -> bool {
        take(&mut self.is_written) && {
            let Buffers { found, old, new, changes, returned } = &mut self.buffers;
            [found, old, new].into_iter().for_each(Vec::clear);
            changes.reset();
            returned.reset();
            reuse::clear_queue(&mut self.batches);
            self.input.reset()
        }
    }
}

/// An UPDATE under way.
struct Work<'p> {
    plan: &'p UpdateNode,
    trigger_op: TriggerOp<'p>,
    buffers: &'p mut Buffers,
    /// Rows that have gone to [`Buffers::returned`].
    count: u64,
    /// The others, from the first one on that moves to another partition.
    in_order: Vec<Vec<Datum>>,
    /// Old and new rows that constraints or triggers ask for.
    changed: Vec<RowChange>,
    has_triggers_after: bool,
    /// Functions and WITH queries that run for a row must see the changes to the rows before it.
    at_once: bool,
    left: Left,
}

/// Rows that another partition holds from now on.
#[derive(Default)]
struct Left {
    /// Their places among the returned ones, and the rows as the partitioned table has them.
    leaving: Vec<(usize, Vec<Datum>, Vec<Datum>)>,
    /// What triggers are told.
    gone: Vec<TriggerRow>,
    /// Their places again and the old rows, if foreign keys refer to the partition.
    referenced: Vec<(usize, Vec<Datum>)>,
}

impl Work<'_> {
    async fn update_all(
        &mut self,
        node: &PhysicalPlan,
        mut found: TargetRows<'_>,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        // A join may find a row several times: the first pairing counts. So does the first of two
        // writes of one statement.
        let mut seen: FingerMap<Key, ()> = FingerMap::default();
        let (plan, is_distinct) = (self.plan, found.is_distinct());

        while let Some(batch) = found.next(cx).await? {
            if batch.rows > 1 && !self.at_once {
                super::expect_values(plan.assignments.iter().map(|(_, expr)| expr), batch.rows, cx);
            }
            for at in 0..batch.rows {
                cx.state.env().go_on(at)?;

                // Before a row, so that a single one costs no request.
                if self.at_once && self.has_unseen_rows() {
                    Box::pin(self.show_rows(cx)).await?;
                }
                // Before a row, so that a single one spills nothing.
                if self.buffers.changes.is_spill_due(cx)
                    || cx.txn.wants_spill(self.in_order.len() * MOVED_ROW_BYTES)
                {
                    Box::pin(self.spill(cx)).await?;
                } else if spilling::are_many(self.changed.len(), cx) {
                    Box::pin(self.note_portion(cx)).await?;
                }
                if cx.state.plan.row_by_row
                    && self.buffers.changes.is_applied()
                    && spilling::may_forget(seen.len(), cx)
                {
                    seen = FingerMap::default();
                }
                if self.buffers.returned.is_full() {
                    self.buffers.returned.store(node, cx).await?;
                }

                let key = key_of(&plan.target, &batch, plan.row_key, at, seen.len());
                let Some(key) = key else { continue };
                spilling::recall(&key, cx).await?;
                triggers::check_untouched(&key, self.trigger_op, cx)?;
                if (is_distinct || seen.insert(key.clone(), ()).is_none())
                    && !cx.txn.is_hidden(&key)
                {
                    self.assign(&batch, at, cx).await?;
                    // A WITH query that SET reads may have just written the row.
                    if cx.state.plan.writes_aside {
                        spilling::recall(&key, cx).await?;
                        if cx.txn.is_hidden(&key) && !cx.txn.is_changed_by_function(&key) {
                            continue;
                        }
                    }

                    let previous = found.previous.get(&key);
                    if let Err(error) = self.update(key, previous, cx).await {
                        return Err(
                            Box::pin(with_values(error, &plan.target.table, previous, cx)).await?
                        );
                    }
                    if self.buffers.returned.is_computed() {
                        Box::pin(self.return_row(cx)).await?;
                    }
                } else if cx.state.plan.awaited.iter().any(Awaited::is_volatile) {
                    // PostgreSQL has computed the new values by then.
                    self.assign(&batch, at, cx).await?;
                }
            }
            cx.state.pool.recycle(batch);

            // The input calls functions too.
            if cx.state.plan.row_by_row && self.has_unseen_rows() {
                Box::pin(self.show_rows(cx)).await?;
            }

            // Locks that have become intents cannot be given up while their upgrade waits.
            if cx.txn.memory().has_many_locks {
                self.buffers.changes.upgrade_locks(cx).await?;
            }
        }
        Ok(())
    }

    /// Makes a row of the input the one at hand.
    async fn assign(&mut self, batch: &Batch, at: usize, cx: &mut Cx<'_>) -> ExecResult<()> {
        let (plan, Buffers { found, old, new, .. }) = (self.plan, &mut *self.buffers);
        batch.row_into(at, found);
        old.clear();
        old.extend(
            plan.old.iter().map(|slot| slot.map_or(Datum::Null, |slot| found[slot].clone())),
        );
        new.clone_from(old);
        cx.evaluate_row(|env| {
            for (position, expr) in &plan.assignments {
                new[*position] = eval_row(expr, &found[..], env)?;
            }
            Ok(())
        })
        .await
    }

    /// Updates the row at hand, which has this key.
    async fn update(
        &mut self,
        key: Key,
        previous: Option<&PreviousRow>,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        let (plan, Buffers { old, new, .. }) = (self.plan, &mut *self.buffers);
        let target = &plan.target;
        if self.at_once {
            let (old, proposed) = (Some(&old[..]), Some(take(new)));
            let row = triggers::before_row(target, self.trigger_op, old, proposed, cx).await?;

            // A trigger has returned NULL, so the row stays as it is.
            let Some(row) = row else { return Ok(()) };
            *new = row;
            spilling::recall(&key, cx).await?;
        }
        triggers::check_untouched(&key, self.trigger_op, cx)?;

        // A row that no longer fits its partition is deleted here, and inserted into another
        // one at the end. Policies and views are asked there.
        if let Some(routes) = &plan.moves
            && !is_member(target, new, cx).await?
        {
            return Box::pin(self.take_out(routes, (key, previous), cx)).await;
        }
        check_policies(target, &target.policy_checks, new, cx).await?;
        self.replace((key, previous), cx).await
    }

    /// Deletes a row that goes to another partition.
    async fn take_out(
        &mut self,
        routes: &RoutesNode,
        row: FoundRow<'_>,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        let target = &self.plan.target;
        let (old, new) = (take(&mut self.buffers.old), take(&mut self.buffers.new));

        // For triggers, the row is deleted here and inserted into the other partition.
        let kept = triggers::before_row(target, TriggerOp::DELETE, Some(&old), None, cx).await?;
        if kept.is_none() {
            return Ok(());
        }

        know_entries(target, &old, cx).await?;
        self.buffers.changes.move_out(target, row, &old, &cx.state.env())?;
        let (before, after) =
            (routed::to_root(target, routes, &old), routed::to_root(target, routes, &new));

        // RETURNING keeps this place for the row, which gets its new columns once it has moved.
        self.left.leaving.push((self.in_order.len(), before, after));
        if !target.children.is_empty() {
            self.left.referenced.push((self.in_order.len(), old.clone()));
        }
        self.in_order.push(take(&mut self.buffers.found));
        self.left.gone.push((Some(old), None));
        Ok(())
    }

    /// Writes a row that stays where it is.
    async fn replace(&mut self, row: FoundRow<'_>, cx: &mut Cx<'_>) -> ExecResult<()> {
        let target = &self.plan.target;
        let Buffers { found, old, new, changes, returned } = &mut *self.buffers;
        complete_changed(target, old, new, cx).await?;
        leave_former_key(&target.table, old, new, cx).await?;
        super::unstored::copy_unchanged(target, old, new);
        super::unstored::fill(target, old, cx).await?;
        know_replaced(target, old, new, cx).await?;

        // The triggers of a view have done the work already.
        if !is_instead(target) {
            changes.update(target, row, old, new, &cx.state.env())?;
            changes.check_size(cx)?;
        }
        if self.at_once {
            changes.lock_freed(cx).await?;
            changes.hold_if_excluded(target, (&old[..], &new[..]), cx).await?;
            changes.apply_kept(cx)?;
        }
        if self.has_triggers_after || foreign::may_concern(target, old, new) {
            self.changed.push((take(old), new.clone()));
        }

        let shown = (!target.view_checks.is_empty()).then(|| new.clone());

        // RETURNING may read the new row and the tables of FROM.
        let place = self.plan.tells_place.then_some(Datum::Oid(target.table.oid));
        let row = new.drain(..).chain(found.drain(..)).chain(place);
        if self.in_order.is_empty() {
            self.count += 1;
            returned.push(row);
        } else {
            self.in_order.push(row.collect());
        }

        // A function in the condition of a view finds the row.
        let Some(shown) = shown else { return Ok(()) };
        if cx.state.plan.row_by_row && self.has_unseen_rows() {
            Box::pin(self.show_rows(cx)).await?;
        }
        Box::pin(check_shown(target, shown, target.table.oid, cx)).await
    }

    /// Computes RETURNING, whose functions find the row where it has gone.
    async fn return_row(&mut self, cx: &mut Cx<'_>) -> ExecResult<()> {
        if self.has_unseen_rows() {
            self.show_rows(cx).await?;
        }
        self.buffers.returned.compute(cx).await
    }

    /// True if rows with new keys or in other partitions have not reached the transaction, and need not wait.
    fn has_unseen_rows(&self) -> bool {
        let changes = &self.buffers.changes;
        !changes.is_held && (!changes.is_applied() || !self.left.leaving.is_empty())
    }

    /// Writes them, since the triggers and functions of the next row may look for them.
    async fn show_rows(&mut self, cx: &mut Cx<'_>) -> ExecResult<()> {
        if self.buffers.changes.may_show(cx).await? {
            self.buffers.changes.lock_freed(cx).await?;
            self.write_rows(cx).await?;
        }
        Ok(())
    }

    /// Hands the changes to the transaction, and the rows that have left to their new partitions.
    async fn write_rows(&mut self, cx: &mut Cx<'_>) -> ExecResult<()> {
        let plan = self.plan;
        self.buffers.changes.recall(cx).await?;
        self.buffers.changes.apply(cx)?;
        if let Some(routes) = plan.moves.as_ref().filter(|_| !self.left.leaving.is_empty()) {
            Box::pin(self.move_rows(routes, cx)).await?;
        }
        Ok(())
    }

    /// Lets the rows so far leave memory.
    async fn spill(&mut self, cx: &mut Cx<'_>) -> ExecResult<()> {
        let plan = self.plan;
        if !self.buffers.changes.can_go_ahead(&plan.target, cx).await? {
            return Ok(());
        }
        self.buffers.changes.upgrade_locks(cx).await?;
        self.write_rows(cx).await?;
        self.note_portion(cx).await?;
        spilling::spill(cx).await
    }

    async fn note_portion(&mut self, cx: &mut Cx<'_>) -> ExecResult<()> {
        let rows = self.note_changed(cx)?;
        triggers::note_rows(&self.plan.target, self.trigger_op, &rows, cx).await?;
        foreign::bound(cx).await
    }

    /// Notes what constraints between rows have to look at; answers the rows for triggers.
    fn note_changed(&mut self, cx: &mut Cx<'_>) -> ExecResult<Vec<TriggerRow>> {
        let (target, changed) = (&self.plan.target, take(&mut self.changed));
        if !changed.is_empty() {
            foreign::note_written(target, replacements(&changed), cx)?;
            foreign::note_changed(target, &changed, cx);
            let seen = changed.iter().map(|(old, new)| (Some(&old[..]), Some(&new[..])));
            tell(target, TriggerEvent::Update, seen, cx);
        }
        Ok(written(changed))
    }

    /// Applies the changes, and notes what constraints and triggers have to look at.
    async fn finish(&mut self, cx: &mut Cx<'_>) -> ExecResult<()> {
        let plan = self.plan;
        self.buffers.changes.lock_freed(cx).await?;
        self.write_rows(cx).await?;

        cx.state.affected += self.count;
        let rows = self.note_changed(cx)?;
        triggers::note_after(&plan.target, &[(self.trigger_op, &rows)], cx).await
    }

    async fn move_rows(&mut self, routes: &RoutesNode, cx: &mut Cx<'_>) -> ExecResult<()> {
        let (target, left) = (&self.plan.target, take(&mut self.left));

        // Triggers hear of the row that goes before they hear of the one that comes: a log of both ends with
        // the row that is there.
        triggers::note_after(target, &[(TriggerOp::DELETE, &left.gone)], cx).await?;
        routed::move_rows(self.plan, routes, left.leaving, &mut self.in_order, cx).await?;

        // Triggers and generated columns of the new partition have a say in the key that children follow.
        let (mut moved, mut deleted) = (Vec::new(), Vec::new());
        for (place, old) in left.referenced {
            match self.in_order[place].get(..old.len()) {
                Some(new) => moved.push((old, new.to_vec())),
                None => deleted.push(old),
            }
        }
        foreign::note_deleted(target, &deleted, cx);

        // A trigger of the new partition may have left a row out.
        for row in self.in_order.drain(..).filter(|row| !row.is_empty()) {
            self.count += 1;
            self.buffers.returned.push(row);
        }
        foreign::note_moved(target, routes, &moved, cx)
    }
}
