//! Values of columns before they are decoded.

use super::payload::{NOT_UTF8, read_payload, tag};
use crate::Datum;
use primitives::codec::CodecError;

/// A column's value, not decoded yet.
#[derive(Clone, Copy, Debug)]
pub struct RawValue<'a> {
    pub(super) tag: u8,
    pub(super) payload: &'a [u8],
}

impl<'a> RawValue<'a> {
    /// Is it NULL?
    #[inline]
    pub fn is_null(&self) -> bool {
        self.tag == tag::NULL
    }

    /// A bool.
    #[inline]
    pub fn as_bool(&self) -> Option<bool> {
        self.fixed::<1>(tag::BOOL).map(|[byte]| byte != 0)
    }

    /// An int4, or an int2 that was stored before its column was widened.
    #[inline]
    pub fn as_int4(&self) -> Option<i32> {
        let narrower = || self.fixed(tag::INT2).map(i16::from_le_bytes).map(i32::from);
        self.fixed(tag::INT4).map(i32::from_le_bytes).or_else(narrower)
    }

    /// An int8, or a narrower integer likewise.
    #[inline]
    pub fn as_int8(&self) -> Option<i64> {
        self.fixed(tag::INT8).map(i64::from_le_bytes).or_else(|| self.as_int4().map(i64::from))
    }

    /// A float8.
    #[inline]
    pub fn as_float8(&self) -> Option<f64> {
        self.fixed(tag::FLOAT8).map(f64::from_le_bytes)
    }

    /// The days of a date.
    #[inline]
    pub fn as_date(&self) -> Option<i32> {
        self.fixed(tag::DATE).map(i32::from_le_bytes)
    }

    /// The microseconds of a timestamp.
    #[inline]
    pub fn as_timestamp(&self) -> Option<i64> {
        self.fixed(tag::TIMESTAMP).map(i64::from_le_bytes)
    }

    /// The microseconds of a timestamptz.
    #[inline]
    pub fn as_timestamptz(&self) -> Option<i64> {
        self.fixed(tag::TIMESTAMPTZ).map(i64::from_le_bytes)
    }

    /// Coefficient and scale of a numeric whose coefficient fits 64 bits.
    #[inline]
    pub fn as_decimal(&self) -> Option<(i64, u8)> {
        let bytes: [u8; 9] = self.fixed(tag::DECIMAL)?;
        let (coefficient, scale) = bytes.split_first_chunk()?;
        Some((i64::from_le_bytes(*coefficient), scale[0]))
    }

    /// A text.
    #[inline]
    pub fn as_text(&self) -> Option<Result<&'a str, CodecError>> {
        let text = || std::str::from_utf8(self.payload).map_err(|_| NOT_UTF8);
        (self.tag == tag::TEXT).then(text)
    }

    /// Decodes.
    #[inline]
    pub fn to_datum(&self) -> Result<Datum, CodecError> {
        read_payload(self.tag, self.payload, 0)
    }

    #[inline]
    fn fixed<const N: usize>(&self, tag: u8) -> Option<[u8; N]> {
        if super::retag::reads_as(self.tag, tag) { self.payload.try_into().ok() } else { None }
    }
}
