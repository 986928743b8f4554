//! Moves the large values out of a row that is about to be written.

use super::{
    CHUNK_BYTES, DeferredValue, LARGE_VALUE_BYTES_MAX, Reference, UNCOMPRESSED, ZSTD, digest,
    references, replace,
};
use crate::descriptor::{Column, Table};
use crate::row_encoder::check_size;
use base::Key;
use base::chunks::{SUFFIX_BYTES, VALUE_ID_BYTES};
use base::layout::{FIRST_USER_OID, INDEX_PREFIX_LEN, KEY_BYTES_MAX, VALUE_BYTES_MAX};
use base::zoo::Bug;
use bytes::Bytes;
use types::tuple::{self, RawValue};
use types::{Datum, SqlError, SqlResult, sqlstate};

const ZSTD_LEVEL: i32 = 1;

/// With `STORAGE MAIN`, values up to this size stay in the row.
const MAIN_BYTES_MAX: usize = 1 << 20;

/// A row as it is stored, and the changes of its chunks. They have to be written together.
#[derive(Debug, Default)]
pub struct Externalized {
    pub row: Bytes,
    pub added: Vec<(Key, Bytes)>,
    pub removed: Vec<Key>,
    /// The references that the previous version had too, by column.
    kept: Vec<(u32, Vec<u8>)>,
}

impl Externalized {
    /// The row with references for unchanged values alone.
    pub fn with_new_values(&self, inline: &Bytes) -> SqlResult<Bytes> {
        with_references(inline, &self.kept)
    }
}

/// `inline` is the encoding of `values`, and `previous` the stored version that it replaces, or empty. An unchanged value
/// or a deferred one keeps its reference, whatever `inline_bytes_max` is.
pub fn externalize(
    table: &Table,
    key: &[u8],
    (values, inline): (&[Datum], &Bytes),
    previous: &[u8],
    inline_bytes_max: Option<u32>,
) -> SqlResult<Externalized> {
    let (mut old, owner) = (references(previous)?, &key[INDEX_PREFIX_LEN..]);
    let inline_bytes_max = inline_bytes_max.filter(|_| key.len() + SUFFIX_BYTES <= KEY_BYTES_MAX);
    let (mut out, mut all) = (Externalized::default(), Vec::new());

    let stored = table.columns.iter().zip(values).filter(|(column, _)| table.is_in_rows(column));
    for ((column, value), (id, field)) in stored.zip(tuple::fields(inline)?) {
        let (tag, payload) = field.as_variable().unwrap_or_default();
        let is_large = inline_bytes_max
            .is_some_and(|most| payload.len() > inline_limit(column, most))
            && may_move(table, column, value);
        let before = old.iter().position(|own| own.column == id);

        let deferred = DeferredValue::of(value);
        let digest = match deferred {
            Some(deferred) => deferred.digest(),
            _ if is_large || before.is_some_and(|at| old[at].bytes == payload.len()) => {
                digest(tag, payload)
            }
            _ => continue,
        };
        let address = [owner, &id.to_be_bytes(), &digest].concat();
        debug_assert_eq!(address.len(), owner.len() + VALUE_ID_BYTES);

        let is_same = |at: &usize| {
            old[*at].address == address
                || Bug::MovedRowSharesChunks.is_planted() && *old[*at].digest == digest
        };
        if let Some(at) = before.filter(is_same) {
            let kept = if Bug::KeptChunksRemoved.is_planted() { old[at] } else { old.remove(at) };
            out.kept.push((id, kept.encode()));
        } else if deferred.is_some() {
            // The row's lock was lost, and another transaction has changed the value.
            let message = "could not serialize access due to concurrent update";
            return Err(SqlError::new(sqlstate::T_R_SERIALIZATION_FAILURE, message));
        } else if is_large {
            check_size("value", payload.len(), LARGE_VALUE_BYTES_MAX)?;
            let new = Reference {
                column: id,
                bytes: payload.len(),
                digest: &digest,
                tag,
                address: &address,
            };
            let parts = payload.chunks(CHUNK_BYTES).map(|part| encode_chunk(part, column));
            out.added.extend(new.chunks(table.storage_id).map(|chunk| chunk.key).zip(parts));
            all.push((id, new.encode()));
        }
    }

    all.extend_from_slice(&out.kept);
    out.row = with_references(inline, &all)?;
    check_size("row", out.row.len(), VALUE_BYTES_MAX)?;
    out.removed.extend(old.iter().flat_map(|own| own.chunks(table.storage_id)).map(|own| own.key));
    Ok(out)
}

fn with_references(inline: &Bytes, references: &[(u32, Vec<u8>)]) -> SqlResult<Bytes> {
    if references.is_empty() {
        return Ok(inline.clone());
    }
    let mut fields = tuple::fields(inline)?;
    references.iter().for_each(|(id, own)| replace(&mut fields, *id, RawValue::reference(own)));
    Ok(tuple::assemble(&fields).into())
}

fn inline_limit(column: &Column, usual: u32) -> usize {
    match column.storage {
        b'p' => usize::MAX,
        b'm' => MAIN_BYTES_MAX.max(usual as usize),
        _ => usual as usize,
    }
}

/// Rows are found by their key columns. And a restore copies chunks as they are, so they hold no OID that it renumbers.
fn may_move(table: &Table, column: &Column, value: &Datum) -> bool {
    let has_oids = |value: &Datum| {
        matches!(value, Datum::Oid(_) | Datum::Array(_) | Datum::Range(_) | Datum::Record(_))
    };
    let is_portable = match value {
        Datum::Array(array) => {
            array.element_oid < FIRST_USER_OID && !array.values.iter().any(has_oids)
        }
        other => !has_oids(other),
    };
    is_portable && table.key.iter().all(|key| key.column != column.id)
}

/// Compression has to save an eighth. `STORAGE EXTERNAL` turns it off.
fn encode_chunk(part: &[u8], column: &Column) -> Bytes {
    let compressed = (column.storage != b'e').then(|| zstd::bulk::compress(part, ZSTD_LEVEL));
    match compressed {
        Some(Ok(short)) if short.len() <= part.len() / 8 * 7 => {
            [&[ZSTD][..], &short].concat().into()
        }
        _ => [&[UNCOMPRESSED][..], part].concat().into(),
    }
}
