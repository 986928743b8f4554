//! A page of a scan: rows, or what a fragment makes of them, until there is enough.

use crate::call::Call;
use base::api::scan::{ScanRequest, ScanResponse};
use base::chunks::{Chunk, has_references, total_bytes};
use base::codec::Blob;
use base::{
    FragmentRun, Key, KvError, KvResult, MonoTime, RowBuffer, RowFlow, Span, StoredRows, Timestamp,
};
use bytes::Bytes;
use std::ops::ControlFlow;
use storage::Snapshot;
use storage::mvcc::{self, RowSink};

/// What a row takes in a page besides its bytes.
const ROW_OVERHEAD: usize = 16;

/// Rows of a page whose rest is to be parted.
const PARTED_ROWS_MAX: u64 = 8_192;

/// Rows that a fragment takes between two looks at the time.
const LOOK_EVERY: u64 = 128;

/// Rows that a fragment takes at once: after them it looks at the time.
const AT_ONCE_MAX: u64 = 1_024;

/// A page ends after so many bytes of large values. A row with more is left to the coordinator.
const RESOLVED_BYTES_MAX: usize = 4 << 20;

/// What a page does about the large values that its fragment reads. Each is tried if the one before it fails.
#[derive(Clone, Copy)]
pub(super) enum References<'a> {
    Unexpected,
    /// They are read from this node's store, whichever replica has them.
    Resolved(&'a Snapshot),
    /// The coordinator gets the rows, and runs the fragment.
    Returned,
}

/// Puts the rows of a scan on a page.
pub(super) struct Feed<'p, 'a> {
    pub(super) page: &'p mut Page<'a>,
    /// The key with which the page ended, or why it failed.
    pub(super) last: KvResult<Option<Key>>,
    /// Takes the key of the first row, if that is wanted.
    pub(super) first: Option<&'p mut Option<Key>>,
}

impl Feed<'_, '_> {
    fn note_first(&mut self, key: &[u8]) {
        if let Some(first) = self.first.take() {
            *first = Some(Key::copy_from(key));
        }
    }

    /// Remembers how the page ended, if it did with the row of this key.
    fn settle(&mut self, flow: KvResult<ControlFlow<()>>, key: &[u8]) -> ControlFlow<()> {
        self.last = match flow {
            Ok(ControlFlow::Continue(())) => return ControlFlow::Continue(()),
            Ok(ControlFlow::Break(())) => Ok(Some(Key::copy_from(key))),
            Err(error) => Err(error),
        };
        ControlFlow::Break(())
    }
}

impl RowSink for Feed<'_, '_> {
    fn row(&mut self, key: &[u8], value: &[u8]) -> ControlFlow<()> {
        self.note_first(key);
        let flow = self.page.push(key, value);
        self.settle(flow, key)
    }

    fn rows(&mut self, rows: StoredRows<'_>) -> (usize, ControlFlow<()>) {
        // Rows that are returned as they are may fill the page at any of them.
        let Some(at_once) = self.page.room_at_once() else { return self.each(&rows) };
        self.note_first(rows.key(0));
        let (rows, _) = rows.split(at_once);
        let (taken, last) = (rows.len(), rows.key(rows.len() - 1));
        let flow = self.page.push_rows(rows);
        (taken, self.settle(flow, last))
    }
}

/// A page under construction.
pub(super) struct Page<'a> {
    call: &'a Call,
    sink: Sink<'a>,
    /// When a fragment's page ends; known from its first row on.
    ends: Option<MonoTime>,
    rows_read: u64,
    rows_max: u64,
    bytes: usize,
    bytes_max: usize,
    is_done: bool,
    references: References<'a>,
    resolved_bytes: usize,
    /// It ends in front of the last row that it was given.
    pub(super) lacks_last_row: bool,
}

enum Sink<'a> {
    /// That of a local caller.
    Buffer(&'a mut RowBuffer),
    Rows(Vec<(Key, Blob)>),
    Fragment(Box<dyn FragmentRun>),
    /// The fragment only tells which large values count towards the page.
    Unresolved(Vec<(Key, Blob)>, Box<dyn FragmentRun>),
}

