//! Probing the table of a hash join. Pairs are numbers of rows until they are known to belong to the
//! result; conditions beyond the keys are evaluated over many pairs at once.

use super::build::{BuildSide, Keys, is_by_integer};
use crate::errors::ExecResult;
use crate::op::join::{Pairs, pads_left_rows, returns_left, rows_with};
use crate::state::Cx;
use plan::batch::{BATCH_ROWS, Batch};
use plan::eval::{Env, filter_batch};
use plan::logical::JoinKind;
use plan::physical::HashJoin;
use std::ops::Range;
use types::SqlResult;

/// A left batch in work.
pub(super) struct Probe {
    pub(super) batch: Batch,
    pub(super) keys: Keys,
    /// The next row of it.
    pub(super) row: usize,
    /// Set when the right side comes in pieces.
    pub(super) earlier: Option<EarlierMatches>,
}

impl Probe {
    /// Left rows with their keys, before the first one is joined.
    pub(super) fn new(plan: &HashJoin, batch: Batch, env: &Env<'_>) -> SqlResult<Probe> {
        let keys = Keys::of(&plan.left_keys, is_by_integer(plan), &batch, env)?;
        Ok(Probe { batch, keys, row: 0, earlier: None })
    }

    #[inline]
    pub(super) fn has_rows_left(&self) -> bool {
        self.row < self.batch.rows
    }
}

/// What left rows have met in the pieces of the right side so far.
pub(super) struct EarlierMatches {
    /// Which rows have found a partner.
    pub(super) found: Vec<bool>,
    /// Whether the piece at hand is the last one.
    pub(super) is_last: bool,
}

/// Joins rows of the left batch until there are enough for a batch of output.
pub(super) async fn probe(
    plan: &HashJoin,
    built: &mut BuildSide,
    current: &mut Probe,
    cx: &mut Cx<'_>,
) -> ExecResult<Batch> {
    let first = current.row;
    cx.evaluate(|env| {
        // Where the condition has waited for a subquery, all begins again.
        current.row = first;
        probe_now(plan, built, current, env)
    })
    .await
}

fn probe_now(
    plan: &HashJoin,
    built: &mut BuildSide,
    current: &mut Probe,
    env: &Env<'_>,
) -> SqlResult<Batch> {
    // These joins return no right columns: it is enough to know whether there is a partner.
    if returns_left(plan.kind) {
        return semi_join(plan, built, current, env);
    }

    let first = current.row;
    let mut pairs = Pairs::default();

    // A row gives all its pairs at once, so the output may be longer than a usual batch.
    while current.has_rows_left() && pairs.left.len() < BATCH_ROWS {
        for other in built.table.matches(&current.keys, current.row) {
            env.go_on(pairs.left.len())?;
            pairs.push(current.row as u32, other);
        }
        current.row += 1;
    }

    // `a.x = b.x AND a.y < b.y`: the table compares x only.
    if let Some(residual) = &plan.residual {
        let both = built.both(&current.batch, &pairs, residual);
        if let Some(kept) = filter_batch(residual, &both, env)? {
            pairs.keep(&kept);
        }
    }

    // FULL and RIGHT joins return the other right rows at the end.
    built.mark_matched(&pairs.right);

    // A left row also comes with NULLs if the residual condition has removed all its pairs.
    if pads_left_rows(plan.kind) {
        let rows = first as u32..current.row as u32;
        pairs = match &mut current.earlier {
            Some(earlier) => earlier.padded(pairs, rows),
            None => pairs.padded(rows, |_| true),
        };
    }
    Ok(built.output(plan, &current.batch, &pairs))
}

/// The left rows that have a partner, or for an anti join those that have none.
fn semi_join(
    plan: &HashJoin,
    built: &BuildSide,
    current: &mut Probe,
    env: &Env<'_>,
) -> SqlResult<Batch> {
    let found = with_partner(plan, built, current, env)?;
    current.row = current.batch.rows;
    let wanted = plan.kind == JoinKind::Semi;
    let kept = match &mut current.earlier {
        Some(earlier) => earlier.kept(found, wanted),
        None => rows_with(&found, wanted, 0),
    };
    Ok(current.batch.project(&plan.emit).gather(&kept))
}

/// Which rows of the left batch have a partner.
fn with_partner(
    plan: &HashJoin,
    built: &BuildSide,
    current: &Probe,
    env: &Env<'_>,
) -> SqlResult<Vec<bool>> {
    let mut found = vec![false; current.batch.rows];
    let mut open = Pairs::default();
    for (row, found) in found.iter_mut().enumerate() {
        let Some(other) = built.table.first(&current.keys, row) else { continue };

        // Without further conditions, an equal key is enough.
        match &plan.residual {
            None => *found = true,
            Some(_) => open.push(row as u32, other),
        }
    }

    // In each round one candidate of every row that is still without a partner.
    let Some(residual) = &plan.residual else { return Ok(found) };
    let mut round = 0;
    while !open.left.is_empty() {
        env.go_on(round)?;
        round += 1;
        let both = built.both(&current.batch, &open, residual);
        match filter_batch(residual, &both, env)? {
            None => open.left.iter().for_each(|row| found[*row as usize] = true),
            Some(kept) => {
                kept.iter().for_each(|at| found[open.left[*at as usize] as usize] = true);
            }
        }

        // Rows without a partner go on to their next candidate.
        let mut next = Pairs::default();
        for (row, other) in open.left.into_iter().zip(open.right) {
            if !found[row as usize]
                && let Some(other) = built.table.after(other)
            {
                next.push(row, other);
            }
        }
        open = next;
    }
    Ok(found)
}

impl EarlierMatches {
    /// The rows of a semi join (`wanted`) or of an anti join, given which have found a partner now.
    fn kept(&mut self, found: Vec<bool>, wanted: bool) -> Vec<u32> {
        let mut kept = Vec::new();
        for (row, found) in found.into_iter().enumerate() {
            let before = self.found[row];
            self.found[row] = before || found;

            // A semi join returns a row with its first partner, an anti join after the last piece.
            let is_kept = match wanted {
                true => found && !before,
                false => self.is_last && !found && !before,
            };
            if is_kept {
                kept.push(row as u32);
            }
        }
        kept
    }

    /// With the last piece it is known which rows have no partner at all.
    fn padded(&mut self, pairs: Pairs, rows: Range<u32>) -> Pairs {
        pairs.left.iter().for_each(|row| self.found[*row as usize] = true);
        match self.is_last {
            true => pairs.padded(rows, |row| !self.found[row as usize]),
            false => pairs,
        }
    }
}
