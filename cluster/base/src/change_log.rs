//! The stored form of a transaction's change log (`docs/design/jobs.md#change-logs`).
//!
//! ```text
//! key     prefix(CHANGE_LOG_TABLE, 1) | database | bucket | transaction | chunk number
//! chunks  header, entry, entry, …       each a message behind its length; chunks are cut anywhere
//! ```
//!
//! The rows of a *confined* table must not reach the regions of the system tables. A chunk with such rows keeps its number,
//! and lies in the storage of their table:
//!
//! ```text
//! key     prefix(storage, FORWARDING_INDEX) | CONFINED | transaction | chunk number
//! ```

use crate::codec::{Blob, CodecError, Needs, Since, from_message, to_message};
use crate::layout::{FORWARDING_INDEX, PRIMARY_INDEX, index_prefix, split_key};
use crate::{Key, Span, Timestamp, TxnId, Version};
use bincode::{Decode, Encode};

/// The system table of change logs. Only feeds read it, so a version is garbage once the safe point has passed it.
pub const CHANGE_LOG_TABLE: u32 = 32;

/// Positions in a full block of [`LogHeader::blocks`].
pub const BLOCK_POSITIONS: u64 = 1_000_000;

/// Logs are appended at so many places, between which a busy range can split.
const BUCKETS: u64 = 16;

/// No key of a row begins with this byte, and thus no forwarding entry does.
const CONFINED: u8 = 0;

/// Where the changes of a published table are logged.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LogPlace {
    pub database: u32,
    /// The storage of the table, if it is confined.
    pub storage: Option<u32>,
}

/// What is known only at the end of a transaction.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct LogHeader {
    /// The first of each run of timestamps that was drawn for the positions of the changes.
    pub blocks: Vec<Timestamp>,
    /// The id of the transaction. Before [`Version::COUNTED_IDS`] only one that has asked for it has one.
    pub xid: Option<u64>,
    /// Entries that were rolled back after they had spilled: ascending half-open ranges of their numbers.
    pub undone: Vec<(u64, u64)>,
    /// The tables of all [`LogEntry::Unlogged`].
    pub unlogged: Vec<u32>,
    /// A subscription has applied the transaction.
    pub is_replicated: bool,
    /// The storages that may have some of its chunks.
    pub storages: Since<{ Version::CONFINED_LOGS.0 }, Vec<u32>>,
}

/// One step of a transaction. Tables are named by their OIDs.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum LogEntry {
    Row(RowChange),
    Truncate {
        tables: Vec<u32>,
        cascades: bool,
        restarts_identity: bool,
    },
    /// The transaction's own version of a descriptor, for the entries that follow.
    Descriptor {
        key: Key,
        value: Option<Blob>,
    },
    /// The first change of a table that the writer did not take for published.
    Unlogged {
        table: u32,
    },
    Message(Needs<{ Version::OUTPUT_PLUGINS.0 }>, EmittedMessage),
}

/// What `pg_logical_emit_message` was given.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct EmittedMessage {
    /// The position that the function has returned. `None` for a message that is not transactional: that is alone in its
    /// log, and lies just behind the commit.
    pub position: Option<Timestamp>,
    pub prefix: String,
    pub content: Blob,
}

/// An insertion, update or deletion, with rows in their stored form.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct RowChange {
    pub table: u32,
    /// Has at least the columns of the replica identity.
    pub old: Option<Blob>,
    pub new: Option<Blob>,
    /// An update of the primary key, which leaves two versions.
    pub changes_key: bool,
}

fn prefix(database: u32) -> Vec<u8> {
    let mut key = index_prefix(CHANGE_LOG_TABLE, PRIMARY_INDEX);
    key.extend(database.to_be_bytes());
    key
}

fn confined_prefix(storage: u32) -> Vec<u8> {
    let mut key = index_prefix(storage, FORWARDING_INDEX);
    key.push(CONFINED);
    key
}

/// All logs of a database, without the chunks that are confined.
pub fn log_span(database: u32) -> Span {
    Span::prefix(prefix(database).into())
}

/// All chunks that lie in the storage of a table.
pub fn confined_span(storage: u32) -> Span {
    Span::prefix(confined_prefix(storage).into())
}

/// The key of a chunk. Number 0 begins with the header.
pub fn chunk_key(place: LogPlace, txn: TxnId, number: u64) -> Key {
    let mut key = match place.storage {
        Some(storage) => confined_prefix(storage),
        None => [prefix(place.database), vec![(txn.unique() % BUCKETS) as u8]].concat(),
    };
    key.extend(txn.0.to_be_bytes());
    key.extend(number.to_be_bytes());
    key.into()
}

/// True for the keys of [`confined_span`], and for its start.
pub fn is_confined(key: &[u8]) -> bool {
    matches!(split_key(key), Some((_, FORWARDING_INDEX, [CONFINED, ..])))
}

/// The number of a chunk; `None` for other keys.
pub fn chunk_number(key: &[u8]) -> Option<u64> {
    let (_, _, rest) =
        split_key(key).filter(|(table, ..)| *table == CHANGE_LOG_TABLE || is_confined(key))?;
    rest.last_chunk().copied().map(u64::from_be_bytes)
}

/// Appends a header or an entry.
pub fn put_frame(value: &impl Encode, out: &mut Vec<u8>) {
    let message = to_message(value);
    out.extend((message.len() as u32).to_be_bytes());
    out.extend(message);
}

/// The header or entry with which the bytes begin, and its size. `None` if its end is in a later chunk.
pub fn read_frame<T: Decode<()>>(bytes: &[u8]) -> Result<Option<(T, usize)>, CodecError> {
    let Some((length, rest)) = bytes.split_first_chunk::<4>() else { return Ok(None) };
    let Some(message) = rest.get(..u32::from_be_bytes(*length) as usize) else { return Ok(None) };
    Ok(Some((from_message(message)?, length.len() + message.len())))
}
