//! Applies loads as sorted files. Their rows then pass neither the write
//! buffers nor the upper levels of the store.
//!
//! The file is visible, and durable, before the applied index says so. **That shows nothing early**: the entry is
//! committed, the leader holds its latches, and a follower reads only at timestamps whose entries it has applied. After
//! a crash the entry is applied again, finds its span taken, and writes the same versions as a batch.

use super::Applier;
use super::state::Service;
use crate::command::load::LoadedVersions;
use base::layout::INDEX_PREFIX_LEN;
use base::{Key, RangeId, Span};
use std::collections::BTreeMap;
use storage::{Keyspace, StorageResult};

/// So many files of one index are merged. Nothing else would merge them in the last level.
const MERGED_FILES: usize = 128;

/// Indexes whose files are counted.
const INDEXES_MAX: usize = 256;

/// What was ingested of late.
#[derive(Default)]
pub(super) struct Ingestion {
    /// By index: where its files lie that were not merged, and their number.
    unmerged: BTreeMap<Vec<u8>, (Span, usize)>,
}

impl Ingestion {
    /// Counts a file. Answers a span whose files should be merged now.
    fn note(&mut self, span: Span) -> Option<Span> {
        if self.unmerged.len() >= INDEXES_MAX {
            self.unmerged.clear();
        }
        let index: Vec<u8> = span.start.iter().take(INDEX_PREFIX_LEN).copied().collect();
        let (all, total) = self.unmerged.remove(&index).unwrap_or((span.clone(), 0));
        let (all, total) = (Span::new(all.start.min(span.start), all.end.max(span.end)), total + 1);

        if total >= MERGED_FILES {
            return Some(all);
        }
        self.unmerged.insert(index, (all, total));
        None
    }
}

impl Applier {
    pub(super) fn apply_load(
        &mut self,
        range: RangeId,
        versions: &LoadedVersions,
    ) -> StorageResult<()> {
        // What waits in a batch is older, and would be written after the file.
        let Span { start, end } = &versions.rows.span;
        let is_in_order = self.stalled.is_none() && !self.batch.touches(Keyspace::Data, start, end);
        if versions.is_file && is_in_order && self.ingest(range, versions).is_some() {
            return Ok(());
        }

        versions.each(|entry| {
            self.batch.put(Keyspace::Data, &entry.key, &entry.value);
            Ok(())
        })
    }

    /// `None` if nothing was done. The store refuses files over deleted entries.
    fn ingest(&mut self, range: RangeId, versions: &LoadedVersions) -> Option<()> {
        let Service::Range(observer) = &self.states.get(&range)?.service else { return None };
        let files =
            observer.take_files(versions.ts).or_else(|| versions.write_files(&self.engine))?;
        self.engine.ingest(files).ok()?;
        observer.on_ingest(versions.rows.count);

        // The bounds may share the memory of the whole entry.
        let Span { start, end } = &versions.rows.span;
        if let Some(span) =
            self.ingestion.note(Span::new(Key::copy_from(start), Key::copy_from(end)))
        {
            let engine = self.engine.clone();
            (self.background)(Box::new(move || engine.merge_files(&span)));
        }
        Some(())
    }
}
