//! How much work a value is for a function, in bytes of a text that is as much work.
//!
//! It is asked for every argument of every call, so arrays are only estimated.

use types::Datum;
use types::size_limits::{HUGE_BYTES, HUGE_ELEMENTS, LARGE_BYTES};

/// An element of an array counts as this many bytes, plus those of its text. It takes
/// more memory, but no function searches patterns in it.
const ELEMENT_BYTES: usize = 2;

/// The size of a longer list is estimated from its first, its middle and its last element.
const SHORT_LIST: usize = 8;

/// True if a function may take long for this value.
#[inline]
pub fn is_large(value: &Datum) -> bool {
    size(value) >= LARGE_BYTES
}

/// True if even copying or decoding this value takes about ten milliseconds.
pub fn is_huge(value: &Datum) -> bool {
    let has_many = match value {
        Datum::Array(array) => array.values.len() >= HUGE_ELEMENTS,
        _ => false,
    };
    has_many || size(value) >= HUGE_BYTES
}

#[inline]
pub(super) fn size(value: &Datum) -> usize {
    match value {
        Datum::Text(text) => text.len(),
        Datum::Bytea(bytes) => bytes.len(),
        // Division and output take time that grows with the square of the digits.
        Datum::Numeric(number) => number.big_words().pow(2) / 8,
        Datum::Array(array) => list_size(&array.values),
        Datum::Record(record) => fields_size(&record.values),
        Datum::Jsonb(document) => document.stored().len(),
        _ => 0,
    }
}

fn fields_size(fields: &[Datum]) -> usize {
    fields.iter().map(size).fold(0, usize::saturating_add)
}

fn list_size(list: &[Datum]) -> usize {
    let contents = match list.len() {
        0..=SHORT_LIST => fields_size(list),
        count => {
            let samples = [0, count / 2, count - 1].map(|at| size(&list[at]));
            (samples.into_iter().fold(0, usize::saturating_add) / 3).saturating_mul(count)
        }
    };
    contents.saturating_add(list.len() * ELEMENT_BYTES)
}
