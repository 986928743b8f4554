//! `pg_lsn`: a position in a write-ahead log, two numbers in hexadecimal. The value is kept as an
//! `int8` with its highest bit turned over, so that it sorts as the unsigned number that it is.

use crate::{SqlError, SqlResult};

/// Most digits on either side of the slash.
const DIGITS_MAX: usize = 8;

/// The value of a number without a sign.
pub fn from_bits(bits: u64) -> i64 {
    // With the highest bit inverted, numbers with a sign have the same order.
    (bits ^ (1 << 63)) as i64
}

/// The number without a sign.
pub fn to_bits(value: i64) -> u64 {
    value as u64 ^ (1 << 63)
}

pub(crate) fn parse(input: &str) -> SqlResult<i64> {
    let number = |digits: &str| {
        let is_number = !digits.is_empty()
            && digits.len() <= DIGITS_MAX
            && digits.bytes().all(|byte| byte.is_ascii_hexdigit());
        u64::from_str_radix(digits, 16).ok().filter(|_| is_number)
    };

    let halves = input.split_once('/');
    let halves = halves.and_then(|(high, low)| Some((number(high)?, number(low)?)));
    match halves {
        // In `16/B374D848` the upper 32 bits stand in front of the slash.
        Some((high, low)) => Ok(from_bits(high << 32 | low)),
        None => Err(SqlError::invalid_text("pg_lsn", input)),
    }
}

pub(crate) fn format(value: i64, out: &mut String) {
    let bits = to_bits(value);
    out.push_str(&format!("{:X}/{:X}", bits >> 32, bits & 0xffff_ffff));
}
