//! Changes as the records of an external sort, which orders those of a window by commit.

use crate::slot::SlotStatistics;
use base::{Clock, Timestamp};
use bytes::Bytes;
use catalog::record::plain_record;
use catalog::wire::{Input, Wire, wire_enum};
use jobs::JobResult;
use spill::{ResourceLimits, SortedRecords};
use std::collections::BTreeSet;
use types::{SqlError, SqlResult};

/// Bytes of a run.
const RUN_BYTES: usize = 16 << 20;

/// What a record costs in memory besides its rows.
const RECORD_OVERHEAD: usize = 128;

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

/// A change.
#[derive(Clone, Debug)]
pub(super) struct Record {
    pub ts: Timestamp,
    pub step: Step,
    /// The storage of a version, the number of a chunk, or a count.
    pub number: u32,
    pub old: Option<Bytes>,
    pub new: Option<Bytes>,
}
plain_record!(Record { 1: ts, 2: step, 3: number, 4: old, 5: new });

impl Record {
    pub(super) fn new(
        ts: Timestamp,
        step: Step,
        number: u32,
        old: Option<Bytes>,
        new: Option<Bytes>,
    ) -> Record {
        Record { ts, step, number, old, new }
    }

    pub(super) fn bytes(&self) -> usize {
        RECORD_OVERHEAD + self.old.iter().chain(&self.new).map(Bytes::len).sum::<usize>()
    }
}

#[derive(Default)]
pub(super) struct Sorter {
    count: u64,
    gathered: spill::Sorter,
    /// Those of the current run.
    commits: BTreeSet<Timestamp>,
    sorted: Option<SortedRecords>,
}

impl Sorter {
    /// Changes come in the order of their keys, and thus older tables first. Foreign keys mostly point to those, so
    /// deletions go the other way. The chunks of a log may lie in several tables, so their numbers count.
    pub(super) fn push(&mut self, record: Record) {
        self.count += 1;
        self.commits.insert(record.ts);
        let order = match record.step {
            Step::Log => record.number.into(),
            Step::Delete => !self.count,
            _ => self.count,
        };
        let key = [record.ts.0, record.step as u64, order].map(u64::to_be_bytes);

        let mut value = Vec::with_capacity(record.bytes());
        record.put(&mut value);
        self.gathered.push(key.as_flattened(), &[&value]);
    }

    pub(super) fn is_empty(&self) -> bool {
        self.count == 0
    }

    pub(super) async fn spill_if_full(
        &mut self,
        clock: &dyn Clock,
        limits: ResourceLimits,
        statistics: &mut SlotStatistics,
    ) -> SqlResult<()> {
        if self.gathered.bytes() < RUN_BYTES {
            return Ok(());
        }

        statistics.spill_txns += std::mem::take(&mut self.commits).len() as u64;
        statistics.spill_count += 1;
        statistics.spill_bytes += self.gathered.bytes() as u64;
        self.gathered.end_run(clock, &limits).await
    }

    /// No more records come.
    pub(super) async fn finish(&mut self, clock: &dyn Clock) -> SqlResult<()> {
        self.sorted = Some(std::mem::take(&mut self.gathered).finish(clock).await?);
        Ok(())
    }

    pub(super) async fn next(&mut self) -> JobResult<Option<Record>> {
        let sorted =
            self.sorted.as_mut().ok_or_else(|| SqlError::internal("changes were not sorted"))?;
        let record = sorted.peek().map(|next| Record::get(&mut Input(next.value()))).transpose()?;
        sorted.feed(|_| false).await?;
        Ok(record)
    }
}
