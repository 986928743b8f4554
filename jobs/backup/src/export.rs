//! Writes the files of a layer.

use crate::archive::is_damage;
use crate::manifest::{DataFile, Manifest};
use crate::rows::{Life, RowWriter};
use crate::{Archive, Env, Layer, Location};
use base::layout::{FIRST_USER_OID, table_of};
use base::{Key, Span, Timestamp};
use catalog::UnknownFields;
use catalog::record::{get_field, record};
use catalog::wire::Wire;
use jobs::{Claim, Job, JobResult};
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use txn::{Isolation, Spawned, TxnClient, TxnScan};

/// A file is closed at about so many bytes of rows.
const FILE_BYTES: usize = 4 << 20;

/// Files that are being compressed and written while the next is read.
const WRITES_MAX: usize = 3;

/// Bytes of a page that is read.
const PAGE_BYTES: u64 = 1 << 20;

/// A longer list goes to the store, because the row of a job is rewritten at each checkpoint.
const LIST_MAX: usize = 16;

/// What one node exports.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Export {
    pub location: Location,
    pub layer: Layer,
    /// A full layer whose files may serve again.
    pub base: Option<Layer>,
    /// The spans in each range. There is a checkpoint behind each.
    pub pieces: Vec<Vec<Span>>,
    /// The file that has the pieces instead. Since cluster version 7.
    pub list: String,
    pub unknown: UnknownFields,
}
record!(Export { 1: location, 2: layer, 3: base, 4: pieces, 5: list });

/// How far it has got.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Exported {
    pub pieces: u64,
    pub files: Vec<DataFile>,
    pub bytes: u64,
    /// A [`Manifest`] with earlier files, which names the list before it. Since cluster version 7.
    pub list: String,
    pub unknown: UnknownFields,
}
record!(Exported { 1: pieces, 2: files, 3: bytes, 4: list });

impl Export {
    /// Moves a long list of pieces to the store.
    pub(crate) async fn spill(&mut self, archive: &Archive) -> JobResult<()> {
        if self.pieces.len() > LIST_MAX {
            self.list = self.write_list(archive, &self.pieces.to_bytes()).await?;
            self.pieces.clear();
        }
        Ok(())
    }

    async fn write_list(&self, archive: &Archive, plain: &[u8]) -> JobResult<String> {
        let Layer { upto, after, .. } = self.layer;
        let name = format!("{}-{:x}-{:x}.list", archive.name_for(plain), upto.0, after.0);
        archive.write(&name, plain).await?;
        Ok(name)
    }
}

/// The files that finished parts have written, and the names of their lists.
pub(crate) async fn collect(
    archive: &Archive,
    parts: Vec<Job>,
) -> JobResult<(Vec<DataFile>, Vec<String>)> {
    let (mut files, mut lists) = (Vec::new(), Vec::new());
    for part in parts {
        let (export, done): (Export, Exported) = (get_field(&part.argument)?, part.checkpoint()?);
        lists.extend(Some(export.list).filter(|name| !name.is_empty()));
        files.extend(done.files);

        let mut next = done.list;
        while !next.is_empty() {
            let earlier: Manifest = archive.read_record(&next).await?;
            files.extend(earlier.files);
            lists.push(std::mem::replace(&mut next, earlier.previous));
        }
    }
    Ok((files, lists))
}

pub(crate) async fn run_part(env: Env, claim: Claim) -> JobResult<()> {
    let (export, mut done): (Export, Exported) =
        (get_field(&claim.job.argument)?, claim.job.checkpoint()?);
    let archive = Archive::at(&*env.stores, &export.location).await?;
    let mut writer = LayerWriter::new(&claim.client, archive.clone());
    if let Some(base) = &export.base {
        match archive.manifest(base).await {
            Err(error) if is_damage(&error) => {}
            manifest => writer.reuse(manifest?.files),
        }
    }

    let pieces: Vec<Vec<Span>> = match export.list.as_str() {
        "" => export.pieces.clone(),
        name => archive.read_record(name).await?,
    };
    for spans in pieces.into_iter().skip(done.pieces as usize) {
        let before = done.bytes;
        let progress = |bytes| claim.save(move |job| job.done = before + bytes);
        let (files, bytes) = writer.write(&export.layer, spans, progress).await?;

        done.files.extend(files);
        if done.files.len() > LIST_MAX {
            let files = std::mem::take(&mut done.files);
            let list = Manifest { files, previous: done.list.clone(), ..Manifest::default() };
            done.list = export.write_list(&archive, &list.to_bytes()).await?;
        }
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
        // Change logs belong to the slots of their cluster, also where they lie in the storage of a table.
        if base::change_log::is_confined(key) {
            return;
        }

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
            (name, file.ok_or(plain))
        });

        let (archive, known) = (self.archive.clone(), self.known.clone());
        let write = async move {
            let (name, file) = sealed.answer().await?;
            let bytes = match file {
                Ok(file) => archive.put(&name, file?).await?,
                Err(plain) => match archive.check(&name).await {
                    Err(error) if is_damage(&error) => {
                        tracing::warn!(%error, "a backup writes an earlier file again");
                        archive.write(&name, &plain).await?
                    }
                    checked => checked.map(|_| known[&name])?,
                },
            };
            Ok(DataFile { name, span, bytes, ..DataFile::default() })
        };
        self.writes
            .push_back(Spawned::begin(&**self.client.clock(), Box::pin(async { Ok(write.await) })));
    }
}
