//! Versions that enter the store as whole files. They are written once: no log, no flush, no compaction.

use crate::rocks::TableFiles;
use crate::{Keyspace, StorageResult, WriteBatch};
use base::SpanSet;

/// Entries of [`Keyspace::Data`] for empty spans. They are invisible until [`crate::Engine::ingest`], and dropping
/// them leaves nothing.
pub struct SortedFiles {
    pub(crate) spans: SpanSet,
    /// The number of the span with the last entry.
    pub(crate) current: usize,
    pub(crate) entries: Entries,
}

pub(crate) enum Entries {
    Rocks(TableFiles),
    Memory(WriteBatch),
}

impl SortedFiles {
    /// Completes and syncs the last file, which the ingestion would do otherwise.
    pub fn close(&mut self) -> StorageResult<()> {
        match &mut self.entries {
            Entries::Rocks(files) => files.close(),
            Entries::Memory(_) => Ok(()),
        }
    }

    /// Adds an entry of the spans, behind all earlier ones.
    pub fn put(&mut self, key: &[u8], value: &[u8]) -> StorageResult<()> {
        match &mut self.entries {
            Entries::Rocks(files) => {
                // The store would refuse a file that reaches over the keys of another range.
                while self.spans.get(self.current).is_some_and(|span| &span.end[..] <= key) {
                    self.current += 1;
                    files.close()?;
                }
                files.put(key, value)?;
            }
            Entries::Memory(batch) => batch.put(Keyspace::Data, key, value),
        }
        Ok(())
    }
}
