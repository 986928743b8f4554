//! Sorted runs in a file, and their merge.

use super::{Block, RowFile};
use crate::errors::ExecResult;
use crate::sort::buffer::{SortedRows, gather};
use crate::sort::key;
use crate::state::State;
use plan::batch::{BATCH_ROWS, Batch};
use plan::eval::hash_key;
use plan::physical::SortSlot;
use types::SqlType;

/// Most runs that are merged at a time: a block of each is in memory.
const RUNS_MAX: usize = 128;

/// Sorted runs that wait for their merge.
pub(super) struct Runs {
    file: RowFile,
    runs: Vec<Vec<Block>>,
}

impl Runs {
    pub(super) async fn create(state: &mut State) -> ExecResult<Runs> {
        Ok(Runs { file: RowFile::create(state.limits()).await?, runs: Vec::new() })
    }

    /// Writes rows that are in order, `bytes` being their size.
    pub(super) async fn put(
        &mut self,
        sorted: &SortedRows,
        bytes: usize,
        types: &[SqlType],
        state: &mut State,
    ) -> ExecResult<()> {
        let step = RowFile::block_rows(sorted.len(), bytes);
        let mut run = Vec::with_capacity(sorted.len() / step + 1);
        for from in (0..sorted.len()).step_by(step) {
            let part = sorted.slice(from, sorted.len().min(from + step), types);
            run.push(self.file.put(&part).await?);
            state.pause().await?;
        }
        self.runs.push(run);
        Ok(())
    }

    /// Merges all runs. Where there are too many for one merge, some become one before.
    pub(super) async fn merge(
        mut self,
        types: &[SqlType],
        keys: &[SortSlot],
        wanted: usize,
        state: &mut State,
    ) -> ExecResult<Merge> {
        while self.runs.len() > RUNS_MAX {
            // Each round leaves one run for up to `RUNS_MAX` of them.
            let mut fewer = Runs::create(state).await?;
            let mut rest = std::mem::take(&mut self.runs).into_iter().peekable();

            while rest.peek().is_some() {
                let some: Vec<Vec<Block>> = rest.by_ref().take(RUNS_MAX).collect();
                let mut merge = Merge::new(self.file, some, keys, wanted).await?;
                let mut run = Vec::new();
                while let Some(batch) = merge.next(types).await? {
                    run.extend(fewer.file.put_all(&batch).await?);
                    state.pause().await?;
                }
                fewer.runs.push(run);

                // The next merge reads from the same file.
                self.file = merge.file;
            }
            self = fewer;
        }
        Merge::new(self.file, self.runs, keys, wanted).await
    }
}

/// Runs that come out as one order.
pub(crate) struct Merge {
    file: RowFile,
    keys: Vec<SortSlot>,
    readers: Vec<Reader>,
    /// Readers that have a row, as a heap: the one with the first row is in front.
    heap: Vec<usize>,
    /// Rows that are still wanted.
    wanted: usize,
}

/// Where the merge is in a run.
struct Reader {
    rest: std::vec::IntoIter<Block>,
    batch: Batch,
    row: usize,
    /// The sort keys of the batch, one behind the other, and where each ends.
    keys: Vec<u8>,
    ends: Vec<usize>,
}

impl Merge {
    async fn new(
        file: RowFile,
        runs: Vec<Vec<Block>>,
        keys: &[SortSlot],
        wanted: usize,
    ) -> ExecResult<Merge> {
        let mut merge = Merge {
            file,
            keys: keys.to_vec(),
            readers: Vec::with_capacity(runs.len()),
            heap: Vec::with_capacity(runs.len()),
            wanted,
        };

        for run in runs {
            let mut reader = Reader::new(run);

            // A run without rows takes no part in the merge.
            if reader.load(&merge.file, &merge.keys).await? {
                merge.heap.push(merge.readers.len());
                merge.readers.push(reader);
            }
        }

        // Each reader sinks below those whose rows come first, which makes a heap.
        (0..merge.heap.len() / 2).rev().for_each(|place| merge.sink(place));
        Ok(merge)
    }

    /// Bytes on disk.
    pub(super) fn bytes(&self) -> u64 {
        self.file.bytes()
    }

    /// The next rows, with the first of their columns: those for which there are types.
    pub(super) async fn next(&mut self, types: &[SqlType]) -> ExecResult<Option<Batch>> {
        // The batches that rows are taken from. Each reader has its own in front.
        let mut batches: Vec<Batch> = self.readers.iter().map(|r| r.batch.clone()).collect();
        let mut current: Vec<usize> = (0..batches.len()).collect();
        let mut picked: Vec<(u32, u32)> = Vec::with_capacity(BATCH_ROWS);

        while picked.len() < BATCH_ROWS.min(self.wanted)
            && let Some(&first) = self.heap.first()
        {
            let reader = &mut self.readers[first];
            picked.push((current[first] as u32, reader.row as u32));
            reader.row += 1;

            // Rows of the old block may be in the output, so it stays among the batches.
            if reader.row == reader.batch.rows {
                if reader.load(&self.file, &self.keys).await? {
                    current[first] = batches.len();
                    batches.push(reader.batch.clone());
                } else {
                    self.heap.swap_remove(0);
                }
            }
            self.sink(0);
        }

        self.wanted -= picked.len();
        let columns = gather(&batches, picked.iter().copied(), types);
        Ok((!picked.is_empty()).then(|| Batch::new(columns, picked.len())))
    }

    /// Lets a reader go down in the heap until it is before those below it.
    fn sink(&mut self, mut place: usize) {
        loop {
            let mut first = place;
            for below in [2 * place + 1, 2 * place + 2] {
                if below < self.heap.len() && self.is_before(below, first) {
                    first = below;
                }
            }
            if first == place {
                return;
            }
            self.heap.swap(place, first);
            place = first;
        }
    }

    /// Rows with the same key come by their runs.
    fn is_before(&self, a: usize, b: usize) -> bool {
        let (a, b) = (self.heap[a], self.heap[b]);
        (self.readers[a].key(), a) < (self.readers[b].key(), b)
    }
}

impl Reader {
    /// Stands in front of the first block of a run.
    fn new(run: Vec<Block>) -> Reader {
        let rest = run.into_iter();
        Reader { rest, batch: Batch::default(), row: 0, keys: Vec::new(), ends: Vec::new() }
    }

    /// Reads the next block; false behind the last one.
    async fn load(&mut self, file: &RowFile, slots: &[SortSlot]) -> ExecResult<bool> {
        let Some(block) = self.rest.next() else {
            self.batch = Batch::default();
            return Ok(false);
        };

        self.batch = file.get(block).await?;
        self.row = 0;
        self.keys.clear();
        self.ends.clear();

        // A row is compared several times, so its key is made once.
        for row in 0..self.batch.rows {
            key::put_row(&self.batch, row, slots, &mut self.keys)?;
            self.ends.push(self.keys.len());
        }
        Ok(true)
    }

    /// The key of the row at hand.
    fn key(&self) -> &[u8] {
        hash_key::nth(&self.keys, &self.ends, self.row)
    }
}
