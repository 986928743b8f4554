//! The chunks of a range that is being received, as table files beside the store (`docs/design/replication.md#snapshots`).
//!
//! ```text
//!   RANGE-STAGE-header   the spans, and the caller's label
//!   RANGE-STAGE-N-M.sst  versions of one span
//!   RANGE-STAGE-N        segment N: its table files, and the pairs that are worth none
//! ```
//!
//! **A segment is written after its table files are synced**, so it is a checkpoint. These are stored forms.

use crate::chunks::{self, LAYOUT, each_pair, push_pair, take_pair};
use crate::{Durability, Engine, Keyspace, StorageError, StorageResult, WriteBatch};
use base::codec::{Blob, from_message, to_message};
use base::{Key, RangeId, Span, SpanSet};
use bincode::{Decode, Encode};
use std::collections::BTreeSet;
use std::mem::take;

/// The files of all spools of a store.
pub(crate) trait SpoolFiles {
    fn names(&self) -> StorageResult<Vec<String>>;
    fn has_file(&self, name: &str) -> StorageResult<bool>;
    /// `None` if it is missing or torn.
    fn read_file(&self, name: &str) -> StorageResult<Option<Vec<u8>>>;
    /// Durably, together with the names of all other files.
    fn write_file(&self, name: &str, contents: &[u8]) -> StorageResult<()>;
    fn remove_file(&self, name: &str) -> StorageResult<()>;
    fn create_table(&self, name: &str) -> StorageResult<Box<dyn TableWriter>>;
    /// Durably moves table files into the store, above all that it has under their keys.
    fn ingest_tables(&self, names: &[String]) -> StorageResult<()>;
    /// No earlier batch is lost or replayed from now on.
    fn flush_store(&self) -> StorageResult<()>;
}

/// Takes versions in order.
pub(crate) trait TableWriter: Send {
    fn add(&mut self, key: &[u8], value: &[u8]) -> StorageResult<()>;
    /// Syncs the file.
    fn close(self: Box<Self>) -> StorageResult<()>;
}

/// When a segment ends.
#[derive(Clone, Copy)]
pub struct SegmentLimits {
    /// Of all its chunks.
    pub bytes: usize,
    /// Of its pairs outside of table files, which are kept in memory.
    pub batch_bytes: usize,
}

/// A table file costs a sync, so it holds at least this part of a batch.
const TABLES_PER_BATCH: usize = 4;

#[derive(Debug, Encode, Decode)]
struct Header {
    spans: SpanSet,
    label: Blob,
}

#[derive(Debug, Encode, Decode)]
struct Segment {
    /// The chunks up to its end.
    chunks: u64,
    /// For each file its span and first key.
    tables: Vec<(Span, Key)>,
    /// A chunk with the other pairs.
    rest: Blob,
}

/// Names one spool.
#[derive(Clone)]
pub struct Spool {
    engine: Engine,
    pub range: RangeId,
    pub stage: u64,
}

impl Spool {
    pub fn new(engine: &Engine, range: RangeId, stage: u64) -> Spool {
        Spool { engine: engine.clone(), range, stage }
    }

    /// All that have files, by range and stage.
    pub fn list(engine: &Engine) -> StorageResult<Vec<Spool>> {
        let id = |name: &String| {
            let (range, rest) = name.split_once('-')?;
            Some((range.parse().ok()?, rest.split_once('-')?.0.parse().ok()?))
        };
        let ids: BTreeSet<(u64, u64)> =
            engine.spool_files().names()?.iter().filter_map(id).collect();
        Ok(ids
            .into_iter()
            .map(|(range, stage)| Spool::new(engine, RangeId(range), stage))
            .collect())
    }

    /// Begins it. Nothing is written yet.
    pub fn writer(&self, spans: SpanSet, label: Vec<u8>, limits: SegmentLimits) -> SpoolWriter {
        SpoolWriter {
            spool: self.clone(),
            header: Header { spans, label: label.into() },
            limits,
            chunks: 0,
            segments: 0,
            open: OpenSegment::default(),
        }
    }

    /// Goes on behind the last whole segment, and removes what follows it. `None` if there is none.
    pub fn resume(&self, limits: SegmentLimits) -> StorageResult<Option<SpoolWriter>> {
        let files = self.engine.spool_files();
        let Some(header) = files.read_file(&self.name("header"))? else { return Ok(None) };
        let Header { spans, label } = from_message(&header)?;
        let mut writer = self.writer(spans, label.to_vec(), limits);

        let mut surplus = self.names()?;
        surplus.remove(&self.name("header"));
        while let Some(segment) = self.segment(writer.segments)? {
            let tables = (0..segment.tables.len()).map(|at| self.table_name(writer.segments, at));
            let names: Vec<String> = tables.chain([self.name(writer.segments)]).collect();
            if !names.iter().all(|name| surplus.contains(name)) {
                break;
            }
            for name in &names {
                surplus.remove(name);
            }
            (writer.chunks, writer.segments) = (segment.chunks, writer.segments + 1);
        }

        surplus.iter().try_for_each(|name| files.remove_file(name))?;
        Ok((writer.segments > 0).then_some(writer))
    }

    /// Call this after the spans are cleared, and before the first [`Spool::install`]. Table files bypass the store's log,
    /// whose replay would otherwise clear them too.
    pub fn prepare_store(&self) -> StorageResult<()> {
        self.engine.spool_files().flush_store()
    }

