//! UPDATE.

use super::changes::Changes;
use super::inherited_write::tell;
use super::row::{check_policies, check_routed, complete, is_member, know_entries};
use super::target_rows::{Locks, TargetRows};
use super::triggers::{self, TriggerOp, TriggerRow};
use super::{
    ReturningRows, foreign, has_triggers_after, has_triggers_before_rows, is_instead, key_of,
    old_row, replacements, routed, written,
};
use crate::errors::ExecResult;
use crate::host::TriggerEvent;
use crate::op::{Operator, Step, mismatch};
use crate::state::Cx;
use base::Key;
use plan::batch::Batch;
use plan::eval::{BatchRow, Env, eval_row};
use plan::lock_strength::update_strength;
use plan::physical::{Awaited, Op, PhysicalPlan, UpdateNode};
use plan::routes::RoutesNode;
use std::collections::BTreeSet;
use types::{Datum, SqlResult};

/// A running UPDATE.
pub(crate) struct UpdateOp {
    input: Box<dyn Operator>,
    returned: Option<ReturningRows>,
}

impl UpdateOp {
    pub(crate) fn new(input: Box<dyn Operator>) -> UpdateOp {
        UpdateOp { input, returned: None }
    }
}

impl Step for UpdateOp {
    async fn step(&mut self, node: &PhysicalPlan, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        let Op::Update(plan) = &node.op else { return mismatch() };
        if self.returned.is_none() {
            let assigned = plan.assigned();
            let trigger_op = TriggerOp::update(&assigned);
            triggers::before_statement(&plan.target, trigger_op, cx).await?;

            // An UPDATE that leaves all keys alone takes a weaker lock: others may still reference
            // the row.
            let strength = (!plan.locked).then(|| update_strength(&plan.target.table, &assigned));
            let locks = Locks { strength, row_key: plan.row_key };
            let found = TargetRows::new(&mut self.input, (node, &plan.input), locks, cx).await?;
            let mut work = Work::new(plan, trigger_op);
            work.is_returned = !node.types.is_empty();
            let rows = write(work, found, cx).await?;
            cx.state.affected += rows.len() as u64;
            self.returned = Some(ReturningRows::new(&node.types, rows));
        }

        Ok(self.returned.as_mut().and_then(|r| r.batches.next()))
    }
}

/// Writes all rows; answers new rows and input columns side by side.
async fn write(
    mut work: Work<'_>,
    mut found: TargetRows<'_>,
    cx: &mut Cx<'_>,
) -> ExecResult<Vec<Vec<Datum>>> {
    let (plan, trigger_op) = (work.plan, work.trigger_op);
    work.at_once |= cx.state.plan.row_by_row;

    // A join may find a row several times: the first pairing counts. So does the first of two
    // writes of one statement.
    let mut seen: BTreeSet<Key> = BTreeSet::new();
    let is_distinct = found.is_distinct();

    while let Some(batch) = found.next(cx).await? {
        for at in 0..batch.rows {
            cx.state.env().go_on(at)?;
            let key = key_of(&plan.target, &batch, plan.row_key, at, seen.len());
            let Some(key) = key else { continue };
            triggers::check_untouched(&key, trigger_op, cx)?;
            if (!is_distinct && !seen.insert(key.clone())) || cx.txn.is_hidden(&key) {
                // PostgreSQL has computed the new values by then.
                if cx.state.plan.awaited.iter().any(Awaited::is_volatile) {
                    let here = BatchRow { batch: &batch, row: at };
                    cx.evaluate(|env| {
                        plan.assignments
                            .iter()
                            .try_for_each(|(_, expr)| eval_row(expr, &here, env).map(drop))
                    })
                    .await?;
                }
                continue;
            }
            work.update(key, BatchRow { batch: &batch, row: at }, cx).await?;
            if work.changes.is_spill_due(cx) {
                Box::pin(work.spill(cx)).await?;
            }
        }
    }
    work.finish(cx).await
}

/// An UPDATE under way.
struct Work<'p> {
    plan: &'p UpdateNode,
    trigger_op: TriggerOp<'p>,
    changes: Changes,
    /// Rows that are returned; empty ones if the statement only counts them.
    out: Vec<Vec<Datum>>,
    is_returned: bool,
    /// Old and new rows, if anything later asks for them.
    changed: Vec<(Vec<Datum>, Vec<Datum>)>,
    is_noted: bool,
    /// Functions that triggers or the statement call for a row must see the changes to the rows before it.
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
    /// Old and new rows, for foreign keys to the partition.
    moved: Vec<(Vec<Datum>, Vec<Datum>)>,
}

