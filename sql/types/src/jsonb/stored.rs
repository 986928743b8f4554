//! The bytes of a document, in rows and in memory.
//!
//! ```text
//! value  = NULL | FALSE | TRUE | NUMBER sized | STRING sized | ARRAY count value* | OBJECT count member*
//! member = sized value
//! sized  = a length, and so many bytes
//! ```
//!
//! Lengths and counts are varints. The readers here take bytes that are known to be well formed.

use crate::Numeric;
use crate::tuple::{put_framed, put_numeric, put_sized, read_numeric, take_varint};
use std::cmp::Ordering;

// Numbers on disk: never reused.
pub(super) const NULL: u8 = 0;
pub(super) const FALSE: u8 = 1;
pub(super) const TRUE: u8 = 2;
pub(super) const NUMBER: u8 = 3;
pub(super) const STRING: u8 = 4;
pub(super) const ARRAY: u8 = 5;
pub(super) const OBJECT: u8 = 6;

/// The order of the keys in an object: shorter keys first, then by bytes.
#[inline]
pub(super) fn key_order(a: &[u8], b: &[u8]) -> Ordering {
    a.len().cmp(&b.len()).then_with(|| a.cmp(b))
}

pub(super) fn put_number(out: &mut Vec<u8>, value: &Numeric) {
    out.push(NUMBER);
    put_framed(out, |out| put_numeric(out, value));
}

pub(super) fn put_string(out: &mut Vec<u8>, text: &str) {
    out.push(STRING);
    put_sized(out, text.as_bytes());
}

/// The length or count at the start of `bytes`, and what follows it.
#[inline]
pub(super) fn split_count(mut bytes: &[u8]) -> (usize, &[u8]) {
    let count = take_varint(&mut bytes).expect("a document has whole lengths");
    (count as usize, bytes)
}

/// The key, string or number at the start of `bytes`, and what follows it.
#[inline]
pub(super) fn split_sized(bytes: &[u8]) -> (&[u8], &[u8]) {
    let (length, rest) = split_count(bytes);
    rest.split_at(length)
}

/// What follows the value at the start of `bytes`. It reads all the values within.
#[inline]
pub(super) fn skip(bytes: &[u8]) -> &[u8] {
    match bytes[0] {
        NUMBER | STRING => split_sized(&bytes[1..]).1,
        ARRAY | OBJECT => skip_container(bytes),
        _ => &bytes[1..],
    }
}

fn skip_container(bytes: &[u8]) -> &[u8] {
    let (count, mut rest) = split_count(&bytes[1..]);
    for _ in 0..count {
        if bytes[0] == OBJECT {
            rest = split_sized(rest).1;
        }
        rest = skip(rest);
    }
    rest
}

#[inline]
pub(super) fn as_text(bytes: &[u8]) -> &str {
    std::str::from_utf8(bytes).expect("the texts of a document are UTF-8")
}

#[inline]
pub(super) fn as_number(bytes: &[u8]) -> Numeric {
    read_numeric(bytes).expect("the numbers of a document are well formed")
}
