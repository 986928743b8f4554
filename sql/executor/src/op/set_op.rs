//! UNION, INTERSECT, EXCEPT.

use super::distinct::{ComparedColumns, DistinctRows, all_columns, put_key};
use super::{Operator, Step, mismatch};
use crate::errors::ExecResult;
use crate::spill::{OverflowRows, Part, Partitioner};
use crate::state::{Cx, State};
use plan::batch::Batch;
use plan::eval::group_table::GroupTable;
use plan::logical::SetOpKind;
use plan::physical::{Op, PhysicalPlan};
use types::{SqlResult, SqlType};

/// A running set operation.
pub(super) struct SetOpOp {
    left: Box<dyn Operator>,
    right: Box<dyn Operator>,
    left_done: bool,
    /// UNION: rows given out.
    once: DistinctRows,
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
            once: DistinctRows::default(),
            counts: None,
            waiting: Vec::new(),
            current: None,
        }
    }
}

impl Step for SetOpOp {
    async fn step(&mut self, node: &PhysicalPlan, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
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
    async fn next_left(
        &mut self,
        left: &PhysicalPlan,
        cx: &mut Cx<'_>,
    ) -> ExecResult<Option<Batch>> {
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
        left: &PhysicalPlan,
        right: &PhysicalPlan,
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

// INTERSECT and EXCEPT: how often each row comes on the right side.

/// Bytes of an entry beside its key.
const ENTRY_BYTES: usize = 56;

/// Rows by their keys.
pub(super) struct Counts {
    keys: GroupTable,
    /// By the number of the key.
    entries: Vec<Entry>,
    /// Their bytes, and how many of these are charged.
    held: usize,
    charged: usize,
    /// How often the rows were divided before.
    level: u32,
    /// Once there is no room for further keys: left and right rows that have them.
    others: Option<(Partitioner, Partitioner)>,
}

#[derive(Clone, Copy, Default)]
struct Entry {
    /// How often the row comes on the right side. With ALL, those that have met a left row do not count.
    right: u64,
    /// Without ALL: the row was given out.
    is_given: bool,
}

/// Where a row is counted.
enum Place<'a> {
    Here(&'a mut Entry),
    /// It has no entry and needs none.
    Absent,
    /// There is no room for it now.
    Later,
}

impl Counts {
    pub(super) fn new(level: u32) -> Counts {
        let (keys, entries) = (GroupTable::default(), Vec::new());
        Counts { keys, entries, held: 0, charged: 0, level, others: None }
    }

    /// Counts right rows.
    async fn add_right(
        &mut self,
        batch: &Batch,
        compared: ComparedColumns<'_>,
        state: &mut State,
    ) -> ExecResult<()> {
        let mut others = OverflowRows::default();
        let mut key = Vec::new();
        for row in 0..batch.rows {
            match self.place(batch, row, compared, true, &mut key)? {
                Place::Here(entry) => entry.right += 1,
                Place::Absent => {}
                Place::Later => others.add(row, &key),
            }
        }

        // These rows are counted together with the left rows of their part.
        if let Some((_, right)) = &mut self.others {
            others.write(batch, right).await?;
        }
        self.hold(state).await
    }

    /// The left rows that belong to the result, as far as that is known now.
    pub(super) async fn kept(
        &mut self,
        batch: &Batch,
        compared: ComparedColumns<'_>,
        (kind, all): (SetOpKind, bool),
        state: &mut State,
    ) -> ExecResult<Batch> {
        let (mut kept, mut others) = (Vec::new(), OverflowRows::default());
        // Rows that are only on the left side are remembered where they are given out once.
        let is_except = kind == SetOpKind::Except;
        let adds = is_except && !all;
        let mut key = Vec::new();
        for row in 0..batch.rows {
            let is_kept = match self.place(batch, row, compared, adds, &mut key)? {
                Place::Here(entry) if all => {
                    // Each row on the right stands for one equal row on the left.
                    let is_there = entry.right > 0;
                    entry.right -= u64::from(is_there);
                    is_there != is_except
                }
                Place::Here(entry) => {
                    let is_wanted = (entry.right > 0) != is_except;
                    is_wanted && !std::mem::replace(&mut entry.is_given, true)
                }
                // No right row equals it.
                Place::Absent => is_except,
                Place::Later => {
                    others.add(row, &key);
                    false
                }
            };
            if is_kept {
                kept.push(row as u32);
            }
        }

        if let Some((left, _)) = &mut self.others {
            others.write(batch, left).await?;
        }
        self.hold(state).await?;
        Ok(batch.gather(&kept))
    }

    /// Finds a row, whose key is in `key` then. `adds`: one that is not there gets an entry.
    fn place(
        &mut self,
        batch: &Batch,
        row: usize,
        compared: ComparedColumns<'_>,
        adds: bool,
        key: &mut Vec<u8>,
    ) -> SqlResult<Place<'_>> {
        key.clear();
        put_key(batch, row, compared, key)?;

        let number = match self.keys.find(key) {
            Some(number) => number,
            // Equal right rows may wait too, so the row is decided together with them.
            None if self.others.is_some() => return Ok(Place::Later),
            None if !adds => return Ok(Place::Absent),
            None => {
                self.held += key.len() + ENTRY_BYTES;
                self.entries.push(Entry::default());
                self.keys.number(key).0
            }
        };
        Ok(Place::Here(&mut self.entries[number]))
    }

    /// Accounts for what is held.
    async fn hold(&mut self, state: &mut State) -> ExecResult<()> {
        state.release(std::mem::replace(&mut self.charged, self.held));
        if self.others.is_none() && state.should_spill(self.held) {
            let left = Partitioner::create(self.level, state).await?;
            self.others = Some((left, Partitioner::create(self.level, state).await?));
        }
        state.charge(self.held)
    }

    /// The left and right rows that had to wait, and how often they were divided.
    pub(super) async fn finish(self, state: &mut State) -> ExecResult<Vec<(Part, Part, u32)>> {
        state.release(self.charged);
        let Some((left, right)) = self.others else { return Ok(Vec::new()) };
        let pairs = left.finish().await?.into_iter().zip(right.finish().await?);

        // A part without left rows has no result.
        let pairs = pairs.filter(|(left, _)| left.rows > 0);
        Ok(pairs.map(|(left, right)| (left, right, self.level + 1)).collect())
    }
}
