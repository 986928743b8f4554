//! A hash join whose right side does not fit into memory. Both sides are divided by the hashes of their
//! keys, and the parts are joined one by one.

use super::build::{BuildSide, Keys, is_by_integer};
use super::probe::{EarlierMatches, Probe, probe};
use crate::errors::ExecResult;
use crate::op::Operator;
use crate::spill::{Part, Partitioner};
use crate::state::{Cx, State};
use plan::batch::Batch;
use plan::expr::Expr;
use plan::logical::JoinKind;
use plan::physical::HashJoin;

/// Parts are not divided further when one of them keeps more of the rows than this: then most of the rows
/// have the same key.
const SKEWED: f64 = 0.8;

/// Pairs of parts that are still to be joined.
pub(super) struct Parts {
    waiting: Vec<Pair>,
    current: Option<ActivePair>,
}

/// The rows of both sides whose keys have certain hashes.
struct Pair {
    left: Part,
    right: Part,
    /// How often they were divided.
    level: u32,
    /// More division does not make them smaller.
    is_skewed: bool,
}

/// A pair in work. As many right rows as there is room for meet all left rows, then the next ones.
struct ActivePair {
    left: Part,
    right: Part,
    /// The blocks of the right side that have been read.
    right_at: usize,
    /// The right rows at hand, and their bytes, which are charged.
    built: BuildSide,
    held: usize,
    /// The next block of the left side.
    left_at: usize,
    current: Option<Probe>,
    /// For each left block: which rows have found a partner before.
    found: Vec<Vec<bool>>,
}

/// Divides one side of a join.
pub(super) struct Side {
    divider: Partitioner,
    by_integer: bool,
    /// Rows that equal nothing, so far.
    alone: u64,
}

impl Side {
    pub(super) async fn create(plan: &HashJoin, level: u32, state: &mut State) -> ExecResult<Side> {
        let divider = Partitioner::create(level, state).await?;
        Ok(Side { divider, by_integer: is_by_integer(plan), alone: 0 })
    }

    pub(super) async fn push(
        &mut self,
        keys: &[Expr],
        batch: &Batch,
        state: &mut State,
    ) -> ExecResult<()> {
        let keys = Keys::of(keys, self.by_integer, batch, &state.env())?;
        let mut hashes = Vec::with_capacity(batch.rows);
        for row in 0..batch.rows {
            // Rows without a partner may be many. They can go anywhere.
            self.alone += 1;
            hashes.push(keys.word(row).unwrap_or(self.alone));
        }
        self.divider.push(batch, &hashes).await?;
        state.pause().await
    }

    async fn divide(
        plan: &HashJoin,
        keys: &[Expr],
        part: &Part,
        level: u32,
        state: &mut State,
    ) -> ExecResult<Vec<Part>> {
        let mut side = Side::create(plan, level, state).await?;
        for at in 0..part.len() {
            side.push(keys, &part.get(at).await?, state).await?;
        }
        side.divider.finish().await
    }
}

impl Parts {
    /// Divides the left side, too.
    pub(super) async fn new(
        plan: &HashJoin,
        left: &mut dyn Operator,
        right: Side,
        cx: &mut Cx<'_>,
    ) -> ExecResult<Parts> {
        let right = right.divider.finish().await?;
        let mut side = Side::create(plan, 0, cx.state).await?;
        while let Some(batch) = left.next(&plan.left, cx).await? {
            side.push(&plan.left_keys, &batch, cx.state).await?;
        }

        let mut parts = Parts { waiting: Vec::new(), current: None };
        parts.add(plan.kind, side.divider.finish().await?, right, 1);
        Ok(parts)
    }

    fn add(&mut self, kind: JoinKind, left: Vec<Part>, right: Vec<Part>, level: u32) {
        let rows: usize = right.iter().map(|part| part.rows).sum();
        for (left, right) in left.into_iter().zip(right) {
            // If most rows have one key, dividing them again would not make smaller parts.
            let is_skewed = right.rows as f64 > rows as f64 * SKEWED;
            if has_result(kind, left.rows, right.rows) {
                self.waiting.push(Pair { left, right, level, is_skewed });
            }
        }
    }

