//! UNION, INTERSECT, EXCEPT, and queries that read their own rows.

use super::{NeededColumns, PhysicalPlanner};
use plan::expr::ColId;
use plan::logical::{LogicalPlan, Recursive, SetOp};
use plan::physical::{Op, PhysicalPlan};
use types::SqlResult;

/// How often the step of WITH RECURSIVE is expected to run.
const ROUNDS: f64 = 10.0;

impl PhysicalPlanner<'_> {
    pub(super) fn set_op(
        &mut self,
        mut op: SetOp,
        needed: &NeededColumns,
        rows: f64,
    ) -> SqlResult<PhysicalPlan> {
        let is_union_all = op.is_union_all();

        // UNION ALL compares no rows, so it can do without columns that nothing reads.
        if is_union_all {
            keep_needed(&mut op, needed);
        }

        // The columns of both sides belong together by their places.
        let left = self.rel_arranged(*op.left, &op.left_columns)?;
        let right = self.rel_arranged(*op.right, &op.right_columns)?;
        let lowered = if is_union_all {
            let mut inputs = flat_append(left, right);
            if inputs.len() == 1 {
                // The other side has no rows at all.
                let mut only = inputs.remove(0);
                only.columns = op.columns;
                return Ok(only);
            }
            Op::Append { inputs, order: Vec::new(), merges: false, partitions: Default::default() }
        } else {
            let (left, right) = (Box::new(left), Box::new(right));
            Op::SetOp { kind: op.kind, all: op.all, left, right }
        };
        Ok(self.node(lowered, op.columns, rows))
    }

    /// WITH RECURSIVE: a start, and a step that runs over the rows of the last round.
    pub(super) fn recursive(&mut self, recursive: Recursive, rows: f64) -> SqlResult<PhysicalPlan> {
        // Rows of both parts go into the same columns, so these need the same order.
        let base = self.rel_arranged(recursive.base, &recursive.base_columns)?;
        let step = self.for_each(ROUNDS, |lower| {
            lower.rel_arranged(recursive.step, &recursive.step_columns)
        })?;

        let op = Op::Recursive {
            cte: recursive.cte,
            base: Box::new(base),
            step: Box::new(step),
            distinct: recursive.distinct,
        };
        Ok(self.node(op, recursive.columns, rows))
    }
}

fn flat_append(left: PhysicalPlan, right: PhysicalPlan) -> Vec<PhysicalPlan> {
    let inputs = |node: PhysicalPlan| match node.op {
        // `a UNION ALL b UNION ALL c` needs only one operator.
        Op::Append { inputs, order, .. } if order.is_empty() => inputs,
        _ if does_nothing(&node) => Vec::new(),
        _ => vec![node],
    };

    // A long chain adds one input at a time: those that are there already stay where they are.
    let mut all = inputs(left);
    all.extend(inputs(right));
    all
}

/// True for the scan of a pruned partition, and for a write to it. Triggers for the whole statement belong to the
/// table that it names.
fn does_nothing(node: &PhysicalPlan) -> bool {
    match &node.op {
        Op::Empty => true,
        Op::Project { input, .. } => does_nothing(input),
        Op::Update(update) => does_nothing(&update.input),
        Op::Delete(delete) => does_nothing(&delete.input),
        _ => false,
    }
}

/// UNION ALL gives no columns that nothing above reads.
fn keep_needed(op: &mut SetOp, needed: &NeededColumns) {
    let is_needed: Vec<bool> = op.columns.iter().map(|column| needed.contains(column)).collect();
    for columns in [&mut op.columns, &mut op.left_columns, &mut op.right_columns] {
        let mut stays = is_needed.iter();
        columns.retain(|_| stays.next() == Some(&true));
    }
}

/// UNION ALL of two plans with the same columns.
pub(super) fn union_all(left: LogicalPlan, right: LogicalPlan, columns: &[ColId]) -> LogicalPlan {
    plan::logical::union_all((left, columns.to_vec()), (right, columns.to_vec()), columns.to_vec())
}
