//! Sorts the changes of a window by commit. What memory does not hold goes to a file in sorted runs, which are merged.

use crate::slot::SlotStatistics;
use base::{BoxFuture, Timestamp};
use bytes::Bytes;
use catalog::Malformed;
use catalog::record::plain_record;
use catalog::wire::{Input, Wire, wire_enum};
use std::cmp::Reverse;
use std::collections::{BinaryHeap, VecDeque};
use types::{SqlError, SqlResult};

/// Bytes of a run, and of the blocks in which it is read.
const RUN_BYTES: usize = 32 << 20;
const BLOCK_BYTES: usize = 64 << 10;

/// What a record costs in memory besides its rows.
const RECORD_OVERHEAD: usize = 128;

/// A temporary file.
pub trait Scratch: Send + Sync {
    /// Writes bytes at a place.
    fn write(&self, at: u64, bytes: Vec<u8>) -> BoxFuture<'static, SqlResult<()>>;
    /// Reads as many bytes from a place.
    fn read(&self, at: u64, len: usize) -> BoxFuture<'static, SqlResult<Vec<u8>>>;
}

/// The parts of a transaction, in the order in which they are sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Step {
    /// A chunk of its change log.
    Log,
    /// So many more versions follow.
    Count,
    Catalog,
    Delete,
    /// An update that may have to leave its unique keys early.
    Vacate,
    Update,
    Insert,
}
wire_enum!(Step { Catalog = 1, Delete = 2, Vacate = 3, Update = 4, Insert = 5, Log = 6, Count = 7 });

/// A change. They are ordered by their first three fields.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Record {
    pub ts: Timestamp,
    pub step: Step,
    order: u64,
    /// The storage of a version, or a count.
    pub number: u32,
    pub old: Option<Bytes>,
    pub new: Option<Bytes>,
}
plain_record!(Record { 1: ts, 2: step, 3: order, 4: number, 5: old, 6: new });

impl Record {
    pub(super) fn new(
        ts: Timestamp,
        step: Step,
        number: u32,
        old: Option<Bytes>,
        new: Option<Bytes>,
    ) -> Record {
        Record { ts, step, order: 0, number, old, new }
    }

    pub(super) fn bytes(&self) -> usize {
        RECORD_OVERHEAD + self.old.iter().chain(&self.new).map(Bytes::len).sum::<usize>()
    }
}

#[derive(Default)]
pub(super) struct Sorter {
    count: u64,
    gathered: Vec<Record>,
    bytes: usize,
    file: Option<Box<dyn Scratch>>,
    end: u64,
    runs: Vec<Run>,
    /// The first record of each run.
    heads: BinaryHeap<Reverse<(Record, usize)>>,
}

#[derive(Default)]
struct Run {
    records: VecDeque<Record>,
    /// The place and length of each block that is not read yet.
    blocks: VecDeque<(u64, usize)>,
}

impl Sorter {
    /// Changes come in the order of their keys, and thus older tables first. Foreign keys mostly point to those, so
    /// deletions go the other way.
    pub(super) fn push(&mut self, mut record: Record) {
        self.count += 1;
        record.order = if record.step == Step::Delete { !self.count } else { self.count };
        self.bytes += record.bytes();
        self.gathered.push(record);
    }

    pub(super) fn is_empty(&self) -> bool {
        self.count == 0
    }

    pub(super) async fn spill_if_full(
        &mut self,
        create: impl FnOnce() -> BoxFuture<'static, SqlResult<Box<dyn Scratch>>>,
        statistics: &mut SlotStatistics,
    ) -> SqlResult<()> {
        if self.bytes < RUN_BYTES {
            return Ok(());
        }
        let file = match &mut self.file {
            Some(file) => file,
            none => none.insert(create().await?),
        };

        self.gathered.sort_unstable();
        statistics.spill_txns += self.gathered.chunk_by(|a, b| a.ts == b.ts).count() as u64;
        statistics.spill_count += 1;
        statistics.spill_bytes += self.bytes as u64;

        let (mut run, mut block, mut records) =
            (Run::default(), Vec::new(), self.gathered.drain(..).peekable());
        while let Some(record) = records.next() {
            record.put(&mut block);
            if block.len() >= BLOCK_BYTES || records.peek().is_none() {
                let (at, length) = (self.end, block.len());
                run.blocks.push_back((at, length));
                file.write(at, std::mem::take(&mut block)).await?;
                self.end += length as u64;
            }
        }
        self.runs.push(run);
        self.bytes = 0;
        Ok(())
    }

    /// No more records come.
    pub(super) async fn finish(&mut self) -> SqlResult<()> {
        self.gathered.sort_unstable();
        self.runs.push(Run {
            records: std::mem::take(&mut self.gathered).into(),
            blocks: VecDeque::new(),
        });
        for run in 0..self.runs.len() {
            self.advance(run).await?;
        }
        Ok(())
    }

    pub(super) async fn next(&mut self) -> SqlResult<Option<Record>> {
        let Some(Reverse((record, run))) = self.heads.pop() else { return Ok(None) };
        self.advance(run).await?;
        Ok(Some(record))
    }

    async fn advance(&mut self, number: usize) -> SqlResult<()> {
        let run = &mut self.runs[number];
        if run.records.is_empty()
            && let (Some(file), Some((at, length))) = (&self.file, run.blocks.pop_front())
        {
            let block = file.read(at, length).await?;
            let mut input = Input(&block);
            while !input.0.is_empty() {
                run.records.push_back(
                    Record::get(&mut input)
                        .map_err(|error: Malformed| SqlError::internal(error.to_string()))?,
                );
            }
        }
        self.heads.extend(run.records.pop_front().map(|record| Reverse((record, number))));
        Ok(())
    }
}
