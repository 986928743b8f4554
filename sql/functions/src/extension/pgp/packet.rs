//! The packets of OpenPGP.

use crate::extension::cipher::failure;
use crypto_bigint::BoxedUint;
use types::{SqlError, SqlResult};

pub(super) const PUBLIC_SESSION_KEY: u8 = 1;
pub(super) const SESSION_KEY: u8 = 3;
pub(super) const SECRET_SUBKEY: u8 = 7;
pub(super) const COMPRESSED: u8 = 8;
pub(super) const DATA: u8 = 9;
pub(super) const LITERAL: u8 = 11;
pub(super) const PUBLIC_SUBKEY: u8 = 14;
pub(super) const CHECKED_DATA: u8 = 18;

/// Larger keys would keep a processor for seconds.
const NUMBER_BITS_MAX: usize = 8192;

pub(super) fn corrupt() -> SqlError {
    failure("Wrong key or corrupt data")
}

pub(super) struct Reader<'a>(pub(super) &'a [u8]);

impl<'a> Reader<'a> {
    pub(super) fn take(&mut self, count: usize) -> SqlResult<&'a [u8]> {
        self.0.split_off(..count).ok_or_else(corrupt)
    }

    /// Of so many bytes, the high one first.
    pub(super) fn length(&mut self, bytes: usize) -> SqlResult<usize> {
        Ok(self.take(bytes)?.iter().fold(0, |length, byte| length << 8 | usize::from(*byte)))
    }

    pub(super) fn number(&mut self) -> SqlResult<BoxedUint> {
        let bits =
            Some(self.length(2)?).filter(|bits| *bits <= NUMBER_BITS_MAX).ok_or_else(corrupt)?;
        Ok(number_of(self.take(bits.div_ceil(8))?))
    }
}

/// The time of operations on it depends on the length of `bytes` alone.
pub(super) fn number_of(bytes: &[u8]) -> BoxedUint {
    BoxedUint::from_be_slice_truncated(bytes, 8 * bytes.len().max(1) as u32)
}

pub(super) fn put_number(number: &BoxedUint, out: &mut Vec<u8>) {
    out.extend((number.bit_width_vartime() as u16).to_be_bytes());
    out.extend(number.to_be_bytes_trimmed_vartime());
}

/// Each with its tag.
pub(super) fn packets(bytes: &[u8]) -> SqlResult<Vec<(u8, Vec<u8>)>> {
    let (mut rest, mut all) = (Reader(bytes), Vec::new());
    while let Ok(&[head]) = rest.take(1) {
        if head & 0x80 == 0 {
            return Err(corrupt());
        }
        // The old format, whose last packet may run to the end.
        if head & 0x40 == 0 {
            let length = if head & 3 == 3 { rest.0.len() } else { rest.length(1 << (head & 3))? };
            all.push((head >> 2 & 0xf, rest.take(length)?.to_vec()));
            continue;
        }

        let (mut body, mut is_partial) = (Vec::new(), true);
        while is_partial {
            let first = rest.length(1)?;
            is_partial = (224..255).contains(&first);
            let length = match first {
                ..192 => first,
                192..224 => ((first - 192) << 8) + rest.length(1)? + 192,
                255 => rest.length(4)?,
                _ => 1 << (first & 0x1f),
            };
            body.extend(rest.take(length)?);
        }
        all.push((head & 0x3f, body));
    }
    Ok(all)
}

pub(super) fn put(tag: u8, body: &[u8], out: &mut Vec<u8>) {
    out.push(0xc0 | tag);
    match body.len() {
        length @ ..192 => out.push(length as u8),
        length => out.extend(std::iter::once(255).chain((length as u32).to_be_bytes())),
    }
    out.extend(body);
}
