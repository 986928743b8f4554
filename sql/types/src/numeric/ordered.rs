//! The key form of `numeric`: comparing the bytes compares the numbers.
//!
//! ```text
//!  class | exponent (3 bytes) | pairs of digits, each plus 1 | 00
//! ```
//!
//! Only finite values other than zero have more than the class byte. The digits are significant
//! ones, without trailing zeros, so equal values have equal keys and the display scale is lost.
//! Each pair is stored plus one, so that the zero at the end is lower than all pairs. For negative
//! values all bytes after the class are inverted.

use super::{Decimal, Numeric};
use primitives::codec::{CodecError, KeyReader};

const NEG_INFINITY: u8 = 0x01;
const NEGATIVE: u8 = 0x02;
const ZERO: u8 = 0x03;
const POSITIVE: u8 = 0x04;
const INFINITY: u8 = 0x05;
const NAN: u8 = 0x06;

/// Added to the exponent, so that it is positive and fits three bytes.
const EXPONENT_BIAS: i32 = 1 << 20;

/// Appends the key form.
pub(crate) fn put_key(value: &Numeric, out: &mut Vec<u8>) {
    let decimal = match value {
        Numeric::NegInfinity => return out.push(NEG_INFINITY),
        Numeric::Infinity => return out.push(INFINITY),
        Numeric::NaN => return out.push(NAN),
        Numeric::Finite(decimal) => decimal,
    };
    let Some(exponent) = decimal.exponent() else { return out.push(ZERO) };

    let negative = decimal.coefficient.signum() < 0;
    out.push(if negative { NEGATIVE } else { POSITIVE });

    let start = out.len();

    // No number has more than 131072 digits before the point, so three bytes are enough.
    out.extend_from_slice(&(exponent + EXPONENT_BIAS).to_be_bytes()[1..]);

    let digits = decimal.coefficient.to_digits();
    for pair in digits.trim_end_matches('0').as_bytes().chunks(2) {
        // Two digits become one byte from 1 to 100, so that 0 can end the number.
        let low = pair.get(1).map_or(0, |digit| digit - b'0');
        out.push((pair[0] - b'0') * 10 + low + 1);
    }

    out.push(0);
    // Negative numbers have the opposite order: -20 is lower than -3.
    if negative {
        out[start..].iter_mut().for_each(|byte| *byte = !*byte);
    }
}

/// Reads a value that [`put_key`] has written.
pub(crate) fn read_key(reader: &mut KeyReader<'_>) -> Result<Numeric, CodecError> {
    let negative = match reader.byte()? {
        NEG_INFINITY => return Ok(Numeric::NegInfinity),
        INFINITY => return Ok(Numeric::Infinity),
        NAN => return Ok(Numeric::NaN),
        ZERO => return Ok(Numeric::ZERO),
        NEGATIVE => true,
        POSITIVE => false,
        _ => return Err(CodecError("numeric key")),
    };

    // The bytes of negative numbers were inverted.
    let mask = if negative { 0xff } else { 0 };
    let [a, b, c] = reader.array::<3>()?.map(|byte| byte ^ mask);
    let exponent = i32::from_be_bytes([0, a, b, c]) - EXPONENT_BIAS;

    let mut digits = String::new();
    loop {
        match reader.byte()? ^ mask {
            0 => break,
            pair @ 1..=100 => {
                digits.push(char::from(b'0' + (pair - 1) / 10));
                digits.push(char::from(b'0' + (pair - 1) % 10));
            }
            _ => return Err(CodecError("numeric key digits")),
        }
    }

    // The last pair may end with a zero that is no digit of the number.
    let significant = digits.trim_end_matches('0').len();
    digits.truncate(significant.max(1));

    let sign = if negative { "-" } else { "" };

    // The exponent is that of the first digit, but the digits are read as an integer.
    let shift = exponent + 1 - digits.len() as i32;
    let value = super::io::parse(&format!("{sign}{digits}e{shift}"))
        .map_err(|_| CodecError("numeric key range"))?;
    Ok(value)
}

/// The exponent of every valid number fits the three bytes.
const _: () = assert!(super::WHOLE_DIGITS_MAX < (EXPONENT_BIAS as i64));

impl Decimal {
    /// Appends the mantissa for stored rows, in as few bytes as possible.
    pub(crate) fn put_mantissa(&self, out: &mut Vec<u8>) {
        match &self.coefficient {
            super::Coefficient::Small(value) => {
                out.extend_from_slice(trim_sign_bytes(&value.to_le_bytes()));
            }
            super::Coefficient::Big(value) => out.extend_from_slice(&value.to_signed_bytes_le()),
        }
    }

    /// Reads a mantissa that [`Decimal::put_mantissa`] has written.
    #[inline]
    pub(crate) fn from_tuple(scale: u16, bytes: &[u8]) -> Decimal {
        if bytes.len() <= 16 {
            // High bytes that only repeat the sign are not stored.
            let sign = -i128::from(bytes.last().is_some_and(|top| top & 0x80 != 0));
            let value = bytes.iter().rfold(sign, |value, byte| value << 8 | i128::from(*byte));
            return Decimal { coefficient: super::Coefficient::Small(value), scale };
        }

        let value = num_bigint::BigInt::from_signed_bytes_le(bytes);
        Decimal { coefficient: super::Coefficient::from_big(value), scale }
    }
}

/// Removes high bytes that only repeat the sign.
fn trim_sign_bytes(bytes: &[u8]) -> &[u8] {
    let mut end = bytes.len();
    while end > 1 {
        let (top, below) = (bytes[end - 1], bytes[end - 2]);
        let redundant = (top == 0 && below & 0x80 == 0) || (top == 0xff && below & 0x80 != 0);
        if !redundant {
            break;
        }
        end -= 1;
    }
    &bytes[..end]
}
