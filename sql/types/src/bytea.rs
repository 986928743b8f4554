//! `bytea`: hex and escape formats.

use crate::{ByteaOutput, SqlError, SqlResult, sqlstate};

pub(crate) fn parse(input: &str) -> SqlResult<Vec<u8>> {
    match input.strip_prefix("\\x") {
        Some(digits) => decode_hex(digits),
        None => decode_escape(input),
    }
}

/// Pairs of hexadecimal digits; white space between pairs is skipped.
pub fn decode_hex(text: &str) -> SqlResult<Vec<u8>> {
    if let Some(bytes) = decode_digits(text) {
        return Ok(bytes);
    }

    let mut out = Vec::with_capacity(text.len() / 2);
    let mut chars = text.chars();
    while let Some(high) = chars.next() {
        // Spaces may stand between two bytes, but not inside one.
        if matches!(high, ' ' | '\n' | '\t' | '\r') {
            continue;
        }
        let high = hex_digit(high)?;
        let low = chars
            .next()
            .ok_or_else(|| invalid("invalid hexadecimal data: odd number of digits".to_owned()))?;
        out.push(high << 4 | hex_digit(low)?);
    }
    Ok(out)
}

/// Pairs of hexadecimal digits and nothing else.
pub(crate) fn decode_digits(text: &str) -> Option<Vec<u8>> {
    // The crate would skip a `0x` in front.
    const_hex::check_raw(text).then(|| const_hex::decode(text).ok()).flatten()
}

fn hex_digit(digit: char) -> SqlResult<u8> {
    digit
        .to_digit(16)
        .map(|value| value as u8)
        .ok_or_else(|| invalid(format!("invalid hexadecimal digit: \"{digit}\"")))
}

fn invalid(message: String) -> SqlError {
    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
}

/// `\\` is a backslash, `\ooo` a byte, everything else itself.
pub fn decode_escape(text: &str) -> SqlResult<Vec<u8>> {
    let bytes = text.as_bytes();
    let mut out = Vec::with_capacity(bytes.len());
    let mut at = 0;
    while at < bytes.len() {
        if bytes[at] != b'\\' {
            // Bytes of a longer UTF-8 character pass one by one.
            out.push(bytes[at]);
            at += 1;
        } else if bytes.get(at + 1) == Some(&b'\\') {
            out.push(b'\\');
            at += 2;
        } else {
            // A single backslash must begin three octal digits.
            out.push(octal(&bytes[at + 1..]).ok_or_else(|| {
                SqlError::new(
                    sqlstate::INVALID_TEXT_REPRESENTATION,
                    "invalid input syntax for type bytea",
                )
            })?);
            at += 4;
        }
    }

    Ok(out)
}

fn octal(digits: &[u8]) -> Option<u8> {
    match digits {
        // A first digit of at most 3 keeps the number within a byte.
        [a @ b'0'..=b'3', b @ b'0'..=b'7', c @ b'0'..=b'7', ..] => {
            Some((a - b'0') << 6 | (b - b'0') << 3 | (c - b'0'))
        }
        _ => None,
    }
}

pub(crate) fn format(value: &[u8], output: ByteaOutput, out: &mut String) {
    match output {
        ByteaOutput::Hex => {
            out.push_str("\\x");
            encode_hex(value, out);
        }
        ByteaOutput::Escape => encode_escape(value, out),
    }
}

/// Appends lower-case hexadecimal digits.
pub fn encode_hex(value: &[u8], out: &mut String) {
    out.reserve(value.len() * 2);

    // Piece by piece, so that the digits need no memory of their own.
    let mut buffer = [0; 256];
    for piece in value.chunks(buffer.len() / 2) {
        let digits = const_hex::encode_to_str(piece, &mut buffer[..2 * piece.len()]);
        out.push_str(digits.expect("each byte has room for two digits"));
    }
}

/// Appends printable ASCII as it is, the rest in octal.
pub fn encode_escape(value: &[u8], out: &mut String) {
    for &byte in value {
        match byte {
            b'\\' => out.push_str("\\\\"),
            0x20..=0x7e => out.push(char::from(byte)),
            other => out.push_str(&format!("\\{other:03o}")),
        }
    }
}
