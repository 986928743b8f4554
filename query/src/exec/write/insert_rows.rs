//! The rows that an INSERT writes, from its input.

use crate::exec::batch::{Batch, row_count};
use crate::exec::errors::ExecResult;
use crate::exec::eval::{self, BatchRow};
use crate::exec::op::Operator;
use crate::exec::state::Cx;
use crate::plan::physical::InsertNode;
use types::Datum;

/// The rows to insert.
pub(super) enum Rows<'a> {
    Known(std::vec::IntoIter<Vec<Datum>>),
    /// Each is made when those before it are inserted, as the functions that make it may look for them.
    Made {
        plan: &'a InsertNode,
        input: &'a mut Box<dyn Operator>,
        batch: Batch,
        at: usize,
    },
}

impl Rows<'_> {
    pub(super) async fn next(&mut self, cx: &mut Cx<'_>) -> ExecResult<Option<Vec<Datum>>> {
        match self {
            Rows::Known(rows) => Ok(rows.next()),
            Rows::Made { plan, input, batch, at } => {
                while *at == batch.rows {
                    let Some(next) = input.next(&plan.input, cx).await? else { return Ok(None) };
                    (*batch, *at) = (next, 0);
                }
                *at += 1;
                new_row(plan, BatchRow { batch, row: *at - 1 }, cx).await.map(Some)
            }
        }
    }

    /// Those that can be written together.
    pub(super) async fn next_part(
        &mut self,
        cx: &mut Cx<'_>,
    ) -> ExecResult<Option<Vec<Vec<Datum>>>> {
        match self {
            Rows::Known(rows) => {
                let all: Vec<Vec<Datum>> = rows.collect();
                Ok((!all.is_empty()).then_some(all))
            }
            // Functions that make the next row may have to see this one in the table.
            Rows::Made { .. } => Ok(self.next(cx).await?.map(|row| vec![row])),
        }
    }

    /// How many rows there are, if that is known.
    pub(super) fn count(&self) -> Option<usize> {
        match self {
            Rows::Known(rows) => Some(rows.len()),
            Rows::Made { .. } => None,
        }
    }
}

/// The values of a row to insert, by position.
async fn new_row(plan: &InsertNode, here: BatchRow<'_>, cx: &mut Cx<'_>) -> ExecResult<Vec<Datum>> {
    cx.evaluate(|env| eval::values(&plan.values, &here, env)).await
}

/// The values of the rows to insert, by position.
pub(super) async fn new_rows(
    plan: &InsertNode,
    batches: &[Batch],
    cx: &mut Cx<'_>,
) -> ExecResult<Vec<Vec<Datum>>> {
    let mut out = Vec::with_capacity(row_count(batches));
    for batch in batches {
        for at in 0..batch.rows {
            cx.state.env().go_on(at)?;
            out.push(new_row(plan, BatchRow { batch, row: at }, cx).await?);
        }
    }
    Ok(out)
}
