//! Functions that change text: parts, replacing, repeating, single bytes.

use super::{Args, Context, check_room, too_long};
use crate::errors::{invalid_parameter, negative_length, subscript_problem};
use crate::long_work::make_text;
use crate::native::{Native, bytes_of, int4_of};
use crate::{Call, Function, Value};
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
    let rest = &text[byte_position(text, start)..];
    Ok(&rest[..byte_position(rest, end.saturating_sub(start))])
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
pub(super) fn byte_position(text: &str, character: usize) -> usize {
    // No character is shorter than a byte, and in ASCII text none is longer.
    if character >= text.len() || text.as_bytes()[..character].is_ascii() {
        return character.min(text.len());
    }
    text.char_indices().nth(character).map_or(text.len(), |(at, _)| at)
}

fn substring(Call { args, .. }: Call<'_>) -> SqlResult<Value<'_>> {
    let count = (args.len() > 2).then(|| args.int4(2)).transpose()?;
    Ok(Value::Text(slice(args.text(0)?, args.int4(1)?, count)?))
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
fn left(Call { args, .. }: Call<'_>) -> SqlResult<Value<'_>> {
    let (text, count) = (args.text(0)?, args.int4(1)?);
    let kept = usize::try_from(count).unwrap_or_else(|_| signed_count(text, count));
    Ok(Value::Text(&text[..byte_position(text, kept)]))
}

/// `right(text, n)`; a negative n leaves out so many at the start.
fn right(Call { args, .. }: Call<'_>) -> SqlResult<Value<'_>> {
    let (text, count) = (args.text(0)?, args.int4(1)?);
    let skipped = text.chars().count() - signed_count(text, count);
    Ok(Value::Text(&text[byte_position(text, skipped)..]))
}

fn signed_count(text: &str, count: i32) -> usize {
    let length = text.chars().count();
    if count < 0 {
        length.saturating_sub(count.unsigned_abs() as usize)
    } else {
        length.min(count as usize)
    }
}

fn replace(Call { args, out, .. }: Call<'_>) -> SqlResult<Value<'_>> {
    let (text, from, to) = (args.text(0)?, args.text(1)?, args.text(2)?);
    if from.is_empty() {
        return Ok(Value::Text(text));
    }

    // A short text may become a very long one. This is known before it is made.
    if to.len() > from.len() {
        let more = text.matches(from).count().saturating_mul(to.len() - from.len());
        check_room(text, more)?;
    }

    let mut copied = 0;
    for_each_match(text, from, |at| {
        out.push_str(&text[copied..at]);
        out.push_str(to);
        copied = at + from.len();
        true
    });
    out.push_str(&text[copied..]);
    Ok(Value::Text(out))
}

/// Visits the places at which a text has another that is not empty, from the left, until `visit` returns false.
fn for_each_match(text: &str, wanted: &str, mut visit: impl FnMut(usize) -> bool) {
    // A search for several bytes has to prepare itself, which takes longer than to read a short text.
    match *wanted.as_bytes() {
        [byte] => text.bytes().enumerate().all(|(at, own)| own != byte || visit(at)),
        _ => text.match_indices(wanted).all(|(at, _)| visit(at)),
    };
}

/// `translate(text, from, to)`: character by character; what has no counterpart goes.
fn translate(Call { args, out, .. }: Call<'_>) -> SqlResult<Value<'_>> {
    let (from, to) = (args.text(1)?, args.text(2)?);
    let mapped = args.text(0)?.chars().filter_map(|c| {
        // Of equal characters in `from` the first one counts.
        match from.chars().position(|candidate| candidate == c) {
            // Without a counterpart the character is removed.
            Some(at) => to.chars().nth(at),
            None => Some(c),
        }
    });
    out.extend(mapped);
    Ok(Value::Text(out))
}

/// `split_part(text, delimiter, n)`; negative n counts from the end.
fn split_part(Call { args, .. }: Call<'_>) -> SqlResult<Value<'_>> {
    let (text, delimiter, n) = (args.text(0)?, args.text(1)?, args.int4(2)?);
    if n == 0 {
        return Err(invalid_parameter("field position must not be zero"));
    }

    // An empty delimiter does not cut, so the whole text is the only part.
    if delimiter.is_empty() {
        return Ok(Value::Text(if n == 1 || n == -1 { text } else { "" }));
    }

    // Places from the end are known only when all parts are.
    let mut ahead = i64::from(n) - 1;
    if n < 0 {
        ahead += 2 + text.matches(delimiter).count() as i64;
    }

    let (mut start, mut end) = (0, text.len());
    for_each_match(text, delimiter, |at| {
        if ahead == 0 {
            end = at;
            return false;
        }
        (start, ahead) = (at + delimiter.len(), ahead - 1);
        true
    });
    Ok(Value::Text(if ahead == 0 { &text[start..end] } else { "" }))
}

fn reverse(Call { args, out, .. }: Call<'_>) -> SqlResult<Value<'_>> {
    out.extend(args.text(0)?.chars().rev());
    Ok(Value::Text(out))
}

fn reverse_bytes(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(Datum::Bytea(bytes_of(&args[0])?.iter().rev().copied().collect()))
}

fn repeat(call: Call<'_>) -> SqlResult<Value<'_>> {
    let bytes = call.args.text(0)?.len().saturating_mul(call.args.int4(1)?.max(0) as usize);
    if bytes > BYTES_MAX {
        return Err(too_long());
    }

    make_text(call, bytes, |args, out| {
        let text = args.text(0)?;
        let bytes = text.len() * args.int4(1)?.max(0) as usize;
        out.push_str(if bytes > 0 { text } else { "" });
        while out.len() < bytes {
            out.extend_from_within(..out.len().min(bytes - out.len()));
        }
        Ok(())
    })
}

/// `overlay(text placing other from start [for count])`.
fn overlay(Call { args, out, .. }: Call<'_>) -> SqlResult<Value<'_>> {
    let (text, other, start) = (args.text(0)?, args.text(1)?, args.int4(2)?);
    let count = match args.len() {
        4 => args.int4(3)?,
        // As much is replaced as is put in.
        _ => other.chars().count() as i32,
    };

    // PostgreSQL has the message of a negative length for such a place too.
    if start <= 0 {
        return Err(negative_length());
    }

    let after = start.checked_add(count).ok_or_else(|| SqlError::out_of_range("integer"))?;
    let head = slice(text, 1, Some(start - 1))?;
    out.extend([head, other, slice(text, after, None)?]);
    Ok(Value::Text(out))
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
    Function::borrowing("substring", &[TEXT, INT4], TEXT, substring),
    Function::borrowing("substring", &[TEXT, INT4, INT4], TEXT, substring),
    Function::new("substring", &[BYTEA, INT4], BYTEA, substring_bytea),
    Function::new("substring", &[BYTEA, INT4, INT4], BYTEA, substring_bytea),
    Function::borrowing("substr", &[TEXT, INT4], TEXT, substring),
    Function::borrowing("substr", &[TEXT, INT4, INT4], TEXT, substring),
    Function::new("substr", &[BYTEA, INT4], BYTEA, substring_bytea),
    Function::new("substr", &[BYTEA, INT4, INT4], BYTEA, substring_bytea),
    Function::borrowing("left", &[TEXT, INT4], TEXT, left),
    Function::borrowing("right", &[TEXT, INT4], TEXT, right),
    Function::borrowing("replace", &[TEXT, TEXT, TEXT], TEXT, replace),
    Function::borrowing("translate", &[TEXT, TEXT, TEXT], TEXT, translate),
    Function::borrowing("split_part", &[TEXT, TEXT, INT4], TEXT, split_part),
    Function::borrowing("reverse", T, TEXT, reverse),
    Function::new("reverse", &[BYTEA], BYTEA, reverse_bytes),
    Function::borrowing("repeat", &[TEXT, INT4], TEXT, repeat),
    Function::borrowing("overlay", &[TEXT, TEXT, INT4], TEXT, overlay),
    Function::borrowing("overlay", &[TEXT, TEXT, INT4, INT4], TEXT, overlay),
    Function::new("get_byte", &[BYTEA, INT4], INT4, get_byte),
    Function::new("set_byte", &[BYTEA, INT4, INT4], BYTEA, set_byte),
];
