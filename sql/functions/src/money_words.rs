//! `cash_words`: an amount of money in English words.

use super::{EvalContext, Function};
use types::oid::*;
use types::{Datum, SqlResult};

const SMALL: [&str; 21] = [
    "zero",
    "one",
    "two",
    "three",
    "four",
    "five",
    "six",
    "seven",
    "eight",
    "nine",
    "ten",
    "eleven",
    "twelve",
    "thirteen",
    "fourteen",
    "fifteen",
    "sixteen",
    "seventeen",
    "eighteen",
    "nineteen",
    "twenty",
];

const TENS: [&str; 10] =
    ["", "", "twenty", "thirty", "forty", "fifty", "sixty", "seventy", "eighty", "ninety"];

/// Each has a thousand times the value of the one before.
const SCALES: [&str; 6] = ["", "thousand", "million", "billion", "trillion", "quadrillion"];

/// A number below a thousand. PostgreSQL has its own view on where `and` stands.
fn number(value: usize) -> String {
    let (hundreds, rest) = (value / 100, value % 100);
    let rest_words = match (rest / 10, rest % 10) {
        // Each number up to twenty has a word of its own.
        _ if rest <= 20 => SMALL[rest].to_owned(),
        (tens, 0) => TENS[tens].to_owned(),
        (tens, ones) => format!("{} {}", TENS[tens], SMALL[ones]),
    };
    match (hundreds, rest) {
        (0, _) => rest_words,
        (_, 0) => format!("{} hundred", SMALL[hundreds]),
        // `one hundred and five`, but `one hundred fifty`
        (_, 1..=19) => format!("{} hundred and {rest_words}", SMALL[hundreds]),
        _ => format!("{} hundred {rest_words}", SMALL[hundreds]),
    }
}

fn words(cents: i64) -> String {
    let (whole, part) = (cents.unsigned_abs() / 100, (cents.unsigned_abs() % 100) as usize);
    let mut parts = Vec::new();

    // Three digits at a time, from the largest scale on.
    for (power, scale) in SCALES.iter().enumerate().rev() {
        match (whole / 1000u64.pow(power as u32) % 1000) as usize {
            0 => {}
            // The last three digits have no word like `thousand` behind them.
            group if scale.is_empty() => parts.push(number(group)),
            group => parts.push(format!("{} {scale}", number(group))),
        }
    }
    // Behind a scale PostgreSQL leaves a blank.
    let dollars = match parts.len() {
        0 => SMALL[0].to_owned(),
        _ if whole % 1000 == 0 => parts.join(" ") + " ",
        _ => parts.join(" "),
    };

    let sign = if cents < 0 { "minus " } else { "" };
    let dollar = if whole == 1 { "dollar" } else { "dollars" };
    let cent = if part == 1 { "cent" } else { "cents" };
    let mut out = format!("{sign}{dollars} {dollar} and {} {cent}", number(part));
    out[..1].make_ascii_uppercase();
    out
}

fn cash_words(args: &[Datum], _: &EvalContext<'_>) -> SqlResult<Datum> {
    let Datum::Int8(cents) = args[0] else { return Ok(Datum::Null) };
    Ok(Datum::Text(words(cents).into()))
}

pub(super) const FUNCTIONS: &[Function] =
    &[Function::new("cash_words", &[MONEY], TEXT, cash_words)];
