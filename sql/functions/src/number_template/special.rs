//! Numbers that no digits of a template show: Roman ones, and those in scientific notation.

use super::{Piece, Template};
use types::{Numeric, SqlResult, numeric};

pub(super) fn roman(value: &Numeric, template: &Template, currency: &str) -> SqlResult<String> {
    let text = roman_letters(numeric::to_i32(value)?);

    // Digits and signs show nothing beside it, only their blanks.
    let mut out = String::new();
    for piece in &template.pieces {
        let blank = if template.fill { "" } else { " " };
        match *piece {
            Piece::Roman { upper } => {
                let letters = if upper { text.clone() } else { text.to_lowercase() };

                // The longest number, MMMDCCCLXXXVIII, has 15 letters.
                let width = if template.fill { 0 } else { 15 };
                out.push_str(&format!("{letters:>width$}"));
            }
            Piece::Literal(c) => out.push(c),
            Piece::Currency => out.push_str(currency),
            Piece::Comma | Piece::Group | Piece::Minus | Piece::Plus => out.push_str(blank),
            Piece::PlusMinus => break,
            _ => {}
        }
    }
    Ok(out)
}

/// The number that capital letters stand for, if they are its usual form.
pub(crate) fn roman_value(letters: &str) -> Option<i32> {
    let (mut number, mut behind) = (0, 0);
    for letter in letters.chars().rev() {
        let worth: i32 = [1, 5, 10, 50, 100, 500, 1000]["IVXLCDM".find(letter)?];
        number += if worth < behind { -worth } else { worth };
        behind = worth;
    }
    (roman_letters(number) == letters).then_some(number)
}

fn roman_letters(number: i32) -> String {
    const PARTS: [(i32, &str); 13] = [
        (1000, "M"),
        (900, "CM"),
        (500, "D"),
        (400, "CD"),
        (100, "C"),
        (90, "XC"),
        (50, "L"),
        (40, "XL"),
        (10, "X"),
        (9, "IX"),
        (5, "V"),
        (4, "IV"),
        (1, "I"),
    ];

    let mut text = String::new();
    if (1..4000).contains(&number) {
        let mut rest = number;

        // The list has IV in front of I, so 4 does not become IIII.
        for (worth, letters) in PARTS {
            while rest >= worth {
                text.push_str(letters);
                rest -= worth;
            }
        }
    } else {
        // PostgreSQL shows this for numbers that have no Roman form.
        text = "#".repeat(15);
    }
    text
}

/// `1.23e+05`.
pub(super) fn scientific(value: &Numeric, template: &Template) -> String {
    if !value.is_finite() {
        // The exponent takes four places: `e+00`.
        let (whole, fraction) = ("#".repeat(template.before), "#".repeat(template.after + 4));
        return format!(" {whole}.{fraction}");
    }

    let shown = value.to_string();
    let digits: String = shown.chars().filter(char::is_ascii_digit).collect();
    let whole = shown.trim_start_matches('-').find('.').unwrap_or(digits.len());
    let first = digits.find(|c| c != '0');
    let exponent = first.map_or(0, |at| whole as i64 - 1 - at as i64);

    let mantissa = rounded(&digits[first.unwrap_or(0)..], template.after);

    let sign = match value.signum() < 0 {
        true => "-",
        false if template.fill => "",
        false => " ",
    };
    let direction = if exponent < 0 { '-' } else { '+' };
    format!("{sign}{mantissa}e{direction}{:02}", exponent.abs())
}

/// The same for floats, which are rounded as C's `printf` does it: 9.999 becomes `1.00e+01`.
pub(super) fn scientific_float(value: f64, template: &Template) -> String {
    let shown = format!("{:.*e}", template.after, value.abs());

    // NaN and the infinities have no exponent, and all look the same.
    let Some((mantissa, exponent)) = shown.split_once('e') else {
        return scientific(&Numeric::NaN, template);
    };
    let sign = if value.is_sign_negative() { '-' } else { ' ' };
    let direction = if exponent.starts_with('-') { '-' } else { '+' };
    format!("{sign}{mantissa}e{direction}{:0>2}", exponent.trim_start_matches('-'))
}

fn rounded(digits: &str, places: usize) -> String {
    // Only the digits that are shown and the one behind them matter. A mantissa that rounds up to 10
    // stays so, as PostgreSQL prints it.
    let mut kept: String = digits.chars().take(places + 2).collect();
    kept.extend(std::iter::repeat_n('0', places + 2 - kept.len()));
    let rounds_up = kept.pop().is_some_and(|next| next >= '5');
    let mut mantissa = kept.into_bytes();

    // A one that is added turns nines at the end into zeros.
    if rounds_up {
        let nines = mantissa.iter().rev().take_while(|digit| **digit == b'9').count();
        let at = mantissa.len() - nines;
        mantissa[at..].fill(b'0');
        match at.checked_sub(1) {
            Some(at) => mantissa[at] += 1,
            None => mantissa.insert(0, b'1'),
        }
    }

    let mut mantissa: String = mantissa.into_iter().map(char::from).collect();
    if places > 0 {
        mantissa.insert(mantissa.len() - places, '.');
    }
    mantissa
}
