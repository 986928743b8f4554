//! Where COPY and DDL put rows and index entries. It buffers them, spills them or loads them, as its [`LoadMode`] says.

use super::packed::PackedLoad;
use super::part::{Part, read_record};
use super::{FEW_BYTES, LoadMode, WRITE_OVERHEAD};
use crate::state::session_state::SessionState;
use base::api::{Write, WriteCondition, WriteOp};
use base::layout::{CHUNK_INDEX, PRIMARY_INDEX, split_key};
use base::{BoxFuture, Key, Timestamp};
use bytes::Bytes;
use catalog::layout::IndexEntry;
use executor::ExecResult;
use spill::{RecordCursor, SortedRecords};
use txn::Txn;

/// Bytes of the writes that are spilled together.
const SPILL_BYTES: usize = 2 << 20;

/// After so many bytes even few entries of an index are sent, so that COPY still knows the line of a duplicate.
const HELD_BYTES_MAX: usize = 32 << 20;

/// Bytes that the parts which wait for the end gather together. Twice as much is in memory while they sort.
const SORTED_BYTES: usize = 16 << 20;

/// The least of it for one of many indexes.
const RUN_BYTES_MIN: usize = 1 << 20;

/// Which keys are sorted as a whole before they are sent, unless they come in order.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Sorting {
    Nothing,
    /// Neither rows nor unique entries, whose duplicates would be found only at the end.
    PlainEntries,
    All,
}

pub struct Sink {
    mode: LoadMode,
    sorting: Sorting,
    /// What was gathered, by index, with the rows in front.
    parts: Vec<Part>,
    packed: PackedLoad,
    /// Bytes so far, and at the time when all parts were last sent that do not wait.
    bytes: usize,
    emptied_at: usize,
    /// True once the first keys have left. Few go with the commit.
    has_begun: bool,
    is_announced: bool,
}

impl Sink {
    pub fn new(shared: &SessionState, mode: LoadMode, sorting: Sorting) -> Sink {
        Sink {
            mode,
            sorting,
            parts: Vec::new(),
            packed: PackedLoad::new(shared.engine.client()),
            bytes: 0,
            emptied_at: 0,
            has_begun: false,
            is_announced: false,
        }
    }

    /// Takes a row, as an entry of the primary index, or an entry of another one. What goes through the transaction's
    /// buffer is there at once.
    pub fn put(&mut self, (key, value): (&[u8], &[u8]), is_unique: bool, txn: &mut Txn) {
        if self.mode == LoadMode::Inside {
            let (key, value) = (Key::copy_from(key), Bytes::copy_from_slice(value));
            return write_entry(txn, IndexEntry { key, value, is_unique });
        }

        let index = split_key(key).map_or(PRIMARY_INDEX, |(_, index, _)| index);
        let may_wait = match self.sorting {
            Sorting::Nothing => false,
            Sorting::PlainEntries => ![PRIMARY_INDEX, CHUNK_INDEX].contains(&index) && !is_unique,
            Sorting::All => true,
        };
        let is_own = |part: &Part| part.index == index && part.may_wait == may_wait;
        let at = self.parts.iter().position(is_own).unwrap_or_else(|| {
            self.parts.push(Part::new(index, may_wait));
            self.parts.len() - 1
        });

        self.bytes += key.len() + value.len() + WRITE_OVERHEAD;
        self.parts[at].push(key, value, is_unique);
    }

    /// The same for what a writer has made.
    pub fn put_all(&mut self, entries: impl Iterator<Item = IndexEntry>, txn: &mut Txn) {
        for entry in entries {
            match self.mode {
                LoadMode::Inside => write_entry(txn, entry),
                LoadMode::Apart | LoadMode::Spilled => {
                    self.put((&entry.key, &entry.value), entry.is_unique, txn)
                }
            }
        }
    }

    /// True if nothing has come that did not go to the transaction's buffer at once.
    pub(crate) fn is_empty(&self) -> bool {
        self.bytes == 0
    }

    /// True once: the caller has to note, before it sends anything, that the keys may become garbage.
    pub fn take_announcement(&mut self) -> bool {
        self.mode == LoadMode::Apart
            && self.bytes > FEW_BYTES
            && !std::mem::replace(&mut self.is_announced, true)
    }

