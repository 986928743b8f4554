//! DISTINCT: the first row of every combination.

use super::{Operator, Step, mismatch};
use crate::errors::ExecResult;
use crate::spill::{OverflowRows, Part, Partitioner};
use crate::state::{Cx, State};
use plan::batch::Batch;
use plan::eval::group_table::GroupTable;
use plan::eval::hash_key;
use plan::physical::{Op, PhysicalPlan};
use types::{SqlResult, SqlType};

/// A running DISTINCT.
pub(super) struct DistinctOp {
    input: Box<dyn Operator>,
    /// The columns that are compared.
    compared: Option<Vec<(usize, SqlType)>>,
    once: DistinctRows,
    /// Where equal rows stand together: the key of the last row.
    last: Option<Vec<u8>>,
    is_at_end: bool,
}

impl DistinctOp {
    pub(super) fn new(input: Box<dyn Operator>) -> DistinctOp {
        let once = DistinctRows::default();
        DistinctOp { input, compared: None, once, last: None, is_at_end: false }
    }
}

impl Step for DistinctOp {
    fn reset(&mut self) -> bool {
        (self.once, self.last, self.is_at_end) = (DistinctRows::default(), None, false);
        self.input.reset()
    }

    async fn step(&mut self, node: &PhysicalPlan, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        let Op::Distinct { input, on, is_grouped } = &node.op else { return mismatch() };
        let compared = self
            .compared
            .get_or_insert_with(|| on.iter().map(|slot| (*slot, node.types[*slot])).collect());

        while !self.is_at_end {
            let Some(batch) = self.input.next(input, cx).await? else {
                self.is_at_end = true;
                break;
            };

            // In sorted rows, equal ones stand together, so the last key is enough.
            let new = match is_grouped {
                true => first_rows(&mut self.last, &batch, compared)?,
                false => self.once.new_rows(&batch, compared, cx.state).await?,
            };
            if new.rows > 0 {
                return Ok(Some(new));
            }
        }

        // Last come the rows for whose keys there was no room.
        self.once.next_waiting(compared, cx.state).await
    }
}

/// The rows that differ from those before them.
fn first_rows(
    last: &mut Option<Vec<u8>>,
    batch: &Batch,
    compared: &[(usize, SqlType)],
) -> SqlResult<Batch> {
    let mut rows = Vec::new();
    let mut key = Vec::new();
    for row in 0..batch.rows {
        key.clear();
        put_key(batch, row, compared, &mut key)?;

        match last {
            Some(last) if *last == key => {}
            Some(last) => {
                // The buffer of the old key serves the next row.
                std::mem::swap(last, &mut key);
                rows.push(row as u32);
            }
            None => {
                *last = Some(key.clone());
                rows.push(row as u32);
            }
        }
    }
    Ok(batch.gather(&rows))
}

// Rows that are let through once. Where there is no room to remember all of them, the others wait in
// files and are compared part by part.

/// Bytes of an entry beside its key.
const ENTRY_BYTES: usize = 40;

/// The rows that have been let through.
#[derive(Default)]
pub(super) struct DistinctRows {
    seen: GroupTable,
    /// Their bytes, which are charged.
    held: usize,
    /// How often the rows were divided before.
    level: u32,
    /// Once there is no room for further rows.
    others: Option<Partitioner>,
    /// Rows that wait, and how often they were divided.
    waiting: Vec<(Part, u32)>,
    /// The part in work and the next block of it.
    current: Option<(Part, usize)>,
}

/// The columns that are compared, with their types.
pub(super) type ComparedColumns<'a> = &'a [(usize, SqlType)];

impl DistinctRows {
    /// The rows of a batch that are new, as far as that is known now.
    pub(super) async fn new_rows(
        &mut self,
        batch: &Batch,
        compared: ComparedColumns<'_>,
        state: &mut State,
    ) -> ExecResult<Batch> {
        let (mut new, mut others) = (Vec::new(), OverflowRows::default());
        let mut bytes = 0;
        let mut key = Vec::new();
        for row in 0..batch.rows {
            key.clear();
            put_key(batch, row, compared, &mut key)?;

            // Equal rows may wait already, so a row with an unknown key has to wait too.
            if self.others.is_some() {
                if !self.seen.contains(&key) {
                    others.add(row, &key);
                }
            } else if let (_, true) = self.seen.number(&key) {
                bytes += key.len() + ENTRY_BYTES;
                new.push(row as u32);
            }
        }

        match &mut self.others {
            Some(divider) => others.write(batch, divider).await?,
            None => self.hold(bytes, state).await?,
        }
        Ok(batch.gather(&new))
    }

    async fn hold(&mut self, bytes: usize, state: &mut State) -> ExecResult<()> {
        state.release(self.held);
        self.held += bytes;
        if state.should_spill(self.held) {
            self.others = Some(Partitioner::create(self.level, state).await?);
        }
        state.charge(self.held)
    }

    /// When all rows have been seen: the next ones of those that had to wait.
    pub(super) async fn next_waiting(
        &mut self,
        compared: ComparedColumns<'_>,
        state: &mut State,
    ) -> ExecResult<Option<Batch>> {
        loop {
            if let Some((part, at)) = &mut self.current
                && *at < part.len()
            {
                let batch = part.get(*at).await?;
                *at += 1;
                let new = self.new_rows(&batch, compared, state).await?;
                if new.rows > 0 {
                    return Ok(Some(new));
                }
                state.pause().await?;
                continue;
            }

            // All rows of this part were seen. Those that had to wait become parts of their own.
            if let Some(others) = self.others.take() {
                let parts = others.finish().await?.into_iter().filter(|part| part.rows > 0);
                self.waiting.extend(parts.map(|part| (part, self.level + 1)));
            }

            // Equal rows are in the same part. So each part begins without the keys of the others.
            state.release(std::mem::take(&mut self.held));
            self.seen = GroupTable::default();
            let Some((part, level)) = self.waiting.pop() else { return Ok(None) };
            self.level = level;
            self.current = Some((part, 0));
        }
    }
}

/// Appends the key of a row. NULLs equal each other here.
pub(super) fn put_key(
    batch: &Batch,
    row: usize,
    compared: ComparedColumns<'_>,
    out: &mut Vec<u8>,
) -> SqlResult<()> {
    for (slot, ty) in compared {
        hash_key::put_cell(&batch.columns[*slot], row, *ty, out)?;
    }
    Ok(())
}

/// All columns of a node, for operators that compare whole rows.
pub(super) fn all_columns(node: &PhysicalPlan) -> Vec<(usize, SqlType)> {
    node.types.iter().copied().enumerate().collect()
}
