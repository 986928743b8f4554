//! Compacts where deletions have left garbage. RocksDB itself does so only when further writes push it down.
//!
//! It changes no visible entry, so its estimates may be wrong at the cost of time or space alone.

use super::compaction::rewrite;
use super::deletions::Tombstones;
use super::garbage::{Extent, Garbage, Threshold};
use super::small_files::{self, Run};
use crate::Keyspace;
use crate::rocks::{RocksEngine, column};
use base::meta_api::DiskState;
use rocksdb::LiveFile;
use std::sync::atomic::Ordering::Relaxed;

/// A store that writes less between two rounds is quiet.
const QUIET_BYTES: u64 = 256 << 10;

const USUAL: Threshold = Threshold { dead_bytes: 2 << 20, amplification: 8 };
const SHORT_OF_SPACE: Threshold = Threshold { dead_bytes: 1 << 20, amplification: 32 };
/// Under writes, RocksDB's own compactions drop most collected versions. They may never reach a table's old rows.
const BUSY: Threshold = Threshold { dead_bytes: 256 << 20, amplification: 4 };

/// Their entries are deleted soon, so they are compacted as a whole.
const SHORT_LIVED: [Keyspace; 3] = [Keyspace::Locks, Keyspace::Raft, Keyspace::Local];
const SHORT_LIVED_BYTES_MIN: u64 = 8 << 20;
/// Most live bytes with which one of them is compacted.
const LIVE_BYTES_MAX: u64 = 1 << 30;
/// A round is left out for so many live bytes that were read in vain.
const READ_BYTES_PER_ROUND: u64 = 8 << 20;

const PROBES_PER_ROUND: usize = 64;

/// A merge of small files also rewrites what other levels have under their keys: at most so many times their bytes.
const MERGE_AMPLIFICATION: u64 = 4;

/// Paused compactions are tried again when so much more is free, when more was deleted, or after so many rounds.
const RETRY_FREE_BYTES: u64 = 16 << 20;
const RETRY_ROUNDS: u64 = 150;

/// The state from round to round.
#[derive(Default)]
pub(in crate::rocks) struct Reclaimer {
    round: u64,
    spans: Garbage,
    points: Garbage,
    /// Files from before the start that may lie in a deleted span.
    unprobed: Vec<LiveFile>,
    /// The next round for each of [`SHORT_LIVED`].
    short_lived_due: [u64; 3],
    /// The round and the free bytes at which compactions were found paused.
    paused: Option<(u64, u64)>,
}

impl Reclaimer {
    pub(super) fn run_round(&mut self, engine: &RocksEngine) {
        if self.round == 0 {
            self.recover_deletions(engine);
        }
        self.round += 1;
        let new_bytes = self.take_deletions(engine) + self.probe_files(engine);
        let is_quiet = engine.deletions.written_bytes.swap(0, Relaxed) < QUIET_BYTES;
        if !engine.damage_log().is_empty() {
            return;
        }
        if !self.may_compact(engine, new_bytes) {
            // Their garbage may be what keeps the others waiting.
            return self.compact_short_lived(engine, engine.free_bytes().unwrap_or(0) / 2);
        }

        let (is_short, failures) =
            (engine.space() != DiskState::Healthy, engine.db.listener().space_failures());
        let (for_spans, for_points) = match (is_short, is_quiet) {
            (true, _) => (SHORT_OF_SPACE, SHORT_OF_SPACE),
            (false, true) => (USUAL, USUAL),
            (false, false) => (USUAL, BUSY),
        };
        if is_short || is_quiet {
            self.compact_short_lived(engine, LIVE_BYTES_MAX);
        }
        compact_due(engine, &mut self.spans, for_spans);
        compact_due(engine, &mut self.points, for_points);
        if !is_short && engine.has_small_files.swap(false, Relaxed) {
            merge_small_files(engine);
        }

        // Compactions have flushed, and only a later write would notice.
        engine.log.retire(&engine.db);
        if self.paused.take().is_some() && engine.db.listener().space_failures() == failures {
            engine.db.listener().resume_compactions(&engine.db);
        }
    }

    /// A compaction that fails fills the disk for a moment, so it is not repeated without a reason.
    fn may_compact(&mut self, engine: &RocksEngine, new_bytes: u64) -> bool {
        if !engine.are_compactions_paused() {
            return true;
        }
        let free = engine.free_bytes().unwrap_or(0);
        let (round, free_then) = *self.paused.get_or_insert((self.round, free));
        free >= (free_then + RETRY_FREE_BYTES)
            .min(engine.low_space_bytes().saturating_add(engine.disk().used_bytes))
            || new_bytes >= SHORT_OF_SPACE.dead_bytes
            || self.round >= round + RETRY_ROUNDS
    }