    /// Moves keys out of memory if they are many. An error may come from earlier keys.
    #[inline(never)]
    pub fn send<'a>(
        &'a mut self,
        shared: &'a SessionState,
        txn: &'a mut Txn,
    ) -> BoxFuture<'a, ExecResult<()>> {
        Box::pin(async move {
            if self.bytes <= FEW_BYTES {
                return Ok(());
            }
            let sends_all = self.bytes - self.emptied_at > HELD_BYTES_MAX;
            if sends_all {
                self.emptied_at = self.bytes;
            }
            let waiting = self.parts.iter().filter(|part| part.waits()).count();
            let run_bytes = (SORTED_BYTES / waiting.max(1)).max(RUN_BYTES_MIN);

            for at in 0..self.parts.len() {
                let part = &mut self.parts[at];
                let is_full = match self.mode {
                    LoadMode::Apart => part.sorter.bytes() >= self.packed.block_bytes(),
                    LoadMode::Inside | LoadMode::Spilled => part.write_bytes >= SPILL_BYTES,
                };
                if !part.waits() && (is_full || sends_all) {
                    self.send_part(at, shared, txn).await?;
                } else if part.waits() && part.sorter.bytes() >= run_bytes {
                    part.sorter.end_run(&**shared.engine.clock(), &shared.limits()).await?;
                }
            }
            Ok(())
        })
    }

    /// Writes the rest, and waits until all keys are written or, in the buffer, checked.
    #[inline(never)]
    pub fn finish<'a>(
        mut self,
        shared: &'a SessionState,
        txn: &'a mut Txn,
    ) -> BoxFuture<'a, ExecResult<()>> {
        Box::pin(async move {
            // Commits and intents of their own would cost few keys more than they save.
            let is_worth_it = match self.mode {
                LoadMode::Inside => false,
                LoadMode::Apart => self.bytes > FEW_BYTES,
                LoadMode::Spilled => {
                    self.has_begun || self.parts.iter().any(|part| part.write_bytes >= SPILL_BYTES)
                }
            };
            if !is_worth_it {
                return self.finish_inside(shared, txn).await;
            }

            for at in 0..self.parts.len() {
                self.send_part(at, shared, txn).await?;
            }
            self.packed.finish().await?;
            Ok(txn.settle_spilled().await?)
        })
    }

    async fn finish_inside(mut self, shared: &SessionState, txn: &mut Txn) -> ExecResult<()> {
        for part in &mut self.parts {
            let mut entries = part.take_buffered(&**shared.engine.clock()).await?;
            let written = entries.feed(|record| {
                write_entry(txn, entry_of(record));
                true
            });
            written.await?;
        }

        // Nothing reads the rows of a COPY before the commit, which asks for the keys by itself.
        if self.mode != LoadMode::Spilled {
            txn.check_inserts().await?;
        }
        Ok(())
    }

    async fn send_part(
        &mut self,
        at: usize,
        shared: &SessionState,
        txn: &mut Txn,
    ) -> ExecResult<()> {
        self.has_begun = true;
        let has_waited = self.parts[at].waits();
        let mut sorted = self.parts[at].take_sorted(&**shared.engine.clock()).await?;
        if self.mode != LoadMode::Apart {
            return spill_all(sorted, has_waited, txn).await;
        }

        loop {
            // A part that is sent as it comes has the size of a block already.
            let bytes = if has_waited { self.packed.block_bytes() } else { usize::MAX };
            let Some(block) = self.packed.pack(&mut sorted, read_record, bytes).await? else {
                return Ok(());
            };
            self.packed.send(block).await?;
        }
    }
}

/// Begins to write sorted entries as intents: in portions if they may be many.
async fn spill_all(mut sorted: SortedRecords, are_many: bool, txn: &mut Txn) -> ExecResult<()> {
    while sorted.peek().is_some() {
        let (mut writes, mut bytes) = (Vec::new(), 0);
        let taken = sorted.feed(|record| {
            let IndexEntry { key, value, is_unique } = entry_of(record);
            bytes += key.len() + value.len() + WRITE_OVERHEAD;

            // A unique entry must not meet another one with the same key.
            let condition = match is_unique {
                true => WriteCondition::Absent,
                false => WriteCondition::NotNewerThan(Timestamp::MAX),
            };
            writes.push(Write { key, op: WriteOp::Put(value.into()), condition });
            !are_many || bytes < SPILL_BYTES
        });
        taken.await?;
        txn.spill(writes).await?;
    }
    Ok(())
}

fn entry_of(record: &RecordCursor) -> IndexEntry {
    let (key, mut value) = record.shared();
    let (is_unique, _) = read_record(&value);
    bytes::Buf::advance(&mut value, 1);
    IndexEntry { key: Key(key), value, is_unique }
}

/// Writes an entry of a row whose lock, or that of its table, is held.
fn write_entry(txn: &mut Txn, entry: IndexEntry) {
    if entry.is_unique {
        txn.insert(entry.key, entry.value);
    } else {
        txn.put_unconditional(entry.key, entry.value);
    }
}
