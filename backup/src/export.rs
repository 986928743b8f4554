//! Writes the files of a layer.

use crate::manifest::DataFile;
use crate::rows::{Life, RowWriter};
use crate::{Archive, Env, Layer, Location};
use base::layout::{FIRST_USER_OID, table_of};
use base::{Key, Span, Timestamp};
use catalog::UnknownFields;
use catalog::record::{get_field, record};
use catalog::wire::Wire;
use jobs::{Claim, JobResult};
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use txn::{Isolation, Spawned, TxnClient, TxnScan};

/// A file is closed at about so many bytes of rows.
const FILE_BYTES: usize = 4 << 20;

/// Files that are being compressed and written while the next is read.
const WRITES_MAX: usize = 3;

/// Bytes of a page that is read.
const PAGE_BYTES: u64 = 1 << 20;

/// What one node exports.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Export {
    pub location: Location,
    pub layer: Layer,
    /// A full layer whose files may serve again.
    pub base: Option<Layer>,
    /// The spans in each range. There is a checkpoint behind each.
    pub pieces: Vec<Vec<Span>>,
    pub unknown: UnknownFields,
}
record!(Export { 1: location, 2: layer, 3: base, 4: pieces });

/// How far it has got.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Exported {
    pub pieces: u64,
    pub files: Vec<DataFile>,
    pub bytes: u64,
    pub unknown: UnknownFields,
}
record!(Exported { 1: pieces, 2: files, 3: bytes });

pub(crate) async fn run_part(env: Env, claim: Claim) -> JobResult<()> {
    let (export, mut done): (Export, Exported) =
        (get_field(&claim.job.argument)?, claim.job.checkpoint()?);
    let archive = Archive::at(&*env.stores, &export.location).await?;
    let mut writer = LayerWriter::new(&claim.client, archive.clone());
    if let Some(base) = &export.base {
        writer.reuse(archive.manifest(base).await?.files);
    }

    for spans in export.pieces.into_iter().skip(done.pieces as usize) {
        let before = done.bytes;
        let progress = |bytes| claim.save(move |job| job.done = before + bytes);
        let (files, bytes) = writer.write(&export.layer, spans, progress).await?;

        done.files.extend(files);
        (done.pieces, done.bytes) = (done.pieces + 1, before + bytes);
        claim.save(|job| (job.checkpoint, job.done) = (done.to_bytes(), done.bytes)).await?;
    }
    Ok(())
}

/// Cuts versions into files.
pub(crate) struct LayerWriter {
    client: TxnClient,
    archive: Archive,
    /// The first keys of an earlier layer's files, and the size of each by its name. Files that are cut at the same keys
    /// have the same name unless a row has changed.
    cuts: Vec<Key>,
    known: Arc<BTreeMap<String, u64>>,
    rows: RowWriter,
    /// The next of the cuts, and the table of the last row.
    next_cut: usize,
    table: u32,
    writes: VecDeque<Spawned<JobResult<DataFile>>>,
    bytes: u64,
}

impl LayerWriter {
    pub(crate) fn new(client: &TxnClient, archive: Archive) -> LayerWriter {
        LayerWriter {
            client: client.clone(),
            archive,
            cuts: Vec::new(),
            known: Arc::default(),
            rows: RowWriter::default(),
            next_cut: 0,
            table: 0,
            writes: VecDeque::new(),
            bytes: 0,
        }
    }

    fn reuse(&mut self, files: Vec<DataFile>) {
        self.cuts = files.iter().map(|file| file.span.start.clone()).collect();
        self.known = Arc::new(files.into_iter().map(|file| (file.name, file.bytes)).collect());
    }

