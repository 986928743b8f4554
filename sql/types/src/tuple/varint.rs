//! Integers of variable length, and bytes with their length in front.

use primitives::codec::CodecError;
pub use primitives::varint::{put_varint, take_varint, unzigzag, zigzag};

/// Writes what the closure appends with its length in front.
pub(crate) fn put_framed(out: &mut Vec<u8>, write: impl FnOnce(&mut Vec<u8>)) {
    // Most lengths take one byte.
    let at = out.len();
    out.push(0);
    write(out);
    let length = out.len() - at - 1;
    replace_by_varint(out, at, length as u64);
}

/// Puts an integer in the place of one byte. What follows moves if the integer takes more.
#[inline]
pub(crate) fn replace_by_varint(out: &mut Vec<u8>, at: usize, value: u64) {
    if value < 0x80 {
        out[at] = value as u8;
        return;
    }

    let end = out.len();
    put_varint(out, value);
    let (length, mut bytes) = (out.len() - end, [0; 10]);
    bytes[..length].copy_from_slice(&out[end..]);
    out.copy_within(at + 1..end, at + length);
    out[at..at + length].copy_from_slice(&bytes[..length]);
    out.truncate(end + length - 1);
}

/// Length, then the bytes.
#[inline]
pub fn put_sized(out: &mut Vec<u8>, bytes: &[u8]) {
    put_varint(out, bytes.len() as u64);
    out.extend_from_slice(bytes);
}

/// Reads what [`put_sized`] wrote.
#[inline]
pub fn take_sized<'a>(rest: &mut &'a [u8]) -> Result<&'a [u8], CodecError> {
    let length = take_varint(rest)?;
    take(rest, usize::try_from(length).map_err(|_| CodecError("row: length"))?)
}

pub(super) fn take_str<'a>(rest: &mut &'a [u8]) -> Result<&'a str, CodecError> {
    std::str::from_utf8(take_sized(rest)?).map_err(|_| CodecError("row text: not UTF-8"))
}

/// A number of things of at least one byte each: more than bytes are left is damage.
pub(super) fn take_count(rest: &mut &[u8]) -> Result<usize, CodecError> {
    let count = take_varint(rest)?;
    if count > rest.len() as u64 {
        return Err(CodecError("row: count"));
    }
    Ok(count as usize)
}

#[inline]
pub(super) fn take_signed(rest: &mut &[u8]) -> Result<i64, CodecError> {
    take_varint(rest).map(unzigzag)
}

#[inline]
pub(super) fn take<'a>(rest: &mut &'a [u8], length: usize) -> Result<&'a [u8], CodecError> {
    let (head, tail) = rest.split_at_checked(length).ok_or(CodecError("row: it ends early"))?;
    *rest = tail;
    Ok(head)
}

pub(super) fn take_array<const N: usize>(rest: &mut &[u8]) -> Result<[u8; N], CodecError> {
    take(rest, N)?.try_into().map_err(|_| CodecError("row: it ends early"))
}
