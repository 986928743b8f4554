//! The part of a plan that says how new rows get into one table, and which triggers hear of them.

use super::row_writer::{Destination, RowWriter};
use super::triggers::{self, TriggerOp, TriggerRow};
use crate::errors::ExecResult;
use crate::host::Surroundings;
use crate::state::Cx;
use plan::expr::Expr;
use plan::physical::{ConflictNode, InsertNode, WriteTarget};
use schema::{Table, Trigger};
use std::sync::Arc;
use types::Datum;

/// How rows get into one table.
#[derive(Clone, Copy)]
pub(super) struct Inserter<'a> {
    pub(super) target: &'a Arc<WriteTarget>,
    pub(super) conflict: Option<&'a ConflictNode>,
    /// Behind each row stands its `xmax`.
    pub(super) tells_replaced: bool,
}

impl<'a> Inserter<'a> {
    pub(super) fn new(
        target: &'a Arc<WriteTarget>,
        conflict: Option<&'a ConflictNode>,
        tells_replaced: bool,
    ) -> Inserter<'a> {
        Inserter { target, conflict, tells_replaced }
    }

    /// The way into the table that an INSERT names.
    pub(super) fn of(plan: &'a InsertNode) -> Inserter<'a> {
        Inserter::new(&plan.target, plan.conflict.as_ref(), plan.tells_replaced)
    }

    /// Writes rows, given by their values; answers those that were inserted or updated, each with its
    /// place among the given ones.
    pub(super) async fn write(
        &self,
        rows: Vec<Vec<Datum>>,
        cx: &mut Cx<'_>,
    ) -> ExecResult<Vec<(usize, Vec<Datum>)>> {
        Box::pin(RowWriter::write_all(&Destination::table(*self), rows, cx)).await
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

    /// Notes the triggers AFTER rows that were inserted, or updated instead. More rows may follow.
    pub(super) async fn note_row_triggers(
        &self,
        inserted: &[TriggerRow],
        updated: &[TriggerRow],
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        if let Some(assigned) = self.assigned() {
            triggers::note_rows(self.target, TriggerOp::update(&assigned), updated, cx).await?;
        }
        triggers::note_rows(self.target, TriggerOp::INSERT, inserted, cx).await
    }

    /// The same for the last rows, and for the statement.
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

// The hidden key of a table without a primary key.

/// Numbers for the hidden key of a table without a primary key.
pub(super) struct RowIds {
    position: Option<usize>,
    next: i64,
}

impl RowIds {
    /// Fresh ones for so many rows.
    pub(super) async fn of(table: &Table, count: usize, cx: &mut Cx<'_>) -> ExecResult<RowIds> {
        let position = table.row_id().and_then(|column| table.position(column.id));
        let next = match position {
            // Only a table without a primary key numbers its rows.
            Some(_) if count > 0 => {
                let host = cx.state.host.clone();
                host.row_ids(table, count as u64).await?
            }
            _ => 0,
        };
        Ok(RowIds { position, next })
    }

    /// Gives a row its number, if it needs one.
    pub(super) fn number(&mut self, row: &mut [Datum]) {
        if let Some(position) = self.position {
            row[position] = Datum::Int8(self.next);
            self.next += 1;
        }
    }
}
