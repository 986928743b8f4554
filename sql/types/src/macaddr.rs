//! `macaddr` and `macaddr8`: the six or eight octets of a network card's address.

use crate::int::is_space;
use crate::oid::{self, Oid};
use crate::{SqlError, SqlResult, sqlstate};

/// What stands in the middle of an address of six octets that is written with eight.
const MIDDLE: [u8; 2] = [0xff, 0xfe];

pub(crate) fn parse(input: &str, type_oid: Oid) -> SqlResult<Vec<u8>> {
    if type_oid == oid::MACADDR8 { parse_eight(input) } else { parse_six(input) }
}

/// Six numbers with a separator between them, or twelve digits in even groups.
fn parse_six(input: &str) -> SqlResult<Vec<u8>> {
    let invalid = || SqlError::invalid_text("macaddr", input);
    let trimmed = input.trim_matches(is_space);

    // A second kind of separator stays within a group, which then is no number.
    let separator = trimmed.chars().find(|c| matches!(c, ':' | '-' | '.'));
    let groups: Vec<&str> = match separator {
        Some(separator) => trimmed.split(separator).collect(),
        None => vec![trimmed],
    };

    let is_number =
        |group: &&str| !group.is_empty() && group.bytes().all(|b| b.is_ascii_hexdigit());
    if !groups.iter().all(is_number) {
        return Err(invalid());
    }

    // Only numbers that stand alone may have fewer or more digits than two.
    if matches!((separator, groups.len()), (Some(':' | '-'), 6)) {
        let octet = |group: &&str| {
            u8::from_str_radix(group, 16).map_err(|_| {
                let message = format!("invalid octet value in \"macaddr\" value: \"{input}\"");
                SqlError::new(sqlstate::NUMERIC_VALUE_OUT_OF_RANGE, message)
            })
        };
        return groups.iter().map(octet).collect();
    }

    // `08002b010203`, `08002b:010203` and `0800.2b01.0203` are the same address.
    let width = match (separator, groups.len()) {
        (None, 1) => 12,
        (Some(':' | '-'), 2) => 6,
        (Some('.' | '-'), 3) => 4,
        _ => return Err(invalid()),
    };

    if groups.iter().any(|group| group.len() != width) {
        return Err(invalid());
    }

    let number = u64::from_str_radix(&groups.concat(), 16).map_err(|_| invalid())?;
    Ok(number.to_be_bytes()[2..].to_vec())
}

/// Pairs of digits with one kind of separator behind any of them.
fn parse_eight(input: &str) -> SqlResult<Vec<u8>> {
    let invalid = || SqlError::invalid_text("macaddr8", input);
    let mut rest = input.trim_matches(is_space).as_bytes();
    let mut separator = None;
    let mut octets = Vec::new();
    while let [high, low, behind @ ..] = rest {
        let digit = |byte: &u8| char::from(*byte).to_digit(16).ok_or_else(invalid);
        octets.push((digit(high)? * 16 + digit(low)?) as u8);
        rest = behind;
        if let [found @ (b':' | b'-' | b'.'), behind @ ..] = rest {
            // The first separator decides for the whole address.
            if *separator.get_or_insert(*found) != *found {
                return Err(invalid());
            }
            rest = behind;
        }
    }

    match octets.len() {
        // These are a `macaddr`, which gets `ff:fe` in its middle.
        6 if rest.is_empty() => Ok(to_eight(&octets)),
        8 if rest.is_empty() => Ok(octets),
        _ => Err(invalid()),
    }
}

/// Six octets as eight.
pub(crate) fn to_eight(octets: &[u8]) -> Vec<u8> {
    let (first, last) = octets.split_at(octets.len() / 2);
    [first, &MIDDLE, last].concat()
}

/// Eight octets as six.
pub(crate) fn to_six(octets: &[u8]) -> SqlResult<Vec<u8>> {
    match octets {
        [first @ .., a, b, x, y, z] if [*a, *b] == MIDDLE => Ok([first, &[*x, *y, *z]].concat()),
        _ => Err(SqlError::new(
            sqlstate::NUMERIC_VALUE_OUT_OF_RANGE,
            "macaddr8 data out of range to convert to macaddr",
        )
        .with_hint(
            "Only addresses that have FF and FE as values in the 4th and 5th bytes from the left, \
             for example xx:xx:xx:ff:fe:xx:xx:xx, are eligible to be converted from macaddr8 to \
             macaddr.",
        )),
    }
}

pub(crate) fn format(octets: &[u8], out: &mut String) {
    let shown: Vec<String> = octets.iter().map(|octet| format!("{octet:02x}")).collect();
    out.push_str(&shown.join(":"));
}
