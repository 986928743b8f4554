//! Applies the large commands of loads and restores as sorted files. Their rows then pass neither the write
//! buffers nor the upper levels of the store.
//!
//! The file is visible, and durable, before the applied index says so. **That shows nothing early**: the entry is
//! committed, the leader holds its latches, and a follower reads only at timestamps whose entries it has applied. After
//! a crash the entry is applied again, finds its span taken, and writes the same versions as a batch.

use super::Applier;
use crate::command::Effect;
use base::layout::INDEX_PREFIX_LEN;
use base::{Key, Span};
use std::collections::BTreeMap;
use storage::{Engine, Keyspace, StorageResult};

/// The files of one index are merged when they have so many times the least size. Nothing else would merge them in
/// the last level.
const MERGED_FILES: usize = 64;

/// Indexes whose files are counted.
const INDEXES_MAX: usize = 256;

/// What was ingested of late.
pub(super) struct Ingestion {
    bytes_min: usize,
    /// By index: where its files lie that were not merged, and their bytes.
    unmerged: BTreeMap<Vec<u8>, (Span, usize)>,
}

impl Ingestion {
    pub(super) fn new(bytes_min: usize) -> Ingestion {
        Ingestion { bytes_min, unmerged: BTreeMap::new() }
    }

    /// Counts a file. Answers a span whose files should be merged now.
    fn note(&mut self, span: Span, bytes: usize) -> Option<Span> {
        if self.unmerged.len() >= INDEXES_MAX {
            self.unmerged.clear();
        }
        let index: Vec<u8> = span.start.iter().take(INDEX_PREFIX_LEN).copied().collect();
        let (all, total) = self.unmerged.remove(&index).unwrap_or((span.clone(), 0));
        let (all, total) =
            (Span::new(all.start.min(span.start), all.end.max(span.end)), total + bytes);

        if total >= MERGED_FILES * self.bytes_min {
            return Some(all);
        }
        self.unmerged.insert(index, (all, total));
        None
    }
}

impl Applier {
    /// Writes the effects of a command of so many bytes as a file. False, and nothing done, unless they are many
    /// versions in a row where the store has nothing.
    pub(super) fn ingest(&mut self, effects: &[Effect], bytes: usize) -> bool {
        let (Some(first), Some(last)) = (effects.first(), effects.last()) else { return false };
        let is_version =
            |effect: &Effect| effect.keyspace == Keyspace::Data as u8 && effect.value.is_some();
        if bytes < self.ingestion.bytes_min
            || self.stalled.is_some()
            || !effects.iter().all(is_version)
            || !effects.is_sorted_by(|a, b| a.key[..] < b.key[..])
        {
            return false;
        }

        // The batch is older, and would be written after the file.
        let span = Span::new(
            storage::mvcc::row_of(&first.key.0),
            storage::mvcc::row_of(&last.key.0).after(),
        );
        if self.batch.touches(Keyspace::Data, &span.start, &span.end) {
            return false;
        }

        // The store refuses files over deleted entries. Any other cause stops the batch, too.
        let is_ingested = write(&self.engine, &span, effects).unwrap_or(false);
        let copy = Span::new(Key::copy_from(&span.start), span.end);
        if is_ingested && let Some(span) = self.ingestion.note(copy, bytes) {
            let engine = self.engine.clone();
            (self.background)(Box::new(move || engine.merge_files(&span)));
        }
        is_ingested
    }
}

fn write(engine: &Engine, span: &Span, effects: &[Effect]) -> StorageResult<bool> {
    let Some(mut files) = engine.sorted_files(&span.clone().into())? else { return Ok(false) };
    for effect in effects {
        files.put(&effect.key, effect.value.as_deref().unwrap_or_default())?;
    }
    engine.ingest(files).map(|()| true)
}
