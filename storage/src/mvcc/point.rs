//! Reads single keys.

use super::layout::{TIMESTAMP_LEN, seek_key, split_version_key};
use super::skip::VersionSkipper;
use super::version::{RawVersion, Version};
use super::visit::ScanMode;
use crate::counts::Event;
use crate::dead_spans::Sweep;
use crate::{Iter, Keyspace, Snapshot, StorageResult};
use base::{Key, Span, Timestamp};
use bytes::{Bytes, BytesMut};
use std::cell::RefCell;

/// Values up to a quarter of this are copied into shared chunks of this size.
const CHUNK_BYTES: usize = 4 << 10;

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

/// What a reader has to do with the row cache.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum RowCaching {
    /// It looks there first, and adds all that it reads.
    All,
    /// The same for what no page has: that is as quickly read again.
    Sought,
    /// It only looks.
    Lookup,
    /// Bulk work leaves the cache to others.
    Bypass,
}

/// Reads one key after the other: from the row cache, or else with the same iterator.
pub struct Reader<'a> {
    snapshot: &'a Snapshot,
    iter: Option<Iter>,
    caching: RowCaching,
}

impl<'a> Reader<'a> {
    /// Reads what the snapshot shows.
    pub fn new(snapshot: &'a Snapshot) -> Reader<'a> {
        Reader::with(snapshot, RowCaching::All)
    }

    /// The same without the row cache.
    pub fn uncached(snapshot: &'a Snapshot) -> Reader<'a> {
        Reader::with(snapshot, RowCaching::Bypass)
    }

    pub(super) fn with(snapshot: &'a Snapshot, caching: RowCaching) -> Reader<'a> {
        Reader { snapshot, iter: None, caching }
    }

    /// The newest version of the key at or below `at`, tombstones included.
    pub fn get(&mut self, key: &[u8], at: Timestamp) -> StorageResult<Option<Version>> {
        if self.caching != RowCaching::Bypass {
            let newest = self.newest(key)?;
            if newest.as_ref().is_none_or(|newest| newest.ts <= at) {
                return Ok(newest);
            }
        }
        decode(self.seek(key, at)?)
    }

    fn newest(&mut self, key: &[u8]) -> StorageResult<Option<Version>> {
        let Snapshot { caches, begun, .. } = self.snapshot;
        let of_record =
            |stored: &[u8]| decode(stored.split_at(TIMESTAMP_LEN.min(stored.len())).into());
        if let Some(cached) = caches.find_row(Keyspace::Data, key, *begun, of_record) {
            caches.counters.count(Event::RowCacheHit);
            return cached;
        }

        let iter = self.iter.get_or_insert_with(|| self.snapshot.point_iter());
        iter.seek(&seek_key(key, Timestamp::MAX))?;
        let stored = stored_version(iter, key)?;
        let is_sought = self.caching == RowCaching::Sought && !iter.is_in_page();
        if self.caching == RowCaching::All || is_sought {
            caches.keep_row(Keyspace::Data, key, *begun, stored);
        }
        decode(stored)
    }

    fn seek(&mut self, key: &[u8], at: Timestamp) -> StorageResult<[&[u8]; 2]> {
        let iter = self.iter.get_or_insert_with(|| self.snapshot.point_iter());
        iter.seek(&seek_key(key, at))?;
        stored_version(iter, key)
    }

    /// All versions of the key above `above`, newest first.
    pub fn versions(&mut self, key: &[u8], above: Timestamp) -> StorageResult<Vec<Version>> {
        let iter = self.iter.get_or_insert_with(|| self.snapshot.point_iter());
        let mut out = Vec::new();
        let mut is_valid = iter.seek(&seek_key(key, Timestamp::MAX))?;
        while is_valid {
            let (found, ts) = split_version_key(iter.key())?;

            // Versions come newest first, so all that follow are older still.
            if found != key || ts <= above {
                break;
            }

            out.push(RawVersion::parse(iter.value())?.to_version(ts));
            is_valid = iter.next()?;
        }
        Ok(out)
    }
}

/// The end of the stored key and the stored value on which an iterator stands. Both are empty unless it is a version of
/// this key: if none is old enough, a seek ends on another key.
pub(super) fn stored_version<'a>(iter: &'a Iter, key: &[u8]) -> StorageResult<[&'a [u8]; 2]> {
    let entry = iter.key();
    let is_found = iter.valid() && split_version_key(entry)?.0 == key;
    Ok(if is_found { [&entry[key.len()..], iter.value()] } else { [&[], &[]] })
}

/// The version that [`stored_version`] has found.
pub(super) fn decode([suffix, stored]: [&[u8]; 2]) -> StorageResult<Option<Version>> {
    if suffix.is_empty() {
        return Ok(None);
    }
    let RawVersion { value, requested_ts } = RawVersion::parse(stored)?;
    Ok(Some(Version {
        ts: split_version_key(suffix)?.1,
        value: value.map(copy_shared),
        requested_ts,
    }))
}

/// Copies a key or value, mostly without an allocation: a chunk whose copies are all dropped is used again.
pub fn copy_shared(value: &[u8]) -> Bytes {
    thread_local!(static CHUNK: RefCell<BytesMut> = RefCell::default());
    if value.is_empty() || value.len() > CHUNK_BYTES / 4 {
        return Bytes::copy_from_slice(value);
    }

    CHUNK.with_borrow_mut(|chunk| {
        if !chunk.try_reclaim(value.len()) {
            *chunk = BytesMut::with_capacity(CHUNK_BYTES);
        }
        chunk.extend_from_slice(value);
        chunk.split().freeze()
    })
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
    let mut skipper = VersionSkipper::default();
    let mut is_valid = sweep.start()?;

    while is_valid {
        let (key, ts) = split_version_key(sweep.iter.key())?;

        // Skip the versions that are too new.
        let moved = if ts > at_most {
            let target = seek_key(key, at_most);
            sweep.iter.seek(&target)?
        } else if ts > above {
            return Ok(Some((Key::copy_from(key), ts)));
        } else {
            // The other versions of this key are even older.
            skipper.next_key(&mut sweep.iter)?
        };
        is_valid = sweep.settle(moved)?;
    }
    Ok(None)
}
