//! `money`: an `int8` that counts the smallest unit of the currency of `lc_monetary`.

use crate::int::is_space;
use crate::locale::{FormatLocale, MoneyFormat, SignFormat};
use crate::{SqlError, SqlResult};

/// The catalog keeps amounts as the locale `C` prints them, so that form means the same in all locales. None prints
/// another amount in that way.
pub(crate) fn parse(input: &str, locale: FormatLocale) -> SqlResult<i64> {
    let plain = FormatLocale::default();
    if locale != plain
        && input.contains('$')
        && let Ok(value) = parse_in(input, plain)
    {
        let mut printed = String::new();
        format(value, plain, &mut printed);
        if printed == input {
            return Ok(value);
        }
    }
    parse_in(input, locale)
}

/// Skips a word if it is next, and the spaces behind it.
fn take(rest: &mut &str, word: &str) -> bool {
    let behind = rest.strip_prefix(word);
    *rest = behind.unwrap_or(rest).trim_start_matches(is_space);
    behind.is_some()
}

fn parse_in(input: &str, locale: FormatLocale) -> SqlResult<i64> {
    let beyond = || SqlError::text_out_of_range("money", input);
    let (money, minus) = (locale.money(), locale.money_sign(true).sign);
    let mut rest = input.trim_start_matches(is_space);

    // `$-1` and `-$1` are equal, and so is `(1)`, as accountants write it.
    take(&mut rest, money.symbol);
    let mut is_negative = take(&mut rest, minus) || take(&mut rest, "(");
    if !is_negative {
        take(&mut rest, "+");
    }
    take(&mut rest, money.symbol);
    let value = take_units(&mut rest, &money).ok_or_else(beyond)?;

    rest = rest.trim_start_matches(is_space);
    while !rest.is_empty() {
        let found = [")", minus, "+", money.symbol].into_iter().find(|word| take(&mut rest, word));
        is_negative |= found.ok_or_else(|| SqlError::invalid_text("money", input))? == minus;
    }
    i64::try_from(if is_negative { -value } else { value }).map_err(|_| beyond())
}

/// Reads digits with separators anywhere. `None` if the number is much too large.
fn take_units(rest: &mut &str, money: &MoneyFormat) -> Option<i128> {
    let (mut value, mut decimals) = (0i128, None);
    loop {
        let digit = rest.bytes().next().filter(u8::is_ascii_digit);
        *rest = if let Some(digit) = digit.filter(|_| decimals != Some(money.scale)) {
            value = value.checked_mul(10)?.checked_add((digit - b'0').into())?;
            decimals = decimals.map(|count| count + 1);
            &rest[1..]
        } else if let Some(behind) = rest.strip_prefix(money.point).filter(|_| decimals.is_none()) {
            decimals = Some(0);
            behind
        } else if let Some(behind) = rest.strip_prefix(money.separator) {
            behind
        } else {
            break;
        };
    }

    // The first digit too many decides about rounding.
    let rounds_up = rest.starts_with(['5', '6', '7', '8', '9']);
    *rest = rest.trim_start_matches(|c: char| c.is_ascii_digit());
    value
        .checked_add(rounds_up.into())?
        .checked_mul(10i128.pow(money.scale - decimals.unwrap_or(0)))
}

pub(crate) fn format(value: i64, locale: FormatLocale, out: &mut String) {
    let money = locale.money();
    let SignFormat { sign, sign_posn, cs_precedes, sep_by_space } = locale.money_sign(value < 0);
    let [gap, sign_gap] = [1, 2].map(|kind| if sep_by_space == kind { " " } else { "" });
    let (symbol, number) = (money.symbol, &*grouped(value.unsigned_abs(), &money));

    out.extend(match (sign_posn, cs_precedes) {
        (0, true) => ["(", symbol, gap, number, ")"],
        (0, false) => ["(", number, gap, symbol, ")"],
        (2, true) => [symbol, gap, number, sign_gap, sign],
        (2 | 4, false) => [number, gap, symbol, sign_gap, sign],
        (3, false) => [number, gap, sign, sign_gap, symbol],
        (4, true) => [symbol, sign_gap, sign, gap, number],
        (_, true) => [sign, sign_gap, symbol, gap, number],
        (_, false) => [sign, sign_gap, number, gap, symbol],
    });
}

fn grouped(units: u64, money: &MoneyFormat) -> String {
    let digits = format!("{units:0width$}", width = money.scale as usize + 1);
    let (whole, fraction) = digits.split_at(digits.len() - money.scale as usize);

    let mut out = String::with_capacity(32);
    for (at, digit) in whole.chars().enumerate() {
        if at > 0 && (whole.len() - at).is_multiple_of(money.group) {
            out.push_str(money.separator);
        }
        out.push(digit);
    }
    if !fraction.is_empty() {
        out.extend([money.point, fraction]);
    }
    out
}
