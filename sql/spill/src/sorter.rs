//! A stable sort of keys and values. The caller says when a run ends; another thread sorts it while the next one grows.

use crate::records::BLOCK_BYTES;
use crate::{Merge, Records, ResourceLimits, Run, Runs, SortedRecords};
use base::{BoxFuture, Clock};
use bytes::Bytes;
use futures::channel::oneshot;
use std::future::ready;
use types::tuple::{put_sized, put_varint, take_sized};
use types::{SqlError, SqlResult};

/// Fewer records are sorted by the caller's thread.
const OFFLOADED_MIN: usize = 4_096;

/// A slot of the sort is an abbreviated key of so many bytes, and then the record's offset.
const ABBREVIATED_BYTES: usize = 11;
const OFFSET_BITS: usize = 128 - 8 * ABBREVIATED_BYTES;

/// Abbreviated keys are taken from so many leading bytes.
const LEADING_BYTES: usize = 64;

/// Takes records in any order. It holds up to two runs in memory.
#[derive(Default)]
pub struct Sorter {
    gathered: Buffer,
    sorting: Option<oneshot::Receiver<Buffer>>,
    runs: Option<Runs>,
}

impl Sorter {
    /// An empty one with room for a run like the current one.
    pub fn like(&self) -> Sorter {
        let Buffer { records, slots, .. } = &self.gathered;
        let room = |len: usize| len + len / 4;
        let gathered = Buffer {
            records: Vec::with_capacity(room(records.len())),
            slots: Vec::with_capacity(room(slots.len())),
            taken: 0,
        };
        Sorter { gathered, ..Sorter::default() }
    }

    /// Adds a record, whose value may come in parts.
    #[inline]
    pub fn push(&mut self, key: &[u8], value: &[&[u8]]) {
        let Buffer { records, slots, .. } = &mut self.gathered;
        slots.push(records.len() as u128);
        put_sized(records, key);
        put_varint(records, value.iter().map(|part| part.len() as u64).sum());
        value.iter().for_each(|part| records.extend_from_slice(part));
    }

    /// The memory that the current run takes.
    pub fn bytes(&self) -> usize {
        self.gathered.records.len() + size_of_val(&self.gathered.slots[..])
    }

    /// Begins to sort the current run, and writes the one before it to a temporary file.
    #[inline(never)]
    pub fn end_run<'a>(
        &'a mut self,
        clock: &'a dyn Clock,
        limits: &'a ResourceLimits,
    ) -> BoxFuture<'a, SqlResult<()>> {
        Box::pin(async move {
            let sorting = std::mem::take(&mut self.gathered).begin_sort(clock);
            let Some(earlier) = self.sorting.replace(sorting) else { return Ok(()) };
            let runs = match &mut self.runs {
                Some(runs) => runs,
                none => none.insert(Runs::create(limits).await?),
            };

            let mut earlier = earlier.await.map_err(interrupted)?;
            while let Some(block) = earlier.take_block() {
                runs.append(block).await?;
            }
            runs.end_run();

            // Fresh memory would have to be paged in again.
            earlier.records.clear();
            earlier.slots.clear();
            self.gathered = Buffer { taken: 0, ..earlier };
            Ok(())
        })
    }

    /// All records in the order of their keys.
    #[inline(never)]
    pub fn finish(self, clock: &dyn Clock) -> BoxFuture<'static, SqlResult<SortedRecords>> {
        let Sorter { gathered, sorting, runs } = self;
        let last = gathered.begin_sort(clock);
        Box::pin(async move {
            let mut all = match runs {
                Some(runs) => runs.finish(&Records).await?,
                None => Vec::new(),
            };
            for buffer in sorting.into_iter().chain([last]) {
                let sorted = buffer.await.map_err(interrupted)?;
                all.push(Box::new(sorted));
            }
            Merge::new(Records, all).await
        })
    }

    /// The records of the first run as they have come.
    pub async fn unsorted(self) -> SqlResult<SortedRecords> {
        assert!(self.sorting.is_none(), "a run has been sorted");
        let run: Box<dyn Run> = Box::new(self.gathered);
        Merge::new(Records, vec![run]).await
    }
}

fn interrupted(_: oneshot::Canceled) -> SqlError {
    SqlError::internal("a sort was interrupted")
}

/// A run in memory.
#[derive(Default)]
struct Buffer {
    records: Vec<u8>,
    slots: Vec<u128>,
    /// The number of slots that have been read.
    taken: usize,
}

impl Buffer {
    fn begin_sort(mut self, clock: &dyn Clock) -> oneshot::Receiver<Buffer> {
        let ((done, sorted), is_short) = (oneshot::channel(), self.slots.len() < OFFLOADED_MIN);
        let work = move || {
            self.sort();
            drop(done.send(self));
        };
        if is_short {
            work()
        } else {
            clock.compute(Box::new(work))
        }
        sorted
    }

