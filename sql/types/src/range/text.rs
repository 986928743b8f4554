//! Text `[a,b)` and binary forms of ranges.

use super::{Bound, Range, subtype};
use crate::int::is_space;
use crate::oid::Oid;
use crate::record::quote;
use crate::{Datum, Settings, SqlError, SqlResult, SqlType, array, binary, sqlstate, text};

/// Bits of the binary form.
const EMPTY: u8 = 0x01;
const LOWER_INCLUSIVE: u8 = 0x02;
const UPPER_INCLUSIVE: u8 = 0x04;
const LOWER_INFINITE: u8 = 0x08;
const UPPER_INFINITE: u8 = 0x10;

/// Characters of the syntax: a bound with one of them stands in quotes.
const SPECIAL: &[char] = &['(', ')', '[', ']', ','];

pub(crate) fn parse(type_oid: Oid, input: &str, settings: &Settings) -> SqlResult<Range> {
    let mut rest = input;
    let range = take(type_oid, input, &mut rest, settings)?;
    match rest.chars().all(is_space) {
        true => Ok(range),
        false if range.is_empty() && !input.contains([')', ']']) => {
            Err(malformed(input, "Junk after \"empty\" key word."))
        }
        false => Err(malformed(input, "Junk after right parenthesis or bracket.")),
    }
}

/// Reads one range at the beginning of `rest` and moves it behind.
fn take(type_oid: Oid, input: &str, rest: &mut &str, settings: &Settings) -> SqlResult<Range> {
    let subtype = SqlType::new(subtype(type_oid)?);
    *rest = rest.trim_start_matches(is_space);

    // This word stands without brackets.
    if rest.get(..5).is_some_and(|word| word.eq_ignore_ascii_case("empty")) {
        *rest = &rest[5..];
        return Ok(Range::empty(type_oid));
    }

    let lower_inclusive = match rest.chars().next() {
        Some('[') => true,
        Some('(') => false,
        _ => return Err(malformed(input, "Missing left parenthesis or bracket.")),
    };
    *rest = &rest[1..];
    let lower = take_bound(input, rest)?;
    *rest = rest
        .strip_prefix(',')
        .ok_or_else(|| malformed(input, "Missing comma after lower bound."))?;
    let upper = take_bound(input, rest)?;

    let upper_inclusive = match rest.chars().next() {
        Some(']') => true,
        Some(')') => false,
        // Behind two bounds, only a third one is left.
        _ => return Err(malformed(input, "Too many commas.")),
    };
    *rest = &rest[1..];

    // The bounds are converted only now, so that a fault of the brackets is reported first.
    let bound = |text: Option<String>, is_inclusive| {
        let value = text.map_or(Ok(Datum::Null), |text| text::parse(subtype, &text, settings))?;
        Ok::<_, SqlError>(Bound::new(value, is_inclusive))
    };
    Range::new(type_oid, bound(lower, lower_inclusive)?, bound(upper, upper_inclusive)?)
}

/// The text of a bound up to what ends it; `None` where there is none.
fn take_bound(input: &str, rest: &mut &str) -> SqlResult<Option<String>> {
    // No text means no bound: `[1,)`. An empty text needs quotes.
    if rest.starts_with([',', ')', ']']) {
        return Ok(None);
    }

    let end = || malformed(input, "Unexpected end of input.");
    let mut body = String::new();
    let mut is_quoted = false;
    let mut chars = rest.chars();
    loop {
        let before = chars.as_str();
        let c = chars.next().ok_or_else(end)?;
        match c {
            ',' | ')' | ']' if !is_quoted => {
                *rest = before;
                return Ok(Some(body));
            }
            // A backslash works outside of quotes too.
            '\\' => body.push(chars.next().ok_or_else(end)?),
            '"' if !is_quoted => is_quoted = true,
            // Two quotes within quotes are one.
            '"' if chars.as_str().starts_with('"') => {
                chars.next();
                body.push('"');
            }
            '"' => is_quoted = false,
            other => body.push(other),
        }
    }
}

fn malformed(input: &str, detail: &str) -> SqlError {
    SqlError::new(
        sqlstate::INVALID_TEXT_REPRESENTATION,
        format!("malformed range literal: \"{input}\""),
    )
    .with_detail(detail)
}

pub(crate) fn format(range: &Range, settings: &Settings, out: &mut String) {
    let Some((lower, upper)) = &range.bounds else { return out.push_str("empty") };
    let subtype = SqlType::new(crate::subtype_of(range.type_oid).unwrap_or(crate::oid::TEXT));
    out.push(if lower.is_inclusive { '[' } else { '(' });
    if !lower.is_infinite() {
        quote(text::to_string(&lower.value, subtype, settings), SPECIAL, out);
    }
    out.push(',');
    if !upper.is_infinite() {
        quote(text::to_string(&upper.value, subtype, settings), SPECIAL, out);
    }
    out.push(if upper.is_inclusive { ']' } else { ')' });
}

pub(crate) fn encode(range: &Range, out: &mut Vec<u8>) {
    let Some((lower, upper)) = &range.bounds else { return out.push(EMPTY) };
    let subtype = crate::subtype_of(range.type_oid).unwrap_or(crate::oid::TEXT);
    let flag = |is_set: bool, bit: u8| if is_set { bit } else { 0 };

    out.push(
        flag(lower.is_inclusive, LOWER_INCLUSIVE)
            | flag(upper.is_inclusive, UPPER_INCLUSIVE)
            | flag(lower.is_infinite(), LOWER_INFINITE)
            | flag(upper.is_infinite(), UPPER_INFINITE),
    );

    // The flags say which bounds are infinite. These have no bytes.
    for bound in [lower, upper] {
        if !bound.is_infinite() {
            array::put_sized(&bound.value, subtype, out);
        }
    }
}

pub(crate) fn decode(type_oid: Oid, input: &[u8]) -> SqlResult<Range> {
    let subtype = SqlType::new(subtype(type_oid)?);
    let (flags, mut rest) = input.split_first().ok_or_else(binary::short)?;
    if flags & EMPTY != 0 {
        return Ok(Range::empty(type_oid));
    }
    let mut bound = |infinite: u8, inclusive: u8| {
        // An infinite bound has no bytes.
        if flags & infinite != 0 {
            return Ok(Bound::INFINITE);
        }
        let value = array::take_sized(subtype, &mut rest)?;
        Ok::<_, SqlError>(Bound::new(value, flags & inclusive != 0))
    };

    let lower = bound(LOWER_INFINITE, LOWER_INCLUSIVE)?;
    let upper = bound(UPPER_INFINITE, UPPER_INCLUSIVE)?;
    match rest.is_empty() {
        // A client may send `[1,2]`, which is kept as `[1,3)`.
        true => Range::new(type_oid, lower, upper),
        false => Err(SqlError::bad_binary("incorrect binary data format")),
    }
}
