//! A transaction's changes of published tables, in their order (`docs/design/jobs.md#change-logs`).
//!
//! **The log commits with the rows, and holds exactly the changes that were not rolled back.** Its chunks are writes of the
//! transaction. They may spill under a savepoint too, since the header can disown them.

use crate::meta_client::mismatch;
use crate::reply::Reply;
use crate::txn::Txn;
use base::api::{Write, WriteCondition, WriteOp};
use base::change_log::{BLOCK_POSITIONS, LogEntry, LogHeader, chunk_key, put_frame};
use base::codec::{Blob, Needs};
use base::meta_api::{MetaRequest, MetaResponse};
use base::{Key, KvResult, Timestamp, TxnId, Version};
use bytes::Bytes;
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// Most bytes of a chunk, but for the header.
const CHUNK_BYTES: usize = 256 << 10;

/// About how many bytes spill together.
const PORTION_BYTES: usize = 2 << 20;

/// Entries are numbered from 0.
#[derive(Default)]
pub(crate) struct ChangeLog {
    database: u32,
    /// Those that have not spilled, and the size of their rows.
    entries: VecDeque<LogEntry>,
    bytes: usize,
    /// How many entries have spilled, and in how many chunks.
    spilled: u64,
    chunks: u64,
    undone: Vec<(u64, u64)>,
    /// Descriptors that have changed since the last entry.
    stale: BTreeSet<Key>,
    /// Those that have entries, with their numbers.
    descriptors: Vec<(u64, Key)>,
    /// By table: the number of its [`LogEntry::Unlogged`].
    unlogged: BTreeMap<u32, u64>,
    unlogged_rows: u64,
}

fn row_bytes(entry: &LogEntry) -> usize {
    let LogEntry::Row(row) = entry else { return 0 };
    size_of::<LogEntry>() + row.old.iter().chain(&row.new).map(|row| row.len()).sum::<usize>()
}

impl ChangeLog {
    pub(crate) fn is_unused(&self) -> bool {
        self.database == 0
            && self.entries.is_empty()
            && self.descriptors.is_empty()
            && self.unlogged.is_empty()
            && self.unlogged_rows == 0
    }

    /// The number of the next entry.
    pub(crate) fn mark(&self) -> u64 {
        self.spilled + self.entries.len() as u64
    }

    pub(crate) fn undo_to(&mut self, mark: u64) {
        if mark == self.mark() {
            return;
        }
        let undone = self.entries.drain(mark.saturating_sub(self.spilled) as usize..);
        self.bytes -= undone.map(|entry| row_bytes(&entry)).sum::<usize>();
        if mark < self.spilled {
            self.undone.truncate(self.undone.partition_point(|(from, _)| *from < mark));
            self.undone.push((mark, self.spilled));
        }

        // A descriptor may have changed before the mark, and got its entry behind it.
        let kept = self.descriptors.partition_point(|(number, _)| *number < mark);
        self.stale.extend(self.descriptors.drain(kept..).map(|(_, key)| key));
        self.unlogged.retain(|_, number| *number < mark);
    }

    /// Takes out the oldest entries, until they have `bytes_min`.
    fn encode(&mut self, bytes_min: usize) -> Vec<u8> {
        let mut out = Vec::new();
        while out.len() < bytes_min
            && let Some(entry) = self.entries.pop_front()
        {
            put_frame(&entry, &mut out);
            self.bytes -= row_bytes(&entry);
            self.spilled += 1;
        }
        out
    }

    /// Cuts encoded entries into the next chunks.
    fn cut(&mut self, txn: TxnId, encoded: Bytes) -> Vec<(Key, Bytes)> {
        let chunk = |part| {
            self.chunks += 1;
            (chunk_key(self.database, txn, self.chunks), encoded.slice_ref(part))
        };
        encoded.chunks(CHUNK_BYTES).map(chunk).collect()
    }
}

impl Txn {
    /// False until the cluster's upgrade is complete.
    pub fn can_log(&self) -> bool {
        self.core.env.transport.active_version() >= Version::INTEGRITY
    }

    /// Logs a change of published tables.
    pub fn log_change(&mut self, database: u32, entry: LogEntry) {
        match entry {
            LogEntry::Row(row) if !self.can_log() => self.note_unlogged(row.table, 1),
            LogEntry::Truncate { tables, .. } if !self.can_log() => {
                tables.into_iter().for_each(|table| self.note_unlogged(table, 1));
            }
            entry => {
                self.log_descriptors();
                self.log.database = database;
                self.log.bytes += row_bytes(&entry);
                self.log.entries.push_back(entry);
            }
        }
    }

