//! The text and binary forms of `numeric`.

use super::coefficient::Coefficient;
use super::{Decimal, Numeric, SCALE_MAX, overflow};
use crate::digits::{are_digits, split_radix};
use crate::int::is_space;
use crate::{SqlError, SqlResult, binary, sqlstate};
use num_bigint::BigInt;

const SIGN_POSITIVE: u16 = 0x0000;
const SIGN_NEGATIVE: u16 = 0x4000;
const SIGN_NAN: u16 = 0xc000;
const SIGN_INFINITY: u16 = 0xd000;
const SIGN_NEG_INFINITY: u16 = 0xf000;

/// Reads the text form.
pub fn parse(input: &str) -> SqlResult<Numeric> {
    let text = input.trim_matches(is_space);
    let invalid = || SqlError::invalid_text("numeric", input);
    if let Some(special) = special(text) {
        return Ok(special);
    }

    let (negative, body) = match text.as_bytes().first() {
        Some(b'-') => (true, &text[1..]),
        Some(b'+') => (false, &text[1..]),
        _ => (false, text),
    };

    if let (radix @ (2 | 8 | 16), digits) = split_radix(body) {
        let is_valid = !digits.is_empty() && are_digits(digits, radix);
        return if is_valid { build_integer(negative, digits, radix) } else { Err(invalid()) };
    }

    let (mantissa, exponent) = match body.find(['e', 'E']) {
        Some(at) => (&body[..at], parse_exponent(&body[at + 1..]).ok_or_else(invalid)?),
        None => (body, 0),
    };

    let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
    let digits_only = |part: &str| are_digits(part, 10);

    // `.5` and `5.` are numbers, but a single point is none.
    if whole.len() + fraction.len() == 0 || !digits_only(whole) || !digits_only(fraction) {
        return Err(invalid());
    }

    // PostgreSQL refuses such an exponent whatever the digits are, even for zero.
    if exponent.abs() >= i64::from(i32::MAX / 2) {
        return Err(overflow());
    }

    if mantissa.contains('_') {
        return build(negative, &whole.replace('_', ""), &fraction.replace('_', ""), exponent);
    }
    build(negative, whole, fraction, exponent)
}

fn build_integer(negative: bool, digits: &str, radix: u32) -> SqlResult<Numeric> {
    // A decimal digit has less than four bits.
    let digits = digits.trim_start_matches(['0', '_']).replace('_', "");
    if digits.len() as i64 * i64::from(radix.ilog2()) > 4 * super::WHOLE_DIGITS_MAX {
        return Err(overflow());
    }
    let value = BigInt::parse_bytes(digits.as_bytes(), radix).unwrap_or_default();
    Numeric::from_big(if negative { -value } else { value }, 0)
}

fn special(text: &str) -> Option<Numeric> {
    // The shortest of these words is `nan`, the longest `+infinity`.
    if text.len() < 3 || text.len() > 9 || text.ends_with(|c: char| c.is_ascii_digit()) {
        return None;
    }
    match text.to_ascii_lowercase().as_str() {
        "nan" => Some(Numeric::NaN),
        "inf" | "+inf" | "infinity" | "+infinity" => Some(Numeric::Infinity),
        "-inf" | "-infinity" => Some(Numeric::NegInfinity),
        _ => None,
    }
}

/// Reads an exponent. A value that is too large for an integer is replaced by another one that is
/// refused later as well.
fn parse_exponent(text: &str) -> Option<i64> {
    let digits = text.strip_prefix(['+', '-']).unwrap_or(text);
    if digits.is_empty() || !are_digits(digits, 10) {
        return None;
    }
    let value = digits.replace('_', "").parse::<i64>().unwrap_or(i64::from(i32::MAX));
    Some(if text.starts_with('-') { -value } else { value })
}

