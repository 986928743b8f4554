//! `bit(n)` and `bit varying(n)`: the digits are kept as text, which compares as bit strings do.

use crate::oid::{self, Oid};
use crate::{Datum, SqlError, SqlResult, binary, sqlstate};
use std::sync::Arc;

pub(crate) fn parse(input: &str) -> SqlResult<String> {
    let problem = |digit: char, kind: &str| {
        let message = format!("\"{digit}\" is not a valid {kind} digit");
        SqlError::new(sqlstate::INVALID_TEXT_REPRESENTATION, message)
    };

    if let Some(digits) = input.strip_prefix(['x', 'X']) {
        let mut out = String::with_capacity(digits.len() * 4);
        for digit in digits.chars() {
            let value = digit.to_digit(16).ok_or_else(|| problem(digit, "hexadecimal"))?;

            // Each digit stands for four bits.
            out.push_str(&format!("{value:04b}"));
        }
        return Ok(out);
    }

    // Without a letter in front the digits are binary.
    let digits = input.strip_prefix(['b', 'B']).unwrap_or(input);
    match digits.chars().find(|digit| !matches!(digit, '0' | '1')) {
        Some(digit) => Err(problem(digit, "binary")),
        None => Ok(digits.to_owned()),
    }
}

/// Enforces the declared length. Written casts cut and fill up, assignments refuse.
pub(crate) fn fit(
    digits: Arc<str>,
    type_oid: Oid,
    length: i32,
    explicit: bool,
) -> SqlResult<Datum> {
    let wanted = length.max(0) as usize;
    // `bit(n)` has exactly n digits, `bit varying(n)` at most n.
    let is_exact = type_oid == oid::BIT;
    if digits.len() == wanted || (!is_exact && digits.len() < wanted) {
        return Ok(Datum::Text(digits));
    }

    if explicit {
        let kept = &digits[..digits.len().min(wanted)];

        // `B'101'::bit(5)` gives `10100`: the zeros come at the end, unlike in numbers.
        return Ok(Datum::Text(match is_exact {
            true => [kept, &"0".repeat(wanted - kept.len())].concat().into(),
            false => kept.into(),
        }));
    }

    Err(match is_exact {
        true => SqlError::new(
            sqlstate::STRING_DATA_LENGTH_MISMATCH,
            format!("bit string length {} does not match type bit({length})", digits.len()),
        ),
        false => SqlError::new(
            sqlstate::STRING_DATA_RIGHT_TRUNCATION,
            format!("bit string too long for type bit varying({length})"),
        ),
    })
}

/// The number of digits, then the bits, the last byte filled up with zeros.
pub(crate) fn encode(digits: &str, out: &mut Vec<u8>) {
    out.extend_from_slice(&(digits.len() as i32).to_be_bytes());

    // The lowest bit of the character `1` is set, and that of `0` is not.
    let byte = |part: &[u8]| {
        let bits = part.iter().enumerate().map(|(at, digit)| (digit & 1) << (7 - at));
        bits.sum::<u8>()
    };
    out.extend(digits.as_bytes().chunks(8).map(byte));
}

pub(crate) fn decode(input: &[u8]) -> SqlResult<String> {
    let (length, bytes) = input.split_first_chunk::<4>().ok_or_else(binary::short)?;
    let length = usize::try_from(i32::from_be_bytes(*length))
        .map_err(|_| SqlError::bad_binary("invalid length in external bit string"))?;
    if bytes.len() != length.div_ceil(8) {
        return Err(binary::short());
    }

    let mut digits: String = bytes.iter().map(|byte| format!("{byte:08b}")).collect();

    // The last byte was filled up with zeros.
    digits.truncate(length);
    Ok(digits)
}

/// The longest bit string that a type modifier can ask for.
const BITS_MAX: i32 = i32::MAX - 7;

/// The lowest bits of a number, as a cast to `bit(n)` takes them; `width`: bits of the number.
pub(crate) fn from_integer(value: i64, width: usize, length: i32) -> String {
    // `bit` alone means `bit(1)`.
    let length = if (1..=BITS_MAX).contains(&length) { length as usize } else { 1 };
    let all = format!("{value:064b}");
    let all = &all[64 - width..];
    match length.checked_sub(width) {
        // The sign fills up on the left.
        Some(more) => format!("{}{all}", all[..1].repeat(more)),
        None => all[width - length..].to_owned(),
    }
}

/// The number that the digits are; `width`: bits of the number.
pub(crate) fn to_integer(digits: &str, width: usize) -> SqlResult<i64> {
    if digits.len() > width {
        return Err(SqlError::out_of_range(if width == 32 { "integer" } else { "bigint" }));
    }
    let value = digits.bytes().fold(0u64, |value, digit| value << 1 | u64::from(digit & 1));

    // If all bits are given, the first one is the sign: 32 ones are -1.
    Ok(if width == 32 { i64::from(value as u32 as i32) } else { value as i64 })
}
