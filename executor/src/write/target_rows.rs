//! The rows that UPDATE and DELETE find.

use super::{keys_in, lock_found};
use crate::errors::ExecResult;
use crate::op::{Operator, drain};
use crate::state::Cx;
use base::api::lock::LockStrength;
use plan::batch::{Batch, row_count};
use plan::physical::PhysicalPlan;
use std::slice::from_ref;

/// All of them are found before the first is written, unless the statement calls functions that see what was
/// done to the rows before.
pub(super) struct TargetRows<'a> {
    known: Option<std::vec::IntoIter<Batch>>,
    input: &'a mut Box<dyn Operator>,
    node: &'a PhysicalPlan,
    locks: Locks,
}

/// How rows are locked that the scan has not locked: they may have changed since the snapshot.
#[derive(Clone, Copy)]
pub(super) struct Locks {
    /// `None`: they are locked already.
    pub(super) strength: Option<LockStrength>,
    /// The column with their keys.
    pub(super) row_key: usize,
}

impl<'a> TargetRows<'a> {
    pub(super) async fn new(
        input: &'a mut Box<dyn Operator>,
        node: &'a PhysicalPlan,
        locks: Locks,
        cx: &mut Cx<'_>,
    ) -> ExecResult<TargetRows<'a>> {
        let mut known = None;

        // All rows are locked together, which takes fewer requests than one by one.
        if !cx.state.plan.row_by_row {
            let batches = drain(input, node, cx).await?;
            lock(&batches, locks, cx).await?;
            known = Some(batches.into_iter());
        }
        Ok(TargetRows { known, input, node, locks })
    }

    /// True when there is one row at most.
    pub(super) fn is_single(&self) -> bool {
        let batches = self.known.as_ref().map(|known| known.as_slice());
        batches.is_some_and(|batches| row_count(batches) <= 1)
    }

    pub(super) async fn next(&mut self, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        if let Some(known) = &mut self.known {
            return Ok(known.next());
        }
        let batch = self.input.next(self.node, cx).await?;
        if let Some(batch) = &batch {
            lock(from_ref(batch), self.locks, cx).await?;
        }
        Ok(batch)
    }
}

async fn lock(batches: &[Batch], locks: Locks, cx: &mut Cx<'_>) -> ExecResult<()> {
    let Some(strength) = locks.strength else { return Ok(()) };
    lock_found(&keys_in(batches, locks.row_key), strength, cx).await
}
