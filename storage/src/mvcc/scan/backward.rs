//! The steps of a scan towards smaller keys.
//!
//! The oldest version of a key comes first. So the row is known only when the iterator has left the
//! key, and is copied before.

use crate::StorageResult;
use crate::mvcc::layout::{TIMESTAMP_LEN, seek_key, split_version_key};
use crate::mvcc::scan::STEPS_BEFORE_SEEK;
use crate::mvcc::scan::walk::{Walk, note_newer};
use crate::mvcc::version::RawVersion;

impl Walk {
    /// From the last (oldest) version of a key, finds the nearest live row at or before it, copies
    /// it, and leaves the iterator before all versions of its key.
    pub(super) fn settle_backward(&mut self) -> StorageResult<bool> {
        while self.sweep.settle(self.sweep.iter.valid())? {
            let (key, ts) = split_version_key(self.sweep.iter.key())?;

            // The iterator leaves the key below, and the caller still needs it.
            self.key.clear();
            self.key.extend_from_slice_copy(key);
            let is_visible = ts <= self.at;
            match is_visible {
                true => self.take_newest_visible()?,
                false => self.entry_steps = self.sweep.iter.steps(),
            }
            let has_newer = self.leave_key_backward()?;
            if has_newer {
                self.has_passed_newer = true;
                note_newer(&mut self.newer_keys, &self.key);
            }

            // If the visible version is a tombstone, the key has no row.
            let is_row = is_visible && RawVersion::parse(&self.entry)?.value.is_some();
            if !is_row && !has_newer {
                self.sweep.pass(self.entry_ts);
                continue;
            }
            self.sweep.meet_backward(
                &self.key,
                is_visible.then_some(self.entry_ts),
                self.entry_steps,
            );
            if is_row {
                self.sweep.pause_backward();
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// The iterator stands on a visible version of `self.key`: walks to the newest visible one.
    fn take_newest_visible(&mut self) -> StorageResult<()> {
        for _ in 0..STEPS_BEFORE_SEEK {
            // Backward the oldest version comes first, so each later one replaces it.
            self.take_entry()?;
            if !self.sweep.iter.prev()? {
                return Ok(());
            }
            let (key, ts) = split_version_key(self.sweep.iter.key())?;
            if key != &self.key[..] || ts > self.at {
                return Ok(());
            }
        }

        // The key has many versions: jump to the newest visible one.
        self.sweep.iter.seek(&seek_key(&self.key, self.at))?;
        self.take_entry()
    }

    fn take_entry(&mut self) -> StorageResult<()> {
        self.entry_ts = split_version_key(self.sweep.iter.key())?.1;
        self.entry_steps = self.sweep.iter.steps();
        self.entry.clear();
        self.entry.extend_from_slice(self.sweep.iter.value());
        Ok(())
    }

    /// Leaves the versions of `self.key`, towards smaller keys. True if some are too new for the reader.
    fn leave_key_backward(&mut self) -> StorageResult<bool> {
        let mut has_newer = false;
        for _ in 0..STEPS_BEFORE_SEEK {
            if !self.sweep.iter.valid() {
                return Ok(has_newer);
            }
            let (key, ts) = split_version_key(self.sweep.iter.key())?;
            if key != &self.key[..] {
                return Ok(has_newer);
            }
            has_newer |= ts > self.at;
            self.sweep.iter.prev()?;
        }

        // Before the key's newest possible version; keys are prefix-free, so nothing else of
        // interest lies between the bare key and its versions.
        let mut target = std::mem::take(&mut self.key);
        let length = target.len();
        target.extend_from_slice_copy(&[0; TIMESTAMP_LEN]);
        let mut result = self.sweep.iter.seek_for_prev(&target);
        if result == Ok(true) && self.sweep.iter.key() == &target[..] {
            result = self.sweep.iter.prev();
        }
        target.truncate(length);
        self.key = target;
        result.map(|_| has_newer)
    }
}
