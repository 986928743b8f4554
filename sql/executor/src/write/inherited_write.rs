//! Writes to several tables that hold the rows of one: the triggers of the named table for the whole statement.
//!
//! The writes tell what they have done to each row if such a trigger wants to see the rows (`Target::seen_by`).

use super::triggers::{self, TriggerOp, TriggerRow};
use crate::errors::ExecResult;
use crate::host::TriggerEvent;
use crate::op::{Operator, Step, drain, mismatch};
use crate::state::Cx;
use plan::batch::Batch;
use plan::physical::{Op, PhysicalPlan, WriteTarget};
use types::Datum;

/// Rows that were written, as the table has them that the statement names.
#[derive(Default)]
pub(crate) struct InheritedRows {
    pub(super) inserted: Vec<TriggerRow>,
    pub(super) updated: Vec<TriggerRow>,
    pub(super) deleted: Vec<TriggerRow>,
}

impl InheritedRows {
    /// Rows that were written in a way.
    pub(super) fn of(&self, event: TriggerEvent) -> &[TriggerRow] {
        match event {
            TriggerEvent::Insert => &self.inserted,
            TriggerEvent::Update => &self.updated,
            _ => &self.deleted,
        }
    }
}

/// Tells the statement what a write has done to rows of one table, if it wants to know.
pub(super) fn tell<'r>(
    target: &WriteTarget,
    event: TriggerEvent,
    rows: impl Iterator<Item = (Option<&'r [Datum]>, Option<&'r [Datum]>)>,
    cx: &mut Cx<'_>,
) {
    // Only triggers with transition tables on the named table want to know.
    let Some(place) = &target.seen_by else { return };
    let seen = rows.map(|(old, new)| (old.map(|r| place.row(r)), new.map(|r| place.row(r))));
    let all = &mut cx.state.seen;
    let known = match event {
        TriggerEvent::Insert => &mut all.inserted,
        TriggerEvent::Update => &mut all.updated,
        _ => &mut all.deleted,
    };
    known.extend(seen);
}

/// A running UPDATE or DELETE of several tables.
pub(crate) struct InheritedWriteOp {
    input: Box<dyn Operator>,
    returned: Option<std::vec::IntoIter<Batch>>,
}

impl InheritedWriteOp {
    pub(crate) fn new(input: Box<dyn Operator>) -> InheritedWriteOp {
        InheritedWriteOp { input, returned: None }
    }
}

impl Step for InheritedWriteOp {
    async fn step(&mut self, node: &PhysicalPlan, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        let Op::InheritedWrite(plan) = &node.op else { return mismatch() };
        if self.returned.is_none() {
            let trigger_op = match &plan.assigned {
                Some(assigned) => TriggerOp::update(assigned),
                None => TriggerOp::DELETE,
            };
            triggers::before_statement(&plan.target, trigger_op, cx).await?;

            // The writes below note their rows for the triggers of this statement alone.
            let outer = std::mem::take(&mut cx.state.seen);
            let batches = drain(&mut self.input, &plan.input, cx).await?;
            let seen = std::mem::replace(&mut cx.state.seen, outer);

            triggers::note_after(&plan.target, &[(trigger_op, seen.of(trigger_op.event))], cx)
                .await?;
            self.returned = Some(batches.into_iter());
        }
        Ok(self.returned.as_mut().and_then(Iterator::next))
    }
}
