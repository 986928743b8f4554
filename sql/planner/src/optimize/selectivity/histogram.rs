//! Where a value lies between the bounds that ANALYZE has kept.

use base::codec::KeyReader;
use types::{Datum, Direction, SqlType};

/// The part of a column's values below `value`, by bounds with equally many values between them. `key` is the
/// value's key. The value itself counts if `is_inclusive`; `equal` is the part that one value has. `None` without
/// bounds.
pub(super) fn part_below(
    bounds: &[Vec<u8>],
    key: &[u8],
    value: &Datum,
    ty: SqlType,
    is_inclusive: bool,
    equal: f64,
) -> Option<f64> {
    let parts = bounds.len().checked_sub(1).filter(|parts| *parts > 0)? as f64;
    let is_below = |bound: &Vec<u8>| match is_inclusive {
        true => bound.as_slice() <= key,
        false => bound.as_slice() < key,
    };
    let at = bounds.partition_point(is_below);
    if at == 0 {
        return Some(0.0);
    }
    if at == bounds.len() {
        return Some(1.0);
    }

    // Between two bounds the values are taken as evenly spread.
    let within = between(&bounds[at - 1], value, &bounds[at], ty).unwrap_or(0.5);
    let mut part = ((at - 1) as f64 + within) / parts;

    // The lowest bound belongs to its part, the other ones lie above theirs.
    if at == 1 {
        part += equal * (1.0 - within);
    }
    if !is_inclusive {
        part -= equal;
    }
    Some(part)
}

/// How far a value lies on the way from one bound to the next.
fn between(low: &[u8], value: &Datum, high: &[u8], ty: SqlType) -> Option<f64> {
    let (low, high) = (value_of_key(low, ty)?, value_of_key(high, ty)?);
    let (low, value, high) = match (&low, value, &high) {
        (Datum::Text(low), Datum::Text(value), Datum::Text(high)) => {
            strings(low.as_bytes(), value.as_bytes(), high.as_bytes())
        }
        (low, value, high) => (number(low)?, number(value)?, number(high)?),
    };
    Some(match (low, value, high) {
        // Equal bounds say nothing about the place of the value, so it counts as the middle.
        (low, _, high) if high <= low => 0.5,
        (low, value, _) if value <= low => 0.0,
        (_, value, high) if value >= high => 1.0,
        (low, value, high) => Some((value - low) / (high - low)).filter(|p| p.is_finite())?,
    })
}

/// Reads a value that ANALYZE has kept.
pub(super) fn value_of_key(key: &[u8], ty: SqlType) -> Option<Datum> {
    // ANALYZE keeps values in the form of index keys.
    types::key::read(ty, Direction::Asc, &mut KeyReader::new(key)).ok()
}

fn number(value: &Datum) -> Option<f64> {
    Some(match value {
        Datum::Bool(value) => f64::from(u8::from(*value)),
        Datum::Int2(value) => f64::from(*value),
        Datum::Int4(value) | Datum::Date(value) => f64::from(*value),
        Datum::Int8(value)
        | Datum::Time(value)
        | Datum::Timestamp(value)
        | Datum::Timestamptz(value) => *value as f64,
        Datum::Float4(value) => f64::from(*value),
        Datum::Float8(value) => *value,
        Datum::Numeric(value) => types::numeric::to_f64(value)?,
        Datum::Oid(value) => f64::from(*value),
        // Other types have an order, but no distance between two values.
        _ => return None,
    })
}

/// Strings as fractions, whose digits are bytes from the range of those that the bounds have.
fn strings(low: &[u8], value: &[u8], high: &[u8]) -> (f64, f64, f64) {
    let bytes = || low.iter().chain(high).copied();
    let mut first = bytes().min().unwrap_or(b' ');
    let mut last = bytes().max().unwrap_or(127);

    // With one letter or digit all others are expected, too.
    for (from, to) in [(b'A', b'Z'), (b'a', b'z'), (b'0', b'9')] {
        if first <= to && last >= from {
            (first, last) = (first.min(from), last.max(to));
        }
    }
    if last - first < 9 {
        (first, last) = (b' ', 127);
    }

    // What all three strings begin with says nothing of their distance.
    let same = low.iter().zip(high).zip(value).take_while(|((a, b), c)| a == b && a == c).count();
    let fraction = |text: &[u8]| {
        let base = f64::from(last - first) + 1.0;
        let (first, last) = (f64::from(first), f64::from(last));
        let (mut sum, mut scale) = (0.0, base);

        // The base is ten at least, so further bytes make no difference.
        for byte in text[same..].iter().take(12) {
            sum += (f64::from(*byte).clamp(first - 1.0, last + 1.0) - first) / scale;
            scale *= base;
        }
        sum
    };
    (fraction(low), fraction(value), fraction(high))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_lies_where_its_digits_say() {
        let key = |value: i32| {
            let mut key = Vec::new();
            types::key::put(&Datum::Int4(value), SqlType::INT4, Direction::Asc, &mut key);
            key
        };
        let bounds: Vec<Vec<u8>> = [0, 100, 200, 300, 400].map(key).into();
        let below = |value: i32| {
            part_below(&bounds, &key(value), &Datum::Int4(value), SqlType::INT4, true, 0.0)
        };
        assert_eq!(below(-1), Some(0.0));
        assert_eq!(below(150), Some(0.375));
        assert_eq!(below(500), Some(1.0));
        assert_eq!(strings(b"a", b"n", b"z").1, 0.5);
    }
}