    /// The notes of an earlier process are lost, but the files still count their tombstones.
    fn recover_deletions(&mut self, engine: &RocksEngine) {
        SHORT_LIVED.into_iter().for_each(|keyspace| engine.deletions.mark(keyspace));
        let files = data_files(engine);
        let mut has_tombstones = false;
        for file in files.iter().filter(|file| file.num_deletions > 0) {
            let (lower, upper) = bounds(file);
            let stored = engine.bytes_in_files(Keyspace::Data, &lower, &upper);
            self.points
                .add(Tombstones { lower, upper, count: file.num_deletions }.weigh(&files, stored));
            has_tombstones = true;
        }

        if has_tombstones {
            self.unprobed = files;
        }
    }

    /// Returns the bytes of new garbage.
    fn take_deletions(&mut self, engine: &RocksEngine) -> u64 {
        let spans = std::mem::take(&mut *engine.deletions.spans.lock());
        let mut bytes = spans.iter().map(|span| span.dead_bytes).sum();
        spans.into_iter().for_each(|span| self.spans.add(span));

        let points = std::mem::take(&mut *engine.deletions.points.lock());
        let files = if points.is_empty() { Vec::new() } else { data_files(engine) };
        for tombstones in points.into_values() {
            let stored =
                engine.bytes_in_files(Keyspace::Data, &tombstones.lower, &tombstones.upper);
            let extent = tombstones.weigh(&files, stored);
            bytes += extent.dead_bytes;
            self.points.add(extent);
        }
        bytes
    }

    /// Looks for files that begin with deleted entries. Returns the bytes of those.
    fn probe_files(&mut self, engine: &RocksEngine) -> u64 {
        let mut bytes = 0;
        for file in self.unprobed.split_off(self.unprobed.len().saturating_sub(PROBES_PER_ROUND)) {
            let (lower, last) = bounds(&file);
            let mut options = rocksdb::ReadOptions::default();
            options.fill_cache(false);
            options.set_total_order_seek(true);
            options.set_iterate_upper_bound(last.clone());
            let mut iter =
                engine.db.raw_iterator_cf_opt(column(&engine.db, Keyspace::Data), options);
            iter.seek(&lower);

            let upper = iter.key().map_or(last, <[u8]>::to_vec);
            if iter.status().is_ok() && lower < upper {
                let dead_bytes = engine.bytes_in_files(Keyspace::Data, &lower, &upper);
                bytes += dead_bytes;
                self.spans.add(Extent { lower, upper, dead_bytes });
            }
        }
        bytes
    }

    /// Compacts those whose files are more than half dead, and whose live bytes fit into `room`.
    fn compact_short_lived(&mut self, engine: &RocksEngine, room: u64) {
        for (keyspace, due) in SHORT_LIVED.into_iter().zip(&mut self.short_lived_due) {
            let column = column(&engine.db, keyspace);
            let stored = super::keyspace_bytes(&engine.db, keyspace);
            if self.round < *due
                || stored < SHORT_LIVED_BYTES_MIN
                || !engine.deletions.take_mark(keyspace)
            {
                continue;
            }

            let usual = (stored / 2).min(LIVE_BYTES_MAX);
            if let Ok(None) = engine.verify(keyspace, &[], usual.min(room) as usize) {
                rewrite(&engine.db, column, None);
                continue;
            }

            *due = self.round + usual / READ_BYTES_PER_ROUND;
            if room < usual {
                engine.deletions.mark(keyspace);
            }
        }
    }
}

/// After a failure, the rest goes back.
fn compact_due(engine: &RocksEngine, garbage: &mut Garbage, threshold: Threshold) {
    let listener = engine.db.listener();
    let failures = listener.space_failures();
    for extent in garbage
        .take_due(threshold, |lower, upper| engine.bytes_in_files(Keyspace::Data, lower, upper))
    {
        // Another compaction may have come first.
        let stored = engine.bytes_in_files(Keyspace::Data, &extent.lower, &extent.upper);
        if listener.space_failures() == failures && stored >= threshold.dead_bytes / 2 {
            engine.merge_files(&extent.lower, &extent.upper);
        }
        if listener.space_failures() != failures {
            garbage.add(extent);
        }
    }
}

/// Merges one run. If that has helped, the next round looks for another.
fn merge_small_files(engine: &RocksEngine) {
    let (files, usual_bytes) = (data_files(engine), engine.shape.lock().file_bytes());
    let before = files.len();
    let pays = |run: &Run| {
        engine.bytes_in_files(Keyspace::Data, &run.lower, &run.upper)
            <= MERGE_AMPLIFICATION * run.bytes
    };
    if let Some(run) = small_files::runs(files, usual_bytes).into_iter().find(pays) {
        engine.merge_files(&run.lower, &run.upper);
        engine.has_small_files.fetch_or(data_files(engine).len() < before, Relaxed);
    }
}

pub(super) fn data_files(engine: &RocksEngine) -> Vec<LiveFile> {
    let mut files = engine.db.live_files().unwrap_or_default();
    files.retain(|file| file.column_family_name == Keyspace::Data.name());
    files
}

fn bounds(file: &LiveFile) -> (Vec<u8>, Vec<u8>) {
    (file.start_key.clone().unwrap_or_default(), file.end_key.clone().unwrap_or_default())
}
