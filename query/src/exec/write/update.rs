//! UPDATE.

use super::changes::Changes;
use super::found::{Found, Locks};
use super::row::{check_policies, check_routed, complete, is_member, know_entries};
use super::spread::tell;
use super::triggers::{self, Doing, Written};
use super::written::{replacements, written};
use super::{Returned, foreign, has_triggers_before_rows, is_instead, key_of, old_row, routed};
use crate::exec::batch::Batch;
use crate::exec::errors::ExecResult;
use crate::exec::eval::{BatchRow, Env, eval_row};
use crate::exec::host::TriggerEvent;
use crate::exec::op::{Operator, Step, mismatch};
use crate::exec::state::Cx;
use crate::plan::physical::{Node, Op, UpdateNode};
use crate::plan::routes::RoutesNode;
use crate::plan::strength::update_strength;
use base::Key;
use std::collections::BTreeSet;
use types::{Datum, SqlResult};

/// A running UPDATE.
pub(crate) struct UpdateOp {
    input: Box<dyn Operator>,
    returned: Option<Returned>,
}

impl UpdateOp {
    pub(crate) fn new(input: Box<dyn Operator>) -> UpdateOp {
        UpdateOp { input, returned: None }
    }
}

impl Step for UpdateOp {
    async fn step(&mut self, node: &Node, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        let Op::Update(plan) = &node.op else { return mismatch() };
        if self.returned.is_none() {
            let assigned = plan.assigned();
            let doing = Doing::update(&assigned);
            triggers::before_statement(&plan.target, doing, cx).await?;

            // An UPDATE that leaves all keys alone takes a weaker lock: others may still reference
            // the row.
            let strength = (!plan.locked).then(|| update_strength(&plan.target.table, &assigned));
            let locks = Locks { strength, row_key: plan.row_key };
            let found = Found::new(&mut self.input, &plan.input, locks, cx).await?;
            let mut work = Work::new(plan, doing);
            work.is_returned = !node.types.is_empty();
            let rows = write(work, found, cx).await?;
            cx.state.affected += rows.len() as u64;
            self.returned = Some(Returned::new(&node.types, rows));
        }

        Ok(self.returned.as_mut().and_then(|r| r.batches.next()))
    }
}

/// Writes all rows; answers new rows and input columns side by side.
async fn write(
    mut work: Work<'_>,
    mut found: Found<'_>,
    cx: &mut Cx<'_>,
) -> ExecResult<Vec<Vec<Datum>>> {
    let (plan, doing) = (work.plan, work.doing);
    work.at_once |= cx.state.plan.row_by_row;

    // A join may find a row several times: the first pairing counts. So does the first of two
    // writes of one statement.
    let mut seen: BTreeSet<Key> = BTreeSet::new();
    let single = found.is_single();

    while let Some(batch) = found.next(cx).await? {
        for at in 0..batch.rows {
            cx.state.env().go_on(at)?;
            let key = key_of(&plan.target, &batch, plan.row_key, at, seen.len());
            let Some(key) = key else { continue };
            triggers::check_untouched(&key, doing, cx)?;
            if (!single && !seen.insert(key.clone())) || cx.txn.is_hidden(&key) {
                continue;
            }
            work.update(key, BatchRow { batch: &batch, row: at }, cx).await?;
        }
    }
    work.finish(cx).await
}

/// An UPDATE under way.
struct Work<'p> {
    plan: &'p UpdateNode,
    doing: Doing<'p>,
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
    gone: Vec<Written>,
    /// Old and new rows, for foreign keys to the partition.
    moved: Vec<(Vec<Datum>, Vec<Datum>)>,
}

impl<'p> Work<'p> {
    fn new(plan: &'p UpdateNode, doing: Doing<'p>) -> Work<'p> {
        let target = &plan.target;
        Work {
            plan,
            doing,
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
            let row = triggers::before_row(target, self.doing, Some(&old), Some(new), cx).await?;

            // A trigger has returned NULL, so the row stays as it is.
            let Some(row) = row else { return Ok(()) };
            new = row;
        }
        triggers::check_untouched(&key, self.doing, cx)?;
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
        let kept = triggers::before_row(target, Doing::DELETE, Some(&old), None, cx).await?;
        if kept.is_none() {
            return Ok(());
        }

        // The other partition does not know what views ask of the row.
        check_routed(target, &new, cx).await?;

        know_entries(target, &old, cx).await?;
        self.changes.delete(target, key, &old, &cx.state.env())?;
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

    /// Applies the changes, and notes what constraints and triggers have to look at.
    async fn finish(self, cx: &mut Cx<'_>) -> ExecResult<Vec<Vec<Datum>>> {
        let Work { plan, doing, mut changes, mut out, changed, left, .. } = self;
        let target = &plan.target;
        changes.lock_freed(cx).await?;
        changes.apply(cx)?;
        if let Some(routes) = plan.moves.as_ref().filter(|_| !left.leaving.is_empty()) {
            // Triggers hear of the row that goes before they hear of the one that comes: a log of both ends with
            // the row that is there.
            triggers::note_after(target, &[(Doing::DELETE, &left.gone)], cx).await?;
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
            triggers::note_after(target, &[(doing, &written(changed))], cx).await?;
        }
        Ok(out)
    }
}
