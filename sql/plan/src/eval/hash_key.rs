//! Keys of hash tables: equal values have equal bytes, whatever the width of an integer.
//!
//! The key of a huge value is its SHA-256 digest. So a table copies, hashes and compares any key in
//! a short time.

use super::large_key;
use super::values::integer;
use base::codec::{self, Direction};
use functions::vector::Vector;
use rustc_hash::FxHasher;
use sha2::{Digest, Sha256};
use std::hash::Hasher;
use types::compare::trim_pad;
use types::size_limits::LARGE_BYTES;
use types::{Datum, SqlResult, SqlType, oid};

/// A key of so many bytes is replaced by its digest. The length of the value cannot decide that:
/// `'a'` and `'a'` with a million blanks are the same `bpchar`.
const DIGEST_FROM: usize = 4 * LARGE_BYTES;

/// The first byte of a digest. No other key begins with it.
const DIGEST: u8 = 0x03;
const _: () = assert!(DIGEST != codec::PRESENT && DIGEST != codec::NULL);

/// Appends a value.
pub fn put(value: &Datum, ty: SqlType, out: &mut Vec<u8>) -> SqlResult<()> {
    // `int4 = int8` may join columns of two widths, so all integers are written as int8.
    if let Some(wide) = integer(value) {
        put_wide(wide, out);
        return Ok(());
    }

    large_key::put(value, out, move |value, out| {
        let start = out.len();
        types::key::put(value, ty, Direction::Asc, out);
        if out.len() - start >= DIGEST_FROM {
            put_digest(out, start);
        }
    })
}

/// Appends the value of a column's row: the same bytes as [`put`], mostly without making a datum.
#[inline]
pub fn put_cell(column: &Vector, row: usize, ty: SqlType, out: &mut Vec<u8>) -> SqlResult<()> {
    if column.is_null(row) {
        return put(&Datum::Null, ty, out);
    }
    match column {
        Vector::Int4(v) => put_wide(i64::from(v.values[row]), out),
        Vector::Int8(v) | Vector::Timestamp(v) | Vector::Timestamptz(v) => {
            put_wide(v.values[row], out);
        }
        Vector::Date(v) => {
            codec::put_present(out, Direction::Asc, |out| codec::put_i32(out, v.values[row]));
        }
        Vector::Text(v) => {
            let text = v.get(row).unwrap_or_default();
            let counted = match ty.oid {
                oid::TEXT | oid::VARCHAR => text,
                // The blanks that fill up a `char(n)` do not count.
                oid::BPCHAR => trim_pad(text),
                _ => return put(&column.get(row), ty, out),
            };
            if counted.len() >= LARGE_BYTES {
                return put(&column.get(row), ty, out);
            }

            codec::put_present(out, Direction::Asc, |out| {
                codec::put_bytes(out, counted.as_bytes());
            });
            large_key::go_on_after(counted.len())?;
        }
        other => put(&other.get(row), ty, out)?,
    }
    Ok(())
}

/// The key of some values of these types.
pub fn of_values(values: &[Datum], types: impl IntoIterator<Item = SqlType>) -> SqlResult<Vec<u8>> {
    let mut key = Vec::new();
    for (value, ty) in values.iter().zip(types) {
        put(value, ty, &mut key)?;
    }
    Ok(key)
}

fn put_wide(value: i64, out: &mut Vec<u8>) {
    codec::put_present(out, Direction::Asc, |out| codec::put_i64(out, value));
}

/// Replaces the key from `start` on by its digest.
#[cold]
fn put_digest(out: &mut Vec<u8>, start: usize) {
    let digest = digest(&out[start..]);
    out.truncate(start);
    out.push(DIGEST);
    out.extend_from_slice(&digest);

    // Callers keep the key, and count only its length as their memory.
    out.shrink_to_fit();
}

/// Bytes that stand for a huge key. Unlike a hash, they differ for all different keys.
pub(super) fn digest(key: &[u8]) -> [u8; 32] {
    Sha256::digest(key).into()
}

/// A hash of the bytes of a key.
#[inline]
pub fn hash(key: &[u8]) -> u64 {
    let mut hasher = FxHasher::default();
    hasher.write(key);
    hasher.finish()
}

/// One of several keys that stand one behind the other. `ends` tells where each ends.
#[inline]
pub fn nth<'k>(keys: &'k [u8], ends: &[usize], at: usize) -> &'k [u8] {
    let start = if at == 0 { 0 } else { ends[at - 1] };
    &keys[start..ends[at]]
}
