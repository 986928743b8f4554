//! An external sort of index entries: sorted runs in one temporary file, and their merge.
//!
//! ```text
//! entry = key | value | 1 if it is unique        key and value have their lengths in front
//! ```

use super::{FEW_BYTES, WRITE_OVERHEAD};
use crate::load::Load;
use base::{BoxFuture, Clock, Key, KvError};
use bytes::Bytes;
use catalog::layout::IndexEntry;
use executor::spill::{ResourceLimits, TempFile};
use std::cmp::Ordering;
use std::collections::binary_heap::PeekMut;
use std::collections::{BinaryHeap, VecDeque};
use std::ops::Range;
use std::sync::Arc;
use txn::Spawned;
use types::tuple::{put_sized, take_sized, take_varint};
use types::{SqlError, SqlResult};

/// Bytes of a block, about.
const BLOCK_BYTES: usize = 128 << 10;

/// Gathers entries in any order.
#[derive(Default)]
pub(crate) struct EntrySorter {
    gathered: Unsorted,
    /// The run before it, while another thread sorts it.
    sorting: Option<Spawned<Vec<Vec<u8>>>>,
    file: Option<RunFile>,
    runs: Vec<VecDeque<Block>>,
}

/// Some whole entries of a run.
enum Block {
    InMemory(Vec<u8>),
    InFile { at: u64, len: usize },
}

impl EntrySorter {
    pub(crate) fn push(&mut self, entry: &IndexEntry) {
        self.gathered.push(entry);
    }

    /// The memory that the present run takes.
    pub(crate) fn bytes(&self) -> usize {
        self.gathered.entries.len() + self.gathered.places.len() * size_of::<Place>()
    }

    /// The number of runs in the file.
    pub(crate) fn runs(&self) -> usize {
        self.runs.len()
    }

    /// Begins to sort what was gathered, and writes the run before it to the file.
    pub(crate) async fn end_run(
        &mut self,
        clock: &dyn Clock,
        limits: &ResourceLimits,
    ) -> SqlResult<()> {
        let gathered = std::mem::take(&mut self.gathered);
        let sorting = Spawned::compute(clock, move || gathered.sorted());
        let Some(earlier) = self.sorting.replace(sorting) else { return Ok(()) };

        let file = match &mut self.file {
            Some(file) => file,
            none => none.insert(RunFile::create(limits).await?),
        };
        let mut run = VecDeque::new();
        for block in earlier.answer().await.map_err(interrupted)? {
            run.push_back(file.append(block).await?);
        }
        self.runs.push(run);
        Ok(())
    }

    /// All entries in the order of their keys. A few keep their own: they go into the transaction's buffer, which
    /// then names the first duplicate in the table.
    pub(crate) async fn merge(self, clock: &dyn Clock) -> SqlResult<Merge> {
        let EntrySorter { gathered, sorting, file, mut runs } = self;
        let in_memory = |blocks: Vec<Vec<u8>>| blocks.into_iter().map(Block::InMemory).collect();

        let bytes = gathered.entries.len() + gathered.places.len() * WRITE_OVERHEAD;
        if sorting.is_none() && bytes <= FEW_BYTES {
            runs.push(in_memory(vec![gathered.entries]));
        } else {
            let last = Spawned::compute(clock, move || gathered.sorted());
            for run in sorting.into_iter().chain([last]) {
                runs.push(in_memory(run.answer().await.map_err(interrupted)?));
            }
        }

        let mut heads = BinaryHeap::new();
        for blocks in runs {
            let mut run = Run { rest: Bytes::new(), blocks };
            if let Some(entry) = run.next(file.as_ref()).await? {
                heads.push(Box::new(Head { entry, run }));
            }
        }
        Ok(Merge { file, heads })
    }
}

fn interrupted(error: KvError) -> SqlError {
    SqlError::internal(format!("a sort has not ended: {error}"))
}

/// Encoded entries as they have come.
#[derive(Default)]
struct Unsorted {
    entries: Vec<u8>,
    places: Vec<Place>,
}

struct Place {
    /// The first bytes behind those that all keys share. They decide most comparisons without a look at the keys.
    head: [u64; 2],
    key: Range<usize>,
    entry: Range<usize>,
}

impl Unsorted {
    fn push(&mut self, entry: &IndexEntry) {
        let (out, start) = (&mut self.entries, self.places.last().map_or(0, |last| last.entry.end));
        put_sized(out, &entry.key);
        let key = out.len() - entry.key.len()..out.len();
        put_sized(out, &entry.value);
        out.push(entry.is_unique.into());
        self.places.push(Place { head: [0; 2], key, entry: start..out.len() });
    }

