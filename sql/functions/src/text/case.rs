//! Small and capital letters.

use super::{Args, Context};
use crate::Function;
use crate::native::{text as text_result, text_of};
use types::oid::*;
use types::{Datum, SqlResult};

/// Small letters, character by character, as C's towlower: a final sigma is no special case.
pub(crate) fn lower_case(text: &str) -> String {
    if text.is_ascii() { text.to_ascii_lowercase() } else { text.chars().map(small).collect() }
}

fn small(c: char) -> char {
    match c {
        'İ' => 'i',
        _ => single(c, c.to_lowercase()),
    }
}

fn capital(c: char) -> char {
    let moved = |by: u32| char::from_u32(c as u32 + by).unwrap_or(c);
    match c {
        // Greek letters with a small iota below. The capitals of Unicode have a large one beside them.
        '\u{1f80}'..='\u{1f87}' | '\u{1f90}'..='\u{1f97}' | '\u{1fa0}'..='\u{1fa7}' => moved(8),
        '\u{1fb3}' | '\u{1fc3}' | '\u{1ff3}' => moved(9),
        _ => single(c, c.to_uppercase()),
    }
}

fn lower(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    text_result(lower_case(text_of(&args[0])?))
}

fn upper(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let text = text_of(&args[0])?;
    text_result(text.chars().map(capital).collect::<String>())
}

/// The mapping when it is one character, else the character itself (`ß` stays).
fn single(c: char, mut mapped: impl Iterator<Item = char>) -> char {
    match (mapped.next(), mapped.next()) {
        (Some(only), None) => only,
        _ => c,
    }
}

fn initcap(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let mut in_word = false;
    let mut out = String::new();
    for c in text_of(&args[0])?.chars() {
        out.push(if in_word { small(c) } else { capital(c) });

        // A digit is part of a word, so in `2nd` the letters stay small.
        in_word = c.is_alphanumeric();
    }
    text_result(out)
}

const T: &[Oid] = &[TEXT];

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("lower", T, TEXT, lower),
    // Only ICU folds otherwise.
    Function::new("casefold", T, TEXT, lower),
    Function::new("upper", T, TEXT, upper),
    Function::new("initcap", T, TEXT, initcap),
];
