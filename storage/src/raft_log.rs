//! The Raft logs of all groups, in [`Keyspace::Raft`]. Storage knows no Raft: entries and hard
//! states are bytes with an index and a term.
//!
//! ```text
//! group (u64 BE) ++ 01               hard state
//! group (u64 BE) ++ 02               the last removed entry: index, term
//! group (u64 BE) ++ 03 ++ index BE   entry: version byte, term (u64 LE), data
//! ```
//!
//! A log loses its oldest entries once they are applied everywhere. The last removed entry stays
//! known by index and term, because Raft compares them with the first entry that follows.

use crate::{Engine, Iter, Keyspace, StorageError, StorageResult, WriteBatch};
use base::{Key, RangeId, Span};
use bytes::Bytes;
use std::ops::Range;

const HARD_STATE: u8 = 0x01;
const TRUNCATED: u8 = 0x02;
const ENTRY: u8 = 0x03;
/// Higher than all keys of a group.
const END: u8 = 0x04;
const LAYOUT: u8 = 1;

/// An entry of a log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogEntry {
    /// Its position in the log.
    pub index: u64,
    /// The term in which it was proposed.
    pub term: u64,
    /// The command, as bytes.
    pub data: Bytes,
}

/// The state of a group's log after a start.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LogState {
    /// The stored hard state. `None` if the group has never stored one.
    pub hard_state: Option<Bytes>,
    /// All entries up to this index were removed; 0 if none was.
    pub truncated_index: u64,
    /// Term of the entry at `truncated_index`.
    pub truncated_term: u64,
    /// Index of the last entry, or `truncated_index` if there is none.
    pub last_index: u64,
    /// Term of the last entry.
    pub last_term: u64,
}

/// Adds entries. With `truncate_from` it first removes all entries from that index on: a new leader
/// has replaced them.
pub fn append(
    batch: &mut WriteBatch,
    range: RangeId,
    entries: &[LogEntry],
    truncate_from: Option<u64>,
) {
    // A gap would make the log unreadable after a restart.
    let is_gapless = entries.windows(2).all(|pair| pair[1].index == pair[0].index + 1);
    assert!(is_gapless, "{range}: new log entries with a gap");

    if let Some(from) = truncate_from {
        remove_from(batch, range, from);
    }
    entries.iter().for_each(|entry| put(batch, range, entry.index, entry.term, [&[], &entry.data]));
}

/// Removes the end of a log. It may be longer than the new one: overwriting alone would leave wrong entries.
pub fn remove_from(batch: &mut WriteBatch, range: RangeId, index: u64) {
    batch.delete_range(Keyspace::Raft, &entry_key(range, index), &group_key(range, END));
}

/// Adds the next entry, whose data comes in two parts.
pub fn put(batch: &mut WriteBatch, range: RangeId, index: u64, term: u64, data: [&[u8]; 2]) {
    let value: [&[u8]; 4] = [&[LAYOUT], &term.to_le_bytes(), data[0], data[1]];
    batch.put_parts(Keyspace::Raft, &entry_key(range, index), &value);
}

/// Says that the next writes of a batch apply this entry, so that their bytes need not be logged again.
pub fn note_applied(batch: &mut WriteBatch, range: RangeId, index: u64) {
    batch.note_source(entry_key(range, index).to_vec());
}

/// Stores the hard state.
pub fn set_hard_state(batch: &mut WriteBatch, range: RangeId, hard_state: &[u8]) {
    batch.put(Keyspace::Raft, &group_key(range, HARD_STATE), hard_state);
}

/// Removes the entries from `first` (the log's present first index) through `through`, whose term
/// is `term`.
pub fn truncate(batch: &mut WriteBatch, range: RangeId, first: u64, through: u64, term: u64) {
    // One by one: range deletions would slow down every later read of the log.
    for index in first..=through {
        batch.delete(Keyspace::Raft, &entry_key(range, index));
    }
    set_truncated(batch, range, through, term);
}