    /// Writes what a layer has in some spans. Answers the files and the bytes of their rows; `progress` is told those on
    /// the way.
    pub(crate) async fn write<F: Future<Output = JobResult<()>>>(
        &mut self,
        layer: &Layer,
        spans: Vec<Span>,
        progress: impl Fn(u64) -> F,
    ) -> JobResult<(Vec<DataFile>, u64)> {
        let mut feed = self.client.feed(spans.clone(), layer.after, layer.upto);
        let (mut spans, mut last) = (VecDeque::from(spans), (Key::MIN, Timestamp::ZERO));
        let (mut files, mut told) = (Vec::new(), 0);

        let mut has_more = true;
        while has_more {
            has_more = match layer.is_full() {
                true => self.read_rows(&mut spans, layer.upto).await?,
                false => self.read_changes(&mut feed, &mut last).await?,
            };
            if !has_more {
                self.close();
            }

            let under_way = if has_more { WRITES_MAX } else { 0 };
            while self.writes.len() > under_way
                && let Some(oldest) = self.writes.pop_front()
            {
                files.push(oldest.answer().await??);
            }
            if self.bytes > told + 8 * FILE_BYTES as u64 {
                told = self.bytes;
                progress(told).await?;
            }
        }
        Ok((files, std::mem::take(&mut self.bytes)))
    }

    /// Reads a page of a snapshot; false at the end.
    async fn read_rows(&mut self, spans: &mut VecDeque<Span>, at: Timestamp) -> JobResult<bool> {
        let Some(span) = spans.pop_front() else { return Ok(false) };
        let mut txn = self.client.begin(Isolation::RepeatableRead, true);
        txn.set_snapshot(at);
        let page = txn.scan(TxnScan { limit_bytes: PAGE_BYTES, ..TxnScan::forward(span) }).await?;

        page.rows.iter().for_each(|(key, value)| self.push(key, Life::default(), Some(value)));
        page.resume.into_iter().for_each(|rest| spans.push_front(rest));
        Ok(true)
    }

    /// Reads a page of changes; false at the end. `last` is the version before it.
    async fn read_changes(
        &mut self,
        feed: &mut txn::Feed,
        last: &mut (Key, Timestamp),
    ) -> JobResult<bool> {
        let Some(changes) = feed.next().await? else { return Ok(false) };
        for change in changes {
            let until = if change.key == last.0 { last.1 } else { Timestamp::ZERO };
            self.push(&change.key, Life { from: change.ts, until }, change.value.as_deref());
            *last = (change.key, change.ts);
        }
        Ok(true)
    }

    fn push(&mut self, key: &Key, life: Life, value: Option<&[u8]>) {
        let passed = self.cuts[self.next_cut..].iter().take_while(|cut| *cut <= key).count();
        self.next_cut += passed;

        // A file may grow or shrink somewhat and keep its bounds, or else each change would move all later cuts.
        let bytes_max = if self.next_cut < self.cuts.len() { 2 * FILE_BYTES } else { FILE_BYTES };
        let is_at_cut = passed > 0 && self.rows.len() >= FILE_BYTES / 4;

        // A restore reads the catalog first, which should not be mixed with many rows.
        let table = table_of(key).unwrap_or_default();
        let leaves_catalog =
            std::mem::replace(&mut self.table, table) < FIRST_USER_OID && table >= FIRST_USER_OID;
        if is_at_cut || leaves_catalog || self.rows.len() >= bytes_max {
            self.close();
        }
        self.rows.push(key, life, value);
    }

    /// Begins to write the present file.
    fn close(&mut self) {
        let (plain, span) = std::mem::take(&mut self.rows).finish();
        if plain.is_empty() {
            return;
        }

        self.bytes += plain.len() as u64;
        let (archive, known) = (self.archive.clone(), self.known.clone());

        // Hashing and compressing are most of a backup's work, so they run beside the scan.
        let sealed = Spawned::compute(&**self.client.clock(), move || {
            let name = archive.name_for(&plain);
            let file = (!known.contains_key(&name)).then(|| archive.seal(&name, &plain));
            (name, file)
        });

        let (archive, known) = (self.archive.clone(), self.known.clone());
        let write = async move {
            let (name, file) = sealed.answer().await?;
            let bytes = match file {
                Some(file) => archive.put(&name, file?).await?,
                None => known[&name],
            };
            Ok(DataFile { name, span, bytes, ..DataFile::default() })
        };
        self.writes
            .push_back(Spawned::begin(&**self.client.clock(), Box::pin(async { Ok(write.await) })));
    }
}
