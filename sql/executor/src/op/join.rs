//! What the joins have in common.

use crate::state::State;
use functions::vector::NO_ROW;
use plan::batch::{Batch, null_column};
use plan::logical::JoinKind;
use plan::physical::{Op, PhysicalPlan};
use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;

// Which rows the kinds of joins return.

/// Whether left rows without a partner are left out.
pub(super) fn needs_partner(kind: JoinKind) -> bool {
    matches!(kind, JoinKind::Inner | JoinKind::Semi | JoinKind::Right)
}

/// Whether a join gives left rows alone.
pub(super) fn returns_left(kind: JoinKind) -> bool {
    matches!(kind, JoinKind::Semi | JoinKind::Anti)
}

/// Whether left rows without a partner come with NULLs on the right side.
pub(super) fn pads_left_rows(kind: JoinKind) -> bool {
    matches!(kind, JoinKind::Left | JoinKind::Full)
}

/// Whether right rows without a partner belong to the result.
pub(super) fn returns_right(kind: JoinKind) -> bool {
    matches!(kind, JoinKind::Full | JoinKind::Right)
}

// Pairs of rows in a join, by their numbers.

/// Numbers of left rows and of the right rows that belong to them.
#[derive(Default)]
pub(super) struct Pairs {
    pub(super) left: Vec<u32>,
    pub(super) right: Vec<u32>,
}

impl Pairs {
    /// Each of some left rows with each of some right rows.
    pub(super) fn all(left: Range<u32>, right: Range<u32>) -> Pairs {
        Pairs::of_rows(&left.collect::<Vec<u32>>(), right)
    }

    pub(super) fn of_rows(left: &[u32], right: Range<u32>) -> Pairs {
        let width = right.len();
        let rows = left.iter().flat_map(|row| std::iter::repeat_n(*row, width));
        Pairs { left: rows.collect(), right: left.iter().flat_map(|_| right.clone()).collect() }
    }

    #[inline]
    pub(super) fn push(&mut self, left: u32, right: u32) {
        self.left.push(left);
        self.right.push(right);
    }

    /// Lets go of all but these.
    pub(super) fn keep(&mut self, kept: &[u32]) {
        for side in [&mut self.left, &mut self.right] {
            *side = kept.iter().map(|at| side[*at as usize]).collect();
        }
    }

    /// The pairs as rows of left and right columns, for a condition that reads these slots.
    pub(super) fn side_by_side(
        &self,
        left: &Batch,
        right: &Batch,
        slots: &BTreeSet<usize>,
    ) -> Batch {
        // Columns that the condition does not read are not copied.
        let null = null_column(self.left.len());
        let width = left.columns.len();
        let column = |slot: usize| match slot {
            _ if !slots.contains(&slot) => null.clone(),
            _ if slot < width => Arc::new(left.columns[slot].gather(&self.left)),
            _ => Arc::new(right.columns[slot - width].gather(&self.right)),
        };
        let columns = (0..width + right.columns.len()).map(column).collect();
        Batch::new(columns, self.left.len())
    }

    /// The same, and one without a right row for each of these left rows that has none, if it is to have
    /// one.
    pub(super) fn padded(self, rows: Range<u32>, is_wanted: impl Fn(u32) -> bool) -> Pairs {
        let mut out = Pairs::default();

        // The pairs are in the order of their left rows.
        let mut rest = self.left.into_iter().zip(self.right).peekable();
        for row in rows {
            let before = out.left.len();
            while let Some((left, right)) = rest.next_if(|(left, _)| *left == row) {
                out.push(left, right);
            }
            if out.left.len() == before && is_wanted(row) {
                out.push(row, NO_ROW);
            }
        }
        out
    }
}

/// The rows that have found a partner (`wanted`), or those that have not. `found` begins with the row `first`.
pub(super) fn rows_with(found: &[bool], wanted: bool, first: u32) -> Vec<u32> {
    (first..).zip(found).filter(|(_, found)| **found == wanted).map(|(row, _)| row).collect()
}

/// A smaller right side is read without asking whether there are left rows.
const CHECKED_ROWS_MIN: f64 = 500.0;

/// True if a join without left rows would save much, and no effect shows which side begins.
pub(super) fn may_check_left(kind: JoinKind, right: &PhysicalPlan, state: &State) -> bool {
    right.rows >= CHECKED_ROWS_MIN
        && !returns_right(kind)
        && state.plan.pace.is_empty()
        && !matches!(right.op, Op::Empty)
}