/// Replaces the log by an empty one that continues after `index`. Used when a snapshot is
/// installed.
pub fn reset(batch: &mut WriteBatch, range: RangeId, index: u64, term: u64) {
    // The snapshot replaces these entries, and they may contradict it.
    batch.delete_range(Keyspace::Raft, &group_key(range, ENTRY), &group_key(range, END));
    set_truncated(batch, range, index, term);
}

/// Writes all of a group anew, except its entries up to `last`, which follow the `truncated` index and term.
/// Returns the keys of those.
pub fn rewrite_around_entries(
    batch: &mut WriteBatch,
    range: RangeId,
    hard_state: &[u8],
    truncated: (u64, u64),
    last: u64,
) -> Span {
    let (all, kept) = (span_of(range), [truncated.0 + 1, last + 1].map(|at| entry_key(range, at)));
    batch.delete_range(Keyspace::Raft, &all.start, &kept[0]);
    batch.delete_range(Keyspace::Raft, &kept[1], &all.end);
    set_hard_state(batch, range, hard_state);
    set_truncated(batch, range, truncated.0, truncated.1);
    Span::new(Key::copy_from(&kept[0]), Key::copy_from(&kept[1]))
}

/// The keys of a group.
pub fn span_of(range: RangeId) -> Span {
    Span::prefix(Key::copy_from(&range.0.to_be_bytes()))
}

/// Removes everything that is stored for a group.
pub fn destroy(batch: &mut WriteBatch, range: RangeId) {
    batch.delete_range(Keyspace::Raft, &group_key(range, 0), &group_key(range, END));
}

/// Reads the entries with these indexes, until about `max_bytes` are read, but at least one. Fails
/// if an entry is missing.
pub fn entries(
    engine: &Engine,
    range: RangeId,
    indexes: Range<u64>,
    max_bytes: usize,
) -> StorageResult<Vec<LogEntry>> {
    let mut out: Vec<LogEntry> = Vec::new();
    let (lower, upper) = (entry_key(range, indexes.start), entry_key(range, indexes.end));
    let mut iter = engine.iter(Keyspace::Raft, &lower, &upper);

    let (mut bytes, mut expected) = (0, indexes.start);
    let mut is_valid = !indexes.is_empty() && iter.seek_to_first()?;

    while is_valid {
        let entry = decode(&iter)?;

        // A gap means that acknowledged entries are lost.
        if entry.index != expected {
            return Err(StorageError::Corrupt(format!("{range}: log entry {expected} is missing")));
        }

        bytes += entry.data.len();

        // Return at least one entry, even if it is larger than the limit.
        if bytes > max_bytes && !out.is_empty() {
            break;
        }

        out.push(entry);
        expected += 1;
        is_valid = iter.next()?;
    }
    Ok(out)
}

/// Estimates the size of the entries with these indexes.
pub fn approximate_bytes(engine: &Engine, range: RangeId, indexes: Range<u64>) -> u64 {
    if indexes.is_empty() {
        return 0;
    }
    engine.approximate_bytes(
        Keyspace::Raft,
        &entry_key(range, indexes.start),
        &entry_key(range, indexes.end),
    )
}

/// Returns the term of an entry, or `None` if it is no longer in the log.
pub fn term(engine: &Engine, range: RangeId, index: u64) -> StorageResult<Option<u64>> {
    let entry = engine.get(Keyspace::Raft, &entry_key(range, index))?;
    entry.map(|bytes| split_value(&bytes).map(|(term, _)| term)).transpose()
}