    /// Notes changes of a table that is not published. Another transaction may publish it before this one commits.
    pub fn note_unlogged(&mut self, table: u32, rows: u64) {
        if !self.log.stale.is_empty() && !self.log.unlogged.contains_key(&table) {
            self.log_descriptors();
        }

        let number = self.log.mark();
        self.log.unlogged_rows += rows;
        if let Entry::Vacant(place) = self.log.unlogged.entry(table) {
            place.insert(number);
            self.log.entries.push_back(LogEntry::Unlogged { table });
        }
    }

    /// Notes the write of a descriptor. It is logged if a change follows.
    pub fn note_descriptor(&mut self, key: Key) {
        self.log.stale.insert(key);
    }

    fn log_descriptors(&mut self) {
        while let Some(key) = self.log.stale.pop_first() {
            // Descriptors do not spill, so a write that the buffer lacks was rolled back.
            let Some(slot) = self.buffer.get(&key) else { continue };
            let value = slot.change.value().cloned().map(Blob);
            self.log.descriptors.push((self.log.mark(), key.clone()));
            self.log.entries.push_back(LogEntry::Descriptor { key, value });
        }
    }

    /// The tables of [`Txn::note_unlogged`].
    pub fn unlogged_tables(&self) -> impl Iterator<Item = u32> {
        self.log.unlogged.keys().copied()
    }

    /// True if the log has changes that their versions do not tell. Those tell a single change of one key, unless
    /// `has_context`: the decoder needs the transaction's descriptors or its id.
    pub fn needs_log(&self, has_context: impl FnOnce() -> bool) -> bool {
        let is_change =
            |entry: &&LogEntry| matches!(entry, LogEntry::Row(_) | LogEntry::Truncate { .. });
        let mut changes = self.log.entries.iter().filter(is_change);
        match (changes.next(), changes.next()) {
            _ if self.log.spilled > 0 => true,
            (None, _) => false,
            (Some(LogEntry::Row(only)), None) => only.changes_key || has_context(),
            _ => true,
        }
    }

    /// True if the log should leave memory.
    fn is_log_full(&self) -> bool {
        let most = if self.log.spilled > 0 { PORTION_BYTES } else { usize::MAX };
        self.log.bytes > 0 && self.log.bytes >= self.spill_bytes.min(most)
    }

    /// Begins to turn the log into intents, if it is full. An error may come from earlier writes.
    pub fn spill_log(&mut self) -> Reply<'_, ()> {
        if self.is_log_full() { Reply::later(self.spill_entries()) } else { Reply::ready(Ok(())) }
    }

    async fn spill_entries(&mut self) -> KvResult<()> {
        let txn = self.ensure_id().await?;
        self.begin_spilling(&chunk_key(self.log.database, txn, self.log.chunks + 1)).await?;
        let condition = WriteCondition::NotNewerThan(Timestamp::MAX);
        let write = |(key, chunk)| Write { key, op: WriteOp::Put(Blob(chunk)), condition };
        while !self.log.entries.is_empty() {
            let encoded = self.log.encode(PORTION_BYTES);
            let chunks = self.log.cut(txn, encoded.into());
            self.spill_for_good(chunks.into_iter().map(write).collect()).await?;
        }
        Ok(())
    }

    /// Makes the log a part of the commit. No change may follow.
    pub async fn write_log(
        &mut self,
        database: u32,
        xid: Option<u64>,
        is_replicated: bool,
    ) -> KvResult<()> {
        self.log.database = database;
        self.spill_log().await?;
        let txn = self.ensure_id().await?;

        // An unlogged update may be sent as two changes.
        let blocks = self.draw_positions(self.log.mark() + 2 * self.log.unlogged_rows).await?;
        let (undone, unlogged) = (self.log.undone.clone(), self.unlogged_tables().collect());
        let mut first = Vec::new();
        put_frame(
            &LogHeader { blocks, xid, undone, unlogged, is_replicated, needs: Needs },
            &mut first,
        );

        // Most logs are one key.
        let mut rest = self.log.encode(usize::MAX);
        if self.log.chunks == 0 && rest.len() <= CHUNK_BYTES {
            first.append(&mut rest);
        }
        self.put_unconditional(chunk_key(database, txn, 0), first.into());
        for (key, chunk) in self.log.cut(txn, rest.into()) {
            self.put_unconditional(key, chunk);
        }
        Ok(())
    }

    /// Draws timestamps that no other transaction has, all below the commit.
    async fn draw_positions(&mut self, mut wanted: u64) -> KvResult<Vec<Timestamp>> {
        let mut blocks = Vec::new();
        while wanted > 0 {
            let size = wanted.min(BLOCK_POSITIONS);
            wanted -= size;

            // Both ends stay unused: other transactions use the neighbours of their commits as positions.
            match self.core.meta.call(MetaRequest::Timestamps { count: size as u32 + 2 }).await? {
                MetaResponse::Timestamps { first, .. } => blocks.push(first.next()),
                _ => return Err(mismatch("a draw of timestamps")),
            }
        }
        Ok(blocks)
    }
}
