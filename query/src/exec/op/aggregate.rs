//! GROUP BY and aggregates, over rows or over what shards have aggregated in part.

use super::group_filling::{Filling, Waiting};
use super::group_states::Table;
use super::portions::Portions;
use super::{Operator, Step, mismatch};
use crate::exec::batch::{BATCH_ROWS, Batch};
use crate::exec::errors::ExecResult;
use crate::exec::state::{Cx, State};
use crate::plan::physical::{AggregateNode, Node, Op};

/// A running aggregation.
pub(super) struct AggregateOp {
    input: Portions,
    /// The groups while they take rows. If the statement ends meanwhile, they are freed with the
    /// operator, and so on another thread.
    filling: Option<Filling>,
    groups: Option<Groups>,
    /// Rows of groups for which there was no room.
    waiting: Vec<Waiting>,
}

/// Groups that take no further rows.
struct Groups {
    table: Table,
    /// How many of them have been given.
    given: usize,
    /// Bytes of the table, which are charged.
    held: usize,
}

impl AggregateOp {
    pub(super) fn new(input: Box<dyn Operator>) -> AggregateOp {
        AggregateOp {
            input: Portions::new(input),
            filling: None,
            groups: None,
            waiting: Vec::new(),
        }
    }
}

impl Step for AggregateOp {
    async fn step(&mut self, node: &Node, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        let Op::Aggregate(plan) = &node.op else { return mismatch() };

        // No group is complete before the last row.
        if self.groups.is_none() {
            let filling = self.filling.insert(Filling::new(plan));
            while let Some(batch) = self.input.next(node, &plan.input, &[], cx).await? {
                filling.push(plan, &batch, cx).await?;
                self.input.adapt(cx.state);
            }
            self.keep(plan, cx.state).await?;
        }

        loop {
            let Some(Groups { table, given, held }) = &mut self.groups else { return mismatch() };
            let rows = *given..table.len().min(*given + BATCH_ROWS);
            if !rows.is_empty() {
                *given = rows.end;
                return Ok(Some(table.finish(plan, rows, &node.types, &cx.state.env())?));
            }

            // Now there is room for groups that have waited.
            let Some(next) = self.waiting.pop() else { return Ok(None) };
            cx.state.release(std::mem::take(held));
            *table = Table::new(plan);
            self.filling
                .insert(Filling::of_waiting(plan, &next))
                .push_waiting(plan, next, cx)
                .await?;
            self.keep(plan, cx.state).await?;
        }
    }
}

impl AggregateOp {
    /// The groups take no further rows.
    async fn keep(&mut self, plan: &AggregateNode, state: &mut State) -> ExecResult<()> {
        let Some(filling) = &mut self.filling else { return mismatch() };
        let (table, held, waiting) = filling.finish(plan, state).await?;
        self.groups = Some(Groups { table, given: 0, held });
        self.waiting.extend(waiting);
        Ok(())
    }
}