/// Reads the state of a group's log after a start. Fails if the log does not begin right after the
/// last removed entry.
pub fn load(engine: &Engine, range: RangeId) -> StorageResult<LogState> {
    let hard_state = engine.get(Keyspace::Raft, &group_key(range, HARD_STATE))?;
    let (truncated_index, truncated_term) = truncated(engine, range)?;

    let (lower, upper) = (group_key(range, ENTRY), group_key(range, END));
    let mut iter = engine.iter(Keyspace::Raft, &lower, &upper);

    // An empty log ends with the last removed entry.
    let (mut last_index, mut last_term) = (truncated_index, truncated_term);
    if iter.seek_to_last()? {
        let last = decode(&iter)?;
        iter.seek_to_first()?;

        // A gap behind the last removed entry means that the disk has lost entries.
        if decode(&iter)?.index != truncated_index + 1 {
            return Err(StorageError::Corrupt(format!(
                "{range}: log entry {} is missing",
                truncated_index + 1
            )));
        }

        (last_index, last_term) = (last.index, last.term);
    }

    Ok(LogState { hard_state, truncated_index, truncated_term, last_index, last_term })
}

/// Lists the groups that have anything stored.
pub fn groups(engine: &Engine) -> StorageResult<Vec<RangeId>> {
    let mut out = Vec::new();
    let mut iter = engine.iter(Keyspace::Raft, &[], &[]);
    let mut is_valid = iter.seek_to_first()?;
    while is_valid {
        let range = iter.key().first_chunk::<8>().map(|id| RangeId(u64::from_be_bytes(*id)));
        let range = range.ok_or_else(|| StorageError::Corrupt("raft key".into()))?;

        // Jump over the rest of this group.
        out.push(range);
        is_valid = iter.seek(&group_key(range, END))?;
    }
    Ok(out)
}

fn set_truncated(batch: &mut WriteBatch, range: RangeId, index: u64, term: u64) {
    let mut value = vec![LAYOUT];
    value.extend_from_slice(&index.to_le_bytes());
    value.extend_from_slice(&term.to_le_bytes());
    batch.put(Keyspace::Raft, &group_key(range, TRUNCATED), &value);
}

fn truncated(engine: &Engine, range: RangeId) -> StorageResult<(u64, u64)> {
    let Some(bytes) = engine.get(Keyspace::Raft, &group_key(range, TRUNCATED))? else {
        // Nothing was removed yet: the log begins with entry 1.
        return Ok((0, 0));
    };
    let malformed = || StorageError::Corrupt(format!("{range}: malformed truncation mark"));
    let body = bytes.strip_prefix(&[LAYOUT]).ok_or_else(malformed)?;
    let (index, term) = body.split_first_chunk::<8>().ok_or_else(malformed)?;
    let term: [u8; 8] = term.try_into().map_err(|_| malformed())?;
    Ok((u64::from_le_bytes(*index), u64::from_le_bytes(term)))
}

fn decode(iter: &Iter) -> StorageResult<LogEntry> {
    let index = iter.key().last_chunk::<8>().map(|index| u64::from_be_bytes(*index));
    let index = index.ok_or_else(|| StorageError::Corrupt("raft key".into()))?;
    let (term, data) = split_value(iter.value())?;
    Ok(LogEntry { index, term, data: Bytes::copy_from_slice(data) })
}

fn split_value(value: &[u8]) -> StorageResult<(u64, &[u8])> {
    let body = value.strip_prefix(&[LAYOUT]);
    let (term, data) = body
        .and_then(|body| body.split_first_chunk::<8>())
        .ok_or_else(|| StorageError::Corrupt("malformed log entry".into()))?;
    Ok((u64::from_le_bytes(*term), data))
}

fn group_key(range: RangeId, part: u8) -> [u8; 9] {
    let mut key = [part; 9];
    key[..8].copy_from_slice(&range.0.to_be_bytes());
    key
}

fn entry_key(range: RangeId, index: u64) -> [u8; 17] {
    let mut key = [0; 17];
    key[..9].copy_from_slice(&group_key(range, ENTRY));

    // Big-endian numbers sort like the indexes.
    key[9..].copy_from_slice(&index.to_be_bytes());
    key
}