impl<'a> Page<'a> {
    /// True if it has been given no row.
    pub(super) fn is_empty(&self) -> bool {
        self.rows_read == 0
    }

    pub(super) fn start(
        call: &'a Call,
        request: &ScanRequest,
        buffer: Option<&'a mut RowBuffer>,
        references: References<'a>,
    ) -> KvResult<Page<'a>> {
        let unlimited = |limit: u64| if limit == 0 { u64::MAX } else { limit };
        let mut rows_max = unlimited(request.limit_rows);

        // A newer node may send what this one cannot run. It gets the rows, and runs it itself.
        let pushdown = &call.replica.env.pushdown;
        let sink = match request.fragment.as_ref().and_then(|bytes| pushdown.start(bytes).ok()) {
            Some(run) if matches!(references, References::Returned) => {
                rows_max = rows_max.min(AT_ONCE_MAX);
                Sink::Unresolved(Vec::new(), run)
            }
            Some(run) => {
                // A fragment with a strict WHERE may read many rows before it returns one.
                rows_max = rows_max.min(call.config().fragment_rows_max);
                Sink::Fragment(run)
            }
            None => buffer.map_or(Sink::Rows(Vec::new()), Sink::Buffer),
        };
        if request.parts > 1 {
            // Others wait for their parts of the rest.
            rows_max = rows_max.min(PARTED_ROWS_MAX);
        }
        let bytes_max = usize::try_from(unlimited(request.limit_bytes)).unwrap_or(usize::MAX);
        let bytes_max = bytes_max.min(call.config().page_bytes_max);
        let (rows_read, bytes) = (0, 0);
        Ok(Page {
            call,
            sink,
            ends: None,
            rows_read,
            rows_max,
            bytes,
            bytes_max,
            is_done: false,
            references,
            resolved_bytes: 0,
            lacks_last_row: false,
        })
    }

    /// Most rows and bytes that it takes.
    pub(super) fn limits(&self) -> (u64, usize) {
        (self.rows_max, self.call.config().page_bytes_max)
    }

    pub(super) fn rows_read(&self) -> u64 {
        self.rows_read
    }

    /// Its fragment, if that takes blocks.
    pub(super) fn fragment(&mut self) -> Option<&mut dyn FragmentRun> {
        let Sink::Fragment(run) = &mut self.sink else { return None };
        let is_direct = matches!(self.references, References::Unexpected);
        if is_direct && run.takes_blocks() { Some(&mut **run) } else { None }
    }

    /// The fragment was given so many rows.
    pub(super) fn took(&mut self, rows: usize) {
        self.ends.get_or_insert_with(|| end_of_page(self.call));
        self.rows_read += rows as u64;
        if let Sink::Fragment(run) = &self.sink {
            self.bytes = run.output_bytes();
        }
    }

    /// False once the page is full.
    pub(super) fn goes_on(&self) -> bool {
        self.flow(self.is_late()).is_continue()
    }

    /// Takes a row; breaks when the page is full.
    pub(super) fn push(&mut self, key: &[u8], value: &[u8]) -> KvResult<ControlFlow<()>> {
        if let References::Resolved(snapshot) = self.references
            && has_references(value)
        {
            return self.push_resolved(snapshot, key, value);
        }

        self.rows_read += 1;
        let mut is_slow = false;
        match &mut self.sink {
            Sink::Buffer(rows) => {
                rows.push(key, value);
                self.bytes += key.len() + value.len() + ROW_OVERHEAD;
            }
            Sink::Rows(rows) => {
                rows.push((Key::copy_from(key), Bytes::copy_from_slice(value).into()));
                self.bytes += key.len() + value.len() + ROW_OVERHEAD;
            }
            Sink::Unresolved(rows, run) => {
                if let Some(chunks) = run.chunks_of(key, value)? {
                    rows.push((Key::copy_from(key), Bytes::copy_from_slice(value).into()));
                    self.bytes += key.len() + value.len() + ROW_OVERHEAD + total_bytes(&chunks);
                }
            }
            Sink::Fragment(run) => {
                self.ends.get_or_insert_with(|| end_of_page(self.call));
                is_slow = run.few_rows().is_some();

                // For example, the LIMIT of the fragment is reached.
                self.is_done = run.push(key, value)? == RowFlow::Done;
                self.bytes = run.output_bytes();
            }
        }

        let is_late = (is_slow || self.rows_read.is_multiple_of(LOOK_EVERY)) && self.is_late();
        Ok(self.flow(is_late))
    }

    /// The same for a row with references. The page ends in front of it if this node lacks a chunk.
    fn push_resolved(
        &mut self,
        snapshot: &Snapshot,
        key: &[u8],
        value: &[u8],
    ) -> KvResult<ControlFlow<()>> {
        let Sink::Fragment(run) = &mut self.sink else { return Err(KvError::unresolved()) };
        if let Some(chunks) = run.chunks_of(key, value)? {
            let Some(values) = local_chunks(snapshot, &chunks)? else {
                self.lacks_last_row = true;
                return (self.rows_read > 0)
                    .then_some(ControlFlow::Break(()))
                    .ok_or_else(KvError::unresolved);
            };
            self.is_done = run.push_resolved(key, value, &values)? == RowFlow::Done;
            self.resolved_bytes += total_bytes(&chunks);
        }

        self.took(1);
        Ok(self.flow(self.resolved_bytes >= RESOLVED_BYTES_MAX || self.is_late()))
    }

    /// Rows that [`Page::push_rows`] may take now; `None` when there is no fragment to take them.
    fn room_at_once(&self) -> Option<usize> {
        let (Sink::Fragment(run), References::Unexpected) = (&self.sink, self.references) else {
            return None;
        };
        let room = (self.rows_max - self.rows_read).clamp(1, AT_ONCE_MAX) as usize;
        Some(run.few_rows().map_or(room, |few| few.min(room)))
    }

    /// Gives neighbouring rows to the fragment; breaks when the page is full.
    fn push_rows(&mut self, rows: StoredRows<'_>) -> KvResult<ControlFlow<()>> {
        if let Sink::Fragment(run) = &mut self.sink {
            self.ends.get_or_insert_with(|| end_of_page(self.call));
            self.rows_read += rows.len() as u64;
            self.is_done = run.push_rows(rows)? == RowFlow::Done;
            self.bytes = run.output_bytes();
        }
        let is_late = self.is_late();
        Ok(self.flow(is_late))
    }

    fn flow(&self, is_late: bool) -> ControlFlow<()> {
        let is_full = self.rows_read >= self.rows_max || self.bytes >= self.bytes_max;
        let is_over = is_full || self.is_done || is_late;
        if is_over { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    }

    /// True once a fragment has computed for long.
    fn is_late(&self) -> bool {
        self.ends.is_some_and(|ends| self.call.now() >= ends)
    }

    pub(super) fn finish(self, resume: Option<Span>, cuts: Vec<Key>) -> KvResult<ScanResponse> {
        let (rows, output) = match self.sink {
            Sink::Buffer(_) => (Vec::new(), None),
            Sink::Rows(rows) | Sink::Unresolved(rows, _) => (rows, None),
            Sink::Fragment(run) => (Vec::new(), Some(run.finish()?.into())),
        };
        Ok(ScanResponse {
            rows,
            output,
            resume,
            cuts,
            done: self.is_done,
            // `run` replaces this by the timestamp of the read.
            read_ts: Timestamp::ZERO,
            rows_read: self.rows_read,
        })
    }
}

/// When the page of a fragment ends that takes its first row now.
fn end_of_page(call: &Call) -> MonoTime {
    call.now() + call.config().fragment_time_max
}

/// A chunk's key determines its content, so this needs neither a latch nor a lease.
fn local_chunks(snapshot: &Snapshot, chunks: &[Chunk]) -> KvResult<Option<Vec<Bytes>>> {
    if total_bytes(chunks) > RESOLVED_BYTES_MAX {
        return Ok(None);
    }

    let mut reader = mvcc::Reader::uncached(snapshot);
    let read =
        |chunk: &Chunk| Ok(reader.get(&chunk.key, Timestamp::MAX)?.and_then(|own| own.value));
    chunks.iter().map(read).collect()
}
