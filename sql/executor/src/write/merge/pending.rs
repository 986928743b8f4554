//! When the changes of a MERGE reach the transaction, constraints between rows, and triggers.

use super::actions::MergeWriter;
use crate::errors::ExecResult;
use crate::host::TriggerEvent;
use crate::state::Cx;
use crate::write::triggers::{self, TriggerOp, TriggerRow};
use crate::write::{foreign, replacements, spilling};
use std::mem::take;

/// In the order of the triggers BEFORE the statement. Those after it run in reverse.
const EVENTS: [TriggerEvent; 3] =
    [TriggerEvent::Insert, TriggerEvent::Update, TriggerEvent::Delete];

impl MergeWriter<'_> {
    /// Runs the triggers BEFORE the statement: for each kind of clause, even if it changes no row.
    pub(super) async fn begin(&mut self, cx: &mut Cx<'_>) -> ExecResult<()> {
        for event in EVENTS {
            if self.has_clause(event) {
                let op = TriggerOp { event, assigned: &self.assigned };
                triggers::before_statement(&self.plan.target, op, cx).await?;
            }
        }
        self.tables.iter_mut().for_each(|own| own.changes.begin(&own.target, cx));
        Ok(())
    }

    /// After each row: functions and triggers of the next one may look for it.
    pub(super) async fn show_changes(&mut self, cx: &mut Cx<'_>) -> ExecResult<()> {
        let is_due = match cx.state.plan.row_by_row {
            true => !self.tables.iter().any(|own| own.changes.is_held),
            false => self.has_triggers_before && Box::pin(self.may_show(cx)).await?,
        };
        if is_due { Box::pin(self.write(cx)).await } else { Ok(()) }
    }

    async fn may_show(&mut self, cx: &mut Cx<'_>) -> ExecResult<bool> {
        for table in &mut self.tables {
            if !table.changes.may_show(cx).await? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Hands the changes so far to the transaction.
    async fn write(&mut self, cx: &mut Cx<'_>) -> ExecResult<()> {
        for table in &mut self.tables {
            if !table.changes.is_applied() {
                table.changes.lock_freed(cx).await?;
                table.changes.recall(cx).await?;
                table.changes.apply(cx)?;
            }
        }
        self.inserts.apply(cx)
    }

    /// Tells constraints between rows, and then AFTER triggers, of the written rows.
    async fn note(&mut self, cx: &mut Cx<'_>) -> ExecResult<()> {
        for table in &mut self.tables {
            let (target, rows) = (&table.target, take(&mut table.unchecked));
            let inserted = rows.inserted.iter().map(|row| (None, row.as_slice()));
            foreign::note_written(target, replacements(&rows.updated).chain(inserted), cx)?;
            foreign::note_changed(target, &rows.updated, cx);
            foreign::note_deleted(target, &rows.deleted, cx);
            if let Some(routes) = self.routes {
                foreign::note_moved(target, routes, &rows.moved, cx)?;
            }
        }

        for (at, event, row) in take(&mut self.events) {
            let op = TriggerOp { event, assigned: &self.tables[at].assigned };
            triggers::note_rows(&self.tables[at].target, op, &[row], cx).await?;
        }
        Ok(())
    }

    pub(super) fn is_spill_due(&self, cx: &Cx<'_>) -> bool {
        let changed: usize = self.tables.iter().map(|own| own.changes.memory()).sum();
        spilling::is_due(changed + self.inserts.memory(), cx)
    }

    /// Lets the rows so far leave memory.
    pub(super) async fn end_portion(&mut self, cx: &mut Cx<'_>) -> ExecResult<()> {
        spilling::track_writes(cx);
        for table in &mut self.tables {
            if !table.changes.can_go_ahead(&table.target, cx).await? {
                return Ok(());
            }
        }
        self.write(cx).await?;
        self.note(cx).await?;
        foreign::bound(cx).await?;

        if spilling::may_forget(self.touched.len(), cx) {
            self.touched.clear();
        }
        spilling::make_room(cx).await
    }

    pub(super) async fn finish(&mut self, cx: &mut Cx<'_>) -> ExecResult<()> {
        self.write(cx).await?;
        self.note(cx).await?;
        cx.state.affected += self.affected;

        // This completes the transition tables, also for the triggers of rows.
        let events = EVENTS.into_iter().rev().filter(|event| self.has_clause(*event));
        let none: &[TriggerRow] = &[];
        let ops: Vec<_> =
            events.map(|event| (TriggerOp { event, assigned: &self.assigned }, none)).collect();
        if self.plan.spread.is_some() {
            for holder in &self.tables {
                triggers::note_after(&holder.target, &ops, cx).await?;
            }
        }
        triggers::note_after(&self.plan.target, &ops, cx).await
    }
}
