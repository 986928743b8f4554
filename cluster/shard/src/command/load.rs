//! The versions that a load writes.

use base::Timestamp;
use base::api::load::PackedRows;
use bincode::{Decode, Encode};
use storage::mvcc::Entry;
use storage::{Engine, SortedFiles, StorageError, StorageResult};

/// Rows that all get a version at one timestamp.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct LoadedVersions {
    pub rows: PackedRows,
    pub ts: Timestamp,
    /// What the request had asked for, if that was too low.
    pub requested_ts: Option<Timestamp>,
    /// False if they are too few for a file of their own.
    pub is_file: bool,
}

impl LoadedVersions {
    /// Gives each version as it is stored.
    pub(crate) fn each(
        &self,
        mut put: impl FnMut(&Entry) -> StorageResult<()>,
    ) -> StorageResult<()> {
        let (mut rows, mut entry) = (self.rows.reader(), Entry::default());
        while let Some((key, value)) =
            rows.next_row().map_err(|error| StorageError::Corrupt(error.to_string()))?
        {
            entry.set_version(key, self.ts, Some(value), self.requested_ts);
            put(&entry)?;
        }
        Ok(())
    }

    /// `None` if the span is taken, compactions lag, or the disk fails. A batch will do then, or meet the same failure.
    pub(crate) fn write_files(&self, engine: &Engine) -> Option<SortedFiles> {
        // During a compaction each file may stay in the first level, and many of them there would stall all writes.
        if engine.has_compaction_backlog() {
            return None;
        }
        let mut files = engine.sorted_files(&self.rows.span.clone().into()).ok()??;
        self.each(|entry| files.put(&entry.key, &entry.value)).ok()?;
        files.close().ok()?;
        Some(files)
    }
}
