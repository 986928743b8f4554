//! The layout of the replicated key space.
//!
//! ```text
//! 08 | table id (u32 BE) | index id (u16 BE) | encoded key columns
//! ```
//!
//! A table's id is its OID; index 1 is the primary key. For example, the row with `id = 5` of table
//! 16384 lies under `08 00004000 0001` followed by the encoding of 5. System tables (descriptors,
//! sequences, settings) are tables with small ids, so no part of the key space is special.

use crate::{Key, Span};

/// First byte of every row's key.
pub const TABLE_DATA: u8 = 0x08;
/// The primary index of every table.
pub const PRIMARY_INDEX: u16 = 1;
/// No index: its keys tell where rows have moved, and are never more than tombstones. Before them lie the chunks of
/// [change logs](crate::change_log) that must stay with the table.
pub const FORWARDING_INDEX: u16 = 0;
/// No index either: the [chunks](crate::chunks) of a table's large values.
pub const CHUNK_INDEX: u16 = u16::MAX;
/// First OID for objects that users create, as in PostgreSQL.
pub const FIRST_USER_OID: u32 = 16384;
/// System table of notifications, by their numbers. Table 11 holds advisory locks.
pub const NOTIFICATION_TABLE: u32 = 12;
/// System table of large objects, by database and OID. Its primary index has their owners and sizes, the next one their bytes.
pub const LARGE_OBJECT_TABLE: u32 = 13;

/// Longest key. Keys are repeated in intents, records and locks.
pub const KEY_BYTES_MAX: usize = 64 << 10;
/// Longest value. A value travels in one log entry and one message, and other entries and messages
/// wait behind it.
pub const VALUE_BYTES_MAX: usize = 32 << 20;

/// Length of the part before the key columns.
pub const INDEX_PREFIX_LEN: usize = 7;

/// The bytes with which every key of an index starts.
pub fn index_prefix(table: u32, index: u16) -> Vec<u8> {
    let mut key = Vec::with_capacity(32);
    key.push(TABLE_DATA);
    key.extend_from_slice(&table.to_be_bytes());
    key.extend_from_slice(&index.to_be_bytes());
    key
}

/// Every key of an index.
pub fn index_span(table: u32, index: u16) -> Span {
    Span::prefix(index_prefix(table, index).into())
}

/// Every key of a table, all indexes.
pub fn table_span(table: u32) -> Span {
    let mut key = vec![TABLE_DATA];
    key.extend_from_slice(&table.to_be_bytes());
    Span::prefix(key.into())
}

/// Splits a row's key into table, index and the encoded columns.
pub fn split_key(key: &[u8]) -> Option<(u32, u16, &[u8])> {
    if key.len() < INDEX_PREFIX_LEN || key[0] != TABLE_DATA {
        return None;
    }
    let table = u32::from_be_bytes(key[1..5].try_into().ok()?);
    let index = u16::from_be_bytes(key[5..7].try_into().ok()?);
    Some((table, index, &key[INDEX_PREFIX_LEN..]))
}

/// The id of the table that a key or a bound of a range belongs to, for messages that name ranges.
pub fn table_of(key: &Key) -> Option<u32> {
    // The first range begins at the empty key, which belongs to no table.
    if key.len() < 5 || key[0] != TABLE_DATA {
        return None;
    }
    key[1..5].try_into().ok().map(u32::from_be_bytes)
}

/// Most hash buckets of an index.
pub const BUCKETS_MAX: u8 = 64;
/// In an index with hash buckets, this plus the bucket's number follows the prefix. No column begins with such a byte.
pub const FIRST_BUCKET: u8 = 0x80;

/// The hash bucket of a key or bound; `None` in an index without buckets.
pub fn bucket_of(key: &[u8]) -> Option<u8> {
    split_bucket(split_key(key)?.2).0
}

/// Splits what follows the prefix of an index into the hash bucket, if there is one, and the encoded columns.
pub fn split_bucket(rest: &[u8]) -> (Option<u8>, &[u8]) {
    match rest.first().and_then(|byte| byte.checked_sub(FIRST_BUCKET)) {
        Some(bucket) if bucket < BUCKETS_MAX => (Some(bucket), &rest[1..]),
        _ => (None, rest),
    }
}
