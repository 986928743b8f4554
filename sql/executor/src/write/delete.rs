//! DELETE.

use super::changes::Changes;
use super::inherited_write::tell;
use super::returning::ReturningRows;
use super::row::know_entries;
use super::stored_row::FoundRow;
use super::target_rows::{Locks, TargetRows};
use super::triggers::{self, TriggerOp, TriggerRow};
use super::{
    deleted, foreign, has_triggers_after, has_triggers_before_rows, is_instead, key_of, spilling,
};
use crate::errors::ExecResult;
use crate::host::TriggerEvent;
use crate::op::{Operator, Step, mismatch};
use crate::reuse;
use crate::state::Cx;
use base::api::lock::LockStrength;
use base::{FingerMap, Key};
use plan::batch::Batch;
use plan::physical::{DeleteNode, Op, PhysicalPlan};
use std::collections::VecDeque;
use std::mem::take;
use types::Datum;

/// A running DELETE.
pub(crate) struct DeleteOp {
    input: Box<dyn Operator>,
    batches: VecDeque<Batch>,
    work: Work,
    is_written: bool,
}

/// What is kept from row to row, and from run to run.
#[derive(Default)]
struct Work {
    /// The row at hand, by position.
    old: Vec<Datum>,
    changes: Changes,
    /// Rows that foreign keys or triggers ask for.
    gone: Vec<Vec<Datum>>,
    returned: ReturningRows,
}

impl DeleteOp {
    pub(crate) fn new(input: Box<dyn Operator>) -> DeleteOp {
        DeleteOp { input, batches: VecDeque::new(), work: Work::default(), is_written: false }
    }
}

impl Step for DeleteOp {
    async fn step(&mut self, node: &PhysicalPlan, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        let Op::Delete(plan) = &node.op else { return mismatch() };
        if !self.is_written {
            triggers::before_statement(&plan.target, TriggerOp::DELETE, cx).await?;

            // A simple scan has locked its rows already.
            let strength = (!plan.locked).then_some(LockStrength::Exclusive);
            let locks = Locks { strength, row_key: plan.row_key };
            let input = (&mut self.input, &mut self.batches);
            let found = TargetRows::new(input, (node, &plan.input), locks, cx).await?;
            self.work.delete_all(node, plan, found, cx).await?;
            self.is_written = true;
        }
        self.work.returned.next(node, cx).await
    }

    fn reset(&mut self) -> bool {
        take(&mut self.is_written) && {
            self.work.old.clear();
            self.work.changes.reset();
            self.work.returned.reset();
            reuse::clear_queue(&mut self.batches);
            self.input.reset()
        }
    }
}

impl Work {
    async fn delete_all(
        &mut self,
        node: &PhysicalPlan,
        plan: &DeleteNode,
        mut found: TargetRows<'_>,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        let mut seen: FingerMap<Key, ()> = FingerMap::default();
        let (mut count, is_distinct) = (0, found.is_distinct());
        self.returned.begin(node, cx);

        while let Some(batch) = found.next(cx).await? {
            for at in 0..batch.rows {
                cx.state.env().go_on(at)?;
                // Before a row, so that a single one spills nothing.
                if self.changes.is_spill_due(cx) {
                    Box::pin(self.changes.spill(cx)).await?;
                }
                if spilling::are_many(self.gone.len(), cx) {
                    Box::pin(self.note_portion(plan, cx)).await?;
                }
                if cx.state.plan.row_by_row && spilling::may_forget(seen.len(), cx) {
                    seen = FingerMap::default();
                }
                if self.returned.is_full() {
                    self.returned.store(node, cx).await?;
                }

                let key = key_of(&plan.target, &batch, plan.row_key, at, seen.len());
                let Some(key) = key else { continue };
                spilling::recall(&key, cx).await?;
                triggers::check_untouched(&key, TriggerOp::DELETE, cx)?;

                // A join may find a row several times.
                if (!is_distinct && seen.insert(key.clone(), ()).is_some())
                    || cx.txn.is_hidden(&key)
                {
                    continue;
                }

                self.old.clear();
                self.old.extend(
                    plan.old
                        .iter()
                        .map(|slot| slot.map_or(Datum::Null, |slot| batch.get(slot, at))),
                );
                let previous = found.previous.get(&key);
                if self.delete(plan, (key, previous), cx).await? {
                    count += 1;
                    self.returned.push(batch.values(at));
                }
                if self.returned.is_pending() {
                    Box::pin(self.returned.compute(cx)).await?;
                }
            }
            cx.state.pool.recycle(batch);
        }

        cx.state.affected += count;
        self.changes.lock_freed(cx).await?;
        self.changes.apply(cx)?;
        let rows = self.note_gone(plan, cx);
        triggers::note_after(&plan.target, &[(TriggerOp::DELETE, &rows)], cx).await
    }

    /// Deletes the row at hand, unless a trigger keeps it.
    async fn delete(
        &mut self,
        plan: &DeleteNode,
        (key, previous): FoundRow<'_>,
        cx: &mut Cx<'_>,
    ) -> ExecResult<bool> {
        let (target, old) = (&plan.target, &self.old[..]);

        // Functions that triggers or the statement call for a row must see that the rows before it are gone.
        let at_once = cx.state.plan.row_by_row || has_triggers_before_rows(target);
        if at_once {
            // A trigger that returns NULL keeps the row.
            if triggers::before_row(target, TriggerOp::DELETE, Some(old), None, cx).await?.is_none()
            {
                return Ok(false);
            }
            spilling::recall(&key, cx).await?;
            triggers::check_untouched(&key, TriggerOp::DELETE, cx)?;
        }

        // Triggers of a view do the work themselves.
        if !is_instead(target) {
            know_entries(target, old, cx).await?;
            self.changes.delete(target, (key, previous), old, &cx.state.env())?;
            self.changes.check_size(cx)?;
        }
        if at_once {
            self.changes.lock_freed(cx).await?;
            self.changes.apply(cx)?;
        }
        if !target.children.is_empty() || has_triggers_after(target) {
            self.gone.push(take(&mut self.old));
        }
        Ok(true)
    }

    async fn note_portion(&mut self, plan: &DeleteNode, cx: &mut Cx<'_>) -> ExecResult<()> {
        let rows = self.note_gone(plan, cx);
        triggers::note_rows(&plan.target, TriggerOp::DELETE, &rows, cx).await?;
        foreign::bound(cx).await
    }

    /// Notes what foreign keys have to look at; answers the rows for triggers.
    fn note_gone(&mut self, plan: &DeleteNode, cx: &mut Cx<'_>) -> Vec<TriggerRow> {
        let gone = take(&mut self.gone);
        foreign::note_deleted(&plan.target, &gone, cx);
        let seen = gone.iter().map(|old| (Some(old.as_slice()), None));
        tell(&plan.target, TriggerEvent::Delete, seen, cx);
        deleted(gone)
    }
}