    /// The blocks of a run.
    fn sorted(self) -> Vec<Vec<u8>> {
        let Unsorted { entries, mut places } = self;
        let key = |place: &Place| &entries[place.key.clone()];
        let Some(first) = places.first().map(key) else { return Vec::new() };
        let shared = places.iter().fold(first.len(), |shared, place| {
            first[..shared].iter().zip(key(place)).take_while(|(a, b)| a == b).count()
        });

        for place in &mut places {
            let mut head = [0; 16];
            head.iter_mut().zip(&key(place)[shared..]).for_each(|(to, from)| *to = *from);
            let head = u128::from_be_bytes(head);
            place.head = [(head >> 64) as u64, head as u64];
        }
        places.sort_unstable_by(|a, b| a.head.cmp(&b.head).then_with(|| key(a).cmp(key(b))));

        let (mut blocks, mut block) = (Vec::new(), Vec::new());
        for place in places {
            if block.len() + place.entry.len() > block.capacity() {
                let next = Vec::with_capacity(BLOCK_BYTES.max(place.entry.len()));
                blocks.push(std::mem::replace(&mut block, next));
            }
            block.extend_from_slice(&entries[place.entry]);
        }
        blocks.into_iter().chain([block]).filter(|block| !block.is_empty()).collect()
    }
}

/// A temporary file that counts against `temp_file_limit`.
struct RunFile {
    limits: ResourceLimits,
    file: Arc<dyn TempFile>,
    bytes: u64,
}

impl RunFile {
    async fn create(limits: &ResourceLimits) -> SqlResult<RunFile> {
        Ok(RunFile { file: limits.space.create().await?, limits: limits.clone(), bytes: 0 })
    }

    async fn append(&mut self, block: Vec<u8>) -> SqlResult<Block> {
        let (at, len) = (self.bytes, block.len());
        self.limits.take(len as u64)?;
        self.bytes += len as u64;
        self.file.write(at, block).await?;
        Ok(Block::InFile { at, len })
    }
}

impl Drop for RunFile {
    fn drop(&mut self) {
        self.limits.give_back(self.bytes);
    }
}

/// What is left of a run.
struct Run {
    rest: Bytes,
    blocks: VecDeque<Block>,
}

impl Run {
    async fn next(&mut self, file: Option<&RunFile>) -> SqlResult<Option<IndexEntry>> {
        while self.rest.is_empty() {
            self.rest = match (self.blocks.pop_front(), file) {
                (None, _) => return Ok(None),
                (Some(Block::InMemory(block)), _) => block.into(),
                (Some(Block::InFile { at, len }), Some(runs)) => {
                    runs.file.read(at, len).await?.into()
                }
                (Some(Block::InFile { .. }), None) => {
                    return Err(SqlError::internal("a run has no file"));
                }
            };
        }

        let mut rest = &self.rest[..];
        let key = Key(self.rest.slice_ref(take_sized(&mut rest)?));
        let value = self.rest.slice_ref(take_sized(&mut rest)?);
        let is_unique = take_varint(&mut rest)? == 1;
        let used = self.rest.len() - rest.len();
        bytes::Buf::advance(&mut self.rest, used);
        Ok(Some(IndexEntry { key, value, is_unique }))
    }
}

/// A run with its next entry. The one with the lowest key is the greatest, and so at the top of the heap.
struct Head {
    entry: IndexEntry,
    run: Run,
}

impl Ord for Head {
    fn cmp(&self, other: &Head) -> Ordering {
        other.entry.key.cmp(&self.entry.key)
    }
}

impl PartialOrd for Head {
    fn partial_cmp(&self, other: &Head) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for Head {
    fn eq(&self, other: &Head) -> bool {
        self.entry.key == other.entry.key
    }
}

impl Eq for Head {}

/// The entries of all runs.
pub struct Merge {
    file: Option<RunFile>,
    heads: BinaryHeap<Box<Head>>,
}

impl Merge {
    /// Gives entries of an index to a load until that is full; false when none is left.
    #[inline(never)]
    pub fn fill<'a>(
        &'a mut self,
        load: &'a mut Load,
        index: u16,
    ) -> BoxFuture<'a, SqlResult<bool>> {
        Box::pin(async move {
            while let Some(entry) = self.next().await? {
                load.put(index, entry);
                if load.is_full() {
                    return Ok(true);
                }
            }
            Ok(false)
        })
    }

    async fn next(&mut self) -> SqlResult<Option<IndexEntry>> {
        let Some(mut head) = self.heads.peek_mut() else { return Ok(None) };
        Ok(Some(match head.run.next(self.file.as_ref()).await? {
            Some(next) => std::mem::replace(&mut head.entry, next),
            None => PeekMut::pop(head).entry,
        }))
    }
}
