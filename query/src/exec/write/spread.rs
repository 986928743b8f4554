//! Writes to several tables that hold the rows of one: the triggers of the named table for the whole statement.
//!
//! The writes tell what they have done to each row if such a trigger wants to see the rows (`Target::seen_by`).

use super::triggers::{self, Doing, Written};
use crate::exec::batch::Batch;
use crate::exec::errors::ExecResult;
use crate::exec::host::TriggerEvent;
use crate::exec::op::{Operator, Step, drain, mismatch};
use crate::exec::state::Cx;
use crate::plan::physical::{Node, Op, WriteTarget};
use types::Datum;

/// Rows that were written, as the table has them that the statement names.
#[derive(Default)]
pub(in crate::exec) struct Seen {
    pub(super) inserted: Vec<Written>,
    pub(super) updated: Vec<Written>,
    pub(super) deleted: Vec<Written>,
}

impl Seen {
    /// Rows that were written in a way.
    pub(super) fn of(&self, event: TriggerEvent) -> &[Written] {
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
pub(crate) struct SpreadOp {
    input: Box<dyn Operator>,
    returned: Option<std::vec::IntoIter<Batch>>,
}

impl SpreadOp {
    pub(crate) fn new(input: Box<dyn Operator>) -> SpreadOp {
        SpreadOp { input, returned: None }
    }
}

impl Step for SpreadOp {
    async fn step(&mut self, node: &Node, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        let Op::Spread(plan) = &node.op else { return mismatch() };
        if self.returned.is_none() {
            let doing = match &plan.assigned {
                Some(assigned) => Doing::update(assigned),
                None => Doing::DELETE,
            };
            triggers::before_statement(&plan.target, doing, cx).await?;

            // The writes below note their rows for the triggers of this statement alone.
            let outer = std::mem::take(&mut cx.state.seen);
            let batches = drain(&mut self.input, &plan.input, cx).await?;
            let seen = std::mem::replace(&mut cx.state.seen, outer);

            triggers::note_after(&plan.target, &[(doing, seen.of(doing.event))], cx).await?;
            self.returned = Some(batches.into_iter());
        }
        Ok(self.returned.as_mut().and_then(Iterator::next))
    }
}
