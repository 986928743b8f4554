//! Multiranges: ranges in their order, with something between any two. The value is an array of
//! ranges, whose comparison, hashing and forms in rows and keys it shares.

use super::{Range, cmp, text};
use crate::int::is_space;
use crate::oid::Oid;
use crate::{Array, Datum, Settings, SqlError, SqlResult, array, binary, range_of, sqlstate};
use std::sync::Arc;

/// A multirange of any ranges over one type: those that meet become one.
pub fn from_ranges(range_oid: Oid, mut ranges: Vec<Range>) -> Datum {
    ranges.retain(|range| !range.is_empty());
    // In this order a range can only meet the one before it.
    ranges.sort_by(cmp);

    let mut whole: Vec<Range> = Vec::with_capacity(ranges.len());
    for range in ranges {
        match whole.last_mut() {
            Some(last) if last.overlaps(&range) || last.is_adjacent(&range) => {
                *last = last.merge(&range);
            }
            _ => whole.push(range),
        }
    }

    let values = whole.into_iter().map(|range| Datum::Range(Arc::new(range))).collect();
    Datum::Array(Arc::new(Array::one_dimensional(range_oid, values)))
}

/// The ranges of a multirange, or the range itself.
pub fn ranges_of(value: &Datum) -> Vec<&Range> {
    match value {
        Datum::Range(range) => vec![range],
        Datum::Array(array) => array.values.iter().flat_map(ranges_of).collect(),
        _ => Vec::new(),
    }
}

/// What is left of some ranges without others.
pub fn gaps(of: &[&Range], without: &[&Range]) -> SqlResult<Vec<Range>> {
    let mut left: Vec<Range> = of.iter().map(|range| (*range).clone()).collect();
    for hole in without {
        let mut next = Vec::with_capacity(left.len() + 1);
        for range in &left {
            next.extend(range.without(hole)?);
        }
        left = next;
    }
    Ok(left)
}

fn range_type(type_oid: Oid) -> SqlResult<Oid> {
    range_of(type_oid).ok_or_else(|| {
        SqlError::internal(format!("{} is no multirange type", crate::format_type(type_oid, -1)))
    })
}

pub(crate) fn parse(type_oid: Oid, input: &str, settings: &Settings) -> SqlResult<Datum> {
    let range_oid = range_type(type_oid)?;
    let problem = |detail: &str| {
        let message = format!("malformed multirange literal: \"{input}\"");
        SqlError::new(sqlstate::INVALID_TEXT_REPRESENTATION, message).with_detail(detail)
    };
    let spaced = |text: &'_ str| text.len() - text.trim_start_matches(is_space).len();

    let mut at = spaced(input);
    if !input[at..].starts_with('{') {
        return Err(problem("Missing left brace."));
    }
    at += 1;

    let mut ranges = Vec::new();
    loop {
        at += spaced(&input[at..]);
        let rest = &input[at..];
        let length = length_of_item(rest, ranges.is_empty()).map_err(problem)?;
        if length > 0 {
            ranges.push(text::parse(range_oid, &rest[..length], settings)?);
        }

        at += length;
        at += spaced(&input[at..]);
        match input[at..].chars().next() {
            Some(',') => at += 1,
            Some('}') => break,
            None => return Err(problem("Unexpected end of input.")),
            Some(_) => return Err(problem("Expected comma or end of multirange.")),
        }
    }

    match input[at + 1..].chars().all(is_space) {
        // The ranges may have stood in any order, and may overlap.
        true => Ok(from_ranges(range_oid, ranges)),
        false => Err(problem("Junk after closing right brace.")),
    }
}

/// The length of what stands next in a multirange. Fails with the detail of a message.
fn length_of_item(rest: &str, is_first: bool) -> Result<usize, &'static str> {
    match rest.chars().next() {
        None => Err("Unexpected end of input."),
        // `{}` is empty, but `{[1,2),}` is an error.
        Some('}') if is_first => Ok(0),
        // The range is cut out first, because its bounds may have commas and braces in quotes.
        Some('[' | '(') => length_of_range(rest).ok_or("Unexpected end of input."),
        // `{empty}` is valid and has no range.
        Some(_) if rest.get(..5).is_some_and(|word| word.eq_ignore_ascii_case("empty")) => Ok(5),
        Some(_) => Err("Expected range start."),
    }
}

/// Bytes of a range at the beginning of a text, its closing bracket included.
fn length_of_range(text: &str) -> Option<usize> {
    let mut is_quoted = false;
    let mut chars = text.char_indices();
    while let Some((at, c)) = chars.next() {
        match c {
            '\\' => {
                chars.next();
            }
            '"' => is_quoted = !is_quoted,
            // Inside quotes a bracket belongs to a bound.
            ')' | ']' if !is_quoted => return Some(at + 1),
            _ => {}
        }
    }
    None
}

pub(crate) fn format(ranges: &Array, settings: &Settings, out: &mut String) {
    out.push('{');
    for (at, value) in ranges.values.iter().enumerate() {
        if at > 0 {
            out.push(',');
        }
        if let Datum::Range(range) = value {
            text::format(range, settings, out);
        }
    }
    out.push('}');
}

pub(crate) fn encode(ranges: &Array, out: &mut Vec<u8>) {
    out.extend_from_slice(&(ranges.values.len() as i32).to_be_bytes());
    ranges.values.iter().for_each(|range| array::put_sized(range, ranges.element_oid, out));
}

pub(crate) fn decode(type_oid: Oid, input: &[u8]) -> SqlResult<Datum> {
    let range_oid = range_type(type_oid)?;
    let mut rest = input;
    let count = array::take_i32(&mut rest)?;
    let mut ranges = Vec::new();
    for _ in 0..count {
        let length = usize::try_from(array::take_i32(&mut rest)?).map_err(|_| binary::short())?;
        let (head, tail) = rest.split_at_checked(length).ok_or_else(binary::short)?;
        ranges.push(text::decode(range_oid, head)?);
        rest = tail;
    }

    match rest.is_empty() {
        // The client may send the ranges in any order, and some may overlap.
        true => Ok(from_ranges(range_oid, ranges)),
        false => Err(SqlError::bad_binary("incorrect binary data format")),
    }
}
