//! Small and capital letters.

use crate::{Call, Function, Value};
use types::SqlResult;
use types::oid::*;

/// Small letters, character by character, as C's towlower: a final sigma is no special case.
pub(crate) fn lower_case(text: &str) -> String {
    let mut out = String::new();
    push_lower_case(text, false, &mut out);
    out
}

/// Appends the same. With `only_ascii` other letters stay as they are.
pub(super) fn push_lower_case(text: &str, only_ascii: bool, out: &mut String) {
    let start = out.len();
    if only_ascii || text.is_ascii() {
        out.push_str(text);
        out[start..].make_ascii_lowercase();
    } else {
        out.extend(text.chars().map(small));
    }
}

fn small(c: char) -> char {
    match c {
        '\0'..='\x7f' => c.to_ascii_lowercase(),
        'İ' => 'i',
        _ => single(c, c.to_lowercase()),
    }
}

fn capital(c: char) -> char {
    let moved = |by: u32| char::from_u32(c as u32 + by).unwrap_or(c);
    match c {
        '\0'..='\x7f' => c.to_ascii_uppercase(),
        // Greek letters with a small iota below. The capitals of Unicode have a large one beside them.
        '\u{1f80}'..='\u{1f87}' | '\u{1f90}'..='\u{1f97}' | '\u{1fa0}'..='\u{1fa7}' => moved(8),
        '\u{1fb3}' | '\u{1fc3}' | '\u{1ff3}' => moved(9),
        _ => single(c, c.to_uppercase()),
    }
}

fn lower(Call { args, out, .. }: Call<'_>) -> SqlResult<Value<'_>> {
    push_lower_case(args.text(0)?, false, out);
    Ok(Value::Text(out))
}

fn upper(Call { args, out, .. }: Call<'_>) -> SqlResult<Value<'_>> {
    let text = args.text(0)?;
    if text.is_ascii() {
        out.push_str(text);
        out.make_ascii_uppercase();
    } else {
        out.extend(text.chars().map(capital));
    }
    Ok(Value::Text(out))
}

/// The mapping when it is one character, else the character itself (`ß` stays).
fn single(c: char, mut mapped: impl Iterator<Item = char>) -> char {
    match (mapped.next(), mapped.next()) {
        (Some(only), None) => only,
        _ => c,
    }
}

fn initcap(Call { args, out, .. }: Call<'_>) -> SqlResult<Value<'_>> {
    let mut in_word = false;
    for c in args.text(0)?.chars() {
        out.push(if in_word { small(c) } else { capital(c) });

        // A digit is part of a word, so in `2nd` the letters stay small.
        in_word = c.is_alphanumeric();
    }
    Ok(Value::Text(out))
}

const T: &[Oid] = &[TEXT];

pub(super) const FUNCTIONS: &[Function] = &[
    Function::borrowing("lower", T, TEXT, lower),
    // Only ICU folds otherwise.
    Function::borrowing("casefold", T, TEXT, lower),
    Function::borrowing("upper", T, TEXT, upper),
    Function::borrowing("initcap", T, TEXT, initcap),
];