    /// Most bytes of a key are the same in all keys: prefixes, the high bytes of integers. The first few that differ
    /// decide nearly all comparisons, as one integer.
    fn sort(&mut self) {
        let Buffer { records, slots, .. } = self;
        let key = |slot: &u128| record_at(records, *slot).0;
        let Some(first) = slots.first().map(|slot| leading(key(slot))) else { return };
        let mut differences = [0u8; LEADING_BYTES];
        for own in slots.iter().map(|slot| leading(key(slot))) {
            differences = std::array::from_fn(|at| differences[at] | (own[at] ^ first[at]));
        }

        let places: Vec<usize> =
            (0..LEADING_BYTES).filter(|at| differences[*at] != 0).take(ABBREVIATED_BYTES).collect();
        for slot in slots.iter_mut() {
            let own = key(slot);
            let add = |short: u128, at: &usize| {
                (short << 8) | u128::from(own.get(*at).copied().unwrap_or(0))
            };
            *slot |= places.iter().fold(0, add) << OFFSET_BITS;
        }

        slots.sort_unstable();
        for ties in slots.chunk_by_mut(|a, b| a >> OFFSET_BITS == b >> OFFSET_BITS) {
            ties.sort_unstable_by(|a, b| key(a).cmp(key(b)).then(a.cmp(b)));
        }
    }

    fn take_block(&mut self) -> Option<Vec<u8>> {
        self.slots.get(self.taken)?;
        let mut block = Vec::with_capacity(BLOCK_BYTES.min(self.records.len()));
        while let Some(slot) = self.slots.get(self.taken) {
            let (_, record) = record_at(&self.records, *slot);
            if block.len() + record.len() > BLOCK_BYTES && !block.is_empty() {
                break;
            }
            block.extend_from_slice(record);
            self.taken += 1;
        }
        Some(block)
    }
}

impl Run for Buffer {
    fn next_block(&mut self) -> BoxFuture<'_, SqlResult<Option<Bytes>>> {
        Box::pin(ready(Ok(self.take_block().map(Bytes::from))))
    }
}

/// The key of a slot's record, and the whole record.
#[inline]
fn record_at(records: &[u8], slot: u128) -> (&[u8], &[u8]) {
    let from = &records[(slot % (1 << OFFSET_BITS)) as usize..];
    let mut rest = from;
    let key = take_sized(&mut rest).expect("a key");
    take_sized(&mut rest).expect("a value");
    (key, &from[..from.len() - rest.len()])
}

fn leading(key: &[u8]) -> [u8; LEADING_BYTES] {
    let (mut padded, len) = ([0; LEADING_BYTES], key.len().min(LEADING_BYTES));
    padded[..len].copy_from_slice(&key[..len]);
    padded
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures::executor::block_on;
    use std::sync::atomic::Ordering;

    struct NoClock;

    impl Clock for NoClock {
        fn now(&self) -> base::MonoTime {
            base::MonoTime(0)
        }

        fn wall_micros(&self) -> u64 {
            0
        }

        fn sleep(&self, _: std::time::Duration) -> BoxFuture<'static, ()> {
            unreachable!("a sort does not sleep")
        }

        fn spawn(&self, _: BoxFuture<'static, ()>) {
            unreachable!("a sort starts no task")
        }
    }

    /// Keys that repeat, are prefixes of each other, end in zeros, or differ only far behind.
    fn record(number: u32) -> (Bytes, Bytes) {
        let mixed = number.wrapping_mul(2_654_435_761) >> 8;
        let mut key = vec![(mixed % 2) as u8; (mixed / 2 % 9 * 10) as usize];
        key.extend((0..mixed / 18 % 4).map(|at| (mixed >> (10 + 2 * at)) as u8 % 3));
        (key.into(), number.to_be_bytes().to_vec().into())
    }

    #[test]
    fn the_sort_is_stable_with_any_number_of_runs() {
        for (count, run) in
            [(0, 1), (1, 1), (9_000, 10_000), (9_000, 4_500), (9_000, 1_300), (9_000, 7)]
        {
            let (mut sorter, limits) = (Sorter::default(), ResourceLimits::default());
            let mut expected: Vec<_> = (0..count).map(record).collect();
            for (at, (key, value)) in expected.iter().enumerate() {
                sorter.push(key, &[&value[..1], &value[1..]]);
                if at % run == run - 1 {
                    block_on(sorter.end_run(&NoClock, &limits)).expect("room");
                }
            }

            let (mut sorted, mut found) =
                (block_on(sorter.finish(&NoClock)).expect("a merge"), Vec::new());
            let is_left = block_on(sorted.feed(|record| {
                found.push(record.shared());
                true
            }));
            expected.sort();
            assert!(!is_left.expect("records") && found == expected, "{count} in runs of {run}");
            drop(sorted);
            assert_eq!(limits.used.load(Ordering::Relaxed), 0);
        }
    }
}
