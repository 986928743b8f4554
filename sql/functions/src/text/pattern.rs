//! `LIKE` and `ILIKE`.

use super::case::push_lower_case;
use super::long_escape;
use crate::collation::knows_only_ascii;
use crate::long_work::Steps;
use crate::native::{bytes_of, text as text_result, text_of};
use crate::{Call, EvalContext, Function, Operator, Value};
use types::oid::*;
use types::{Datum, SqlError, SqlResult, sqlstate};

/// Whether a text matches a pattern whose escape character is the backslash.
fn like_matches(text: &[u8], pattern: &[u8]) -> SqlResult<bool> {
    let (mut t, mut p) = (0, 0);
    // Where to go on when what follows the last `%` fails: one character further into the text.
    let mut retry: Option<(usize, usize)> = None;
    let steps = Steps::default();
    loop {
        let step = match pattern.get(p) {
            Some(b'%') => {
                p += 1;
                retry = Some((t, p));
                continue;
            }
            Some(b'_') if t < text.len() => Some((character_length(text[t]), 1)),
            Some(b'\\') => match pattern.get(p + 1) {
                // Only seen while there is text left.
                None if t < text.len() => return Err(dangling_escape()),
                None => None,
                Some(literal) => (text.get(t) == Some(literal)).then_some((1, 2)),
            },
            Some(literal) => (text.get(t) == Some(literal)).then_some((1, 1)),
            None => (t == text.len()).then_some((0, 0)),
        };
        match step {
            Some((0, 0)) => return Ok(true),
            Some((text_step, pattern_step)) => {
                t += text_step;
                p += pattern_step;
            }
            // Only the last `%` is tried again: the earlier ones have done their part.
            None => match retry {
                Some((from, after)) if from < text.len() => {
                    // Each try may read the whole pattern again.
                    steps.add(1 + p - after)?;
                    let mut next = from + character_length(text[from]);

                    // `%requests`: no place is worth a try before the next `r`.
                    if let Some(literal) = pattern.get(after)
                        && !matches!(literal, b'%' | b'_' | b'\\')
                    {
                        let rest = text.get(next..).unwrap_or_default();
                        let Some(gap) = rest.iter().position(|byte| byte == literal) else {
                            return Ok(false);
                        };
                        next += gap;
                    }
                    retry = Some((next, after));
                    (t, p) = (next, after);
                }
                _ => return Ok(false),
            },
        }
    }
}

/// Bytes of the UTF-8 character that starts with this byte.
fn character_length(first: u8) -> usize {
    match first {
        0xc0..0xe0 => 2,
        0xe0..0xf0 => 3,
        0xf0.. => 4,
        _ => 1,
    }
}

pub(super) fn dangling_escape() -> SqlError {
    SqlError::new(
        sqlstate::INVALID_ESCAPE_SEQUENCE,
        "LIKE pattern must not end with escape character",
    )
}

fn like<const IS_WANTED: bool>(Call { args, .. }: Call<'_>) -> SqlResult<Value<'_>> {
    Ok((like_matches(args.text(0)?.as_bytes(), args.text(1)?.as_bytes())? == IS_WANTED).into())
}

fn ilike<const IS_WANTED: bool>(Call { args, context, out }: Call<'_>) -> SqlResult<Value<'_>> {
    let only_ascii = knows_only_ascii(context);
    push_lower_case(args.text(0)?, only_ascii, out);
    let length = out.len();
    push_lower_case(args.text(1)?, only_ascii, out);

    let (text, pattern) = out.as_bytes().split_at(length);
    Ok((like_matches(text, pattern)? == IS_WANTED).into())
}

fn bytea_like(args: &[Datum], _: &EvalContext<'_>) -> SqlResult<Datum> {
    // Bytes are no characters, but the only difference shows under `_` beside bytes above 127.
    Ok(Datum::Bool(like_matches(bytes_of(&args[0])?, bytes_of(&args[1])?)?))
}

fn bytea_not_like(args: &[Datum], _: &EvalContext<'_>) -> SqlResult<Datum> {
    Ok(Datum::Bool(!like_matches(bytes_of(&args[0])?, bytes_of(&args[1])?)?))
}

/// `like_escape(pattern, escape)`: the pattern with the backslash as its escape character.
fn like_escape(args: &[Datum], _: &EvalContext<'_>) -> SqlResult<Datum> {
    let (pattern, escape) = (text_of(&args[0])?, text_of(&args[1])?);

    let one_character = escape.chars().count() <= 1;
    let out = with_backslash(pattern.as_bytes(), escape.as_bytes(), one_character)?;
    text_result(String::from_utf8_lossy(&out).into_owned())
}

fn bytea_like_escape(args: &[Datum], _: &EvalContext<'_>) -> SqlResult<Datum> {
    let (pattern, escape) = (bytes_of(&args[0])?, bytes_of(&args[1])?);
    Ok(Datum::Bytea(with_backslash(pattern, escape, escape.len() <= 1)?.into()))
}

fn with_backslash(pattern: &[u8], escape: &[u8], one_character: bool) -> SqlResult<Vec<u8>> {
    if !one_character {
        return Err(long_escape());
    }
    if escape == b"\\" {
        return Ok(pattern.to_vec());
    }

    let mut out = Vec::with_capacity(pattern.len());
    let mut rest = pattern;
    let mut after_escape = false;
    while let Some((&byte, after)) = rest.split_first() {
        // Behind an escape character, another one is plain.
        if !escape.is_empty() && !after_escape && rest.starts_with(escape) {
            out.push(b'\\');
            rest = &rest[escape.len()..];
            after_escape = true;
            continue;
        }
        // A backslash that is no escape in the pattern would be one in the result.
        if byte == b'\\' && !after_escape {
            out.push(b'\\');
        }
        out.push(byte);
        rest = after;
        after_escape = false;
    }
    Ok(out)
}

const TT: &[Oid] = &[TEXT, TEXT];

pub(super) const FUNCTIONS: &[Function] = &[
    Function::borrowing("like", TT, BOOL, like::<true>),
    Function::borrowing("notlike", TT, BOOL, like::<false>),
    Function::new("like_escape", TT, TEXT, like_escape),
    Function::new("like_escape", &[BYTEA, BYTEA], BYTEA, bytea_like_escape),
];

pub(super) const OPERATORS: &[Operator] = &[
    Operator::borrowing("~~", TEXT, TEXT, BOOL, like::<true>),
    Operator::borrowing("~~", BPCHAR, TEXT, BOOL, like::<true>),
    Operator::borrowing("~~", NAME, TEXT, BOOL, like::<true>),
    Operator::test("~~", BYTEA, BYTEA, bytea_like),
    Operator::borrowing("!~~", TEXT, TEXT, BOOL, like::<false>),
    Operator::borrowing("!~~", BPCHAR, TEXT, BOOL, like::<false>),
    Operator::borrowing("!~~", NAME, TEXT, BOOL, like::<false>),
    Operator::test("!~~", BYTEA, BYTEA, bytea_not_like),
    Operator::borrowing("~~*", TEXT, TEXT, BOOL, ilike::<true>),
    Operator::borrowing("~~*", BPCHAR, TEXT, BOOL, ilike::<true>),
    Operator::borrowing("~~*", NAME, TEXT, BOOL, ilike::<true>),
    Operator::borrowing("!~~*", TEXT, TEXT, BOOL, ilike::<false>),
    Operator::borrowing("!~~*", BPCHAR, TEXT, BOOL, ilike::<false>),
    Operator::borrowing("!~~*", NAME, TEXT, BOOL, ilike::<false>),
];
