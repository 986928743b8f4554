//! UNION, INTERSECT, EXCEPT.

use super::once::{Once, all_columns};
use super::set_counts::Counts;
use super::{Operator, Step, mismatch};
use crate::exec::batch::Batch;
use crate::exec::errors::ExecResult;
use crate::exec::spill::Part;
use crate::exec::state::Cx;
use crate::plan::physical::{Node, Op};
use crate::plan::rel::SetOpKind;
use types::SqlType;

/// A running set operation.
pub(super) struct SetOpOp {
    left: Box<dyn Operator>,
    right: Box<dyn Operator>,
    left_done: bool,
    /// UNION: rows given out.
    once: Once,
    /// INTERSECT, EXCEPT: rows of the right side.
    counts: Option<Counts>,
    /// Rows of both sides that had to wait, and how often they were divided.
    waiting: Vec<(Part, Part, u32)>,
    /// The left rows of those in work, and the next block of them.
    current: Option<(Part, usize)>,
}

impl SetOpOp {
    pub(super) fn new(left: Box<dyn Operator>, right: Box<dyn Operator>) -> SetOpOp {
        SetOpOp {
            left,
            right,
            left_done: false,
            once: Once::default(),
            counts: None,
            waiting: Vec::new(),
            current: None,
        }
    }
}

impl Step for SetOpOp {
    async fn step(&mut self, node: &Node, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        let Op::SetOp { kind, all, left, right } = &node.op else { return mismatch() };
        let compared = all_columns(node);
        if *kind == SetOpKind::Union {
            return self.union(left, right, &compared, cx).await;
        }

        // The right side is counted first, so that left rows can be given out as they come.
        if self.counts.is_none() {
            let mut counts = Counts::new(0);
            while let Some(batch) = self.right.next(right, cx).await? {
                counts.add_right(&batch, &compared, cx.state).await?;
            }
            self.counts = Some(counts);
        }

        loop {
            while let Some(batch) = self.next_left(left, cx).await? {
                let Some(counts) = &mut self.counts else { return mismatch() };
                let kept = counts.kept(&batch, &compared, (*kind, *all), cx.state).await?;
                if kept.rows > 0 {
                    return Ok(Some(kept));
                }
                cx.state.pause().await?;
            }

            // Now comes the next part of the rows that had to wait.
            if !self.begin_waiting(&compared, cx).await? {
                return Ok(None);
            }
        }
    }
}

impl SetOpOp {
    /// The next left rows of those in work.
    async fn next_left(&mut self, left: &Node, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        match &mut self.current {
            None => self.left.next(left, cx).await,
            Some((part, at)) if *at < part.len() => {
                *at += 1;
                Ok(Some(part.get(*at - 1).await?))
            }
            Some(_) => Ok(None),
        }
    }

    /// Goes on with rows that had to wait; false when there are none.
    async fn begin_waiting(
        &mut self,
        compared: &[(usize, SqlType)],
        cx: &mut Cx<'_>,
    ) -> ExecResult<bool> {
        if let Some(counts) = self.counts.take() {
            self.waiting.extend(counts.finish(cx.state).await?);
        }
        let Some((left, right, level)) = self.waiting.pop() else { return Ok(false) };

        // As before, the right rows are counted first.
        let mut counts = Counts::new(level);
        for at in 0..right.len() {
            counts.add_right(&right.get(at).await?, compared, cx.state).await?;
            cx.state.pause().await?;
        }
        self.counts = Some(counts);
        self.current = Some((left, 0));
        Ok(true)
    }

    async fn union(
        &mut self,
        left: &Node,
        right: &Node,
        compared: &[(usize, SqlType)],
        cx: &mut Cx<'_>,
    ) -> ExecResult<Option<Batch>> {
        // UNION returns the distinct rows of both sides, one side after the other.
        loop {
            let batch = if self.left_done {
                self.right.next(right, cx).await?
            } else {
                self.left.next(left, cx).await?
            };
            let Some(batch) = batch else {
                if self.left_done {
                    return self.once.next_waiting(compared, cx.state).await;
                }
                self.left_done = true;
                continue;
            };

            let new = self.once.new_rows(&batch, compared, cx.state).await?;
            if new.rows > 0 {
                return Ok(Some(new));
            }
        }
    }
}
