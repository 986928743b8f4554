//! A simulated disk for tests. It keeps everything that was written, and loses unsynced writes in a
//! crash.

use crate::memory::table::Tables;
use crate::{StorageError, StorageResult, WriteBatch};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The log is merged into the base when its synced batches are larger than this, and larger than
/// the base.
const FOLD_BYTES: usize = 4 << 20;

/// A disk that outlives the engines that are opened on it. Clones refer to the same disk.
#[derive(Clone, Default)]
pub struct MemDisk(Arc<Mutex<State>>);

#[derive(Default)]
struct State {
    /// The state before the first batch of the log, without overwritten values.
    base: WriteBatch,
    /// All later batches, in order.
    log: Vec<WriteBatch>,
    /// Size of the log in bytes.
    log_bytes: usize,
    /// Number of batches in the log that survive a crash.
    synced: usize,
    /// Those of spools. A file that is being written is empty.
    files: BTreeMap<String, Vec<u8>>,
    opening: u64,
    is_full: bool,
    is_in_reserve: bool,
    fails_sync: bool,
    ignores_syncs: bool,
}

impl MemDisk {
    /// Creates an empty disk.
    pub fn new() -> MemDisk {
        MemDisk::default()
    }

    /// Number of batches that a crash could lose now.
    pub fn unsynced(&self) -> usize {
        let state = self.0.lock();
        state.log.len() - state.synced
    }

    /// Crashes the machine. The first `survivors` unsynced batches are kept, and the later ones are
    /// lost. Engines that are open on the disk can write no more.
    pub fn crash(&self, survivors: usize) {
        let mut state = self.0.lock();
        let kept = state.log.len().min(state.synced + survivors);

        // A real disk may keep some writes that were not synced, so the test chooses how many.
        state.log.truncate(kept);
        state.log_bytes = state.log.iter().map(WriteBatch::bytes).sum();
        state.synced = kept;

        // An engine from before the crash must not write to the disk of the restarted machine.
        state.opening += 1;
        state.fails_sync = false;
    }

    /// Makes every write fail for lack of space, or allows writes again.
    pub fn set_full(&self, is_full: bool) {
        self.0.lock().is_full = is_full;
    }

    /// Leaves only the reserve free, or all space again.
    pub fn set_in_reserve(&self, is_in_reserve: bool) {
        self.0.lock().is_in_reserve = is_in_reserve;
    }

    pub(crate) fn is_in_reserve(&self) -> bool {
        self.0.lock().is_in_reserve
    }

    /// Makes the next sync fail.
    pub fn fail_next_sync(&self) {
        self.0.lock().fails_sync = true;
    }

    /// From now on syncs do nothing, but report success. Some real disks behave like this.
    pub fn ignore_syncs(&self) {
        self.0.lock().ignores_syncs = true;
    }

    /// Opens the disk for an engine: passes everything written so far to `apply`, and returns the
    /// number of this opening. Engines with lower numbers can write no more.
    pub(crate) fn open(&self, mut apply: impl FnMut(&WriteBatch)) -> u64 {
        let mut state = self.0.lock();
        state.opening += 1;
        apply(&state.base);
        state.log.iter().for_each(apply);
        state.opening
    }

    pub(crate) fn append(&self, opening: u64, batch: WriteBatch) -> StorageResult<()> {
        let mut state = self.0.lock();
        state.check(opening)?;

        if state.is_full {
            return Err(StorageError::DiskFull);
        }

        state.log_bytes += batch.bytes();
        state.log.push(batch);
        Ok(())
    }

    pub(crate) fn sync(&self, opening: u64) -> StorageResult<()> {
        let mut state = self.0.lock();
        state.check(opening)?;
        if std::mem::take(&mut state.fails_sync) {
            return Err(StorageError::SyncFailed("simulated".into()));
        }

        if state.ignores_syncs {
            return Ok(());
        }

        state.synced = state.log.len();

        // Merging reads the whole base. So the log may grow in proportion to it first.
        if state.log_bytes > FOLD_BYTES.max(2 * state.base.bytes()) {
            state.fold();
        }
        Ok(())
    }

    pub(super) fn with_files<T>(
        &self,
        opening: u64,
        work: impl FnOnce(&mut BTreeMap<String, Vec<u8>>) -> T,
    ) -> StorageResult<T> {
        let mut state = self.0.lock();
        state.check(opening)?;
        Ok(work(&mut state.files))
    }

    pub(super) fn put_file(
        &self,
        opening: u64,
        name: &str,
        contents: Vec<u8>,
    ) -> StorageResult<()> {
        if self.free_bytes() == 0 {
            return Err(StorageError::DiskFull);
        }
        self.with_files(opening, |files| drop(files.insert(name.to_owned(), contents)))
    }

    pub(crate) fn free_bytes(&self) -> u64 {
        if self.0.lock().is_full { 0 } else { 1 << 40 }
    }
}

impl State {
    /// Merges the log into the base. All of it must be synced.
    fn fold(&mut self) {
        let mut tables = Tables::default();
        tables.apply(&self.base);
        self.log.drain(..).for_each(|batch| tables.apply(&batch));
        self.base = tables.to_batch();

        // A crash never changes the base, so the merged batches stay durable.
        self.log_bytes = 0;
        self.synced = 0;
    }

    fn check(&self, opening: u64) -> StorageResult<()> {
        if self.opening == opening {
            Ok(())
        } else {
            Err(StorageError::Io("the simulated machine has crashed".into()))
        }
    }
}
