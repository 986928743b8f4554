//! The keys of large values (`docs/design/storage.md#large-values`).
//!
//! ```text
//! prefix(storage id, CHUNK_INDEX) | key columns of the row | column id | digest of the value | chunk number
//! ```
//!
//! **A key determines its content.** So any version of it will do, from any replica.

use crate::layout::{CHUNK_INDEX, PRIMARY_INDEX, index_prefix, split_key};
use crate::{Key, KvError};
use primitives::references::UNRESOLVED;
pub use primitives::references::has_references;

pub const DIGEST_BYTES: usize = 16;
/// Column id and digest, which a row's reference repeats.
pub const VALUE_ID_BYTES: usize = 4 + DIGEST_BYTES;
/// What a chunk's key has beyond that of its row.
pub const SUFFIX_BYTES: usize = VALUE_ID_BYTES + 2;

/// SQLSTATE `data_corrupted`.
const CORRUPTED: &str = "XX001";

/// A part of a large value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Chunk {
    pub key: Key,
    /// Before compression.
    pub bytes: usize,
}

/// The size of some chunks before compression.
pub fn total_bytes(chunks: &[Chunk]) -> usize {
    chunks.iter().map(|chunk| chunk.bytes).sum()
}

/// The key of the row that a chunk belongs to, and the id of its value. `None` for other keys.
pub fn owner_of(key: &[u8]) -> Option<(Key, &[u8])> {
    let (storage, _, rest) = split_key(key).filter(|(_, index, _)| *index == CHUNK_INDEX)?;
    let (columns, suffix) = rest.split_at(rest.len().checked_sub(SUFFIX_BYTES)?);
    let mut row = index_prefix(storage, PRIMARY_INDEX);
    row.extend_from_slice(columns);
    Some((row.into(), &suffix[..VALUE_ID_BYTES]))
}

impl KvError {
    /// A fragment needs a large value that it was not given.
    pub fn unresolved() -> KvError {
        KvError::Sql { code: CORRUPTED.into(), message: UNRESOLVED.to_string() }
    }

    pub fn is_unresolved(&self) -> bool {
        matches!(self, KvError::Sql { .. }) && *self == KvError::unresolved()
    }

    pub fn missing_chunk(key: &Key) -> KvError {
        KvError::Sql {
            code: CORRUPTED.into(),
            message: format!("missing chunk {key} of a large value"),
        }
    }
}
