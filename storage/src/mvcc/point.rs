//! Reads single keys.

use super::layout::{split_version_key, version_key};
use super::version::{RawVersion, Version};
use super::visit::ScanMode;
use crate::dead_spans::Sweep;
use crate::{Iter, Keyspace, Snapshot, StorageResult};
use base::{Key, Span, Timestamp};

/// The newest version of a key at or below `at`. It may be a tombstone.
pub fn get(snapshot: &Snapshot, key: &Key, at: Timestamp) -> StorageResult<Option<Version>> {
    Reader::new(snapshot).get(key, at)
}

/// The newest version of a key. It may be a tombstone.
pub fn newest(snapshot: &Snapshot, key: &Key) -> StorageResult<Option<Version>> {
    get(snapshot, key, Timestamp::MAX)
}

/// All versions of a key above `above`, newest first.
pub fn versions(snapshot: &Snapshot, key: &Key, above: Timestamp) -> StorageResult<Vec<Version>> {
    Reader::new(snapshot).versions(key, above)
}

/// Reads one key after the other with the same iterator. Creating an iterator is the largest part
/// of a read's cost.
pub struct Reader {
    iter: Iter,
    target: Vec<u8>,
}

impl Reader {
    /// Reads what the snapshot shows.
    pub fn new(snapshot: &Snapshot) -> Reader {
        Reader { iter: snapshot.point_iter(), target: Vec::new() }
    }

    /// The newest version of the key at or below `at`, tombstones included.
    pub fn get(&mut self, key: &[u8], at: Timestamp) -> StorageResult<Option<Version>> {
        version_key(&mut self.target, key, at);
        if !self.iter.seek(&self.target)? {
            return Ok(None);
        }
        let (found, ts) = split_version_key(self.iter.key())?;

        // If no version of the key is old enough, the seek ends on another key.
        if found != key {
            return Ok(None);
        }
        RawVersion::parse(self.iter.value()).map(|raw| Some(raw.to_version(ts)))
    }

    /// All versions of the key above `above`, newest first.
    pub fn versions(&mut self, key: &[u8], above: Timestamp) -> StorageResult<Vec<Version>> {
        version_key(&mut self.target, key, Timestamp::MAX);

        let mut out = Vec::new();
        let mut is_valid = self.iter.seek(&self.target)?;
        while is_valid {
            let (found, ts) = split_version_key(self.iter.key())?;

            // Versions come newest first, so all that follow are older still.
            if found != key || ts <= above {
                break;
            }

            out.push(RawVersion::parse(self.iter.value())?.to_version(ts));
            is_valid = self.iter.next()?;
        }
        Ok(out)
    }
}

/// Searches a span for a version in `(above, at_most]`. Returns its key and timestamp. `None`
/// proves that a read of the span gives the same result at both timestamps.
pub fn any_newer(
    snapshot: &Snapshot,
    span: &Span,
    above: Timestamp,
    at_most: Timestamp,
) -> StorageResult<Option<(Key, Timestamp)>> {
    if span.is_empty() || at_most <= above {
        return Ok(None);
    }

    // Dead spans that a reader at `above` may use hold no newer version.
    let sweep =
        Sweep::new(snapshot, Keyspace::Data, (&span.start, &span.end), above, ScanMode::Forward);
    let mut sweep = sweep.without_notes();
    let mut target = Vec::new();
    let mut is_valid = sweep.start()?;

    while is_valid {
        let (key, ts) = split_version_key(sweep.iter.key())?;

        // Skip the versions that are too new.
        let moved = if ts > at_most {
            version_key(&mut target, key, at_most);
            sweep.iter.seek(&target)?
        } else if ts > above {
            return Ok(Some((Key::copy_from(key), ts)));
        } else {
            // The other versions of this key are even older.
            next_key(&mut sweep.iter, &mut target)?
        };
        is_valid = sweep.settle(moved)?;
    }
    Ok(None)
}

/// Whether two neighbouring keys differ. They mostly do in their last bytes, so those come first.
#[inline]
fn differ(a: &[u8], b: &[u8]) -> bool {
    match (a.last_chunk::<4>(), b.last_chunk::<4>()) {
        (Some(end), Some(other)) if end != other => true,
        _ => a != b,
    }
}

/// Moves to the first version of the next key. Overwrites `scratch`.
pub(super) fn next_key(iter: &mut Iter, scratch: &mut Vec<u8>) -> StorageResult<bool> {
    let (key, _) = split_version_key(iter.key())?;
    scratch.clear();
    scratch.extend_from_slice(key);

    // Most keys have few versions, so a few steps are tried before a seek.
    for _ in 0..super::scan::STEPS_BEFORE_SEEK {
        if !iter.next()? {
            return Ok(false);
        }
        if differ(split_version_key(iter.key())?.0, scratch) {
            return Ok(true);
        }
    }
    // Behind the key's oldest possible version.
    scratch.extend_from_slice(&[0xff; super::layout::TIMESTAMP_LEN]);
    scratch.push(0);
    iter.seek(scratch)
}
