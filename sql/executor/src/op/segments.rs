//! Sorts, groups and windows over rows that are sorted in part. The input is cut into segments where its sorted keys change, and
//! each segment gets an operator of its own. So the first rows come out before the last ones are read.
//!
//! A segment is one run of rows with equal keys, however long, or the complete runs of one batch.

use super::{Operator, Step, mismatch};
use crate::errors::ExecResult;
use crate::sort::key;
use crate::state::Cx;
use parking_lot::Mutex;
use plan::batch::Batch;
use plan::physical::{Op, PhysicalPlan, SortSlot};
use std::sync::Arc;
use types::SqlResult;

/// Makes the operator for a segment from its rows, and whether these are one run.
type Start = fn(Box<dyn Operator>, bool) -> Box<dyn Operator>;

/// A running operator over segments.
pub(super) struct SegmentedOp {
    source: SharedSource,
    start: Start,
    current: Option<Box<dyn Operator>>,
}

/// The input. Whoever reads it takes it out meanwhile.
#[derive(Clone)]
struct SharedSource(Arc<Mutex<Option<Source>>>);

struct Source {
    input: Box<dyn Operator>,
    keys: Vec<SortSlot>,
    /// The next rows of the segment, and those behind it that were read already.
    ready: Option<Batch>,
    rest: Option<Batch>,
    /// The key of a run that may go on in the next batch.
    open: Option<Vec<u8>>,
    is_at_end: bool,
}

impl SegmentedOp {
    pub(super) fn new(input: Box<dyn Operator>, keys: &[SortSlot], start: Start) -> SegmentedOp {
        let source = Source {
            input,
            keys: keys.to_vec(),
            ready: None,
            rest: None,
            open: None,
            is_at_end: false,
        };
        SegmentedOp {
            source: SharedSource(Arc::new(Mutex::new(Some(source)))),
            start,
            current: None,
        }
    }
}

impl Step for SegmentedOp {
    async fn step(&mut self, node: &PhysicalPlan, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        let input = match &node.op {
            Op::Sort { input, .. } | Op::Window { input, .. } => input,
            Op::Aggregate(plan) => &plan.input,
            _ => return mismatch(),
        };

        loop {
            if let Some(current) = &mut self.current
                && let Some(batch) = current.next(node, cx).await?
            {
                return Ok(Some(batch));
            }

            let Some(mut source) = self.source.0.lock().take() else { return mismatch() };
            if !source.begin_segment(input, cx).await? {
                return Ok(None);
            }
            self.current = Some((self.start)(Box::new(self.source.clone()), source.open.is_some()));
            *self.source.0.lock() = Some(source);
        }
    }
}

/// The rows of one segment.
impl Step for SharedSource {
    async fn step(&mut self, node: &PhysicalPlan, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        let Some(mut source) = self.0.lock().take() else { return mismatch() };
        let rows = source.next_of_segment(node, cx).await;
        *self.0.lock() = Some(source);
        rows
    }
}

impl Source {
    /// False at the end of the input.
    async fn begin_segment(&mut self, node: &PhysicalPlan, cx: &mut Cx<'_>) -> ExecResult<bool> {
        let Some(batch) = self.read(node, cx).await? else { return Ok(false) };
        let last = self.key(&batch, batch.rows - 1)?;
        match self.leading(&batch, |key| key != last)? {
            0 => (self.ready, self.open) = (Some(batch), Some(last)),
            complete => self.ready = Some(self.cut(batch, complete)),
        }
        Ok(true)
    }

    async fn next_of_segment(
        &mut self,
        node: &PhysicalPlan,
        cx: &mut Cx<'_>,
    ) -> ExecResult<Option<Batch>> {
        if self.ready.is_some() {
            return Ok(self.ready.take());
        }
        let Some(open) = self.open.take() else { return Ok(None) };
        let Some(batch) = self.read(node, cx).await? else { return Ok(None) };

        let same = self.leading(&batch, |key| key == open)?;
        if same == batch.rows {
            self.open = Some(open);
            return Ok(Some(batch));
        }
        Ok(Some(self.cut(batch, same)).filter(|batch| batch.rows > 0))
    }

    /// The next rows, never none of them.
    async fn read(&mut self, node: &PhysicalPlan, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        while self.rest.is_none() && !self.is_at_end {
            let next = self.input.next(node, cx).await?;
            self.is_at_end = next.is_none();
            self.rest = next.filter(|batch| batch.rows > 0);
        }
        Ok(self.rest.take())
    }

    /// The first rows of a batch. The others are read next.
    fn cut(&mut self, batch: Batch, rows: usize) -> Batch {
        self.rest = Some(batch.slice_from(rows));
        batch.slice(0, rows)
    }

    /// How many rows pass a test that no row passes behind the first that fails it.
    fn leading(&self, batch: &Batch, passes: impl Fn(Vec<u8>) -> bool) -> SqlResult<usize> {
        let (mut low, mut high) = (0, batch.rows);
        while low < high {
            let middle = low.midpoint(high);
            if passes(self.key(batch, middle)?) { low = middle + 1 } else { high = middle }
        }
        Ok(low)
    }

    fn key(&self, batch: &Batch, row: usize) -> SqlResult<Vec<u8>> {
        let mut out = Vec::new();
        key::put_row(batch, row, &self.keys, &mut out)?;
        Ok(out)
    }
}
