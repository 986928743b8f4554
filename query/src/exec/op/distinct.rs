//! DISTINCT: the first row of every combination.

use super::once::{Once, put_key};
use super::{Operator, Step, mismatch};
use crate::exec::batch::Batch;
use crate::exec::errors::ExecResult;
use crate::exec::state::Cx;
use crate::plan::physical::{Node, Op};
use types::{SqlResult, SqlType};

/// A running DISTINCT.
pub(super) struct DistinctOp {
    input: Box<dyn Operator>,
    /// The columns that are compared.
    compared: Option<Vec<(usize, SqlType)>>,
    once: Once,
    /// Where equal rows stand together: the key of the last row.
    last: Option<Vec<u8>>,
    is_at_end: bool,
}

impl DistinctOp {
    pub(super) fn new(input: Box<dyn Operator>) -> DistinctOp {
        let once = Once::default();
        DistinctOp { input, compared: None, once, last: None, is_at_end: false }
    }
}

impl Step for DistinctOp {
    async fn step(&mut self, node: &Node, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        let Op::Distinct { input, on, is_grouped } = &node.op else { return mismatch() };
        let compared = self
            .compared
            .get_or_insert_with(|| on.iter().map(|slot| (*slot, node.types[*slot])).collect());

        while !self.is_at_end {
            let Some(batch) = self.input.next(input, cx).await? else {
                self.is_at_end = true;
                break;
            };

            // In sorted rows, equal ones stand together, so the last key is enough.
            let new = match is_grouped {
                true => first_rows(&mut self.last, &batch, compared)?,
                false => self.once.new_rows(&batch, compared, cx.state).await?,
            };
            if new.rows > 0 {
                return Ok(Some(new));
            }
        }

        // Last come the rows for whose keys there was no room.
        self.once.next_waiting(compared, cx.state).await
    }
}

/// The rows that differ from those before them.
fn first_rows(
    last: &mut Option<Vec<u8>>,
    batch: &Batch,
    compared: &[(usize, SqlType)],
) -> SqlResult<Batch> {
    let mut rows = Vec::new();
    let mut key = Vec::new();
    for row in 0..batch.rows {
        key.clear();
        put_key(batch, row, compared, &mut key)?;

        match last {
            Some(last) if *last == key => {}
            Some(last) => {
                // The buffer of the old key serves the next row.
                std::mem::swap(last, &mut key);
                rows.push(row as u32);
            }
            None => {
                *last = Some(key.clone());
                rows.push(row as u32);
            }
        }
    }
    Ok(batch.gather(&rows))
}
