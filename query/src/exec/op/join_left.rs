//! The left side of a hash join. When it has few rows, they are read before the right side, which then gives
//! only the rows with their keys.

use super::{Operator, Step};
use crate::exec::batch::Batch;
use crate::exec::errors::ExecResult;
use crate::exec::state::{Cx, State};
use crate::plan::physical::Node;
use std::collections::VecDeque;

/// About as many rows and bytes are read ahead.
const ROWS_MAX: usize = 64 << 10;
const BYTES_MAX: usize = 4 << 20;

/// The left side, of which some rows may have been read ahead.
pub(super) struct Left {
    input: Box<dyn Operator>,
    ahead: VecDeque<Batch>,
    is_done: bool,
}

impl Left {
    pub(super) fn new(input: Box<dyn Operator>) -> Left {
        Left { input, ahead: VecDeque::new(), is_done: false }
    }

    /// Reads all rows, unless they are many. Answers them if these are all.
    pub(super) async fn read_ahead(
        &mut self,
        node: &Node,
        cx: &mut Cx<'_>,
    ) -> ExecResult<Option<&VecDeque<Batch>>> {
        let (mut rows, mut bytes) = (0, 0);
        while !self.is_done && rows < ROWS_MAX {
            let Some(batch) = self.read(node, cx).await? else { break };
            if batch.rows == 0 {
                continue;
            }

            // The charge ends when the batch is taken.
            rows += batch.rows;
            bytes += batch.memory();
            cx.state.charge(batch.memory())?;
            self.ahead.push_back(batch);
            if bytes > BYTES_MAX {
                break;
            }
        }
        Ok(self.is_done.then_some(&self.ahead))
    }

    /// The first rows of a batch. The others come next.
    pub(super) fn first_rows(
        &mut self,
        batch: Batch,
        rows: usize,
        state: &mut State,
    ) -> ExecResult<Batch> {
        if batch.rows <= rows {
            return Ok(batch);
        }
        let rest = batch.slice_from(rows);
        state.charge(rest.memory())?;
        self.ahead.push_front(rest);
        Ok(batch.slice(0, rows))
    }

    async fn read(&mut self, node: &Node, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        let batch = self.input.next(node, cx).await?;
        self.is_done = batch.is_none();
        Ok(batch)
    }
}

impl Step for Left {
    async fn step(&mut self, node: &Node, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        if let Some(batch) = self.ahead.pop_front() {
            cx.state.release(batch.memory());
            return Ok(Some(batch));
        }
        if self.is_done { Ok(None) } else { self.read(node, cx).await }
    }
}
