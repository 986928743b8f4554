//! The versions of a key, and their encoding.

use super::layout::{split_version_key, version_key};
use crate::{Keyspace, StorageError, StorageResult, WriteBatch};
use base::{Key, Timestamp};
use bytes::Bytes;

/// Layout of a version's value: version byte, flags, the requested timestamp if the flag says so
/// (u64 LE), the value if it is a put.
const LAYOUT: u8 = 1;
const FLAG_DELETE: u8 = 0x01;
const FLAG_REQUESTED: u8 = 0x02;

/// What stands before the value in nearly all versions: the layout and no flags.
pub(super) const PLAIN_HEAD: [u8; 2] = [LAYOUT, 0];

/// A value that a key had from a timestamp on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Version {
    /// The commit timestamp of the transaction that wrote it.
    pub ts: Timestamp,
    /// The value, `None` for a tombstone.
    pub value: Option<Bytes>,
    /// The commit timestamp that the coordinator had requested, if the range has chosen a higher
    /// one. A repeated command recognises its first execution by it.
    pub requested_ts: Option<Timestamp>,
}

/// Adds a version to a batch. Without a value it is a tombstone.
pub fn put_version(
    batch: &mut WriteBatch,
    key: &Key,
    ts: Timestamp,
    value: Option<&[u8]>,
    requested_ts: Option<Timestamp>,
) {
    let mut entry = Entry::default();
    entry.set_version(key, ts, value, requested_ts);
    batch.put(Keyspace::Data, &entry.key, &entry.value);
}

/// A stored entry as bytes, for callers that carry writes as such. Its memory is used again for the
/// next one.
#[derive(Default)]
pub struct Entry {
    /// The key in its keyspace.
    pub key: Vec<u8>,
    /// The value.
    pub value: Vec<u8>,
}

impl Entry {
    /// Becomes a version in [`Keyspace::Data`]. Without a value it is a tombstone.
    pub fn set_version(
        &mut self,
        key: &[u8],
        ts: Timestamp,
        value: Option<&[u8]>,
        requested_ts: Option<Timestamp>,
    ) {
        version_key(&mut self.key, key, ts);
        self.value.clear();
        put_value(&mut self.value, value, requested_ts);
    }
}

fn put_value(entry: &mut Vec<u8>, value: Option<&[u8]>, requested_ts: Option<Timestamp>) {
    let mut flags = 0;
    flags |= if value.is_none() { FLAG_DELETE } else { 0 };
    flags |= if requested_ts.is_some() { FLAG_REQUESTED } else { 0 };

    // 10 bytes: the layout, the flags and the requested timestamp.
    entry.reserve(10 + value.map_or(0, <[u8]>::len));
    entry.extend_from_slice(&[LAYOUT, flags]);
    if let Some(requested) = requested_ts {
        entry.extend_from_slice(&requested.0.to_le_bytes());
    }
    entry.extend_from_slice(value.unwrap_or_default());
}

/// The version in a stored entry. It shares the memory of the value.
pub fn version_in(key: &Bytes, value: &Bytes) -> StorageResult<Version> {
    let (_, ts) = split_version_key(key)?;
    let RawVersion { value: own, requested_ts } = RawVersion::parse(value)?;
    Ok(Version { ts, value: own.map(|own| value.slice_ref(own)), requested_ts })
}

/// Removes one version. Only for garbage collection.
pub fn remove_version(batch: &mut WriteBatch, key: &Key, ts: Timestamp) {
    let mut entry_key = Vec::new();
    version_key(&mut entry_key, key, ts);
    batch.delete(Keyspace::Data, &entry_key);
}

/// The value of a version as it is stored. It borrows the bytes.
#[derive(Clone, Copy)]
pub(crate) struct RawVersion<'a> {
    pub(crate) value: Option<&'a [u8]>,
    pub(super) requested_ts: Option<Timestamp>,
}

impl<'a> RawVersion<'a> {
    /// Decodes a stored value without copying it.
    pub(crate) fn parse(entry: &'a [u8]) -> StorageResult<RawVersion<'a>> {
        let [LAYOUT, flags, rest @ ..] = entry else { return Err(malformed()) };

        // An unknown flag may change the meaning of the bytes behind it.
        if flags & !(FLAG_DELETE | FLAG_REQUESTED) != 0 {
            return Err(malformed());
        }

        let (requested_ts, value) = if flags & FLAG_REQUESTED != 0 {
            let (ts, value) = rest.split_first_chunk::<8>().ok_or_else(malformed)?;
            (Some(Timestamp(u64::from_le_bytes(*ts))), value)
        } else {
            (None, rest)
        };

        match (flags & FLAG_DELETE != 0, value) {
            (true, []) => Ok(RawVersion { value: None, requested_ts }),
            // A tombstone has no value, so these bytes are damaged.
            (true, _) => Err(malformed()),
            (false, value) => Ok(RawVersion { value: Some(value), requested_ts }),
        }
    }

    /// Copies the value.
    pub(super) fn to_version(self, ts: Timestamp) -> Version {
        Version {
            ts,
            value: self.value.map(Bytes::copy_from_slice),
            requested_ts: self.requested_ts,
        }
    }
}

fn malformed() -> StorageError {
    StorageError::Corrupt("malformed version".into())
}
