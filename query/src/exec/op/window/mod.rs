//! Window functions: rows are sorted by partition and order, then each row looks at its frame.
//!
//! Calls with the same partitions and order are a stage. A stage sorts the rows that the one before has
//! left, and adds a column for each of its calls.

mod aggregate;
mod frame;
mod numbers;
mod order;
mod partition;
mod range;
mod value;

use super::{Operator, Step, mismatch};
use crate::exec::batch::{BATCH_ROWS, Batch};
use crate::exec::errors::ExecResult;
use crate::exec::spill::{Ordered, Sorter};
use crate::exec::state::{Cx, State};
use crate::plan::physical::{Node, Op, WindowNode};
use numbers::{Numbers, only_counts};
use order::{Order, is_same_order, note_begins};
use partition::{Begins, compute};
use std::ops::Range;
use std::sync::Arc;

/// Bytes that a row needs beside its values while its partition is in work.
const ROW_BYTES: usize = 40;

/// A running window operator.
pub(super) struct WindowOp {
    input: Box<dyn Operator>,
    /// The last stage, once the rows have gone through the others.
    last: Option<Stage>,
}

impl WindowOp {
    pub(super) fn new(input: Box<dyn Operator>) -> WindowOp {
        WindowOp { input, last: None }
    }
}

impl Step for WindowOp {
    async fn step(&mut self, node: &Node, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        let Op::Window { input, calls } = &node.op else { return mismatch() };
        if self.last.is_none() {
            self.last = self.run_stages(node, input, calls, cx).await?;
        }
        let Some(last) = &mut self.last else { return mismatch() };
        last.next(calls, cx.state).await
    }
}

impl WindowOp {
    async fn run_stages(
        &mut self,
        node: &Node,
        input: &Node,
        calls: &[WindowNode],
        cx: &mut Cx<'_>,
    ) -> ExecResult<Option<Stage>> {
        let mut types = input.types.clone();
        let mut last: Option<Stage> = None;
        let mut from = 0;
        while from < calls.len() {
            // Calls with the same order share one sort.
            let same = calls[from..].iter().take_while(|call| is_same_order(&calls[from], call));
            let to = from + same.count();
            let order = Order::new(&calls[from], &types);
            let mut sorter = Sorter::new(order.types.clone(), order.keys.clone(), None);

            loop {
                let batch = match &mut last {
                    None => self.input.next(input, cx).await?,
                    Some(stage) => stage.next(calls, cx.state).await?,
                };
                let Some(batch) = batch else { break };
                let batch = order.with_keys(&calls[from], batch, &cx.state.env())?;
                sorter.push(batch, cx.state).await?;
            }

            // The next stage gets the values of this one as further columns.
            types.extend(calls[from..to].iter().map(|call| call.ty));
            let rows = sorter.finish(Some(node.id), cx.state).await?;

            // `row_number()` needs only the row before, so its partitions take no memory.
            let numbers = calls[from..to].iter().all(only_counts).then(Numbers::default);
            last = Some(Stage::new(from..to, order, rows, numbers));
            from = to;
        }
        Ok(last)
    }
}

/// Sorted rows that get the values of some calls, as many partitions at a time as are read together.
struct Stage {
    /// Places of the calls.
    calls: Range<usize>,
    order: Order,
    rows: Ordered,
    /// The keys of the last row that was read, and where those of the partition end.
    last_key: Option<(Vec<u8>, usize)>,
    /// Rows of the next partitions, and how each begins.
    next: Vec<Batch>,
    begins: Vec<Begins>,
    /// Rows with their values, and how many of them have been given.
    ready: Batch,
    given: usize,
    /// Bytes of the rows in work, which are charged.
    held: usize,
    /// Set if the calls only count rows.
    numbers: Option<Numbers>,
}

impl Stage {
    fn new(calls: Range<usize>, order: Order, rows: Ordered, numbers: Option<Numbers>) -> Stage {
        Stage {
            calls,
            order,
            rows,
            last_key: None,
            next: Vec::new(),
            begins: Vec::new(),
            ready: Batch::default(),
            given: 0,
            held: 0,
            numbers,
        }
    }

    async fn next(&mut self, calls: &[WindowNode], state: &mut State) -> ExecResult<Option<Batch>> {
        // Calls that only count need no whole partition.
        if let Some(numbers) = &mut self.numbers {
            let Some(mut batch) = self.rows.next(&self.order.types, state).await? else {
                return Ok(None);
            };
            note_begins(&self.order, &mut self.last_key, &batch, &mut self.begins)?;
            batch.columns.truncate(self.order.width);
            batch.columns.extend(numbers.next(&calls[self.calls.clone()], &self.begins));
            self.begins.clear();
            return Ok(Some(batch));
        }

        if self.given == self.ready.rows {
            let Some((mut rows, begins)) = self.partitions(state).await? else { return Ok(None) };
            let mut values = Vec::with_capacity(self.calls.len());
            for call in &calls[self.calls.clone()] {
                values.push(Arc::new(compute(call, &rows, &begins, &state.env())?));
            }

            // The columns behind these were added for the sort alone.
            rows.columns.truncate(self.order.width);
            rows.columns.extend(values);
            (self.ready, self.given) = (rows, 0);
        }

        let len = BATCH_ROWS.min(self.ready.rows - self.given);
        self.given += len;
        Ok(Some(self.ready.slice(self.given - len, len)))
    }

    /// The next rows, up to the end of a partition.
    async fn partitions(&mut self, state: &mut State) -> ExecResult<Option<(Batch, Vec<Begins>)>> {
        // The rows before were given out, so their memory is free.
        self.ready = Batch::default();
        state.release(std::mem::take(&mut self.held));

        while let Some(batch) = self.rows.next(&self.order.types, state).await? {
            let known = self.begins.len();
            note_begins(&self.order, &mut self.last_key, &batch, &mut self.begins)?;
            let bytes = batch.memory() + batch.rows * ROW_BYTES;
            state.charge(bytes)?;
            self.held += bytes;

            // What is in front of the last partition is complete.
            let new = &self.begins[known..];
            let last = new.iter().rposition(|begins| *begins == Begins::Partition);
            let Some(end) = last.map(|at| known + at).filter(|end| *end > 0) else {
                self.next.push(batch);
                continue;
            };
            let begun = self.begins.split_off(end);
            let rest = batch.slice_from(end - known);
            self.next.push(batch.slice(0, end - known));
            let complete = std::mem::replace(&mut self.next, vec![rest]);
            let begins = std::mem::replace(&mut self.begins, begun);
            return Ok(Some((Batch::chained(complete), begins)));
        }

        // The last partition ends with the input.
        let rows = Batch::chained(std::mem::take(&mut self.next));
        Ok((rows.rows > 0).then(|| (rows, std::mem::take(&mut self.begins))))
    }
}
