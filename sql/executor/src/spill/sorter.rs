//! Sorting any number of rows: in memory as long as there is room, else by sorted runs in a file.

use super::merge::MergedRows;
use super::row_file::{RowFile, encode};
use crate::errors::ExecResult;
use crate::sort::buffer::{SortBuffer, SortedRows};
use crate::state::{SortUse, State};
use ::spill::Runs;
use plan::batch::{BATCH_ROWS, Batch};
use plan::physical::SortSlot;
use types::SqlType;

/// Rows under way to their order.
pub(crate) struct Sorter {
    types: Vec<SqlType>,
    keys: Vec<SortSlot>,
    /// How many of the first rows are wanted; `None` is all.
    wanted: Option<usize>,
    kept: SortBuffer,
    /// Bytes of `kept`, which are charged.
    held: usize,
    /// What did not fit.
    runs: Option<Runs>,
}

/// Rows in order.
pub(crate) enum SorterOutput {
    /// All in memory, and how many of them have been given.
    Held {
        sorted: SortedRows,
        given: usize,
        bytes: usize,
    },
    Merged(Box<MergedRows>),
}

impl Sorter {
    /// For rows of these types. With `wanted` only the first rows are kept.
    pub(crate) fn new(types: Vec<SqlType>, keys: Vec<SortSlot>, wanted: Option<usize>) -> Sorter {
        let kept = SortBuffer::new(types.clone(), keys.clone(), wanted);
        Sorter { types, keys, wanted, kept, held: 0, runs: None }
    }

    /// Takes rows.
    pub(crate) async fn push(&mut self, batch: Batch, state: &mut State) -> ExecResult<()> {
        self.kept.push(batch)?;
        let held = self.kept.memory();
        state.release(std::mem::replace(&mut self.held, held));

        // There is no room for more rows, so those in memory are sorted and go to a file.
        if state.should_spill(held) {
            self.held = 0;
            return self.write_run(state).await;
        }
        state.charge(held)
    }

    /// Sorts what is in memory and writes it.
    async fn write_run(&mut self, state: &mut State) -> ExecResult<()> {
        let mut runs = match self.runs.take() {
            Some(runs) => runs,
            None => Runs::create(state.limits()).await?,
        };
        let bytes = self.kept.memory();
        let sorted = self.kept.take().finish(state.host.functions())?;

        let step = RowFile::block_rows(sorted.len(), bytes);
        for from in (0..sorted.len()).step_by(step) {
            let part = sorted.slice(from, sorted.len().min(from + step), &self.types);
            runs.append(encode(&part)?).await?;
            state.pause().await?;
        }
        runs.end_run();
        self.runs = Some(runs);
        Ok(())
    }

    /// The rows in order. `node` is the operator for which EXPLAIN tells how they were sorted, if any.
    pub(crate) async fn finish(
        mut self,
        node: Option<usize>,
        state: &mut State,
    ) -> ExecResult<SorterOutput> {
        // The last rows become a run as well, so that one merge has all rows.
        if self.runs.is_some() && self.kept.memory() > 0 {
            state.release(std::mem::take(&mut self.held));
            self.write_run(state).await?;
        }

        // Nothing was written, so all rows are in memory.
        let Some(runs) = self.runs else {
            let bytes = self.held;
            let used = if self.kept.is_whole() { SortUse::All } else { SortUse::First };
            state.note_sort(node, used(bytes as u64));
            let sorted = self.kept.finish(state.host.functions())?;
            return Ok(SorterOutput::Held { sorted, given: 0, bytes });
        };
        let wanted = self.wanted.unwrap_or(usize::MAX);
        state.note_sort(node, SortUse::Merged(runs.bytes()));
        let merge = MergedRows::new(runs, self.types, self.keys, wanted).await?;
        Ok(SorterOutput::Merged(Box::new(merge)))
    }
}

impl SorterOutput {
    /// Leaves out the first rows as far as that costs nothing. Answers how many the caller has to leave out.
    pub(crate) fn skip(&mut self, rows: usize) -> usize {
        match self {
            SorterOutput::Held { sorted, given, .. } => {
                *given = rows.min(sorted.len());
                0
            }
            // The merge has to read the rows to know which ones are the first.
            SorterOutput::Merged(_) => rows,
        }
    }

    /// The next rows, with the first of their columns: those for which there are types.
    pub(crate) async fn next(
        &mut self,
        types: &[SqlType],
        state: &mut State,
    ) -> ExecResult<Option<Batch>> {
        match self {
            SorterOutput::Merged(merge) => Ok(merge.next(types).await?),
            SorterOutput::Held { sorted, given, bytes } => {
                let end = sorted.len().min(*given + BATCH_ROWS);
                if *given >= end {
                    // Operators above may need the memory now.
                    *sorted = SortedRows::default();
                    state.release(std::mem::take(bytes));
                    return Ok(None);
                }
                let batch = sorted.slice(*given, end, types);
                *given = end;
                Ok(Some(batch))
            }
        }
    }
}
