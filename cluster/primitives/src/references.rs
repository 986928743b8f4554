//! What layers that do not decode rows know of references to large values.

use crate::codec::CodecError;

/// Set in the first byte of a row that has references.
pub const REFERENCES_FLAG: u8 = 4;

/// What decoding a reference as a value fails with.
pub const UNRESOLVED: CodecError = CodecError("row: unresolved reference to a large value");

/// True if some values of a row are stored out of line.
#[inline]
pub fn has_references(row: &[u8]) -> bool {
    row.first().is_some_and(|form| form & REFERENCES_FLAG != 0)
}
