//! A transaction's changes of published tables, in their order (`docs/design/jobs.md#change-logs`).
//!
//! **The log commits with the rows, and holds exactly the changes that were not rolled back.** Its chunks are writes of the
//! transaction. They may spill under a savepoint too, since the header can disown them.
//!
//! **No chunk mixes the rows of a confined table with other entries**, so each chunk can lie where its rows may.

use crate::buffer::Visibility;
use crate::meta_client::{MetaClient, mismatch};
use crate::reply::Reply;
use crate::txn::Txn;
use base::api::{Write, WriteCondition, WriteOp};
use base::change_log::{
    BLOCK_POSITIONS, EmittedMessage, LogEntry, LogHeader, LogPlace, RowChange, chunk_key, put_frame,
};
use base::codec::{Blob, Needs, Since};
use base::meta_api::{MetaRequest, MetaResponse};
use base::{Key, KvResult, Span, Timestamp, TxnId, Version};
use bytes::Bytes;
use futures::future::try_join;
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// Most bytes of a chunk, but for the header.
const CHUNK_BYTES: usize = 256 << 10;

/// About how many bytes spill together.
const PORTION_BYTES: usize = 2 << 20;

/// Encoded entries that follow each other and belong into one place: see [`LogPlace::storage`].
type Run = (Option<u32>, Vec<u8>);

/// Entries are numbered from 0.
#[derive(Default)]
pub(crate) struct ChangeLog {
    database: u32,
    /// Those that have not spilled, each with its [`LogPlace::storage`], and the size of their rows.
    entries: VecDeque<(LogEntry, Option<u32>)>,
    bytes: usize,
    /// All such storages so far.
    storages: BTreeSet<u32>,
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
    let bytes: usize = match entry {
        LogEntry::Row(row) => row.old.iter().chain(&row.new).map(|row| row.len()).sum(),
        LogEntry::Message(_, message) => message.prefix.len() + message.content.len(),
        _ => return 0,
    };
    size_of::<LogEntry>() + bytes
}

impl ChangeLog {
    pub(crate) fn is_unused(&self) -> bool {
        self.database == 0
            && self.entries.is_empty()
            && self.descriptors.is_empty()
            && self.unlogged.is_empty()
            && self.unlogged_rows == 0
    }

    /// The entries in memory that a consumer may get.
    fn changes(&self) -> impl Iterator<Item = &LogEntry> {
        self.entries.iter().map(|(entry, _)| entry).filter(|entry| {
            !matches!(entry, LogEntry::Descriptor { .. } | LogEntry::Unlogged { .. })
        })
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
        self.bytes -= undone.map(|(entry, _)| row_bytes(&entry)).sum::<usize>();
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
    fn encode(&mut self, bytes_min: usize) -> Vec<Run> {
        let (mut runs, mut bytes) = (Vec::<Run>::new(), 0);
        while bytes < bytes_min
            && let Some((entry, storage)) = self.entries.pop_front()
        {
            let mut run = runs.pop_if(|run| run.0 == storage).unwrap_or((storage, Vec::new()));
            let before = run.1.len();
            put_frame(&entry, &mut run.1);
            bytes += run.1.len() - before;
            runs.push(run);

            self.bytes -= row_bytes(&entry);
            self.spilled += 1;
        }
        runs
    }

    fn key(&self, storage: Option<u32>, txn: TxnId, number: u64) -> Key {
        chunk_key(LogPlace { database: self.database, storage }, txn, number)
    }

    /// Cuts encoded entries into the next chunks, and sorts those by their keys.
    fn cut(&mut self, txn: TxnId, runs: Vec<Run>) -> Vec<(Key, Bytes)> {
        let mut chunks = Vec::new();
        for (storage, encoded) in runs {
            let encoded = Bytes::from(encoded);
            for part in encoded.chunks(CHUNK_BYTES) {
                self.chunks += 1;
                chunks.push((self.key(storage, txn, self.chunks), encoded.slice_ref(part)));
            }
        }
        chunks.sort_by(|a, b| a.0.cmp(&b.0));
        chunks
    }
}

impl Txn {
    /// Logs the change of a row of a published table.
    pub fn log_row(&mut self, place: LogPlace, row: RowChange) {
        let active = self.core.env.transport.active_version();
        match place.storage.is_none() || active >= Version::CONFINED_LOGS {
            true => self.log_entry(place, LogEntry::Row(row)),
            false => self.note_unlogged(row.table, 1),
        }
    }

    /// Logs a TRUNCATE of published tables.
    pub fn log_truncation(
        &mut self,
        database: u32,
        tables: Vec<u32>,
        cascades: bool,
        restarts_identity: bool,
    ) {
        let entry = LogEntry::Truncate { tables, cascades, restarts_identity };
        self.log_entry(LogPlace { database, storage: None }, entry);
    }

    /// Logs a call of `pg_logical_emit_message`.
    pub fn log_message(&mut self, database: u32, message: EmittedMessage) {
        self.log_entry(LogPlace { database, storage: None }, LogEntry::Message(Needs, message));
    }