impl<'p> Work<'p> {
    fn new(plan: &'p UpdateNode, trigger_op: TriggerOp<'p>) -> Work<'p> {
        let target = &plan.target;
        Work {
            plan,
            trigger_op,
            changes: Changes::default(),
            out: Vec::new(),
            is_returned: true,
            changed: Vec::new(),
            is_noted: target.compares_rows() || target.is_watched(),
            at_once: has_triggers_before_rows(target),
            left: Left::default(),
        }
    }

    /// Updates the row with this key, which the input has found.
    async fn update(&mut self, key: Key, here: BatchRow<'_>, cx: &mut Cx<'_>) -> ExecResult<()> {
        let target = &self.plan.target;
        let old = old_row(&self.plan.old, here.batch, here.row);
        let assigned = |env: &Env<'_>| -> SqlResult<Vec<Datum>> {
            let mut new = old.clone();
            for (position, expr) in &self.plan.assignments {
                new[*position] = eval_row(expr, &here, env)?;
            }
            Ok(new)
        };
        let mut new = cx.evaluate(assigned).await?;

        if self.at_once {
            let row =
                triggers::before_row(target, self.trigger_op, Some(&old), Some(new), cx).await?;

            // A trigger has returned NULL, so the row stays as it is.
            let Some(row) = row else { return Ok(()) };
            new = row;
        }
        triggers::check_untouched(&key, self.trigger_op, cx)?;
        check_policies(target, &target.policy_checks, &new, cx).await?;

        // A row that no longer fits its partition is deleted here, and inserted into another
        // one at the end.
        if let Some(routes) = self.plan.moves.as_ref().filter(|_| !target.memberships.is_empty())
            && !is_member(target, &new, cx).await?
        {
            return self.take_out(routes, key, (old, new), here, cx).await;
        }
        self.replace(key, (old, new), here, cx).await
    }

    /// Deletes a row that goes to another partition.
    async fn take_out(
        &mut self,
        routes: &RoutesNode,
        key: Key,
        (old, new): (Vec<Datum>, Vec<Datum>),
        here: BatchRow<'_>,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        let target = &self.plan.target;

        // For triggers, the row is deleted here and inserted into the other partition.
        let kept = triggers::before_row(target, TriggerOp::DELETE, Some(&old), None, cx).await?;
        if kept.is_none() {
            return Ok(());
        }

        // The other partition does not know what views ask of the row.
        check_routed(target, &new, cx).await?;

        know_entries(target, &old, cx).await?;
        self.changes.move_out(target, key, &old, &cx.state.env())?;
        let (before, after) =
            (routed::to_root(target, routes, &old), routed::to_root(target, routes, &new));

        // RETURNING keeps this place for the row, which gets its new columns once it has moved.
        self.left.leaving.push((self.out.len(), before, after));
        self.out.push(here.batch.row(here.row));
        if !target.children.is_empty() {
            self.left.moved.push((old.clone(), new));
        }
        self.left.gone.push((Some(old), None));
        Ok(())
    }

    /// Writes a row that stays where it is.
    async fn replace(
        &mut self,
        key: Key,
        (old, mut new): (Vec<Datum>, Vec<Datum>),
        here: BatchRow<'_>,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        let target = &self.plan.target;
        complete(target, &mut new, cx).await?;
        know_entries(target, &old, cx).await?;

        // The triggers of a view have done the work already.
        if !is_instead(target) {
            self.changes.update(target, key, &old, &new, &cx.state.env())?;
            self.changes.check_size(cx)?;
        }
        if self.at_once {
            self.changes.lock_freed(cx).await?;
            self.changes.hold_if_excluded(target, (&old[..], &new[..]), cx).await?;
            self.changes.apply_kept(cx)?;
        }

        // RETURNING may read the new row and the tables of FROM.
        let mut row = Vec::new();
        if self.is_returned {
            row.extend(new.iter().cloned().chain(here.batch.row(here.row)));
            row.extend(self.plan.tells_place.then_some(Datum::Oid(target.table.oid)));
        }
        self.out.push(row);
        if self.is_noted {
            self.changed.push((old, new));
        }
        Ok(())
    }

    /// Lets the rows so far leave memory, as far as nothing asks for them later.
    async fn spill(&mut self, cx: &mut Cx<'_>) -> ExecResult<()> {
        let target = &self.plan.target;

        // RETURNING may read no column, and still gives a row for each.
        if cx.state.plan.output.is_empty() {
            cx.state.affected += std::mem::take(&mut self.out).len() as u64;
        }
        if !has_triggers_after(target) {
            let changed = std::mem::take(&mut self.changed);
            foreign::note_written(target, replacements(&changed), cx)?;
            foreign::note_changed(target, &changed, cx);
        }
        self.changes.spill(cx).await
    }

    /// Applies the changes, and notes what constraints and triggers have to look at.
    async fn finish(self, cx: &mut Cx<'_>) -> ExecResult<Vec<Vec<Datum>>> {
        let Work { plan, trigger_op, mut changes, mut out, changed, left, .. } = self;
        let target = &plan.target;
        changes.lock_freed(cx).await?;
        changes.apply(cx)?;
        if let Some(routes) = plan.moves.as_ref().filter(|_| !left.leaving.is_empty()) {
            // Triggers hear of the row that goes before they hear of the one that comes: a log of both ends with
            // the row that is there.
            triggers::note_after(target, &[(TriggerOp::DELETE, &left.gone)], cx).await?;
            routed::move_rows(plan, routes, left.leaving, &mut out, cx).await?;

            // A trigger of the new partition may have left a row out.
            out.retain(|row| !row.is_empty());
            foreign::note_moved(target, routes, &left.moved, cx)?;
        }

        // Constraints between rows are checked once all changes are applied.
        foreign::note_written(target, replacements(&changed), cx)?;
        foreign::note_changed(target, &changed, cx);

        let seen = changed.iter().map(|(old, new)| (Some(old.as_slice()), Some(new.as_slice())));
        tell(target, TriggerEvent::Update, seen, cx);
        if target.triggers.is_some() {
            triggers::note_after(target, &[(trigger_op, &written(changed))], cx).await?;
        }
        Ok(out)
    }
}
