//! `E'…'` where the tokenizer gives up.

use crate::code_points::{Numbers, hex};
use std::ops::Range;
use types::{SqlError, SqlResult, sqlstate};

/// Reads `E'…'` at a place where the tokenizer gave up: it knows no bytes above 127 and tells nothing of wrong
/// numbers. `None` for a string without an end. Also answers which bytes of the text stand between the quotes.
pub(crate) fn escaped(sql: &str, from: usize) -> SqlResult<Option<(String, Range<usize>)>> {
    let rest = sql.get(from..).unwrap_or_default();
    match rest.starts_with("E'") || rest.starts_with("e'") {
        true => escaped_body(sql, from + 2),
        false => Ok(None),
    }
}

/// The same from the place behind the first quote on.
pub(crate) fn escaped_body(sql: &str, begin: usize) -> SqlResult<Option<(String, Range<usize>)>> {
    let body = &sql[begin..];
    let mut out = Numbers::default();
    let mut rest = body;
    // An error counts only once the string has an end.
    let mut wrong = None;

    while let Some(c) = rest.chars().next() {
        rest = &rest[c.len_utf8()..];
        if c == '\'' {
            match rest.strip_prefix('\'') {
                // Two quotes stand for one, which is added below.
                Some(behind) => rest = behind,
                None => {
                    let length = body.len() - rest.len() - 1;
                    return match wrong {
                        Some(error) => Err(error),
                        None => out.end().map(|text| Some((text, begin..begin + length))),
                    };
                }
            }
        }
        if c != '\\' {
            keep(&mut wrong, out.text(c));
            continue;
        }

        // Behind a backslash at the very end no quote can follow, so the string stays open.
        let Some(letter) = rest.chars().next() else { break };
        rest = &rest[letter.len_utf8()..];
        rest = escape(letter, rest, &mut out, &mut wrong);
    }
    Ok(None)
}

/// Reads what stands behind a backslash and its letter, and answers what is left.
fn escape<'s>(
    letter: char,
    mut rest: &'s str,
    out: &mut Numbers,
    wrong: &mut Option<SqlError>,
) -> &'s str {
    match letter {
        // `\u0061`, `\U00000061`
        'u' | 'U' => {
            let length = if letter == 'u' { 4 } else { 8 };
            match hex(rest, length) {
                Some(number) => {
                    keep(wrong, out.number(number));
                    rest = &rest[length..];
                }
                None => keep(wrong, Err(invalid_number())),
            }
        }

        // `\x61`
        'x' if rest.starts_with(|c: char| c.is_ascii_hexdigit()) => {
            let length = rest.bytes().take(2).take_while(u8::is_ascii_hexdigit).count();
            out.bytes.extend(hex(rest, length).map(|byte| byte as u8));
            rest = &rest[length..];
        }

        // `\141`
        '0'..='7' => {
            let more = rest.bytes().take(2).take_while(|b| matches!(b, b'0'..=b'7')).count();
            let digits = format!("{letter}{}", &rest[..more]);
            out.bytes.extend(u32::from_str_radix(&digits, 8).map(|byte| byte as u8));
            rest = &rest[more..];
        }
        'b' => keep(wrong, out.text('\u{8}')),
        'f' => keep(wrong, out.text('\u{c}')),
        'n' => keep(wrong, out.text('\n')),
        'r' => keep(wrong, out.text('\r')),
        't' => keep(wrong, out.text('\t')),
        // Any other character stands for itself: `\'`, `\\`, `\q`.
        other => keep(wrong, out.text(other)),
    }
    rest
}

fn invalid_number() -> SqlError {
    SqlError::new(sqlstate::INVALID_ESCAPE_SEQUENCE, "invalid Unicode escape")
        .with_hint("Unicode escapes must be \\uXXXX or \\UXXXXXXXX.")
}

fn keep(first: &mut Option<SqlError>, result: SqlResult<()>) {
    if first.is_none() {
        *first = result.err();
    }
}
