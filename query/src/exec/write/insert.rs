//! INSERT.

use super::insert_rows::{Rows, new_rows};
use super::row::{check_policies, check_routed};
use super::triggers::{self, Doing};
use super::way::Way;
use super::{Returned, routed};
use crate::exec::batch::Batch;
use crate::exec::errors::ExecResult;
use crate::exec::op::{Operator, Step, drain, mismatch};
use crate::exec::state::Cx;
use crate::plan::physical::{InsertNode, Node, Op};
use crate::plan::routes::RoutesNode;
use types::Datum;

/// A running INSERT.
pub(crate) struct InsertOp {
    input: Box<dyn Operator>,
    returned: Option<Returned>,
}

impl InsertOp {
    pub(crate) fn new(input: Box<dyn Operator>) -> InsertOp {
        InsertOp { input, returned: None }
    }
}

impl Step for InsertOp {
    async fn step(&mut self, node: &Node, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        tracing::trace!(target: "statement", "InsertOp::step");
        let Op::Insert(plan) = &node.op else { return mismatch() };
        if self.returned.is_none() {
            if plan.target.triggers.is_some() {
                triggers::before_statement(&plan.target, Doing::INSERT, cx).await?;
                // As in PostgreSQL, these triggers run even if no row conflicts.
                if let Some(conflict) = plan.conflict.as_ref().filter(|c| c.update.is_some()) {
                    let assigned = conflict.assigned();
                    let doing = Doing::update(&assigned);
                    triggers::before_statement(&plan.target, doing, cx).await?;
                }
            }

            // Functions that make a row may look for the rows before it.
            let rows = match cx.state.plan.row_by_row {
                true => Rows::Made { plan, input: &mut self.input, batch: Batch::default(), at: 0 },
                false => {
                    let batches = drain(&mut self.input, &plan.input, cx).await?;
                    Rows::Known(new_rows(plan, &batches, cx).await?.into_iter())
                }
            };
            let written = match &plan.routes {
                None => {
                    let way = Way::of(plan);
                    way.write_all(rows, cx).await?.into_iter().map(|(_, row)| row).collect()
                }
                Some(routes) => insert_routed(plan, routes, rows, cx).await?,
            };

            cx.state.affected += written.len() as u64;
            self.returned = Some(Returned::new(&node.types, written));
        }

        Ok(self.returned.as_mut().and_then(|r| r.batches.next()))
    }
}

/// Inserts rows of a partitioned table into its partitions.
async fn insert_routed(
    plan: &InsertNode,
    routes: &RoutesNode,
    mut rows: Rows<'_>,
    cx: &mut Cx<'_>,
) -> ExecResult<Vec<Vec<Datum>>> {
    // The partitions note what they write. Notes of an outer statement stay apart from these.
    let outer = std::mem::take(&mut cx.state.seen);
    let tells = (plan.tells_replaced, plan.tells_place);
    let mut written = Vec::new();
    while let Some(part) = rows.next_part(cx).await? {
        for row in &part {
            check_policies(&plan.target, &plan.target.policy_checks, row, cx).await?;
            check_routed(&plan.target, row, cx).await?;
        }
        let part = routed::insert(routes, part, tells, cx).await?;
        written.extend(part.into_iter().map(|(_, row)| row));
    }
    let seen = std::mem::replace(&mut cx.state.seen, outer);

    // Triggers for rows ran with the partitions, those for the statement are the table's own.
    if plan.target.triggers.is_some() {
        Way::of(plan).note_triggers(&seen.inserted, &seen.updated, cx).await?;
    }
    Ok(written)
}
