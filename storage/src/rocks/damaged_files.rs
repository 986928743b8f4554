//! Takes damaged table files out of the store. A compaction cannot: it would have to read them.
//!
//! RocksDB deletes files by their keys, but none of the first level. Those are recorded as *hidden*, and the next opening
//! removes them from the manifest. So does it with files that are lost, once their keys are holes.

use super::inspection::LostFile;
use super::listener::disable_compactions;
use super::recovery::Recovery;
use super::setup::{self, BadTable};
use super::{RocksEngine, column, manifest, try_flush_all};
use crate::directory::unusable;
use crate::holes::{self, HoleSet};
use crate::{DamagedFile, Keyspace, StorageError, StorageResult, WriteBatch};
use base::Span;
use parking_lot::RwLock;
use rocksdb::{DB, LiveFile};
use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

/// This file of the data directory exists while other nodes have copies of all ranges.
const REPLICATED: &str = "REPLICATED";

/// The key of the names of hidden files in [`Keyspace::Local`]. Each ends with a line feed.
const HIDDEN: &[u8] = b"\x00hidden files";

/// What is left of a lost file gets this ending, and stays until all holes are filled.
const LOST: &str = "lost";

/// What a repair rewrites waits in the first level, where each file slows down all reads.
const REWRITTEN_BYTES_MAX: u64 = 16 << 30;

/// The state of an open store.
#[derive(Default)]
pub(super) struct Repairs {
    /// Manual compactions share it, and the deletion of files has it alone.
    pub(super) compacting: RwLock<()>,
    needs_reopening: AtomicBool,
}

pub(super) fn name_of(file: &LiveFile) -> &str {
    file.name.trim_start_matches('/')
}

pub(super) fn keyspace_of(file: &LiveFile) -> Option<Keyspace> {
    Keyspace::ALL.into_iter().find(|keyspace| keyspace.name() == file.column_family_name)
}

fn span_of(file: &LiveFile) -> Span {
    let [first, last] = [&file.start_key, &file.end_key].map(|key| key.clone().unwrap_or_default());
    Span::new(first.into(), holes::entry(&last).end)
}

pub(super) fn is_replicated(directory: &Path) -> bool {
    directory.join(REPLICATED).exists()
}

/// The hidden files that the manifest still lists.
pub(super) fn hidden_files(db: &DB) -> StorageResult<Vec<LiveFile>> {
    let Some(names) = db.get_cf(column(db, Keyspace::Local), HIDDEN)? else {
        return Ok(Vec::new());
    };
    let (names, mut files) = (String::from_utf8_lossy(&names), db.live_files()?);
    files.retain(|file| names.lines().any(|name| name == name_of(file)));
    Ok(files)
}

impl Recovery<'_> {
    /// For a store that was just closed.
    #[expect(unsafe_code, reason = "the rocksdb crate does not tell the id of a column family")]
    pub(super) fn remove_hidden_files(&self) -> StorageResult<()> {
        use rocksdb::AsColumnFamilyRef;
        let _lock = self.lock()?;
        let db = setup::open_read_only(self.store, self.options, BadTable::Ignore)?;

        for file in hidden_files(&db)? {
            let number = name_of(&file).trim_end_matches(".sst").parse().expect("a table file");
            let handle = db.cf_handle(&file.column_family_name).expect("all were opened");
            // SAFETY: the handle lives as long as the database.
            let id = unsafe { librocksdb_sys::rocksdb_column_family_handle_get_id(handle.inner()) };
            manifest::remove_file(self.store, id, file.level as u64, number)
                .map_err(|error| unusable(self.path, &error))?;
            tracing::warn!("the damaged file {} is taken out of the store", name_of(&file));
        }
        Ok(())
    }
}

impl RocksEngine {
    pub(crate) fn is_replicated(&self) -> bool {
        is_replicated(&self.path)
    }

    pub(crate) fn set_replicated(&self, is_replicated: bool) -> StorageResult<()> {
        let marker = self.path.join(REPLICATED);
        let changed = match is_replicated {
            true => File::create(&marker).map(drop),
            false => fs::remove_file(&marker).or_else(ignore_missing),
        };
        let synced = changed.and_then(|()| File::open(&self.path)?.sync_all());
        synced.map_err(|error| unusable(&self.path, &error))
    }

    pub(crate) fn needs_reopening(&self) -> bool {
        self.repairs.needs_reopening.load(Relaxed)
    }

    /// Makes holes of the keys of these files, and hides the files.
    pub(super) fn give_up(&self, lost: &[LostFile]) -> StorageResult<()> {
        let mut set = HoleSet::decode(self.get(Keyspace::Local, holes::RECORD)?.as_deref())?;
        for (file, error) in lost {
            let keyspace = keyspace_of(file).expect("it holds rows");
            set.add(keyspace, &span_of(file).into(), error);

            // It may be the last copy of some rows, and RocksDB is going to delete it.
            let path = self.path.join("store").join(name_of(file));
            let kept = fs::rename(&path, path.with_extension(LOST)).or_else(ignore_missing);
            kept.map_err(|error| unusable(&path, &error))?;
        }

        let mut batch = WriteBatch::new();
        set.put(&mut batch);
        self.hide(lost.iter().map(|(file, _)| name_of(file)), batch)
    }