    /// The next rows.
    pub(super) async fn next(
        &mut self,
        plan: &HashJoin,
        cx: &mut Cx<'_>,
    ) -> ExecResult<Option<Batch>> {
        loop {
            if let Some(joining) = &mut self.current {
                if let Some(batch) = joining.next(plan, cx).await? {
                    return Ok(Some(batch));
                }
                self.current = None;
            }

            let Some(pair) = self.waiting.pop() else { return Ok(None) };
            let bytes = pair.right.bytes + BuildSide::table_bytes(pair.right.rows);

            // Rows with one frequent key stay together however often they are divided. They are
            // joined in pieces.
            if pair.is_skewed || !cx.state.should_spill(bytes) {
                self.current = Some(ActivePair::new(plan, pair, cx).await?);
                continue;
            }

            // Each level divides by other bits of the hashes.
            let Pair { left, right, level, .. } = pair;
            let left = Side::divide(plan, &plan.left_keys, &left, level, cx.state).await?;
            let right = Side::divide(plan, &plan.right_keys, &right, level, cx.state).await?;
            self.add(plan.kind, left, right, level + 1);
        }
    }
}

/// Whether a pair with so many rows can give any.
fn has_result(kind: JoinKind, left: usize, right: usize) -> bool {
    match kind {
        JoinKind::Inner | JoinKind::Semi => left > 0 && right > 0,
        JoinKind::Left | JoinKind::Anti => left > 0,
        JoinKind::Right => right > 0,
        JoinKind::Full => left + right > 0,
    }
}

impl ActivePair {
    async fn new(plan: &HashJoin, pair: Pair, cx: &mut Cx<'_>) -> ExecResult<ActivePair> {
        let mut joining = ActivePair {
            found: vec![Vec::new(); pair.left.len()],
            left: pair.left,
            right: pair.right,
            right_at: 0,
            built: BuildSide::new(plan, Vec::new(), &cx.state.env())?,
            held: 0,
            left_at: 0,
            current: None,
        };
        joining.build(plan, cx).await?;
        Ok(joining)
    }

    /// Reads as many of the right rows as there is room for, at least a block.
    async fn build(&mut self, plan: &HashJoin, cx: &mut Cx<'_>) -> ExecResult<()> {
        cx.state.release(std::mem::take(&mut self.held));
        let mut batches = Vec::new();
        while self.right_at < self.right.len() && !cx.state.should_spill(self.held) {
            let batch = self.right.get(self.right_at).await?;
            self.right_at += 1;
            self.held += BuildSide::bytes_for(&batch);
            batches.push(batch);
            cx.state.pause().await?;
        }

        cx.state.charge(self.held)?;
        self.built = BuildSide::new(plan, batches, &cx.state.env())?;

        // All left rows have to meet these right rows too.
        self.left_at = 0;
        Ok(())
    }

    async fn next(&mut self, plan: &HashJoin, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        loop {
            cx.state.pause().await?;
            if let Some(mut current) = self.current.take() {
                let out = probe(plan, &mut self.built, &mut current, cx).await?;

                // The next piece of the right side must know which left rows have found a partner.
                if current.has_rows_left() {
                    self.current = Some(current);
                } else if let Some(earlier) = current.earlier {
                    self.found[self.left_at - 1] = earlier.found;
                }
                if out.rows > 0 {
                    return Ok(Some(out));
                }
                continue;
            }

            if self.left_at < self.left.len() {
                self.current = Some(self.next_left(plan, cx).await?);
                continue;
            }

            // All left rows have met this piece, so its other rows have no partner.
            if let Some(batch) = self.built.next_alone(plan) {
                return Ok(Some(batch));
            }
            if self.right_at == self.right.len() {
                cx.state.release(std::mem::take(&mut self.held));
                return Ok(None);
            }

            // The left rows begin again with the next piece.
            self.build(plan, cx).await?;
        }
    }

    /// The next left rows, which know whether they have met a partner.
    async fn next_left(&mut self, plan: &HashJoin, cx: &mut Cx<'_>) -> ExecResult<Probe> {
        let batch = self.left.get(self.left_at).await?;
        let probe = Probe::new(plan, batch, &cx.state.env())?;

        let mut found = std::mem::take(&mut self.found[self.left_at]);
        found.resize(probe.batch.rows, false);
        self.left_at += 1;

        // Only the last piece shows which left rows have no partner at all.
        let earlier = EarlierMatches { found, is_last: self.right_at == self.right.len() };
        Ok(Probe { earlier: Some(earlier), ..probe })
    }
}
