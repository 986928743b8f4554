//! Versions that enter the store as whole files. They are written once: no log, no flush, no compaction.

use crate::rocks::TableFiles;
use crate::{Keyspace, StorageResult, WriteBatch};
use base::Span;

/// Entries of [`Keyspace::Data`] for an empty span. They are invisible until [`crate::Engine::ingest`], and dropping
/// them leaves nothing.
pub struct SortedFiles {
    pub(crate) span: Span,
    pub(crate) entries: Entries,
}

pub(crate) enum Entries {
    Rocks(TableFiles),
    Memory(WriteBatch),
}

impl SortedFiles {
    /// Adds an entry of the span, behind all earlier ones.
    pub fn put(&mut self, key: &[u8], value: &[u8]) -> StorageResult<()> {
        match &mut self.entries {
            Entries::Rocks(files) => return files.put(key, value),
            Entries::Memory(batch) => batch.put(Keyspace::Data, key, value),
        }
        Ok(())
    }
}
