//! Merge join: steps through two sides that are sorted by their keys. It holds a batch of each, and the right rows of one
//! key, which may spill. A side is read on only when all joined rows have been given.

use super::join::{needs_partner, pads_left_rows, returns_left, returns_right};
use super::nested_loop::{Pair, fits};
use super::{Operator, Step, mismatch};
use crate::errors::ExecResult;
use crate::sort::key;
use crate::spill::Store;
use crate::state::Cx;
use plan::batch::{BATCH_ROWS, Batch, BatchBuilder};
use plan::eval::values::integer;
use plan::logical::JoinKind;
use plan::physical::{MergeJoin, MergeOrder, Op, PhysicalPlan, SortSlot};
use std::cmp::Ordering;
use std::iter::repeat_n;
use types::{Datum, SqlResult};

/// A running merge join.
pub(super) struct MergeJoinOp {
    left: Side,
    right: Side,
    group: Option<Group>,
    /// Output that comes last, and how many of its batches have been given.
    deferred: Store,
    given: usize,
}

/// An input, and the row on which it stands.
struct Side {
    input: Box<dyn Operator>,
    batch: Batch,
    row: usize,
    /// The row's sort key; with a NULL it equals no other.
    key: Vec<u8>,
    has_null: bool,
    is_done: bool,
}

/// The right rows with one key.
#[derive(Default)]
struct Group {
    key: Vec<u8>,
    /// Those of earlier batches. The last part lies in the right side's batch, from `first` up to its row.
    earlier: Store,
    first: usize,
    /// Which have a partner, if the others belong to the result.
    matched: Vec<bool>,
    /// The part in work, and the number of rows before it.
    part: usize,
    before: usize,
    /// The left row in work has a partner.
    is_found: bool,
}

/// The rows of one step.
struct Output<'a> {
    plan: &'a MergeJoin,
    rows: BatchBuilder,
    deferred: BatchBuilder,
}

impl Output<'_> {
    /// Ends the work on a left row.
    fn left(&mut self, side: &Side, is_found: bool) {
        let kind = self.plan.kind;
        if returns_left(kind) && is_found == (kind == JoinKind::Semi) {
            self.rows.push(side.batch.values(side.row));
        } else if pads_left_rows(kind) && !is_found {
            let nulls = repeat_n(Datum::Null, self.plan.right.types.len());
            self.rows.push(side.batch.values(side.row).chain(nulls));
        }
    }

    fn unmatched_right(&mut self, batch: &Batch, row: usize) {
        if returns_right(self.plan.kind) {
            let is_deferred = self.plan.order == Some(MergeOrder::LeftKey);
            let out = if is_deferred { &mut self.deferred } else { &mut self.rows };
            out.push(repeat_n(Datum::Null, self.plan.left.types.len()).chain(batch.values(row)));
        }
    }
}

impl Side {
    fn new(input: Box<dyn Operator>) -> Side {
        Side {
            input,
            batch: Batch::default(),
            row: 0,
            key: Vec::new(),
            has_null: false,
            is_done: false,
        }
    }

    fn needs_rows(&self) -> bool {
        self.row == self.batch.rows && !self.is_done
    }

    fn stands_on(&self, key: &[u8]) -> bool {
        self.row < self.batch.rows && self.key == key
    }

    async fn fill(
        &mut self,
        node: &PhysicalPlan,
        keys: &[SortSlot],
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        while self.needs_rows() {
            let next = self.input.next(node, cx).await?;
            self.is_done = next.is_none();
            self.batch = next.unwrap_or_default();
            self.move_to(0, keys)?;
        }
        Ok(())
    }

    fn advance(&mut self, keys: &[SortSlot]) -> SqlResult<()> {
        self.move_to(self.row + 1, keys)
    }

    fn move_to(&mut self, row: usize, keys: &[SortSlot]) -> SqlResult<()> {
        (self.row, self.has_null) = (row, false);
        self.key.clear();
        if row == self.batch.rows {
            return Ok(());
        }

        for slot in keys {
            // The sides may have integers of different widths.
            let value = self.batch.get(slot.slot, row);
            let value = integer(&value).map_or(value, Datum::Int8);
            self.has_null |= matches!(value, Datum::Null);
            key::put(&value, slot.ty, slot.desc, slot.nulls_first, &mut self.key)?;
        }
        Ok(())
    }
}

impl Step for MergeJoinOp {
    async fn step(&mut self, node: &PhysicalPlan, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        let Op::MergeJoin(plan) = &node.op else { return mismatch() };
        let (rows, deferred) = (BatchBuilder::new(&node.types), BatchBuilder::new(&node.types));
        let mut out = Output { plan, rows, deferred };

        while !self.is_done(plan.kind) {
            self.left.fill(&plan.left, &plan.left_keys, cx).await?;
            if !self.is_done(plan.kind) {
                self.right.fill(&plan.right, &plan.right_keys, cx).await?;
            }
            self.merge_batches(&mut out, cx).await?;
            self.deferred.push(out.deferred.finish(), cx.state).await?;
            if out.rows.rows() > 0 {
                return Ok(Some(out.rows.finish()));
            }
            cx.state.pause().await?;
        }

        let next = self.deferred.get(self.given).await?;
        self.given += 1;
        if next.is_none() {
            self.deferred.clear(cx.state);
        }
        Ok(next)
    }
}

