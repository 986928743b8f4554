//! What rules make of a statement: several ones, each of which sees what the former ones have written.

use super::{Operator, Step, build, mismatch};
use crate::errors::ExecResult;
use crate::state::Cx;
use crate::write::check_references;
use plan::batch::Batch;
use plan::physical::{Op, PhysicalPlan};

#[derive(Default)]
pub(super) struct StepsOp {
    at: usize,
    running: Option<Box<dyn Operator>>,
    /// The count of the step that is counted.
    affected: u64,
}

impl Step for StepsOp {
    async fn step(&mut self, node: &PhysicalPlan, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        let Op::Steps { steps, shown, counted, rule_queries } = &node.op else { return mismatch() };

        while let Some(step) = steps.get(self.at) {
            let is_shown = *shown == Some(self.at);

            // Rules may add queries, whose rows are kept apart from the result.
            let columns =
                rule_queries.iter().find(|(step, _)| *step == self.at).map(|(_, columns)| columns);
            let running = match &mut self.running {
                Some(running) => running,
                None => {
                    // A statement sees all former ones, and not itself.
                    cx.txn.begin_command(true);
                    cx.state.affected = 0;
                    if let Some(columns) = columns {
                        cx.state.tell(columns);
                    }
                    self.running.insert(build(step))
                }
            };
            match running.next(step, cx).await? {
                Some(batch) if is_shown => return Ok(Some(batch)),
                Some(batch) => {
                    if columns.is_some() {
                        cx.state.tell_rows(batch)?;
                    }
                    continue;
                }
                None => {}
            }

            // Foreign keys and triggers that run at the end do so for each statement.
            check_references(cx).await?;
            if *counted == Some(self.at) {
                self.affected = cx.state.affected;
            }
            self.running = None;
            self.at += 1;
        }

        cx.state.affected = self.affected;
        Ok(None)
    }
}
