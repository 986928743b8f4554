//! Runs a plan with effects in both directions. As in PostgreSQL, conditions and outputs are computed each time a cursor
//! passes their row, while sorts and functions in FROM run once.

use super::limit::{Bounds, bounds};
use super::scan::needs_key;
use super::with::WithOp;
use super::{Operator, Step, build, build_over, mismatch};
use crate::deep::Deep;
use crate::errors::ExecResult;
use crate::one_time::Rest;
use crate::spill::Store;
use crate::state::Cx;
use plan::batch::{Batch, BatchBuilder};
use plan::eval::eval_scalars;
use plan::expr::Expr;
use plan::physical::{LimitExprs, Op, PhysicalPlan, Scan};
use plan::walk::deep;

/// Where a plan that scrolls goes next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ScanDirection {
    Forward,
    Backward,
    /// In front of the first row, without computing anything.
    Rewind,
}

/// Starts an operator that gives single rows in the direction of the run. It may be called again after either end.
pub(crate) fn build_scrolling(node: &PhysicalPlan) -> Box<dyn Operator> {
    deep(|| -> Box<dyn Operator> {
        match &node.op {
            Op::Filter { input, .. } | Op::Project { input, .. } => {
                let computing = Box::new(ComputingOp { input: build_scrolling(input), bare: None });
                match limit_below(node) {
                    Some(_) => Box::new(LimitOp::new(computing)),
                    None => computing,
                }
            }
            Op::Values { .. } => Box::new(ValuesOp { position: 0 }),
            Op::Scan(scan) if scan.local_filter.is_some() => {
                let emit = (0..scan.columns.len() + usize::from(needs_key(scan))).collect();
                let op = Op::Scan(Box::new(Scan { local_filter: None, emit, ..Scan::clone(scan) }));
                let bare = PhysicalPlan { id: node.id, op, ..PhysicalPlan::empty() };
                Box::new(ComputingOp { input: build_scrolling(&bare), bare: Some(bare) })
            }
            Op::Limit { input, ties: None, .. } => Box::new(LimitOp::new(build_scrolling(input))),

            Op::Append { inputs, merges: false, .. } if !inputs.is_empty() => {
                Box::new(AppendOp { inputs: inputs.iter().map(build_scrolling).collect(), at: 0 })
            }
            Op::With { body, .. } => {
                Box::new(WithOp { body: build_scrolling(body), started: false })
            }
            _ => Box::new(StoredOp {
                input: Some(build_over(node, &mut build)),
                rows: Store::default(),
                ends: Vec::new(),
                current: None,
                position: 0,
            }),
        }
    })
}

/// The LIMIT of a projection, which the planner has moved below it.
fn limit_below(node: &PhysicalPlan) -> Option<&LimitExprs> {
    let Op::Project { input, .. } = &node.op else { return None };
    let input = if let Op::Fetch { input, .. } = &input.op { input } else { input };
    let exprs: &LimitExprs = match &input.op {
        Op::Limit { bounds, ties: None, .. } => bounds,
        Op::Sort { limit, .. } => limit.as_deref()?,
        _ => return None,
    };
    (exprs.offset.is_none() && !exprs.limit.iter().any(Expr::has_volatile)).then_some(exprs)
}

/// The next position among so many rows, which count from 1.
fn moved(position: usize, count: usize, direction: Option<ScanDirection>) -> usize {
    match direction {
        Some(ScanDirection::Forward) | None => position.min(count) + 1,
        Some(ScanDirection::Backward) => position.saturating_sub(1),
        Some(ScanDirection::Rewind) => 0,
    }
}

struct ValuesOp {
    position: usize,
}

impl Step for ValuesOp {
    async fn step(&mut self, node: &PhysicalPlan, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        let Op::Values { rows } = &node.op else { return mismatch() };
        self.position = moved(self.position, rows.len(), cx.state.direction);
        let Some(row) = self.position.checked_sub(1).and_then(|at| rows.get(at)) else {
            return Ok(None);
        };

        let mut builder = BatchBuilder::new(&node.types);
        builder.push(cx.evaluate(|env| eval_scalars(row, env)).await?);
        Ok(Some(builder.finish()))
    }
}

/// A projection or a condition.
struct ComputingOp {
    input: Box<dyn Operator>,
    /// A scan without its condition.
    bare: Option<PhysicalPlan>,
}

