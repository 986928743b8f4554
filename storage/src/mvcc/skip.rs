//! Passes the older versions of a key, by steps or by a seek.

use super::layout::{TIMESTAMP_LEN, split_version_key};
use super::scan::STEPS_BEFORE_SEEK;
use crate::{Iter, KeyBuf, StorageResult};

/// After so many seeks in a row, steps are tried again.
const SEEKS_MAX: u8 = 15;

/// Most keys have few versions, so steps come first. But hot rows often lie together: each time that
/// the steps are in vain, more of the following keys go without them.
#[derive(Default)]
pub(super) struct VersionSkipper {
    key: KeyBuf,
    seeks_left: u8,
    next_seeks: u8,
    pub(super) seeks: u64,
}

impl VersionSkipper {
    /// Moves to the first version of the next key.
    pub(super) fn next_key(&mut self, iter: &mut Iter) -> StorageResult<bool> {
        self.key.clear();
        self.key.extend_from_slice_copy(split_version_key(iter.key())?.0);

        if self.seeks_left > 0 {
            self.seeks_left -= 1;
        } else {
            for _ in 0..STEPS_BEFORE_SEEK {
                if !iter.next()? {
                    return Ok(false);
                }
                if differ(split_version_key(iter.key())?.0, &self.key) {
                    self.next_seeks = 0;
                    return Ok(true);
                }
            }
            self.seeks_left = self.next_seeks;
            self.next_seeks = (2 * self.next_seeks + 3).min(SEEKS_MAX);
        }

        // Behind the key's oldest possible version.
        self.key.extend_from_slice_copy(&[0xff; TIMESTAMP_LEN]);
        self.key.push(0);
        self.seeks += 1;
        iter.seek(&self.key)
    }
}

/// Whether two neighbouring keys differ. They mostly do in their last bytes, so those come first.
#[inline]
fn differ(a: &[u8], b: &[u8]) -> bool {
    match (a.last_chunk::<4>(), b.last_chunk::<4>()) {
        (Some(end), Some(other)) if end != other => true,
        _ => a != b,
    }
}
