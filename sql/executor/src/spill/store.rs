//! Rows that are kept in their order, to be read again and again.

use super::{Block, RowFile};
use crate::errors::ExecResult;
use crate::state::State;
use plan::batch::Batch;

/// What the rows of a large write may take in memory.
fn write_bytes_max() -> usize {
    if types::memory::is_short() { 256 << 10 } else { 8 << 20 }
}

/// Batches in their order. Those for which there is no room are in a file.
#[derive(Default)]
pub struct Store {
    /// The first ones, and their bytes, which are charged.
    held: Vec<Batch>,
    bytes: usize,
    /// The others.
    file: Option<Box<RowFile>>,
    blocks: Vec<Block>,
    is_of_write: bool,
}

impl Store {
    /// For the input of a large write. It is read once, and the write needs the memory.
    pub(crate) fn of_write() -> Store {
        Store { is_of_write: true, ..Store::default() }
    }

    /// Appends rows.
    pub(crate) async fn push(&mut self, batch: Batch, state: &mut State) -> ExecResult<()> {
        if batch.rows == 0 {
            return Ok(());
        }

        if self.file.is_none() {
            state.release(self.bytes);
            let bytes = self.bytes + batch.memory();
            if !(state.should_spill(bytes) || self.is_of_write && bytes > write_bytes_max()) {
                self.bytes = bytes;
                self.held.push(batch);
                return state.charge(bytes);
            }

            // What is in memory stays there. Only further rows go to the file.
            state.charge(self.bytes)?;
            self.file = Some(Box::new(Box::pin(RowFile::create(state.limits())).await?));
        }

        // The futures of files are large, and most stores never need one.
        if let Some(file) = &mut self.file {
            self.blocks.extend(Box::pin(file.put_all(&batch)).await?);
        }
        Ok(())
    }

    /// How many batches there are. Their sizes may differ from those of the pushed ones.
    pub(crate) fn len(&self) -> usize {
        self.held.len() + self.blocks.len()
    }

    /// A batch that is in memory.
    pub(crate) fn held(&self, at: usize) -> Option<&Batch> {
        self.held.get(at)
    }

    /// How many rows a batch has.
    pub(crate) fn rows(&self, at: usize) -> usize {
        match self.held.get(at) {
            Some(batch) => batch.rows,
            None => self.blocks.get(at - self.held.len()).map_or(0, |block| block.rows),
        }
    }

    /// A batch; `None` behind the last one.
    pub(crate) async fn get(&self, at: usize) -> ExecResult<Option<Batch>> {
        if let Some(batch) = self.held.get(at) {
            return Ok(Some(batch.clone()));
        }

        // The first rows are in memory, and all later ones in the file.
        match (&self.file, self.blocks.get(at - self.held.len())) {
            (Some(file), Some(block)) => Ok(Some(Box::pin(file.get(*block)).await?)),
            _ => Ok(None),
        }
    }

    /// Empties it for further rows, which reuse its memory.
    pub(crate) fn recycle(&mut self, state: &mut State) {
        state.release(std::mem::take(&mut self.bytes));
        self.held.drain(..).for_each(|batch| state.pool.recycle(batch));
        self.blocks.clear();
        self.file = None;
    }

    /// Gives back the memory.
    pub(crate) fn clear(&mut self, state: &mut State) {
        state.release(self.bytes);
        *self = Store::default();
    }
}