impl MergeJoinOp {
    pub(super) fn new(left: Box<dyn Operator>, right: Box<dyn Operator>) -> MergeJoinOp {
        let (left, right) = (Side::new(left), Side::new(right));
        MergeJoinOp { left, right, group: None, deferred: Store::default(), given: 0 }
    }

    fn is_done(&self, kind: JoinKind) -> bool {
        let (left, right) = (self.left.is_done, self.right.is_done);
        self.group.is_none()
            && (left && (right || !returns_right(kind)) || right && needs_partner(kind))
    }

    /// Goes on until a side has to be read, or about a batch of rows has been looked at.
    async fn merge_batches(&mut self, out: &mut Output<'_>, cx: &mut Cx<'_>) -> ExecResult<()> {
        let (plan, mut work) = (out.plan, 0);
        while work < BATCH_ROWS
            && !(self.left.needs_rows() || self.right.needs_rows() || self.is_done(plan.kind))
        {
            if self.group.is_some() {
                work += self.next_part(out, cx).await?.max(1);
                continue;
            }

            let order = match (self.left.is_done, self.right.is_done) {
                (true, _) => Ordering::Greater,
                (_, true) => Ordering::Less,
                _ => self.left.key.cmp(&self.right.key),
            };
            if order.is_gt() {
                out.unmatched_right(&self.right.batch, self.right.row);
                self.right.advance(&plan.right_keys)?;
            } else if order.is_lt() || self.left.has_null {
                out.left(&self.left, false);
                self.left.advance(&plan.left_keys)?;
            } else {
                self.group = Some(self.read_group(plan, cx).await?);
            }
            work += 1;
        }
        Ok(())
    }

    /// Takes all right rows with the key at hand. The side then stands on the next row, or is done.
    async fn read_group(&mut self, plan: &MergeJoin, cx: &mut Cx<'_>) -> ExecResult<Group> {
        let right = &mut self.right;
        let (mut group, mut rows) =
            (Group { key: right.key.clone(), first: right.row, ..Group::default() }, 0);
        while right.stands_on(&group.key) {
            right.advance(&plan.right_keys)?;
            rows += 1;
            if right.needs_rows() {
                let part = right.batch.slice_from(std::mem::take(&mut group.first));
                group.earlier.push(part, cx.state).await?;
                right.fill(&plan.right, &plan.right_keys, cx).await?;
            }
        }

        if returns_right(plan.kind) {
            cx.state.charge(rows)?;
            group.matched = vec![false; rows];
        }
        Ok(group)
    }

    /// Joins the left row with a part of the group. Once the left side has passed the group, gives the part's unmatched
    /// rows. Answers how many rows the part has.
    async fn next_part(&mut self, out: &mut Output<'_>, cx: &mut Cx<'_>) -> ExecResult<usize> {
        let (Some(group), left, plan) = (&mut self.group, &mut self.left, out.plan) else {
            return mismatch();
        };
        let stored = group.earlier.get(group.part).await?;
        let (batch, rows) = match &stored {
            Some(batch) => (batch, 0..batch.rows),
            None => (&self.right.batch, group.first..self.right.row),
        };
        let (count, numbered) = (rows.len(), (group.before..).zip(rows));
        (group.part, group.before) = (group.part + 1, group.before + count);

        if !left.stands_on(&group.key) {
            for (_, row) in numbered.filter(|(at, _)| group.matched.get(*at) == Some(&false)) {
                out.unmatched_right(batch, row);
            }
            if stored.is_none() || !returns_right(plan.kind) {
                group.earlier.clear(cx.state);
                cx.state.release(group.matched.len());
                self.group = None;
            }
            return Ok(count);
        }

        for (at, row) in numbered {
            let pair = Pair { left: (&left.batch, left.row as u32), right: (batch, row as u32) };
            if let Some(on) = &plan.residual
                && !fits(on, &pair, at, cx).await?
            {
                continue;
            }
            group.is_found = true;
            if returns_left(plan.kind) {
                break;
            }
            if let Some(matched) = group.matched.get_mut(at) {
                *matched = true;
            }
            out.rows.push(left.batch.values(left.row).chain(batch.values(row)));
        }

        if stored.is_none() || group.is_found && returns_left(plan.kind) {
            out.left(left, std::mem::take(&mut group.is_found));
            left.advance(&plan.left_keys)?;
            (group.part, group.before) = (0, 0);
        }
        Ok(count)
    }
}