fn build(negative: bool, whole: &str, fraction: &str, exponent: i64) -> SqlResult<Numeric> {
    // To read millions of digits would take minutes, and no number has so many. Zeros in front are none.
    let digits = whole.bytes().chain(fraction.bytes()).skip_while(|digit| *digit == b'0').count();
    if digits as i64 > super::WHOLE_DIGITS_MAX + i64::from(SCALE_MAX) {
        return Err(overflow());
    }

    let coefficient = read_digits(whole, fraction);
    let coefficient = if negative { coefficient.neg() } else { coefficient };

    let scale = fraction.len() as i64 - exponent;
    if scale <= 0 {
        // A positive exponent beyond the fraction: append zeros, but check the size first.
        if coefficient.is_zero() {
            return Ok(Numeric::ZERO);
        }
        if coefficient.digits() as i64 - scale > super::WHOLE_DIGITS_MAX {
            return Err(overflow());
        }
        return Decimal::checked(coefficient.scale_up(scale.unsigned_abs() as u32), 0);
    }

    // `1e-20000` has more digits behind the point than the type allows.
    if scale > i64::from(SCALE_MAX) {
        return Err(overflow());
    }
    Decimal::checked(coefficient, scale as i32)
}

fn read_digits(whole: &str, fraction: &str) -> Coefficient {
    // 38 digits always fit 128 bits.
    if whole.len() + fraction.len() <= 38 {
        let value = whole
            .bytes()
            .chain(fraction.bytes())
            .fold(0i128, |value, digit| value * 10 + i128::from(digit - b'0'));
        return Coefficient::Small(value);
    }
    let digits: Vec<u8> = whole.bytes().chain(fraction.bytes()).collect();
    Coefficient::from_big(BigInt::parse_bytes(&digits, 10).unwrap_or_default())
}

/// Appends the text form.
pub fn format(value: &Numeric, out: &mut String) {
    let decimal = match value {
        Numeric::NaN => return out.push_str("NaN"),
        Numeric::Infinity => return out.push_str("Infinity"),
        Numeric::NegInfinity => return out.push_str("-Infinity"),
        Numeric::Finite(decimal) => decimal,
    };

    if decimal.coefficient.signum() < 0 {
        out.push('-');
    }

    let (start, scale) = (out.len(), usize::from(decimal.scale));
    decimal.coefficient.push_digits(out);

    // The coefficient has no point. The last `scale` digits stand behind it.
    if scale > 0 {
        // The coefficient of 0.05 is 5, so its zeros are written here.
        let zeros = (scale + 1).saturating_sub(out.len() - start);
        match zeros {
            0 => {}
            1 => out.insert(start, '0'),
            _ => out.insert_str(start, &"0".repeat(zeros)),
        }
        out.insert(out.len() - scale, '.');
    }
}

/// Appends the binary form: base-10000 digits, first weight, sign, display scale.
pub(crate) fn encode(value: &Numeric, out: &mut Vec<u8>) {
    let decimal = match value {
        Numeric::NaN => return put_header(out, 0, 0, SIGN_NAN, 0),
        // The display scale of the infinities says NUMERIC_MAX_PRECISION-free 32 in PostgreSQL's
        // own output functions; receivers ignore it.
        Numeric::Infinity => return put_header(out, 0, 0, SIGN_INFINITY, 0x20),
        Numeric::NegInfinity => return put_header(out, 0, 0, SIGN_NEG_INFINITY, 0x20),
        Numeric::Finite(decimal) => decimal,
    };

    let (groups, weight) = base_10000(decimal);
    let sign = if decimal.coefficient.signum() < 0 { SIGN_NEGATIVE } else { SIGN_POSITIVE };
    put_header(out, groups.len() as u16, weight as u16, sign, decimal.scale);
    groups.iter().for_each(|group| out.extend_from_slice(&group.to_be_bytes()));
}

fn put_header(out: &mut Vec<u8>, count: u16, weight: u16, sign: u16, scale: u16) {
    for field in [count, weight, sign, scale] {
        out.extend_from_slice(&field.to_be_bytes());
    }
}

