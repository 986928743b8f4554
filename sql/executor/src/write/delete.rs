//! DELETE.

use super::changes::Changes;
use super::inherited_write::tell;
use super::row::know_entries;
use super::target_rows::{Locks, TargetRows};
use super::triggers::{self, TriggerOp};
use super::{deleted, foreign, has_triggers_before_rows, is_instead, key_of, old_row};
use crate::errors::ExecResult;
use crate::host::TriggerEvent;
use crate::op::{Operator, Step, mismatch};
use crate::state::Cx;
use base::api::lock::LockStrength;
use base::{FingerMap, Key};
use plan::batch::Batch;
use plan::physical::{DeleteNode, Op, PhysicalPlan};
use types::Datum;

/// A running DELETE.
pub(crate) struct DeleteOp {
    input: Box<dyn Operator>,
    returned: Option<std::vec::IntoIter<Batch>>,
}

impl DeleteOp {
    pub(crate) fn new(input: Box<dyn Operator>) -> DeleteOp {
        DeleteOp { input, returned: None }
    }
}

impl Step for DeleteOp {
    async fn step(&mut self, node: &PhysicalPlan, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        let Op::Delete(plan) = &node.op else { return mismatch() };
        if self.returned.is_none() {
            triggers::before_statement(&plan.target, TriggerOp::DELETE, cx).await?;

            // A simple scan has locked its rows already.
            let strength = (!plan.locked).then_some(LockStrength::Exclusive);
            let locks = Locks { strength, row_key: plan.row_key };
            let found = TargetRows::new(&mut self.input, (node, &plan.input), locks, cx).await?;
            let is_returned = !node.types.is_empty();
            let batches = write(plan, is_returned, found, cx).await?;
            self.returned = Some(batches.into_iter());
        }
        Ok(self.returned.as_mut().and_then(Iterator::next))
    }
}

async fn write(
    plan: &DeleteNode,
    is_returned: bool,
    mut found: TargetRows<'_>,
    cx: &mut Cx<'_>,
) -> ExecResult<Vec<Batch>> {
    let mut changes = Changes::default();
    let mut seen: FingerMap<Key, ()> = FingerMap::default();
    let (mut gone, is_distinct) = (Vec::new(), found.is_distinct());
    let mut affected = 0;

    // Functions that triggers or the statement call for a row must see that the rows before it are gone.
    let at_once = cx.state.plan.row_by_row || has_triggers_before_rows(&plan.target);
    let mut out = Vec::new();

    while let Some(batch) = found.next(cx).await? {
        let mut kept = Vec::with_capacity(batch.rows);
        for at in 0..batch.rows {
            cx.state.env().go_on(at)?;
            let key = key_of(&plan.target, &batch, plan.row_key, at, seen.len());
            let Some(key) = key else { continue };
            triggers::check_untouched(&key, TriggerOp::DELETE, cx)?;

            // A join may find a row several times.
            if (!is_distinct && seen.insert(key.clone(), ()).is_some()) || cx.txn.is_hidden(&key) {
                continue;
            }

            let old = old_row(&plan.old, &batch, at);
            if !delete_row(plan, key, &old, at_once, &mut changes, cx).await? {
                continue;
            }
            affected += 1;
            if plan.target.is_watched() {
                gone.push(old);
            }
            kept.push(at as u32);
            if changes.is_spill_due(cx) {
                Box::pin(changes.spill(cx)).await?;
            }
        }
        out.push(returned(&batch, &kept, is_returned));
    }

    cx.state.affected += affected;
    changes.lock_freed(cx).await?;
    changes.apply(cx)?;

    // Constraints and triggers see the result of the whole statement.
    note(plan, gone, cx).await?;
    Ok(out)
}

/// RETURNING may read no column, and still gives a row for each.
fn returned(batch: &Batch, kept: &[u32], is_returned: bool) -> Batch {
    match is_returned {
        true => batch.gather(kept),
        false => Batch { columns: Vec::new(), rows: kept.len() },
    }
}

/// Notes what the changes mean for foreign keys and triggers.
async fn note(plan: &DeleteNode, gone: Vec<Vec<Datum>>, cx: &mut Cx<'_>) -> ExecResult<()> {
    foreign::note_deleted(&plan.target, &gone, cx);
    let seen = gone.iter().map(|old| (Some(old.as_slice()), None));
    tell(&plan.target, TriggerEvent::Delete, seen, cx);
    if plan.target.triggers.is_some() {
        triggers::note_after(&plan.target, &[(TriggerOp::DELETE, &deleted(gone))], cx).await?;
    }
    Ok(())
}

/// Deletes a row, unless a trigger keeps it. `at_once`: functions may look for it afterwards.
async fn delete_row(
    plan: &DeleteNode,
    key: Key,
    old: &[Datum],
    at_once: bool,
    changes: &mut Changes,
    cx: &mut Cx<'_>,
) -> ExecResult<bool> {
    if at_once {
        let decided =
            triggers::before_row(&plan.target, TriggerOp::DELETE, Some(old), None, cx).await?;

        // A trigger that returns NULL keeps the row.
        if decided.is_none() {
            return Ok(false);
        }
        triggers::check_untouched(&key, TriggerOp::DELETE, cx)?;
    }

    // Triggers of a view do the work themselves.
    if !is_instead(&plan.target) {
        know_entries(&plan.target, old, cx).await?;
        changes.delete(&plan.target, key, old, &cx.state.env())?;
        changes.check_size(cx)?;
    }
    if at_once {
        changes.lock_freed(cx).await?;
        std::mem::take(changes).apply(cx)?;
    }
    Ok(true)
}
