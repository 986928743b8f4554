//! Writes to several tables that hold the rows of one: the triggers of the named table for the whole statement.
//!
//! The writes tell what they have done to each row if such a trigger wants to see the rows (`Target::seen_by`).

use super::foreign::References;
use super::triggers::{self, TriggerOp, TriggerRow};
use crate::errors::ExecResult;
use crate::host::TriggerEvent;
use crate::op::{Operator, Step, mismatch};
use crate::spill::Store;
use crate::state::Cx;
use plan::batch::Batch;
use plan::physical::{Op, PhysicalPlan, WriteTarget};
use std::mem::take;
use std::sync::Arc;
use types::Datum;

/// Rows that were written, as the table has them that the statement names.
#[derive(Default)]
pub(crate) struct InheritedRows {
    /// That table, if it has triggers.
    pub(super) named: Option<Arc<WriteTarget>>,
    pub(super) inserted: Vec<TriggerRow>,
    pub(super) updated: Vec<TriggerRow>,
    pub(super) deleted: Vec<TriggerRow>,
}

impl InheritedRows {
    pub(super) fn new(named: &Arc<WriteTarget>) -> InheritedRows {
        InheritedRows {
            named: named.triggers.is_some().then(|| named.clone()),
            ..InheritedRows::default()
        }
    }

    /// Moves the rows so far to the transition tables, which can spill.
    pub(super) fn hand_over(&mut self, references: &mut References) {
        let Some(named) = &self.named else { return };
        let events = [TriggerEvent::Insert, TriggerEvent::Update, TriggerEvent::Delete];
        for (event, rows) in
            events.into_iter().zip([&mut self.inserted, &mut self.updated, &mut self.deleted])
        {
            if !rows.is_empty() {
                triggers::gather(named, event, &take(rows), references);
            }
        }
    }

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
    /// With the number of the next batch.
    returned: Option<(Store, usize)>,
}

impl InheritedWriteOp {
    pub(crate) fn new(input: Box<dyn Operator>) -> InheritedWriteOp {
        InheritedWriteOp { input, returned: None }
    }
}

impl Step for InheritedWriteOp {
    fn reset(&mut self) -> bool {
        self.returned = None;
        self.input.reset()
    }

    async fn step(&mut self, node: &PhysicalPlan, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        let Op::InheritedWrite(plan) = &node.op else { return mismatch() };
        if self.returned.is_none() {
            let trigger_op = match &plan.assigned {
                Some(assigned) => TriggerOp::update(assigned),
                None => TriggerOp::DELETE,
            };
            triggers::before_statement(&plan.target, trigger_op, cx).await?;

            // The writes below note their rows for the triggers of this statement alone.
            let outer = std::mem::replace(&mut cx.state.seen, InheritedRows::new(&plan.target));
            let mut store = Store::default();
            while let Some(batch) = self.input.next(&plan.input, cx).await? {
                store.push(batch, cx.state).await?;
                super::foreign::bound(cx).await?;
            }
            let seen = std::mem::replace(&mut cx.state.seen, outer);

            triggers::note_after(&plan.target, &[(trigger_op, seen.of(trigger_op.event))], cx)
                .await?;
            self.returned = Some((store, 0));
        }

        let Some((store, next)) = &mut self.returned else { return Ok(None) };
        store.get(std::mem::replace(next, *next + 1)).await
    }
}