impl Step for ComputingOp {
    async fn step(&mut self, node: &PhysicalPlan, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        let Some(input) = self.bare.as_ref().or(node.inputs().pop()) else { return mismatch() };
        if let Op::Filter { predicate, .. } = &node.op
            && matches!(cx.rest_of(predicate).await?, Rest::Never)
        {
            return Ok(None);
        }

        while let Some(row) = Deep::new(Box::pin(self.input.next(input, cx))).await? {
            let row = match &node.op {
                Op::Project { exprs, .. } => Batch::new(cx.columns(exprs, &row).await?, 1),
                Op::Filter { predicate, .. } => cx.filtered(predicate, row).await?,
                Op::Scan(scan) => {
                    let Some(filter) = &scan.local_filter else { return mismatch() };
                    cx.filtered(filter, row).await?.project(&scan.emit)
                }
                _ => return mismatch(),
            };

            if row.rows > 0 {
                return Ok(Some(row));
            }
        }
        Ok(None)
    }
}

/// Keeps the rows of any other operator.
struct StoredOp {
    input: Option<Box<dyn Operator>>,
    rows: Store,
    /// The number of each batch's last row.
    ends: Vec<usize>,
    /// The batch that was read last, and its place.
    current: Option<(usize, Batch)>,
    /// Rows count from 1.
    position: usize,
}

impl Step for StoredOp {
    async fn step(&mut self, node: &PhysicalPlan, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        cx.state.pause().await?;
        let mut count = self.ends.last().copied().unwrap_or(0);
        self.position = moved(self.position, count, cx.state.direction);
        while self.position > count
            && let Some(input) = &mut self.input
        {
            match input.next(node, cx).await? {
                Some(batch) => self.rows.push(batch, cx.state).await?,
                None => self.input = None,
            }
            for at in self.ends.len()..self.rows.len() {
                count += self.rows.rows(at);
                self.ends.push(count);
            }
        }
        if self.position == 0 || self.position > count {
            return Ok(None);
        }

        let at = self.ends.partition_point(|end| *end < self.position);
        if self.current.as_ref().is_none_or(|(known, _)| *known != at) {
            self.current = self.rows.get(at).await?.map(|batch| (at, batch));
        }
        let behind = self.ends[at] - self.position;
        Ok(self.current.as_ref().map(|(_, batch)| batch.slice(batch.rows - 1 - behind, 1)))
    }
}

/// Its input never leaves the window once it is inside: the row at the edge is kept for the way back.
struct LimitOp {
    input: Box<dyn Operator>,
    bounds: Option<Bounds>,
    /// Where the input stands, and its row there.
    position: u64,
    row: Option<Batch>,
    /// The reader has stepped over an edge. It does not go on in that direction.
    is_outside: bool,
}

impl LimitOp {
    fn new(input: Box<dyn Operator>) -> LimitOp {
        LimitOp { input, bounds: None, position: 0, row: None, is_outside: false }
    }
}

impl Step for LimitOp {
    async fn step(&mut self, node: &PhysicalPlan, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        let (input, exprs) = match (&node.op, limit_below(node)) {
            (Op::Limit { input, bounds, .. }, _) => (&**input, bounds),
            (_, Some(exprs)) => (node, exprs),
            _ => return mismatch(),
        };

        if cx.state.direction == Some(ScanDirection::Rewind) {
            (self.bounds, self.position, self.row, self.is_outside) = (None, 0, None, false);
            return self.input.next(input, cx).await;
        }
        if std::mem::take(&mut self.is_outside) {
            return Ok(self.row.clone());
        }
        let window = match self.bounds {
            Some(known) => known,
            None => *self.bounds.insert(cx.evaluate(|env| bounds(exprs, env)).await?),
        };

        let is_backward = cx.state.direction == Some(ScanDirection::Backward);
        self.is_outside = match is_backward {
            true => self.position <= window.skip + 1,
            false => window.take == Some(0) || window.wanted() == Some(self.position),
        };
        if self.is_outside {
            return Ok(None);
        }
        loop {
            self.row = self.input.next(input, cx).await?;
            self.position = if is_backward { self.position - 1 } else { self.position + 1 };
            if self.row.is_none() || self.position > window.skip {
                return Ok(self.row.clone());
            }
        }
    }
}

struct AppendOp {
    inputs: Vec<Box<dyn Operator>>,
    at: usize,
}

impl Step for AppendOp {
    async fn step(&mut self, node: &PhysicalPlan, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        let Op::Append { inputs, .. } = &node.op else { return mismatch() };
        if cx.state.direction == Some(ScanDirection::Rewind) {
            self.at = inputs.len() - 1;
        }

        let step = if cx.state.direction == Some(ScanDirection::Forward) { 1 } else { -1 };
        loop {
            let row = self.inputs[self.at].next(&inputs[self.at], cx).await?;
            match self.at.checked_add_signed(step) {
                Some(next) if row.is_none() && next < inputs.len() => self.at = next,
                _ => return Ok(row),
            }
        }
    }
}