    /// The record is flushed, since an inspection replays no log.
    fn hide<'a>(
        &self,
        names: impl Iterator<Item = &'a str>,
        mut batch: WriteBatch,
    ) -> StorageResult<()> {
        let mut record = String::new();
        hidden_files(&self.db)?.iter().for_each(|file| record.extend([name_of(file), "\n"]));
        names.for_each(|name| record.extend([name, "\n"]));
        batch.put(Keyspace::Local, HIDDEN, record.as_bytes());
        self.write(&batch).and_then(|()| self.sync())?;
        Ok(try_flush_all(&self.db, true)?)
    }

    pub(crate) fn damaged_spans(&self) -> StorageResult<Vec<(Keyspace, Span)>> {
        let files = self.db.live_files()?;
        let damaged = files.iter().filter(|file| self.damage_log().names(name_of(file)));
        Ok(damaged.filter_map(|file| Some((keyspace_of(file)?, span_of(file)))).collect())
    }

    pub(crate) fn begin_repairs(&self, begun: &mut Vec<DamagedFile>) -> StorageResult<()> {
        let (files, hidden) = (self.db.live_files()?, hidden_files(&self.db)?);
        let is_hidden = |name: &str| hidden.iter().any(|file| name_of(file) == name);
        begun.retain(|own| {
            !is_hidden(&own.name) && files.iter().any(|file| name_of(file) == own.name)
        });

        let mut outcome = Ok(());
        for file in files.iter().filter(|file| self.damage_log().names(name_of(file))) {
            if !is_hidden(name_of(file)) && begun.iter().all(|own| own.name != name_of(file)) {
                outcome = outcome.and(self.begin_repair(file).map(|new| begun.push(new)));
            }
        }
        outcome
    }

    fn begin_repair(&self, file: &LiveFile) -> StorageResult<DamagedFile> {
        let (name, span) = (name_of(file).to_owned(), span_of(file));
        let refusal = |why: &str| Err(StorageError::Io(format!("cannot repair {name}: {why}")));
        let Some(keyspace) = keyspace_of(file) else { return refusal("no other node has a copy") };
        if self.bytes_in_files(keyspace, &span.start, &span.end) > REWRITTEN_BYTES_MAX {
            return refusal("too many rows lie between its keys");
        }

        // What the repair writes has to stay in the first level. The files of a running compaction are not known yet.
        if file.level > 0 {
            disable_compactions(&self.db, keyspace.name(), true);
            if self.db.property_int_value("rocksdb.num-running-compactions")? > Some(0) {
                return refusal("a compaction is running");
            }
        }
        let old_files = self.deep_files(keyspace, &span)?;
        Ok(DamagedFile { name, keyspace, span, old_files, rewritten_at: None })
    }

    /// The files below the first level that lie within a span. RocksDB deletes all of these, or none.
    fn deep_files(&self, keyspace: Keyspace, span: &Span) -> StorageResult<BTreeSet<String>> {
        let is_deep = |file: &&LiveFile| {
            file.level > 0 && keyspace_of(file) == Some(keyspace) && span.covers(&span_of(file))
        };
        Ok(self.db.live_files()?.iter().filter(is_deep).map(|file| name_of(file).into()).collect())
    }

    pub(crate) fn drop_file(&self, file: &mut DamagedFile) -> StorageResult<bool> {
        if file.rewritten_at.is_none() {
            let sequence = self.db.latest_sequence_number();
            try_flush_all(&self.db, true)?;
            file.rewritten_at = Some(sequence);
        }

        if file.old_files.contains(&file.name) {
            // An older snapshot would miss the rows of the files without an error.
            let oldest = self.db.property_int_value("rocksdb.oldest-snapshot-sequence")?;
            if oldest > Some(0) && oldest < file.rewritten_at {
                return Ok(false);
            }

            let _alone = (self.reclaimer.lock(), self.repairs.compacting.write());
            if self.deep_files(file.keyspace, &file.span)?.is_subset(&file.old_files) {
                let (start, end) =
                    (&file.span.start[..], &file.span.end[..file.span.end.len() - 1]);
                self.db.delete_file_in_range_cf(column(&self.db, file.keyspace), start, end)?;
                self.db.iterators().clear();
                self.db.listener().mark_manifest()?;
            }
        }

        if self.db.live_files()?.iter().any(|live| name_of(live) == file.name) {
            self.hide([&file.name[..]].into_iter(), WriteBatch::new())?;
            self.repairs.needs_reopening.store(true, Relaxed);
        }
        Ok(true)
    }

    pub(crate) fn end_repairs(&self, has_holes: bool) -> StorageResult<()> {
        let files = self.db.live_files()?;
        self.damage_log().forget(|name| files.iter().all(|file| name_of(file) != name));
        if has_holes || !self.damage_log().is_empty() {
            return Ok(());
        }

        // One that finds the disk full pauses again.
        for keyspace in Keyspace::ALL {
            disable_compactions(&self.db, keyspace.name(), false);
        }

        // A crash must not bring holes back whose files are gone.
        self.sync()?;
        let entries = fs::read_dir(self.path.join("store")).into_iter().flatten().flatten();
        let mut lost = entries
            .map(|entry| entry.path())
            .filter(|path| path.extension() == Some(LOST.as_ref()));
        lost.try_for_each(fs::remove_file).map_err(|error| unusable(&self.path, &error))
    }
}

fn ignore_missing(error: io::Error) -> io::Result<()> {
    if error.kind() == io::ErrorKind::NotFound { Ok(()) } else { Err(error) }
}
