//! Rows from undecoded columns, to exchange large values and their references.

use super::payload::{is_variable, tag};
use super::varint::{put_sized, put_varint};
use super::{FIRST_ID, NARROW, RawValue, WIDE};
use primitives::codec::CodecError;
use primitives::references::REFERENCES_FLAG;

/// The width of a row's ends, and what follows its form.
#[inline]
pub(super) fn take_form(row: &[u8]) -> Result<(usize, &[u8]), CodecError> {
    match row.split_first().map(|(form, rest)| (form & !REFERENCES_FLAG, rest)) {
        Some((NARROW, rest)) => Ok((2, rest)),
        Some((WIDE, rest)) => Ok((4, rest)),
        _ => Err(CodecError("row form")),
    }
}

/// The inverse of [`super::fields()`].
pub fn assemble(fields: &[(u32, RawValue<'_>)]) -> Vec<u8> {
    let (mut shape, mut next) = (Vec::with_capacity(fields.len()), FIRST_ID);
    for (id, value) in fields {
        if *id > next {
            shape.push(tag::SKIP);
            put_varint(&mut shape, u64::from(id - next));
        }
        shape.push(value.tag);
        next = id + 1;
    }

    let variable = || fields.iter().map(|(_, value)| value).filter(|value| is_variable(value.tag));
    let bytes: usize = variable().map(|value| value.payload.len()).sum();
    let (form, end_bytes) = if u16::try_from(bytes).is_ok() { (NARROW, 2) } else { (WIDE, 4) };
    let has_references = variable().any(|value| value.tag == tag::REFERENCE);
    let mut row = Vec::with_capacity(8 + 17 * shape.len() + bytes);
    row.push(if has_references { form | REFERENCES_FLAG } else { form });
    put_sized(&mut row, &shape);

    let mut end = 0;
    for (_, value) in fields {
        if is_variable(value.tag) {
            end += value.payload.len();
            row.extend_from_slice(&end.to_le_bytes()[..end_bytes]);
        } else {
            row.extend_from_slice(value.payload);
        }
    }
    variable().for_each(|value| row.extend_from_slice(value.payload));
    row
}

impl<'a> RawValue<'a> {
    /// Tag and payload of a value of variable length.
    pub fn as_variable(&self) -> Option<(u8, &'a [u8])> {
        is_variable(self.tag).then_some((self.tag, self.payload))
    }

    /// The inverse.
    pub fn variable(tag: u8, payload: &'a [u8]) -> Result<RawValue<'a>, CodecError> {
        let is_valid = is_variable(tag) && tag != tag::SKIP;
        is_valid.then_some(RawValue { tag, payload }).ok_or(CodecError("row column tag"))
    }

    pub fn as_reference(&self) -> Option<&'a [u8]> {
        (self.tag == tag::REFERENCE).then_some(self.payload)
    }

    pub fn reference(payload: &'a [u8]) -> RawValue<'a> {
        RawValue { tag: tag::REFERENCE, payload }
    }
}
