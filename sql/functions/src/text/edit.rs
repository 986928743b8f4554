//! Functions that change text: parts, replacing, repeating, single bytes.

use super::{Args, Context, check_room, too_long};
use crate::Function;
use crate::errors::{invalid_parameter, negative_length, subscript_problem};
use crate::long_work::make_result;
use crate::native::{Native, bytes_of, int4_of, text as text_result, text_of};
use bytes::Bytes;
use types::oid::*;
use types::text::BYTES_MAX;
use types::{Datum, SqlError, SqlResult};

/// The slice of so many characters from a place counted from 1; places before 1 count too.
fn slice(text: &str, from: i32, count: Option<i32>) -> SqlResult<&str> {
    let start = i64::from(from) - 1;
    let end = end_of_part(start, count)?;

    // Places in front of the text count too: `substring('abc', -1, 3)` is `a`.
    let (start, end) = (start.max(0) as usize, end.max(0) as usize);
    let first = byte_position(text, start);
    Ok(&text[first..byte_position(text, end).max(first)])
}

/// The place behind a part of this length. Without a length the part goes to the end.
fn end_of_part(start: i64, count: Option<i32>) -> SqlResult<i64> {
    match count {
        None => Ok(i64::MAX),
        Some(count) if count < 0 => Err(negative_length()),
        Some(count) => Ok(start + i64::from(count)),
    }
}

/// Where a character begins, counted from 0. The end of the text if it has no such character.
fn byte_position(text: &str, character: usize) -> usize {
    // In ASCII text each character is one byte.
    if text.is_ascii() {
        return character.min(text.len());
    }
    text.char_indices().nth(character).map_or(text.len(), |(at, _)| at)
}

fn substring(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let count = args.get(2).map(int4_of).transpose()?;
    text_result(slice(text_of(&args[0])?, int4_of(&args[1])?, count)?)
}

fn substring_bytea(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let bytes = bytes_of(&args[0])?;

    // In 64 bits, because the place and the length together may not fit 32.
    let start = i64::from(int4_of(&args[1])?) - 1;
    let end = end_of_part(start, args.get(2).map(int4_of).transpose()?)?;

    let length = bytes.len() as i64;

    // Places in front of the first byte count too.
    let first = start.clamp(0, length) as usize;
    let last = (end.clamp(0, length) as usize).max(first);
    Ok(bytes.slice(first..last).put())
}

/// `left(text, n)`; a negative n leaves out so many at the end.
fn left(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let (text, count) = (text_of(&args[0])?, int4_of(&args[1])?);
    let kept = signed_count(text, count);
    text_result(text.chars().take(kept).collect::<String>())
}

/// `right(text, n)`; a negative n leaves out so many at the start.
fn right(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let (text, count) = (text_of(&args[0])?, int4_of(&args[1])?);
    let skipped = text.chars().count() - signed_count(text, count);
    text_result(text.chars().skip(skipped).collect::<String>())
}

fn signed_count(text: &str, count: i32) -> usize {
    let length = text.chars().count();
    if count < 0 {
        length.saturating_sub(count.unsigned_abs() as usize)
    } else {
        length.min(count as usize)
    }
}

fn replace(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let (text, from, to) = (text_of(&args[0])?, text_of(&args[1])?, text_of(&args[2])?);
    if from.is_empty() {
        return Ok(args[0].clone());
    }

    // A short text may become a very long one. This is known before it is made.
    if to.len() > from.len() {
        let more = text.matches(from).count().saturating_mul(to.len() - from.len());
        check_room(text, more)?;
    }
    text_result(text.replace(from, to))
}

/// `translate(text, from, to)`: character by character; what has no counterpart goes.
fn translate(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let (from, to) = (text_of(&args[1])?, text_of(&args[2])?);
    let mapped = text_of(&args[0])?.chars().filter_map(|c| {
        // Of equal characters in `from` the first one counts.
        match from.chars().position(|candidate| candidate == c) {
            // Without a counterpart the character is removed.
            Some(at) => to.chars().nth(at),
            None => Some(c),
        }
    });
    text_result(mapped.collect::<String>())
}

