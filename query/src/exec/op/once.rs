//! Rows that are let through once. Where there is no room to remember all of them, the others wait in
//! files and are compared part by part.

use crate::exec::batch::Batch;
use crate::exec::errors::ExecResult;
use crate::exec::group_table::GroupTable;
use crate::exec::hash_key;
use crate::exec::spill::{Divider, Others, Part};
use crate::exec::state::State;
use crate::plan::physical::Node;
use types::{SqlResult, SqlType};

/// Bytes of an entry beside its key.
const ENTRY_BYTES: usize = 40;

/// The rows that have been let through.
#[derive(Default)]
pub(super) struct Once {
    seen: GroupTable,
    /// Their bytes, which are charged.
    held: usize,
    /// How often the rows were divided before.
    level: u32,
    /// Once there is no room for further rows.
    others: Option<Divider>,
    /// Rows that wait, and how often they were divided.
    waiting: Vec<(Part, u32)>,
    /// The part in work and the next block of it.
    current: Option<(Part, usize)>,
}

/// The columns that are compared, with their types.
pub(super) type Compared<'a> = &'a [(usize, SqlType)];

impl Once {
    /// The rows of a batch that are new, as far as that is known now.
    pub(super) async fn new_rows(
        &mut self,
        batch: &Batch,
        compared: Compared<'_>,
        state: &mut State,
    ) -> ExecResult<Batch> {
        let (mut new, mut others) = (Vec::new(), Others::default());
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
        if state.is_short(self.held) {
            self.others = Some(Divider::create(self.level, state).await?);
        }
        state.charge(self.held)
    }

    /// When all rows have been seen: the next ones of those that had to wait.
    pub(super) async fn next_waiting(
        &mut self,
        compared: Compared<'_>,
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
    compared: Compared<'_>,
    out: &mut Vec<u8>,
) -> SqlResult<()> {
    for (slot, ty) in compared {
        hash_key::put_cell(&batch.columns[*slot], row, *ty, out)?;
    }
    Ok(())
}

/// All columns of a node, for operators that compare whole rows.
pub(super) fn all_columns(node: &Node) -> Vec<(usize, SqlType)> {
    node.types.iter().copied().enumerate().collect()
}
