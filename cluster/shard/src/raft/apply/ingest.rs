//! Applies loads as sorted files. Their rows then pass neither the write
//! buffers nor the upper levels of the store.
//!
//! The file is visible, and durable, before the applied index says so. **That shows nothing early**: the entry is
//! committed, the leader holds its latches, and a follower reads only at timestamps whose entries it has applied. After
//! a crash the entry is applied again, finds its span taken, and writes the same versions as a batch.

use super::Applier;
use super::state::Service;
use crate::command::load::LoadedVersions;
use base::{RangeId, Span};
use storage::{Keyspace, StorageResult};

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

    /// `None` if nothing was done. The store refuses files over deletions that are not flushed.
    fn ingest(&mut self, range: RangeId, versions: &LoadedVersions) -> Option<()> {
        let Service::Range(observer) = &self.states.get(&range)?.service else { return None };
        let files =
            observer.take_files(versions.ts).or_else(|| versions.write_files(&self.engine))?;
        self.engine.ingest(files).ok()?;
        observer.on_ingest(versions.rows.count);
        Some(())
    }
}
