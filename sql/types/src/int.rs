//! `smallint`, `integer`, `bigint`, `oid`.

use crate::digits::{run_length, split_radix};
use crate::{SqlError, SqlResult};

/// C's isspace, which PostgreSQL's input functions skip.
pub(crate) fn is_space(c: char) -> bool {
    matches!(c, ' ' | '\t' | '\n' | '\r' | '\x0b' | '\x0c')
}

/// Why a text is no integer.
enum Problem {
    Syntax,
    Range,
}

pub(crate) fn parse_int2(input: &str) -> SqlResult<i16> {
    narrow(input, "smallint", i16::MIN.into())
}

pub(crate) fn parse_int4(input: &str) -> SqlResult<i32> {
    narrow(input, "integer", i32::MIN.into())
}

pub(crate) fn parse_int8(input: &str) -> SqlResult<i64> {
    narrow(input, "bigint", i64::MIN.into())
}

fn narrow<T: TryFrom<i128>>(input: &str, type_name: &str, lowest: i128) -> SqlResult<T> {
    match parse_wide(input, -lowest).and_then(|wide| T::try_from(wide).map_err(|_| Problem::Range))
    {
        Ok(value) => Ok(value),
        Err(Problem::Syntax) => Err(SqlError::invalid_text(type_name, input)),
        Err(Problem::Range) => Err(SqlError::text_out_of_range(type_name, input)),
    }
}

/// Optional sign and digits with spaces around.
fn parse_wide(input: &str, most: i128) -> Result<i128, Problem> {
    let text = input.trim_matches(is_space);
    let (negative, digits) = match text.as_bytes().first() {
        Some(b'-') => (true, &text[1..]),
        Some(b'+') => (false, &text[1..]),
        _ => (false, text),
    };

    let (radix, digits) = split_radix(digits);
    let digits_end = run_length(digits.as_bytes(), radix);
    if digits_end == 0 {
        return Err(Problem::Syntax);
    }

    // `-9223372036854775808` fits a `bigint`, but its digits alone do not: hence the wider type.
    let mut value: i128 = 0;
    for digit in digits[..digits_end].bytes().filter_map(|byte| char::from(byte).to_digit(radix)) {
        value = value * i128::from(radix) + i128::from(digit);
        if value > most {
            // PostgreSQL stops at the overflow and does not look at what follows.
            return Err(Problem::Range);
        }
    }

    if digits_end < digits.len() {
        return Err(Problem::Syntax);
    }
    Ok(if negative { -value } else { value })
}

/// C's strtoul, then the check of `oidin`: negative numbers wrap as 32-bit values do.
pub(crate) fn parse_oid(input: &str, type_name: &str) -> SqlResult<u32> {
    // Of the other forms of integers, C knows only the hexadecimal one.
    if input.contains('_')
        || matches!(split_radix(input.trim_start_matches(|c: char| !c.is_ascii_digit())).0, 2 | 8)
    {
        return Err(SqlError::invalid_text(type_name, input));
    }
    match parse_wide(input, u64::MAX.into()) {
        Ok(value) => u32::try_from(value)
            .ok()
            // An unsigned long that is a negative int when read so, as C reads "-1".
            .or_else(|| i32::try_from(value as i64).ok().map(|negative| negative as u32))
            .ok_or_else(|| SqlError::text_out_of_range(type_name, input)),
        Err(Problem::Syntax) => Err(SqlError::invalid_text(type_name, input)),
        Err(Problem::Range) => Err(SqlError::text_out_of_range(type_name, input)),
    }
}

/// The same in PostgreSQL 18, where a leading zero begins an octal number.
pub(crate) fn parse_c_oid(input: &str, type_name: &str) -> SqlResult<u32> {
    let text = input.trim_ascii();
    if !matches!(text.strip_prefix(['+', '-']).unwrap_or(text).as_bytes(), [b'0', b'0'..=b'9', ..])
    {
        return parse_oid(input, type_name);
    }
    let value =
        i128::from_str_radix(text, 8).map_err(|_| SqlError::invalid_text(type_name, input))?;
    parse_oid(&value.to_string(), type_name)
        .map_err(|_| SqlError::text_out_of_range(type_name, input))
}

/// Appends decimal digits without going through the formatting machinery.
pub(crate) fn format(value: i64, out: &mut String) {
    let mut buffer = [0u8; 20];
    let mut at = buffer.len();

    // The lowest number has no positive counterpart in `i64`.
    let mut rest = value.unsigned_abs();

    // The last digit comes first, so the buffer is filled from its end.
    loop {
        at -= 1;
        buffer[at] = b'0' + (rest % 10) as u8;
        rest /= 10;
        if rest == 0 {
            break;
        }
    }

    if value < 0 {
        out.push('-');
    }
    out.extend(buffer[at..].iter().map(|&digit| char::from(digit)));
}
