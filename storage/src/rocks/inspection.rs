//! Reads a store before it is opened for writing, which deletes and rewrites files. So **a start that refuses has
//! changed no file**.

use super::damaged_files::{self, name_of};
use super::errors::open_error;
use super::log::Log;
use super::recovery::Recovery;
use super::setup::{self, BadTable};
use super::{RocksEngine, column, manifest};
use crate::{
    BatchOp, EngineOptions, Keyspace, StorageError, StorageResult, WriteBatch, table_file_in,
};
use rocksdb::{DB, LiveFile, ReadOptions};
use std::fs;
use std::path::Path;

/// The bounds of meta's pairs in [`Keyspace::Local`]. Nothing else there has a copy on another node.
const PAIRS: [&[u8]; 2] = [&[0x12], &[0x13]];

/// A table file that is missing, cut or cannot be opened, and the error that says so.
pub(super) type LostFile = (LiveFile, String);

impl Recovery<'_> {
    /// Fails unless the store has all that a node needs to start. Returns the files that it has to do without.
    pub(super) fn inspect(&self) -> StorageResult<Vec<LostFile>> {
        self.check_current()?;
        if self.is_new() {
            return Ok(Vec::new());
        }

        // The files of a running store change while they are read, which may look like damage.
        self.lock()?;
        let manifest = manifest::check(self.path, self.store)?;
        let open = |bad_table| setup::open_read_only(self.store, self.options, bad_table);
        let (db, failure) = match open(BadTable::Refuse) {
            Ok(db) => (db, None),
            Err(error) if table_file_in(error.as_ref()).is_some() => {
                (open(BadTable::Ignore).map_err(|error| self.failed(error))?, Some(error))
            }
            Err(error) => {
                let text = format!("{error} (while reading {})", manifest.display());
                return Err(open_error(self.path, text));
            }
        };

        let lost = self.lost_files(&db, failure.map(rocksdb::Error::into_string))?;
        Log::check(self.path, &db, self.synced.logged)?;

        // Damage that is repaired may still be in the way. The next inspection comes without it.
        if damaged_files::hidden_files(&db)?.is_empty() {
            self.read_records(&db)?;
            read_log_ends(&db)?;
        }
        Ok(lost)
    }

    /// True if the first opening has not come to its end.
    fn is_new(&self) -> bool {
        self.synced == Default::default() && !self.has_files(&["sst"])
    }

    /// RocksDB opens only some files at the start. `failure` is its error for one of those.
    fn lost_files(&self, db: &DB, mut failure: Option<String>) -> StorageResult<Vec<LostFile>> {
        let mut lost = Vec::new();
        for file in db.live_files()? {
            let path = self.store.join(name_of(&file));
            let failure = failure.take_if(|text| table_file_in(text) == Some(name_of(&file)));
            let problem = match fs::metadata(&path).map(|found| found.len()) {
                Err(error) if error.kind() == std::io::ErrorKind::NotFound => "is missing".into(),
                Err(error) => return Err(crate::directory::unusable(&path, &error)),
                Ok(len) if len != file.size as u64 => format!("has {len} of {} bytes", file.size),
                Ok(_) => match failure {
                    // Such as a lack of rights or of file handles.
                    Some(text)
                        if !super::errors::is_damage(&text) || text.contains("While open") =>
                    {
                        return Err(open_error(self.path, text));
                    }
                    Some(text) => format!("cannot be opened: {text}"),
                    None => continue,
                },
            };

            // Only this node knows its votes, and how far it has applied its logs.
            let error = format!("{} {problem}", path.display());
            let keyspace = damaged_files::keyspace_of(&file);
            if !damaged_files::is_replicated(self.path)
                || !matches!(keyspace, Some(Keyspace::Data | Keyspace::Locks))
            {
                return Err(StorageError::Corrupt(error));
            }
            if !self.options.may_lose_files {
                return Err(StorageError::LostFile(error));
            }
            lost.push((file, error));
        }
        failure.map_or(Ok(lost), |text| Err(open_error(self.path, text)))
    }

    /// A node reads nearly all of [`Keyspace::Local`] when it starts.
    fn read_records(&self, db: &DB) -> StorageResult<()> {
        let parts: &[(&[u8], Option<&[u8]>)] = match damaged_files::is_replicated(self.path) {
            true => &[(&[], Some(PAIRS[0])), (PAIRS[1], None)],
            false => &[(&[], None)],
        };
        for (lower, upper) in parts {
            let mut options = ReadOptions::default();
            upper.iter().for_each(|upper| options.set_iterate_upper_bound(*upper));
            let mut iter = db.raw_iterator_cf_opt(column(db, Keyspace::Local), options);
            iter.seek(lower);
            while iter.valid() {
                iter.next();
            }
            iter.status()?;
        }
        Ok(())
    }
}

impl RocksEngine {
    /// See [`crate::Engine::own_records`].
    pub(crate) fn own_records(path: &Path, options: &EngineOptions) -> StorageResult<WriteBatch> {
        let db = setup::open_read_only(&path.join("store"), options, BadTable::Ignore)?;
        let mut read = ReadOptions::default();
        read.set_total_order_seek(true);
        read.set_iterate_upper_bound(PAIRS[0]);

        let (mut iter, mut records) =
            (db.raw_iterator_cf_opt(column(&db, Keyspace::Local), read), WriteBatch::new());
        iter.seek_to_first();
        while let Some((key, value)) = iter.item() {
            records.put(Keyspace::Local, key, value);
            iter.next();
        }
        iter.status()?;

        // Damage ends the visit early. Opening the store reports it.
        let _ = Log::visit_unflushed(path, &db, |batch| {
            for (_, op) in batch.iter().filter(|(keyspace, _)| *keyspace == Keyspace::Local) {
                match op {
                    BatchOp::Put(key, value) if key < PAIRS[0] => {
                        records.put(Keyspace::Local, key, value)
                    }
                    BatchOp::Delete(key) if key < PAIRS[0] => records.delete(Keyspace::Local, key),
                    _ => {}
                }
            }
        });
        Ok(records)
    }
}

/// Reads what [`crate::raft_log::load`] needs of each group: its two records, and its first and last entry.
fn read_log_ends(db: &DB) -> StorageResult<()> {
    let mut iter = db.raw_iterator_cf(column(db, Keyspace::Raft));
    iter.seek_to_first();
    while let Some(group) = iter.key().and_then(|key| key.first_chunk::<8>()) {
        let end = [&group[..], &[0xff]].concat();
        for _ in 0..2 {
            if iter.valid() {
                iter.next();
            }
        }
        iter.status()?;

        iter.seek_for_prev(&end);
        iter.status()?;
        iter.seek([&end[..], &[0xff; 16]].concat());
    }
    Ok(iter.status()?)
}
