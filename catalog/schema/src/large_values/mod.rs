//! Values that are stored out of line (`docs/design/storage.md#large-values`).
//!
//! ```text
//! reference   tag of the value | its length (u32) | key columns of the row | column id | digest
//! chunk       compression method | up to 256 KiB of the value
//! ```
//!
//! **Every snapshot has exactly the chunks that its rows refer to.**

mod deferred;
mod externalize;

pub use deferred::{DeferredValue, with_deferred_values};
pub use externalize::{Externalized, externalize};

use crate::descriptor::ColumnId;
use base::chunks::{Chunk, DIGEST_BYTES, has_references};
use base::codec::CodecError;
use base::layout::{CHUNK_INDEX, index_prefix};
use bytes::Bytes;
use types::SqlResult;
use types::tuple::{self, RawValue, digest};

/// The largest value.
pub const LARGE_VALUE_BYTES_MAX: usize = 256 << 20;

/// Stored formats.
const CHUNK_BYTES: usize = 256 << 10;
const UNCOMPRESSED: u8 = 0;
const ZSTD: u8 = 1;

const BAD_CHUNK: CodecError = CodecError("chunk of a large value");

/// What a row holds in place of a large value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Reference<'a> {
    pub column: ColumnId,
    /// Before compression.
    pub bytes: usize,
    pub digest: &'a [u8; DIGEST_BYTES],
    tag: u8,
    /// The keys of its chunks without prefix and number.
    address: &'a [u8],
}

impl<'a> Reference<'a> {
    fn decode(column: ColumnId, payload: &'a [u8]) -> Result<Reference<'a>, CodecError> {
        let decoded = || {
            let (tag, bytes, address) = tuple::split_reference(payload)?;
            let digest = address.last_chunk()?;
            (bytes <= LARGE_VALUE_BYTES_MAX).then_some(Reference {
                column,
                bytes,
                digest,
                tag,
                address,
            })
        };
        decoded().ok_or(CodecError("reference to a large value"))
    }

    fn encode(&self) -> Vec<u8> {
        [&[self.tag][..], &(self.bytes as u32).to_le_bytes(), self.address].concat()
    }

    pub fn chunks(self, storage: u32) -> impl Iterator<Item = Chunk> {
        (0..self.bytes.div_ceil(CHUNK_BYTES)).map(move |number| {
            let mut key = index_prefix(storage, CHUNK_INDEX);
            key.extend_from_slice(self.address);
            key.extend((number as u16).to_be_bytes());
            Chunk { key: key.into(), bytes: (self.bytes - number * CHUNK_BYTES).min(CHUNK_BYTES) }
        })
    }

    /// Its value, from the next chunks.
    fn read(&self, chunks: &mut std::slice::Iter<'_, Bytes>) -> Result<Vec<u8>, CodecError> {
        let mut value = vec![0; self.bytes];
        for part in value.chunks_mut(CHUNK_BYTES) {
            match chunks.next().and_then(|chunk| chunk.split_first()) {
                Some((&UNCOMPRESSED, rest)) if rest.len() == part.len() => {
                    part.copy_from_slice(rest)
                }
                Some((&ZSTD, rest)) => {
                    let bytes = zstd::bulk::decompress_to_buffer(rest, part).ok();
                    bytes.filter(|bytes| *bytes == part.len()).ok_or(BAD_CHUNK)?;
                }
                _ => return Err(BAD_CHUNK),
            }
        }
        Ok(value)
    }
}

/// All references of a row, also those in dropped columns.
pub fn references(row: &[u8]) -> Result<Vec<Reference<'_>>, CodecError> {
    if !has_references(row) {
        return Ok(Vec::new());
    }
    let fields = tuple::fields(row)?.into_iter();
    fields.filter_map(|(id, value)| Some(Reference::decode(id, value.as_reference()?))).collect()
}

/// What [`inline`] needs for some columns of a row.
pub fn chunks_of(storage: u32, row: &[u8], columns: &[ColumnId]) -> Result<Vec<Chunk>, CodecError> {
    let wanted = references(row)?.into_iter().filter(|own| columns.contains(&own.column));
    Ok(wanted.flat_map(|own| own.chunks(storage)).collect())
}

/// The row with the values of some columns in place of their references.
pub fn inline(row: &[u8], columns: &[ColumnId], chunks: &[Bytes]) -> SqlResult<Bytes> {
    let mut wanted = references(row)?;
    wanted.retain(|own| columns.contains(&own.column));
    let bytes: usize = wanted.iter().map(|own| own.bytes).sum();
    crate::row_encoder::check_size("row", bytes, u32::MAX as usize / 2)?;
    // The values, the row, and what decoding makes of it.
    let _reserved = types::memory::reserve(4 * bytes)?;

    let mut chunks = chunks.iter();
    let values: Vec<_> =
        wanted.iter().map(|own| own.read(&mut chunks)).collect::<Result<_, _>>()?;
    let mut fields = tuple::fields(row)?;
    for (own, value) in wanted.iter().zip(&values) {
        replace(&mut fields, own.column, RawValue::variable(own.tag, value)?);
    }
    Ok(tuple::assemble(&fields).into())
}

/// True if the values that [`inline`] has put into a row have the digests of their references.
pub fn has_right_digests(row: &[u8], inlined: &[u8]) -> Result<bool, CodecError> {
    let fields = tuple::fields(inlined)?;
    Ok(references(row)?.iter().all(|own| {
        let value = fields.iter().find(|(id, _)| *id == own.column);
        let value = value.and_then(|(_, value)| value.as_variable());
        value.is_some_and(|(tag, payload)| digest(tag, payload) == *own.digest)
    }))
}

fn replace<'a>(fields: &mut [(ColumnId, RawValue<'a>)], column: ColumnId, value: RawValue<'a>) {
    let at = fields.partition_point(|(id, _)| *id < column);
    fields[at].1 = value;
}

#[cfg(test)]
mod tests;
