//! Disk space: what stays free, and how that of deleted entries comes back.
//!
//! **Growth is refused while the next compaction still fits**, since only a compaction frees space.

mod compaction;
mod deletions;
mod garbage;
mod reclaim;
mod shape;
mod small_files;

pub(super) use compaction::rewrite;
pub(super) use deletions::Deletions;
pub(super) use reclaim::Reclaimer;
pub(super) use shape::Shape;

use super::RocksEngine;
use super::guideposts::Guideposts;
use super::listener::Listener;
use crate::{EngineOptions, Keyspace, Room, SPARE_FILES};
use base::meta_api::DiskState;
use std::path::Path;
use std::sync::atomic::Ordering::Relaxed;

/// Bytes that are written between two checks of the free space.
const SPACE_CHECK_BYTES: u64 = 1 << 20;

/// The keyspaces whose compactions may write as much as they read.
const GROWING: [Keyspace; 2] = [Keyspace::Data, Keyspace::Locks];

impl RocksEngine {
    pub(crate) fn has_room(&self, wanted: Room) -> bool {
        if self.options.reserve_bytes == 0 || self.unchecked_bytes.load(Relaxed) > 0 {
            return true;
        }
        // A file system that cannot tell its free space is found full by writing.
        let free = self.free_bytes().unwrap_or(u64::MAX);

        // A fast load enlarges the next compaction between two samples.
        if free / 2 < self.low_space_bytes() {
            self.update_headroom();
        }

        let has_reserve = free >= self.reserve_bytes();
        let allowance = if has_reserve { SPACE_CHECK_BYTES } else { 0 };
        self.unchecked_bytes.store(allowance, Relaxed);

        match wanted {
            Room::Growth => has_reserve,
            // Equal disks fill at about the same time. Their followers go on until the leader refuses.
            Room::Log => free >= self.reserve_bytes() - self.options.reserve_bytes / 2,
            // Clean-up frees space, so it may go on when other writes must stop.
            Room::CleanUp => free >= self.options.reserve_bytes / 2,
        }
    }

    pub(crate) fn space(&self) -> DiskState {
        self.update_headroom();
        match self.free_bytes().unwrap_or(u64::MAX) {
            free if free < self.reserve_bytes() => {
                // Another program may have taken it.
                self.unchecked_bytes.store(0, Relaxed);
                DiskState::Full
            }
            free if free < self.low_space_bytes() => DiskState::Low,
            _ => DiskState::Healthy,
        }
    }

    pub(crate) fn low_space_bytes(&self) -> u64 {
        self.reserve_bytes().saturating_add(self.options.reserve_bytes)
    }

    pub(crate) fn are_compactions_paused(&self) -> bool {
        self.db.listener().are_compactions_paused()
    }

    /// Ends the pause of [`pause_if_short`] where the next compaction fits.
    pub(super) fn begin_compactions(&self) {
        let free = self.free_bytes().unwrap_or(u64::MAX);
        let room = free.saturating_sub(self.options.reserve_bytes / 4);
        for keyspace in GROWING {
            let fits = shape::first_compaction_bytes(&self.db, keyspace).unwrap_or(0) <= room;
            self.db.listener().settle_pause(&self.db, keyspace.name(), fits);
        }
    }

    pub(crate) fn reclaim(&self) {
        self.fit_shape();
        self.update_guideposts();
        self.reclaimer.lock().run_round(self);
    }

    pub(super) fn update_guideposts(&self) {
        if self.db.guideposts.read().are_outdated(keyspace_bytes(&self.db, Keyspace::Data)) {
            let guideposts = Guideposts::of_files(reclaim::data_files(self));
            *self.db.guideposts.write() = guideposts;
        }
    }

    /// A disk may be enlarged, or shared with other programs.
    pub(super) fn fit_shape(&self) {
        let (wanted, mut shape) =
            (Shape::of_store(&self.db, &self.path, &self.options), self.shape.lock());
        if !wanted.is_close_to(*shape) && wanted.apply(&self.db, &self.options) {
            *shape = wanted;
        }
    }

    /// Bytes are of no use without a new file, so the last [`SPARE_FILES`] inodes stand for twice the reserve.
    pub(super) fn free_bytes(&self) -> Option<u64> {
        let (bytes, files) = free_bytes_and_files(&self.path)?;

        // Some file systems never tell of a free inode.
        let counts_files = self.counts_files.fetch_or(files > 0, Relaxed) || files > 0;
        if files >= SPARE_FILES || !counts_files || self.options.reserve_bytes == 0 {
            return Some(bytes);
        }
        Some(bytes.min((self.options.reserve_bytes / (SPARE_FILES / 2)).saturating_mul(files)))
    }

    fn reserve_bytes(&self) -> u64 {
        self.options.reserve_bytes.saturating_add(self.headroom_bytes.load(Relaxed))
    }

    fn update_headroom(&self) {
        if self.options.reserve_bytes == 0 {
            return;
        }
        let first = GROWING
            .into_iter()
            .filter_map(|keyspace| shape::first_compaction_bytes(&self.db, keyspace));

        // It follows the store and not the disk: a small store needs little of a large disk.
        let running = u64::from(self.options.background_jobs) * shape::COMPACTION_BYTES_MAX;
        let deeper = (file_bytes(&self.db) / shape::COMPACTION_SHARE).min(running);
        self.headroom_bytes.store(first.fold(deeper, u64::max), Relaxed);
    }
}

/// Lets a store open without compactions if one might fill its disk. The writes of the start would fail, every time.
pub(super) fn pause_if_short(store: &Path, options: &EngineOptions, listener: &Listener) {
    let files = std::fs::read_dir(store).into_iter().flatten().flatten();
    let stored: u64 = files.filter_map(|file| Some(file.metadata().ok()?.len())).sum();
    let is_short = |(free, _)| free < stored.saturating_add(options.reserve_bytes);
    if options.reserve_bytes > 0 && free_bytes_and_files(store).is_some_and(is_short) {
        GROWING.into_iter().for_each(|keyspace| listener.open_paused(keyspace.name()));
    }
}

/// The size of the current table files and blob files.
fn file_bytes(db: &rocksdb::DB) -> u64 {
    Keyspace::ALL.into_iter().map(|keyspace| keyspace_bytes(db, keyspace)).sum()
}

fn keyspace_bytes(db: &rocksdb::DB, keyspace: Keyspace) -> u64 {
    let size = |name: &str| {
        db.property_int_value_cf(super::column(db, keyspace), name).ok().flatten().unwrap_or(0)
    };
    size("rocksdb.live-sst-files-size") + size("rocksdb.live-blob-file-size")
}

fn free_bytes_and_files(path: &Path) -> Option<(u64, u64)> {
    let stat = rustix::fs::statvfs(path).ok()?;

    // `f_bavail` leaves out the blocks that only root may use.
    Some((stat.f_bavail.saturating_mul(stat.f_frsize), stat.f_favail))
}
