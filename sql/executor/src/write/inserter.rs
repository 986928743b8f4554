//! The part of a plan that says how new rows get into one table, and which triggers hear of them.

use super::triggers::{self, TriggerOp, TriggerRow};
use crate::errors::ExecResult;
use crate::host::Surroundings;
use crate::state::Cx;
use plan::expr::Expr;
use plan::physical::{ConflictNode, InsertNode, WriteTarget};
use schema::Trigger;
use std::sync::Arc;

/// How rows get into one table.
#[derive(Clone, Copy)]
pub(super) struct Inserter<'a> {
    pub(super) target: &'a Arc<WriteTarget>,
    pub(super) conflict: Option<&'a ConflictNode>,
    /// Behind each row stands its `xmax`.
    pub(super) tells_replaced: bool,
    /// Behind that stand the stamp and the columns of the row that it has replaced.
    pub(super) tells_old: bool,
    /// See [`InsertNode::unread`].
    pub(super) unread: &'a [String],
}

impl<'a> Inserter<'a> {
    /// Without ON CONFLICT.
    pub(super) fn new(target: &'a Arc<WriteTarget>) -> Inserter<'a> {
        Inserter { target, conflict: None, tells_replaced: false, tells_old: false, unread: &[] }
    }

    /// The way into the table that an INSERT names.
    pub(super) fn of(plan: &'a InsertNode) -> Inserter<'a> {
        let InsertNode { tells_replaced, tells_old, .. } = *plan;
        Inserter {
            target: &plan.target,
            conflict: plan.conflict.as_ref(),
            tells_replaced,
            tells_old,
            unread: &plan.unread,
        }
    }

    /// The positions that DO UPDATE assigns to; `None` without it.
    fn assigned(&self) -> Option<Vec<usize>> {
        self.conflict.filter(|conflict| conflict.update.is_some()).map(ConflictNode::assigned)
    }

    /// The triggers that may run, with their conditions.
    pub(super) fn triggers(
        &self,
        host: &dyn Surroundings,
    ) -> impl Iterator<Item = &'a (Trigger, Option<Expr>)> + use<'a> {
        let may_update = self.conflict.is_some_and(|conflict| conflict.update.is_some());
        let target: &'a WriteTarget = self.target;
        let is_replica = target.triggers.is_some() && host.is_replica();
        target.triggers.iter().flat_map(|triggers| &triggers.list).filter(move |(trigger, _)| {
            (trigger.on_insert || may_update && trigger.on_update)
                && trigger.firing.fires(is_replica)
        })
    }

    /// Runs the triggers BEFORE the statement. As in PostgreSQL, those for UPDATE run even if no row conflicts.
    pub(super) async fn before_statement(&self, cx: &mut Cx<'_>) -> ExecResult<()> {
        triggers::before_statement(self.target, TriggerOp::INSERT, cx).await?;
        let Some(assigned) = self.assigned() else { return Ok(()) };
        triggers::before_statement(self.target, TriggerOp::update(&assigned), cx).await
    }

    /// Notes the triggers AFTER a row that was inserted, or updated instead. More rows may follow.
    pub(super) async fn note_upserted(&self, row: TriggerRow, cx: &mut Cx<'_>) -> ExecResult<()> {
        let assigned = row.0.as_ref().and_then(|_| self.assigned());
        let trigger_op = assigned.as_deref().map_or(TriggerOp::INSERT, TriggerOp::update);
        triggers::note_rows(self.target, trigger_op, &[row], cx).await
    }

    /// Notes the triggers AFTER the statement. The rows are the last ones for its transition tables.
    pub(super) async fn note_triggers(
        &self,
        inserted: &[TriggerRow],
        updated: &[TriggerRow],
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        if let Some(assigned) = self.assigned() {
            // As in PostgreSQL, the triggers for UPDATE run first.
            let changes = [(TriggerOp::update(&assigned), updated), (TriggerOp::INSERT, inserted)];
            return triggers::note_after(self.target, &changes, cx).await;
        }
        triggers::note_after(self.target, &[(TriggerOp::INSERT, inserted)], cx).await
    }
}