    fn log_entry(&mut self, place: LogPlace, entry: LogEntry) {
        self.log_descriptors();
        self.log.database = place.database;
        self.log.bytes += row_bytes(&entry);
        self.log.storages.extend(place.storage);
        self.log.entries.push_back((entry, place.storage));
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
            self.log.entries.push_back((LogEntry::Unlogged { table }, None));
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
            self.log.entries.push_back((LogEntry::Descriptor { key, value }, None));
        }
    }

    /// The tables of [`Txn::note_unlogged`].
    pub fn unlogged_tables(&self) -> impl Iterator<Item = u32> {
        self.log.unlogged.keys().copied()
    }

    /// True if the log has changes that their versions do not tell. Those tell a single change of one key, unless
    /// `has_context`: the decoder needs the transaction's descriptors or its id.
    pub fn needs_log(&self, has_context: impl FnOnce() -> bool) -> bool {
        let mut changes = self.log.changes();
        match (changes.next(), changes.next()) {
            _ if self.log.spilled > 0 => true,
            (None, _) => false,
            (Some(LogEntry::Row(only)), None) => only.changes_key || has_context(),
            _ => true,
        }
    }

    /// The table of the one change that a transaction may have although it [needs no log](Txn::needs_log).
    pub fn only_changed_table(&self) -> Option<u32> {
        let LogEntry::Row(only) = self.log.changes().next()? else { return None };
        Some(only.table)
    }

    /// The key and the new value, if the transaction writes nothing else in a span.
    pub fn only_write_in(&self, span: &Span) -> Option<(Key, Bytes)> {
        let mut writes = self.buffer.range(span, Visibility::Newest);
        let (key, change) = writes.next()?;
        let is_only = writes.next().is_none() && self.spilled.is_none();
        Some((key.clone(), change.value().filter(|_| is_only)?.clone()))
    }

    /// Replaces the value of that write, just before the commit.
    pub fn amend_write(&mut self, key: &Key, value: Bytes) {
        self.buffer.amend(key, value);
    }

    /// True if the log should leave memory.
    fn is_log_full(&self) -> bool {
        let most = if self.log.spilled > 0 { PORTION_BYTES } else { usize::MAX };
        self.log.bytes > 0 && (self.log.bytes >= most || self.is_too_much(self.log.bytes))
    }

    /// Begins to turn the log into intents, if it is full. An error may come from earlier writes.
    pub fn spill_log(&mut self) -> Reply<'_, ()> {
        if self.is_log_full() { Reply::later(self.spill_entries()) } else { Reply::ready(Ok(())) }
    }

    async fn spill_entries(&mut self) -> KvResult<()> {
        let txn = self.ensure_id().await?;
        self.begin_spilling(&self.log.key(None, txn, self.log.chunks + 1)).await?;
        let condition = WriteCondition::NotNewerThan(Timestamp::MAX);
        let write = |(key, chunk)| Write { key, op: WriteOp::Put(Blob(chunk)), condition };
        while !self.log.entries.is_empty() {
            let runs = self.log.encode(PORTION_BYTES);
            let chunks = self.log.cut(txn, runs);
            self.spill_for_good(chunks.into_iter().map(write).collect()).await?;
        }
        Ok(())
    }

    /// Makes the log a part of the commit. No change may follow. `xid` may draw the id, beside the draw of the positions.
    pub async fn write_log(
        &mut self,
        database: u32,
        xid: impl Future<Output = KvResult<Option<u64>>>,
        is_replicated: bool,
    ) -> KvResult<()> {
        self.log.database = database;
        self.spill_log().await?;
        let txn = self.ensure_id().await?;

        // An unlogged update may be sent as two changes.
        let changes = self.log.mark() + 2 * self.log.unlogged_rows;
        let (blocks, xid) = try_join(draw_positions(&self.core.meta, changes), xid).await?;
        let (undone, unlogged) = (self.log.undone.clone(), self.unlogged_tables().collect());
        let storages = Since(self.log.storages.iter().copied().collect());
        let mut first = Vec::new();
        put_frame(
            &LogHeader { blocks, xid, undone, unlogged, is_replicated, storages },
            &mut first,
        );

        // Most logs are one key.
        let mut rest = self.log.encode(usize::MAX);
        if let Some((None, run)) = rest.first_mut()
            && self.log.chunks == 0
            && run.len() <= CHUNK_BYTES
        {
            first.append(run);
        }
        self.put_unconditional(self.log.key(None, txn, 0), first.into());
        for (key, chunk) in self.log.cut(txn, rest) {
            self.put_unconditional(key, chunk);
        }
        Ok(())
    }
}

/// Draws timestamps that no other transaction has, all below the commit.
async fn draw_positions(meta: &MetaClient, mut wanted: u64) -> KvResult<Vec<Timestamp>> {
    let mut blocks = Vec::new();
    while wanted > 0 {
        let size = wanted.min(BLOCK_POSITIONS);
        wanted -= size;

        // Both ends stay unused: other transactions use the neighbours of their commits as positions.
        match meta.call(MetaRequest::Timestamps { count: size as u32 + 2 }).await? {
            MetaResponse::Timestamps { first, .. } => blocks.push(first.next()),
            _ => return Err(mismatch("a draw of timestamps")),
        }
    }
    Ok(blocks)
}
