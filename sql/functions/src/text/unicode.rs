//! `unistr`: characters by their numbers.

use crate::errors::invalid_parameter;
use crate::native::{text as text_result, text_of};
use crate::{EvalContext, Function};
use types::oid::TEXT;
use types::{Datum, SqlError, SqlResult, sqlstate};

/// `unistr('d\0061t\+000061')` is `data`.
fn unistr(args: &[Datum], _: &EvalContext<'_>) -> SqlResult<Datum> {
    let mut out = String::new();
    let mut rest = text_of(&args[0])?;
    let mut high = None;
    while let Some(at) = rest.find('\\') {
        // The second half of a character must follow the first one directly.
        if high.is_some() && at > 0 {
            return Err(bad_pair());
        }
        out.push_str(&rest[..at]);
        rest = &rest[at + 1..];

        // Two backslashes are one.
        if let Some(behind) = rest.strip_prefix('\\') {
            if high.is_some() {
                return Err(bad_pair());
            }
            out.push('\\');
            rest = behind;
            continue;
        }

        let (number, behind) = number(rest).ok_or_else(bad_escape)?;
        rest = behind;
        // Two halves make a character beyond 65,535.
        let number = match (high.take(), number) {
            (None, 0xd800..=0xdbff) => {
                high = Some(number);
                continue;
            }
            (Some(high), 0xdc00..=0xdfff) => 0x10000 + ((high - 0xd800) << 10) + (number - 0xdc00),
            (None, 0xdc00..=0xdfff) | (Some(_), _) => return Err(bad_pair()),
            (None, number) => number,
        };

        // A text of PostgreSQL cannot have the character 0.
        out.push(character(number)?);
    }

    if high.is_some() {
        return Err(bad_pair());
    }
    out.push_str(rest);
    text_result(out)
}

fn character(number: u32) -> SqlResult<char> {
    let valid = char::from_u32(number).filter(|c| *c != '\0');
    valid.ok_or_else(|| invalid_parameter(format!("invalid Unicode code point: {number:04X}")))
}

/// The number at the start of an escape, and what follows it.
fn number(text: &str) -> Option<(u32, &str)> {
    // The four forms have numbers of different lengths: `\0061`, `\+000061`, `\u0061`, `\U00000061`.
    let (skip, digits) = match text.as_bytes().first()? {
        b'+' => (1, 6),
        b'u' => (1, 4),
        b'U' => (1, 8),
        _ => (0, 4),
    };

    let shown = text.get(skip..skip + digits)?;
    let is_number = shown.bytes().all(|byte| byte.is_ascii_hexdigit());
    let number = u32::from_str_radix(shown, 16).ok().filter(|_| is_number)?;
    Some((number, &text[skip + digits..]))
}

fn bad_escape() -> SqlError {
    SqlError::new(sqlstate::SYNTAX_ERROR, "invalid Unicode escape")
        .with_hint("Unicode escapes must be \\XXXX, \\+XXXXXX, \\uXXXX, or \\UXXXXXXXX.")
}

fn bad_pair() -> SqlError {
    SqlError::new(sqlstate::SYNTAX_ERROR, "invalid Unicode surrogate pair")
}

pub(super) const FUNCTIONS: &[Function] = &[Function::new("unistr", &[TEXT], TEXT, unistr)];
