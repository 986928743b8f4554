//! Which pairs of a nested loop satisfy its condition: many pairs at once, unless each of them may wait for
//! something or give another value each time.

use super::join_pairs::{Pairs, rows_with};
use crate::exec::batch::{BATCH_ROWS, Batch, slots_of};
use crate::exec::errors::{ExecError, ExecResult};
use crate::exec::eval::{Env, Row, eval_condition, filter_batch};
use crate::exec::exprs::has_volatile;
use crate::exec::state::Cx;
use crate::plan::expr::Expr;
use crate::plan::physical::NestedLoop;
use std::collections::BTreeSet;
use std::ops::Range;
use types::Datum;

/// How the pairs of a join are found.
pub(super) struct Pairing<'a> {
    pub(super) plan: &'a NestedLoop,
    /// Pairs are looked at one after the other.
    is_one_by_one: bool,
    /// The slots that the condition reads.
    slots: BTreeSet<usize>,
}

/// A left row and a right row.
struct Pair<'a> {
    left: (&'a Batch, u32),
    right: (&'a Batch, u32),
}

impl Row for Pair<'_> {
    fn slot(&self, at: usize) -> Datum {
        let width = self.left.0.columns.len();
        match at.checked_sub(width) {
            None => self.left.0.get(at, self.left.1 as usize),
            Some(at) => self.right.0.get(at, self.right.1 as usize),
        }
    }
}

impl<'a> Pairing<'a> {
    pub(super) fn new(plan: &'a NestedLoop, cx: &Cx<'_>) -> Pairing<'a> {
        let on = plan.on.as_ref();
        let is_one_by_one = on.is_some_and(|on| cx.depends_on_row(on) || has_volatile(on));
        Pairing { plan, is_one_by_one, slots: on.map(slots_of).unwrap_or_default() }
    }

    /// The pairs of some left rows with the rows of a right batch that belong to the result.
    pub(super) async fn pairs(
        &self,
        left: &Batch,
        rows: Range<u32>,
        right: &Batch,
        cx: &mut Cx<'_>,
    ) -> ExecResult<Pairs> {
        let mut pairs = Pairs::all(rows, 0..right.rows as u32);
        // For example a CROSS JOIN.
        let Some(on) = &self.plan.on else { return Ok(pairs) };
        if !self.is_one_by_one {
            if let Some(kept) = self.fitting(on, left, &pairs, right, cx).await? {
                pairs.keep(&kept);
            }
            return Ok(pairs);
        }

        let mut kept = Vec::new();
        for (at, (row, other)) in pairs.left.iter().zip(&pairs.right).enumerate() {
            let pair = Pair { left: (left, *row), right: (right, *other) };
            if fits(on, &pair, at, cx).await? {
                kept.push(at as u32);
            }
        }
        pairs.keep(&kept);
        Ok(pairs)
    }

    /// Marks left rows that have a partner in a right batch. `found` begins with the row `first`.
    pub(super) async fn find_partners(
        &self,
        left: &Batch,
        first: u32,
        right: &Batch,
        found: &mut [bool],
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        let Some(on) = &self.plan.on else {
            if right.rows > 0 {
                found.fill(true);
            }
            return Ok(());
        };

        let from = match self.is_one_by_one {
            true => 0,
            false => self.find_many(on, (left, first), right, found, cx).await?,
        };

        for (row, found) in (first..).zip(found) {
            for other in from as u32..right.rows as u32 {
                let pair = Pair { left: (left, row), right: (right, other) };
                if *found || fits(on, &pair, other as usize, cx).await? {
                    *found = true;
                    break;
                }
            }
        }
        Ok(())
    }

    /// Looks for partners of all rows at once. Answers the first right row that was not looked at.
    async fn find_many(
        &self,
        on: &Expr,
        (left, first): (&Batch, u32),
        right: &Batch,
        found: &mut [bool],
        cx: &mut Cx<'_>,
    ) -> ExecResult<usize> {
        // All rows that are still without a partner are paired with the next right rows. They are few at
        // first, as most rows may find one there.
        let (mut from, mut width) = (0, 1);
        while from < right.rows {
            let open = rows_with(found, false, first);
            if open.is_empty() {
                return Ok(right.rows);
            }
            cx.state.pause().await?;

            let to = right.rows.min(from + width);
            let pairs = Pairs::of_rows(&open, from as u32..to as u32);
            // A row behind the first partner, at which nothing would have looked, may fail.
            let kept = match self.fitting(on, left, &pairs, right, cx).await {
                Err(ExecError::Sql(_)) => break,
                kept => kept?,
            };
            let mut mark = |at: usize| found[(pairs.left[at] - first) as usize] = true;
            match kept {
                Some(kept) => kept.iter().for_each(|at| mark(*at as usize)),
                None => (0..pairs.left.len()).for_each(mark),
            }

            from = to;
            width = (width * 2).min(BATCH_ROWS / open.len()).max(1);
        }
        Ok(from)
    }

    /// The places of those pairs that satisfy a condition; `None` when all do.
    async fn fitting(
        &self,
        on: &Expr,
        left: &Batch,
        pairs: &Pairs,
        right: &Batch,
        cx: &mut Cx<'_>,
    ) -> ExecResult<Option<Vec<u32>>> {
        let both = pairs.side_by_side(left, right, &self.slots);
        cx.evaluate(|env| filter_batch(on, &both, env)).await
    }
}

/// Whether a pair satisfies a condition. `round`: how many pairs were looked at before.
async fn fits(on: &Expr, pair: &Pair<'_>, round: usize, cx: &mut Cx<'_>) -> ExecResult<bool> {
    let fits = |env: &Env<'_>| {
        env.go_on(round)?;
        eval_condition(on, pair, env)
    };
    cx.evaluate(fits).await
}
