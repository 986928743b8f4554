//! Integers of variable length (LEB128): seven bits a byte, low bits first. The top bit says that another byte follows.
//!
//! Rows, descriptors, backups and the write-ahead log are stored with these bytes.

use crate::codec::CodecError;

/// Appends an unsigned integer.
#[inline]
pub fn put_varint(out: &mut Vec<u8>, mut value: u64) {
    while value >= 0x80 {
        out.push(value as u8 | 0x80);
        value >>= 7;
    }
    out.push(value as u8);
}

/// Reads what [`put_varint`] wrote.
#[inline]
pub fn take_varint(rest: &mut &[u8]) -> Result<u64, CodecError> {
    match rest.split_first() {
        // Most are small.
        Some((&byte, after)) if byte < 0x80 => {
            *rest = after;
            Ok(u64::from(byte))
        }
        _ => take_long_varint(rest),
    }
}

fn take_long_varint(rest: &mut &[u8]) -> Result<u64, CodecError> {
    let mut value = 0u64;
    // Ten groups of seven bits hold every number of 64 bits.
    for (at, &byte) in rest.iter().take(10).enumerate() {
        value |= u64::from(byte & 0x7f) << (7 * at as u32);
        if byte < 0x80 {
            *rest = &rest[at + 1..];
            return Ok(value);
        }
    }
    Err(CodecError("integer"))
}

/// Small magnitudes of either sign become small unsigned numbers.
#[inline]
pub fn zigzag(value: i64) -> u64 {
    ((value << 1) ^ (value >> 63)) as u64
}

/// Undoes [`zigzag`].
#[inline]
pub fn unzigzag(value: u64) -> i64 {
    (value >> 1) as i64 ^ -((value & 1) as i64)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// These bytes stay readable for ever.
    #[test]
    fn numbers_have_their_kept_bytes() {
        let largest = b"\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01";
        let kept: [(u64, &[u8]); 4] =
            [(0, b"\0"), (127, b"\x7f"), (300, b"\xac\x02"), (u64::MAX, largest)];
        for (number, bytes) in kept {
            let mut out = Vec::new();
            put_varint(&mut out, number);
            assert_eq!((&out[..], take_varint(&mut &out[..])), (bytes, Ok(number)));
            assert!(take_varint(&mut &bytes[..bytes.len() - 1]).is_err());
        }

        let signed = [0, -1, 1, i64::MIN];
        assert_eq!(signed.map(zigzag), [0, 1, 2, u64::MAX]);
        assert_eq!(signed.map(zigzag).map(unzigzag), signed);
    }
}