/// The digits in groups of four, aligned at the decimal point, and the weight of the first group.
/// Groups of zeros at both ends are left out.
///
/// For example, 12345.6 has the groups 1, 2345 and 6000, and weight 1.
fn base_10000(decimal: &Decimal) -> (Vec<u16>, i16) {
    if decimal.coefficient.is_zero() {
        return (Vec::new(), 0);
    }

    let mut digits = decimal.coefficient.to_digits();
    let scale = usize::from(decimal.scale);

    // No group may cross the point, so the digits on both sides are filled up to whole groups.
    let fraction_pad = (4 - scale % 4) % 4;
    digits.extend(std::iter::repeat_n('0', fraction_pad));
    let lead_pad = (4 - digits.len() % 4) % 4;
    digits.insert_str(0, &"000"[..lead_pad]);

    let groups: Vec<u16> = digits
        .as_bytes()
        .chunks(4)
        .map(|group| group.iter().fold(0u16, |value, digit| value * 10 + u16::from(digit - b'0')))
        .collect();

    // The weight is the place of the first group, and the group in front of the point has 0.
    let fraction_groups = (scale + fraction_pad) / 4;
    let mut weight = groups.len() as i32 - 1 - fraction_groups as i32;

    let leading = groups.iter().take_while(|&&group| group == 0).count();
    weight -= leading as i32;

    let trailing = groups.iter().rev().take_while(|&&group| group == 0).count();
    (groups[leading..groups.len() - trailing].to_vec(), weight as i16)
}

/// Reads the binary form.
pub(crate) fn decode(input: &[u8]) -> SqlResult<Numeric> {
    let mut fields =
        input.as_chunks::<2>().0.iter().map(|pair| u16::from_be_bytes([pair[0], pair[1]]));
    let mut next = || fields.next().ok_or_else(binary::short);
    let (count, weight, sign, scale) = (next()?, next()? as i16, next()?, next()?);

    match sign {
        SIGN_POSITIVE | SIGN_NEGATIVE => {}
        // These have no digits.
        SIGN_NAN => return Ok(Numeric::NaN),
        SIGN_INFINITY => return Ok(Numeric::Infinity),
        SIGN_NEG_INFINITY => return Ok(Numeric::NegInfinity),
        _ => return Err(bad("invalid sign in external \"numeric\" value")),
    }

    // PostgreSQL uses the upper two bits for other things.
    if scale & !0x3fff != 0 {
        return Err(bad("invalid scale in external \"numeric\" value"));
    }
    // The length is checked before the count decides how much memory is allocated.
    if input.len() < 8 + 2 * usize::from(count) {
        return Err(binary::short());
    }

    let mut digits = String::with_capacity(usize::from(count) * 4);
    for _ in 0..count {
        let group = next()?;
        if group > 9999 {
            return Err(bad("invalid digit in external \"numeric\" value"));
        }
        digits.push_str(&format!("{group:04}"));
    }

    if input.len() != 8 + 2 * usize::from(count) {
        return Err(SqlError::bad_binary("incorrect binary data format"));
    }

    assemble(sign == SIGN_NEGATIVE, &digits, i64::from(count), i64::from(weight), i32::from(scale))
}

fn bad(message: &str) -> SqlError {
    SqlError::new(sqlstate::INVALID_BINARY_REPRESENTATION, message)
}

/// Builds a number from its groups. Digits beyond the display scale are cut off, not rounded.
fn assemble(
    negative: bool,
    digits: &str,
    count: i64,
    weight: i64,
    scale: i32,
) -> SqlResult<Numeric> {
    // The place of the last group, in decimal digits.
    let exponent = (weight - count + 1) * 4;
    let coefficient = read_digits(digits, "");
    let coefficient = if negative { coefficient.neg() } else { coefficient };
    // The number is coefficient * 10^exponent.
    let shift = exponent + i64::from(scale);
    let coefficient = if shift >= 0 {
        coefficient.scale_up(shift as u32)
    } else {
        coefficient.div_power(shift.unsigned_abs() as u32).0
    };
    Decimal::checked(coefficient, scale)
}