    /// Moves a segment into the store, and returns the number of ingested files. After a failure or crash it can be repeated.
    pub fn install(&self, number: u64, spans: &SpanSet) -> StorageResult<u64> {
        let lost =
            |name: String| StorageError::Corrupt(format!("file {name} of a snapshot is lost"));
        let segment = self.segment(number)?.ok_or_else(|| lost(self.name(number)))?;

        // A file that is gone must have been ingested before.
        let (mut names, mut filled) = (Vec::new(), Vec::new());
        for (at, (span, first)) in segment.tables.into_iter().enumerate() {
            let name = self.table_name(number, at);
            if self.engine.spool_files().has_file(&name)? {
                names.push(name);
                filled.push(span);
            } else if !self.engine.is_in_hole(Keyspace::Data, &first)
                && self.engine.get(Keyspace::Data, &first)?.is_none()
            {
                return Err(lost(name));
            }
        }
        if !names.is_empty() {
            self.engine.ingest_spooled(&names, &filled)?;
        }

        let mut batch = WriteBatch::new();
        chunks::ingest(&mut batch, spans, &segment.rest)?;
        self.engine.write(batch, Durability::Buffered)?;
        Ok(names.len() as u64)
    }

    /// This may be slow. What stays is found after the next start.
    pub fn remove(&self) {
        let remove = |name: &String| self.engine.spool_files().remove_file(name);
        if let Err(error) = self.names().and_then(|names| names.iter().try_for_each(remove)) {
            tracing::warn!(range = %self.range, %error, "cannot remove the files of a snapshot");
        }
    }

    fn segment(&self, number: u64) -> StorageResult<Option<Segment>> {
        let bytes = self.engine.spool_files().read_file(&self.name(number))?;
        Ok(bytes.map(|bytes| from_message(&bytes)).transpose()?)
    }

    fn names(&self) -> StorageResult<BTreeSet<String>> {
        let (all, prefix) = (self.engine.spool_files().names()?, self.name(""));
        Ok(all.into_iter().filter(|name| name.starts_with(&prefix)).collect())
    }

    fn name(&self, suffix: impl std::fmt::Display) -> String {
        format!("{}-{}-{suffix}", self.range.0, self.stage)
    }

    fn table_name(&self, segment: u64, table: usize) -> String {
        self.name(format_args!("{segment}-{table}.sst"))
    }
}

/// Takes the chunks of an export in order. After an error the spool has to be removed.
pub struct SpoolWriter {
    spool: Spool,
    header: Header,
    limits: SegmentLimits,
    chunks: u64,
    segments: u64,
    open: OpenSegment,
}

#[derive(Default)]
struct OpenSegment {
    bytes: usize,
    tables: Vec<(Span, Key)>,
    rest: Vec<u8>,
    /// The span of the last version. No file reaches over the keys of another range.
    span: Span,
    /// Its versions, until they are worth a table file.
    pending: Vec<u8>,
    table: Option<Box<dyn TableWriter>>,
}

impl OpenSegment {
    fn end_span(&mut self) -> StorageResult<()> {
        self.rest.append(&mut self.pending);
        self.table.take().map_or(Ok(()), |table| table.close())
    }

    fn begin_table(&mut self, mut table: Box<dyn TableWriter>) -> StorageResult<()> {
        let pending = take(&mut self.pending);
        let (_, first, _) = take_pair(&mut &pending[..])?;
        self.tables.push((self.span.clone(), Key::copy_from(first)));

        let mut rest = &pending[..];
        while !rest.is_empty() {
            let (_, key, value) = take_pair(&mut rest)?;
            table.add(key, value)?;
        }
        self.table = Some(table);
        Ok(())
    }
}

impl SpoolWriter {
    pub fn label(&self) -> &[u8] {
        &self.header.label
    }

    pub fn spans(&self) -> &SpanSet {
        &self.header.spans
    }

    /// How many it has taken.
    pub fn chunks(&self) -> u64 {
        self.chunks
    }

    /// How many are complete.
    pub fn segments(&self) -> u64 {
        self.segments
    }

    pub fn add(&mut self, chunk: &[u8]) -> StorageResult<()> {
        let SpoolWriter { spool, header, limits, segments, open, .. } = self;
        each_pair(&header.spans, chunk, |keyspace, key, value| {
            if keyspace != Keyspace::Data {
                push_pair(&mut open.rest, keyspace, key, value);
                return Ok(());
            }
            if !open.span.contains(key) {
                open.end_span()?;
                open.span = header.spans.span_of(key).cloned().unwrap_or_default();
            }
            if let Some(table) = &mut open.table {
                return table.add(key, value);
            }

            push_pair(&mut open.pending, keyspace, key, value);
            if open.pending.len() < limits.batch_bytes / TABLES_PER_BATCH {
                return Ok(());
            }
            let name = spool.table_name(*segments, open.tables.len());
            open.begin_table(spool.engine.spool_files().create_table(&name)?)
        })?;

        open.bytes += chunk.len();
        let is_full = open.bytes >= limits.bytes || open.rest.len() >= limits.batch_bytes;
        self.chunks += 1;
        if is_full { self.checkpoint() } else { Ok(()) }
    }

    /// Ends a segment, so that all chunks so far are durable.
    pub fn checkpoint(&mut self) -> StorageResult<()> {
        let (mut open, files) = (take(&mut self.open), self.spool.engine.spool_files());
        if open.bytes == 0 {
            return Ok(());
        }
        open.end_span()?;
        if self.segments == 0 {
            files.write_file(&self.spool.name("header"), &to_message(&self.header))?;
        }

        open.rest.insert(0, LAYOUT);
        let segment = Segment { chunks: self.chunks, tables: open.tables, rest: open.rest.into() };
        files.write_file(&self.spool.name(self.segments), &to_message(&segment))?;
        self.segments += 1;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn kept_bytes_are_read() {
        testkit::kept_bytes! { "spool_header": super::Header, "spool_segment": super::Segment }
    }
}
