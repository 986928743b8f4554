//! ISO 8601 intervals: `P1Y2M3DT4H5M6S` and the alternative form `P0001-02-03T04:05:06`.

use super::Interval;
use super::sum::Sum;
use crate::datetime::Problem;
use crate::datetime::words::Unit;

/// Reads the text of an interval.
pub(super) fn decode(input: &str) -> Result<Interval, Problem> {
    let mut rest = input.strip_prefix('P').ok_or(Problem::Format)?;
    if rest.is_empty() {
        return Err(Problem::Format);
    }

    let mut sum = Sum::default();
    let mut in_clock = false;
    let mut any = false;
    while !rest.is_empty() {
        if let Some(after) = rest.strip_prefix('T') {
            in_clock = true;

            // The time may have the alternative form although the date has not: `P1DT04:05:06`.
            any = false;
            rest = after;
            continue;
        }

        let (count, fraction, after) = number(rest)?;

        // `M` is a month before the `T` and a minute after it.
        let designator = after.chars().next();
        let unit = match (in_clock, designator) {
            (false, Some('Y')) => Unit::Year,
            (false, Some('M')) => Unit::Month,
            (false, Some('W')) => Unit::Week,
            (false, Some('D')) => Unit::Day,
            (true, Some('H')) => Unit::Hour,
            (true, Some('M')) => Unit::Minute,
            (true, Some('S')) => Unit::Second,
            // The first number has no letter: this half has the alternative form.
            _ if !any => {
                let (more, left) = alternative(&mut sum, rest, in_clock)?;
                rest = left;
                in_clock |= more;
                continue;
            }
            _ => return Err(Problem::Format),
        };

        sum.add(unit, count, fraction)?;
        any = true;
        rest = &after[1..];
    }

    sum.finish()
}

/// Reads the date half or the time half of the alternative form. Returns whether the time half
/// follows, and the rest of the text.
fn alternative<'a>(
    sum: &mut Sum,
    text: &'a str,
    in_clock: bool,
) -> Result<(bool, &'a str), Problem> {
    let (half, left, more) = match text.split_once('T') {
        Some((half, left)) if !in_clock => (half, left, true),
        _ => (text, "", false),
    };

    let (separator, units) = if in_clock {
        (':', [Unit::Hour, Unit::Minute, Unit::Second])
    } else {
        ('-', [Unit::Year, Unit::Month, Unit::Day])
    };

    // Without separators the parts have fixed widths: `00010203` and `040506`.
    let compact = !half.is_empty() && half.bytes().all(|b| b.is_ascii_digit());
    if compact && in_clock && half.len() == 6 {
        for (at, unit) in units.into_iter().enumerate() {
            let part = &half[at * 2..at * 2 + 2];
            sum.add(unit, part.parse().map_err(|_| Problem::Format)?, 0.0)?;
        }
    } else if compact && !in_clock && half.len() == 8 {
        for (part, unit) in [&half[..4], &half[4..6], &half[6..]].into_iter().zip(units) {
            sum.add(unit, part.parse().map_err(|_| Problem::Format)?, 0.0)?;
        }
    } else {
        separated(sum, half, separator, units)?;
    }

    // A `T` must have a time behind it.
    if more && left.is_empty() {
        return Err(Problem::Format);
    }
    Ok((more, left))
}

/// Reads parts that have separators between them.
fn separated(sum: &mut Sum, half: &str, separator: char, units: [Unit; 3]) -> Result<(), Problem> {
    let mut rest = half;
    for unit in units {
        let (count, fraction, after) = number(rest)?;
        sum.add(unit, count, fraction)?;

        // The last parts may be missing: `P0001-02` has no day.
        match after.strip_prefix(separator) {
            Some(next) => rest = next,
            None if after.is_empty() => {
                rest = "";
                break;
            }
            None => return Err(Problem::Format),
        }
    }
    if !rest.is_empty() {
        return Err(Problem::Format);
    }
    Ok(())
}

/// Largest whole number that a part may have.
const NUMBER_MAX: f64 = 1.0e15;

/// Reads sign, digits, fraction and exponent. Returns the whole number, the rest of it, and the text
/// after them.
fn number(text: &str) -> Result<(i64, f64, &str), Problem> {
    let digits_from = |at: usize| {
        text[at..].find(|c: char| !c.is_ascii_digit()).map_or(text.len(), |length| at + length)
    };

    // PostgreSQL accepts no plus sign here.
    let start = usize::from(text.starts_with('-'));
    let mut end = digits_from(start);
    let mut digits = end - start;
    if text[end..].starts_with('.') {
        let fraction_end = digits_from(end + 1);
        digits += fraction_end - end - 1;
        end = fraction_end;
    }
    if digits == 0 {
        return Err(Problem::Format);
    }

    // An `e` without digits is no exponent. It stays in the text, where no unit has this letter.
    if text[end..].starts_with(['e', 'E']) {
        let exponent = end + 1 + usize::from(text[end + 1..].starts_with(['-', '+']));
        let exponent_end = digits_from(exponent);
        if exponent_end > exponent {
            end = exponent_end;
        }
    }

    let value: f64 = text[..end].parse().map_err(|_| Problem::Format)?;
    if value.abs() > NUMBER_MAX {
        return Err(Problem::Field);
    }

    // Both parts have the sign of the number: -1.5 gives -1 and -0.5.
    Ok((value.trunc() as i64, value.fract(), &text[end..]))
}
