//! Coordinates as text.

use std::fmt::Write;

/// The decimals of a format that has no argument for them.
pub(crate) const DECIMALS: i32 = 15;

/// The shortest digits that read back as the value, rounded to at most so many decimals.
pub(crate) fn write(out: &mut String, value: f64, decimals: i32) {
    if !value.is_finite() || value == 0.0 {
        return out.push_str(match value {
            0.0 => "0",
            f64::INFINITY => "Infinity",
            f64::NEG_INFINITY => "-Infinity",
            _ => "NaN",
        });
    }

    let shortest = format!("{:e}", value.abs());
    let (mantissa, exponent) = shortest.split_once('e').unwrap_or((&shortest, "0"));
    let exponent: i32 = exponent.parse().unwrap_or(0);
    let digits: Vec<u8> = mantissa.bytes().filter(u8::is_ascii_digit).collect();
    let is_plain = value.abs() > 1e-8 && value.abs() < 1e15;
    let whole = if is_plain { exponent + 1 } else { 1 };

    let text = rounded(digits, whole, decimals.clamp(0, 400) as usize);
    if value < 0.0 && text != "0" {
        out.push('-');
    }
    out.push_str(&text);
    if !is_plain {
        let _ = write!(out, "e{exponent:+}");
    }
}

/// `whole` of the digits stand before the point. A half goes to the even side.
fn rounded(mut digits: Vec<u8>, whole: i32, decimals: usize) -> String {
    // One zero more takes a carry.
    let zeroes = (1 - whole).max(0) as usize + 1;
    digits.splice(0..0, std::iter::repeat_n(b'0', zeroes));
    let whole = (whole + zeroes as i32) as usize;
    digits.resize(digits.len().max(whole), b'0');

    let rest = digits.split_off(digits.len().min(whole + decimals));
    let is_odd = digits.last().is_some_and(|digit| digit % 2 == 1);
    if rest[..] > b"5"[..] || rest == b"5" && is_odd {
        for digit in digits.iter_mut().rev() {
            *digit = if *digit == b'9' { b'0' } else { *digit + 1 };
            if *digit != b'0' {
                break;
            }
        }
    }

    let text = String::from_utf8_lossy(&digits);
    let (before, after) = text.split_at(whole);
    let before = Some(before.trim_start_matches('0')).filter(|own| !own.is_empty()).unwrap_or("0");
    match after.trim_end_matches('0') {
        "" => before.to_owned(),
        after => format!("{before}.{after}"),
    }
}

pub(crate) fn write_all(
    out: &mut String,
    values: impl IntoIterator<Item = f64>,
    separator: &str,
    decimals: i32,
) {
    super::joined(out, values, separator, |out, value| write(out, value, decimals));
}
