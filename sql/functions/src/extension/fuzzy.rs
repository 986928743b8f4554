//! `fuzzystrmatch`: how far texts are apart, and what they sound like.

use super::metaphone::metaphone;
use crate::errors::invalid_parameter;
use crate::native::{int4_of, text, text_of};
use crate::{EvalContext, Function};
use types::oid::*;
use types::{Datum, SqlError, SqlResult, sqlstate};

type Args<'a> = &'a [Datum];
type Context<'a, 'b> = &'a EvalContext<'b>;

/// The longest text that PostgreSQL compares.
const LENGTH_MAX: usize = 255;

/// What it costs to turn one text into another: for each character inserted, deleted, exchanged.
struct Costs {
    insert: i32,
    delete: i32,
    exchange: i32,
}

const EVEN: Costs = Costs { insert: 1, delete: 1, exchange: 1 };

fn costs(args: Args<'_>) -> SqlResult<Costs> {
    Ok(Costs {
        insert: int4_of(&args[0])?,
        delete: int4_of(&args[1])?,
        exchange: int4_of(&args[2])?,
    })
}

fn distance(args: Args<'_>, costs: &Costs) -> SqlResult<i32> {
    let from: Vec<char> = text_of(&args[0])?.chars().collect();
    let to: Vec<char> = text_of(&args[1])?.chars().collect();
    if from.len().max(to.len()) > LENGTH_MAX {
        let message = "levenshtein argument exceeds maximum length of 255 characters";
        return Err(invalid_parameter(message));
    }

    // A row holds the costs for the part of `from` so far and each beginning of `to`.
    let times = |count: usize, cost: i32| cost.saturating_mul(count as i32);
    let mut row: Vec<i32> = (0..=to.len()).map(|count| times(count, costs.insert)).collect();
    for (at, a) in from.iter().enumerate() {
        let mut before = row[0];
        row[0] = times(at + 1, costs.delete);
        for (place, b) in to.iter().enumerate() {
            let exchanged = before.saturating_add(if a == b { 0 } else { costs.exchange });

            // The next place needs the value that is overwritten here.
            before = row[place + 1];
            row[place + 1] = exchanged
                .min(before.saturating_add(costs.delete))
                .min(row[place].saturating_add(costs.insert));
        }
    }
    Ok(row[to.len()])
}

fn levenshtein(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    distance(args, &EVEN).map(Datum::Int4)
}

fn levenshtein_costs(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    distance(args, &costs(&args[2..])?).map(Datum::Int4)
}

/// A distance above the limit is one more than it.
fn limited(found: i32, limit: i32) -> Datum {
    Datum::Int4(if limit >= 0 && found > limit { limit.saturating_add(1) } else { found })
}

fn less_equal(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(limited(distance(args, &EVEN)?, int4_of(&args[2])?))
}

fn less_equal_costs(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(limited(distance(args, &costs(&args[2..])?)?, int4_of(&args[5])?))
}

/// The groups of letters that sound alike, for A to Z.
const SOUNDS: &[u8; 26] = b"01230120022455012623010202";

fn sound(byte: u8) -> u8 {
    match byte.to_ascii_uppercase() {
        letter @ b'A'..=b'Z' => SOUNDS[usize::from(letter - b'A')],
        other => other,
    }
}

/// A letter and three digits; nothing for a text without letters.
fn soundex_of(text: &str) -> String {
    let mut out = String::new();
    let bytes = text.as_bytes();
    let Some(first) = bytes.iter().position(u8::is_ascii_alphabetic) else { return out };
    out.push(bytes[first].to_ascii_uppercase() as char);
    for pair in bytes[first..].windows(2) {
        let digit = sound(pair[1]);

        // Vowels have a 0 and are left out. Of letters that sound alike only the first one counts.
        if pair[1].is_ascii_alphabetic() && digit != sound(pair[0]) && digit != b'0' {
            out.push(digit as char);
        }
    }
    out.truncate(4);

    // A short name is filled up: `Lee` is `L000`.
    while out.len() < 4 {
        out.push('0');
    }
    out
}

fn soundex(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    text(soundex_of(text_of(&args[0])?))
}

/// How many of the four signs are the same.
fn difference(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let (a, b) = (soundex_of(text_of(&args[0])?), soundex_of(text_of(&args[1])?));
    // Texts without letters sound alike.
    let same = a.bytes().zip(b.bytes()).filter(|(a, b)| a == b).count() as i32;
    Ok(Datum::Int4(if a.is_empty() && b.is_empty() { 4 } else { same }))
}

fn metaphone_of(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let (word, limit) = (text_of(&args[0])?, int4_of(&args[1])?);

    // PostgreSQL answers an empty text before it looks at the limit.
    if word.is_empty() {
        return text("");
    }

    if word.len() > LENGTH_MAX {
        return Err(invalid_parameter("argument exceeds the maximum length of 255 bytes"));
    }
    if limit > LENGTH_MAX as i32 {
        return Err(invalid_parameter("output exceeds the maximum length of 255 bytes"));
    }

    // A limit of 0 or less leaves no room for any sound.
    match usize::try_from(limit) {
        Ok(limit) if limit > 0 => text(metaphone(word, limit)),
        _ => {
            let message = "output cannot be empty string";
            Err(SqlError::new(sqlstate::ZERO_LENGTH_CHARACTER_STRING, message))
        }
    }
}

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("fuzzystrmatch.levenshtein", &[TEXT, TEXT], INT4, levenshtein),
    Function::new(
        "fuzzystrmatch.levenshtein",
        &[TEXT, TEXT, INT4, INT4, INT4],
        INT4,
        levenshtein_costs,
    ),
    Function::new("fuzzystrmatch.less_equal", &[TEXT, TEXT, INT4], INT4, less_equal),
    Function::new(
        "fuzzystrmatch.less_equal",
        &[TEXT, TEXT, INT4, INT4, INT4, INT4],
        INT4,
        less_equal_costs,
    ),
    Function::new("fuzzystrmatch.soundex", &[TEXT], TEXT, soundex),
    Function::new("fuzzystrmatch.difference", &[TEXT, TEXT], INT4, difference),
    Function::new("fuzzystrmatch.metaphone", &[TEXT, INT4], TEXT, metaphone_of),
];