/// `split_part(text, delimiter, n)`; negative n counts from the end.
fn split_part(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let (text, delimiter, n) = (text_of(&args[0])?, text_of(&args[1])?, int4_of(&args[2])?);
    if n == 0 {
        return Err(invalid_parameter("field position must not be zero"));
    }

    // An empty delimiter does not cut, so the whole text is the only part.
    if delimiter.is_empty() {
        return text_result(if n == 1 || n == -1 { text } else { "" });
    }

    let part = if n > 0 {
        text.split(delimiter).nth(n as usize - 1)
    } else {
        // Places from the end are known only when all parts are.
        text.split(delimiter)
            .collect::<Vec<_>>()
            .into_iter()
            .rev()
            .nth(n.unsigned_abs() as usize - 1)
    };
    text_result(part.unwrap_or(""))
}

fn reverse(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    text_result(text_of(&args[0])?.chars().rev().collect::<String>())
}

fn reverse_bytes(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(Datum::Bytea(bytes_of(&args[0])?.iter().rev().copied().collect()))
}

fn repeat(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let (text, count) = (args[0].clone(), int4_of(&args[1])?.max(0) as usize);
    let bytes = text_of(&text)?.len().saturating_mul(count);
    if bytes > BYTES_MAX {
        return Err(too_long());
    }
    make_result(context.env, bytes, move || text_result(text_of(&text)?.repeat(count)))
}

/// `overlay(text placing other from start [for count])`.
fn overlay(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let (text, other, start) = (text_of(&args[0])?, text_of(&args[1])?, int4_of(&args[2])?);
    let count = match args.get(3) {
        Some(count) => int4_of(count)?,
        // As much is replaced as is put in.
        None => other.chars().count() as i32,
    };

    // PostgreSQL has the message of a negative length for such a place too.
    if start <= 0 {
        return Err(negative_length());
    }

    let after = start.checked_add(count).ok_or_else(|| SqlError::out_of_range("integer"))?;
    let head = slice(text, 1, Some(start - 1))?;
    text_result(format!("{head}{other}{}", slice(text, after, None)?))
}

fn get_byte(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let (bytes, at) = (bytes_of(&args[0])?, int4_of(&args[1])?);
    match usize::try_from(at).ok().and_then(|at| bytes.get(at)) {
        Some(byte) => Ok(Datum::Int4(i32::from(*byte))),
        None => Err(index_range(at, bytes)),
    }
}

fn set_byte(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let (bytes, at) = (bytes_of(&args[0])?, int4_of(&args[1])?);
    let mut changed = bytes.to_vec();
    match usize::try_from(at).ok().and_then(|at| changed.get_mut(at)) {
        Some(byte) => *byte = int4_of(&args[2])? as u8,
        None => return Err(index_range(at, bytes)),
    }
    Ok(Bytes::from(changed).put())
}

fn index_range(at: i32, bytes: &Bytes) -> SqlError {
    subscript_problem(format!("index {at} out of valid range, 0..{}", bytes.len() as i64 - 1))
}

const T: &[Oid] = &[TEXT];

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("substring", &[TEXT, INT4], TEXT, substring),
    Function::new("substring", &[TEXT, INT4, INT4], TEXT, substring),
    Function::new("substring", &[BYTEA, INT4], BYTEA, substring_bytea),
    Function::new("substring", &[BYTEA, INT4, INT4], BYTEA, substring_bytea),
    Function::new("substr", &[TEXT, INT4], TEXT, substring),
    Function::new("substr", &[TEXT, INT4, INT4], TEXT, substring),
    Function::new("substr", &[BYTEA, INT4], BYTEA, substring_bytea),
    Function::new("substr", &[BYTEA, INT4, INT4], BYTEA, substring_bytea),
    Function::new("left", &[TEXT, INT4], TEXT, left),
    Function::new("right", &[TEXT, INT4], TEXT, right),
    Function::new("replace", &[TEXT, TEXT, TEXT], TEXT, replace),
    Function::new("translate", &[TEXT, TEXT, TEXT], TEXT, translate),
    Function::new("split_part", &[TEXT, TEXT, INT4], TEXT, split_part),
    Function::new("reverse", T, TEXT, reverse),
    Function::new("reverse", &[BYTEA], BYTEA, reverse_bytes),
    Function::new("repeat", &[TEXT, INT4], TEXT, repeat),
    Function::new("overlay", &[TEXT, TEXT, INT4], TEXT, overlay),
    Function::new("overlay", &[TEXT, TEXT, INT4, INT4], TEXT, overlay),
    Function::new("get_byte", &[BYTEA, INT4], INT4, get_byte),
    Function::new("set_byte", &[BYTEA, INT4, INT4], BYTEA, set_byte),
];
