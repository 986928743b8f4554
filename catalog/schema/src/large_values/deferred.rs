//! The stand-in for a large value that has not been fetched: its reference, as a value.
//!
//! `UPDATE t SET hits = hits + 1` passes one for `t.document` to the writer, which keeps the reference. `SELECT document FROM t ORDER BY
//! hits LIMIT 1` sorts them, and then fetches one. **Only IS NULL and `octet_length` look at a deferred value, and none is stored.**

use super::{Reference, references, replace};
use crate::descriptor::ColumnId;
use base::chunks::Chunk;
use base::codec::CodecError;
use bytes::Bytes;
use std::borrow::Cow;
use types::tuple::{self, RawValue};
use types::{Datum, SqlResult};

/// A large value that has not been fetched yet.
#[derive(Clone, Copy, Debug)]
pub struct DeferredValue<'a> {
    storage: u32,
    reference: Reference<'a>,
}

impl<'a> DeferredValue<'a> {
    /// `None` for an ordinary value.
    pub fn of(value: &'a Datum) -> Option<DeferredValue<'a>> {
        let (storage, payload) = tuple::as_deferred(value)?;
        Some(DeferredValue { storage, reference: Reference::decode(0, payload).ok()? })
    }

    fn to_datum(self) -> Datum {
        tuple::deferred(self.storage, &self.reference.encode())
    }

    /// The same for all references to one value.
    pub fn identity(&self) -> (u32, &'a [u8]) {
        (self.storage, self.reference.address)
    }

    pub fn bytes(&self) -> usize {
        self.reference.bytes
    }

    pub fn digest(&self) -> [u8; base::chunks::DIGEST_BYTES] {
        *self.reference.digest
    }

    /// The digest as a short value, which is the same for equal values of any rows.
    pub fn digest_value(&self) -> Datum {
        Datum::Uuid(self.digest())
    }

    pub fn chunks(&self) -> impl Iterator<Item = Chunk> {
        self.reference.chunks(self.storage)
    }

    /// Its value, from the next chunks.
    pub fn read(&self, chunks: &mut std::slice::Iter<'_, Bytes>) -> SqlResult<Datum> {
        let _reserved = types::memory::reserve(2 * self.bytes())?;
        let payload = self.reference.read(chunks)?;
        Ok(RawValue::variable(self.reference.tag, &payload)?.to_datum()?)
    }
}

/// The row with [`DeferredValue`]s for the references in some columns.
pub fn with_deferred_values(
    storage: u32,
    row: &[u8],
    is_deferred: impl Fn(ColumnId) -> bool,
) -> Result<Cow<'_, [u8]>, CodecError> {
    let wanted = references(row)?.into_iter().filter(|own| is_deferred(own.column));
    let values: Vec<(ColumnId, Datum)> = wanted
        .map(|reference| (reference.column, DeferredValue { storage, reference }.to_datum()))
        .collect();
    if values.is_empty() {
        return Ok(Cow::Borrowed(row));
    }

    let encoded = tuple::encode(values.iter().map(|(id, value)| (*id, value)));
    let mut fields = tuple::fields(row)?;
    tuple::fields(&encoded)?.into_iter().for_each(|(id, value)| replace(&mut fields, id, value));
    Ok(Cow::Owned(tuple::assemble(&fields)))
}
