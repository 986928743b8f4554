//! The types of the extension `isn`: EAN-13, and the ISBN, ISMN, ISSN and UPC within it.
//!
//! A value is twice its 13 digits, plus one if it is marked as invalid.

use crate::{Oid, SqlError, SqlResult, oid, sqlstate};
use std::sync::LazyLock;

/// The first twelve digits from which on each layout of hyphens holds. `isn_hyphens.sql` records them.
static LAYOUTS: LazyLock<Vec<(String, &str)>> = LazyLock::new(|| {
    include_str!("isn_hyphens.txt").lines().map(|line| (line.replace('-', ""), line)).collect()
});

/// True for the codes of these types.
pub fn is_isn(code: Oid) -> bool {
    (oid::EAN13..=oid::UPC).contains(&code)
}

fn kind_of_type(code: Oid) -> &'static str {
    match code {
        oid::ISBN | oid::ISBN13 => "ISBN",
        oid::ISMN | oid::ISMN13 => "ISMN",
        oid::ISSN | oid::ISSN13 => "ISSN",
        oid::UPC => "UPC",
        _ => "EAN13",
    }
}

fn kind_of_number(digits: &str) -> &'static str {
    let kinds = [("0", "UPC"), ("977", "ISSN"), ("978", "ISBN"), ("9790", "ISMN"), ("979", "ISBN")];
    kinds.iter().find(|(prefix, _)| digits.starts_with(prefix)).map_or("EAN13", |(_, kind)| kind)
}

fn digits_of(value: i64) -> String {
    format!("{:013}", value.unsigned_abs() >> 1)
}

/// The weights count from the right.
fn check_digit(digits: &str, weights: impl Iterator<Item = u32>, modulus: u32) -> char {
    let weighted = digits.bytes().rev().zip(weights);
    let sum: u32 = weighted.map(|(digit, weight)| u32::from(digit - b'0') * weight).sum();
    char::from_digit((modulus - sum % modulus) % modulus, 10).unwrap_or('X')
}

/// That of the short forms of ISBN and ISSN.
fn short_check_digit(digits: &str) -> char {
    check_digit(digits, 2.., 11)
}

fn invalid(message: String) -> SqlError {
    SqlError::new(sqlstate::INVALID_TEXT_REPRESENTATION, message)
}

/// The kind of a number without its check digit, and its twelve digits in EAN-13.
fn expand(body: &str) -> Option<(&'static str, String)> {
    let (kind, long) = match body.len() {
        7 => ("ISSN", format!("977{body}00")),
        9 if body.starts_with('M') => ("ISMN", format!("9790{}", &body[1..])),
        9 => ("ISBN", format!("978{body}")),
        11 => ("UPC", format!("0{body}")),
        12 => (kind_of_number(body), body.to_owned()),
        _ => return None,
    };
    long.bytes().all(|byte| byte.is_ascii_digit()).then_some((kind, long))
}

/// Reads the long or the short form. `?` stands for the check digit, and a final `!` lets a wrong one pass, as does the weak mode.
pub fn parse(input: &str, code: Oid, is_weak: bool) -> SqlResult<i64> {
    let (wanted, unmarked) = (kind_of_type(code), input.strip_suffix('!'));
    let syntax = || invalid(format!("invalid input syntax for {wanted} number: \"{input}\""));
    let mut body = unmarked.unwrap_or(input).replace(['-', ' '], "").to_ascii_uppercase();
    if body.bytes().take_while(u8::is_ascii_digit).count() > 13 {
        let message = format!("value \"{input}\" is out of range for {wanted} type");
        return Err(SqlError::new(sqlstate::NUMERIC_VALUE_OUT_OF_RANGE, message));
    }

    let is_check = |last: &char| matches!((last, body.len()), ('0'..='9' | '?', _) | ('X', 8 | 10));
    let given = body.chars().next_back().filter(is_check).ok_or_else(syntax)?;
    body.pop();
    let (kind, long) = expand(&body).ok_or_else(syntax)?;
    if kind != wanted && (code != oid::EAN13 || long != body) {
        return Err(invalid(format!("cannot cast {kind} to {wanted} for number: \"{input}\"")));
    }

    let last = check_digit(&long, [3, 1].into_iter().cycle(), 10);
    let is_short = long != body && ["ISBN", "ISSN"].contains(&kind);
    let right = if is_short { short_check_digit(&body) } else { last };
    let is_wrong = ![right, '?'].contains(&given);
    if is_wrong && unmarked.is_none() && !is_weak {
        return Err(invalid(format!(
            "invalid check digit for {wanted} number: \"{input}\", should be {right}"
        )));
    }
    let number: i64 = format!("{long}{last}").parse().map_err(|_| syntax())?;
    Ok(2 * number + i64::from(is_wrong || unmarked.is_some() && given != '?'))
}

/// Fails unless the value belongs to this type.
pub fn check(value: i64, code: Oid) -> SqlResult<()> {
    let (digits, wanted) = (digits_of(value), kind_of_type(code));
    let found = match kind_of_number(&digits) {
        kind if kind == wanted || code == oid::EAN13 => return Ok(()),
        "EAN13" => "EAN13".to_owned(),
        kind => format!("EAN13({kind})"),
    };
    Err(invalid(format!("cannot cast {found} to {wanted} for number: \"{digits}\"")))
}

/// Appends the text form.
pub fn format(value: i64, code: Oid, out: &mut String) {
    let digits = digits_of(value);
    let (body, last) = digits.split_at(12);
    let layout = LAYOUTS[LAYOUTS.partition_point(|(first, _)| first.as_str() <= body) - 1].1;
    let mut long = body.to_owned();
    layout.match_indices('-').for_each(|(at, _)| long.insert(at, '-'));

    out.push_str(&match code {
        oid::ISBN if long.starts_with("978-") => {
            format!("{}-{}", &long[4..], short_check_digit(&body[3..]))
        }
        oid::ISMN => format!("M{}-{last}", &long[5..]),
        oid::ISSN => format!("{}{}", &long[4..12], short_check_digit(&body[3..10])),
        oid::UPC => digits[1..].to_owned(),
        _ => format!("{long}-{last}"),
    });
    if value & 1 == 1 {
        out.push('!');
    }
}
