//! How long a call may take, judged by its arguments before it is made.

use super::size::size;
use crate::vector::Vector;
use std::sync::Arc;
use types::Datum;
use types::extension::spatial;
use types::size_limits::LARGE_BYTES;

/// Pairs of bytes that a function compares in the time that another takes for one byte.
const PAIRS_PER_BYTE: usize = 8;

/// Bytes of a document for each of its values, at a guess.
const DOCUMENT_VALUE_BYTES: usize = 16;

/// A batch asks only after every few calls whether it should end. That is too seldom from here on.
const MEDIUM_BYTES: usize = LARGE_BYTES / 16;

/// How long a call may take at worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Effort {
    /// A millisecond or two.
    Small,
    /// Some tens of milliseconds.
    Medium,
    /// Longer.
    Large,
}

/// The effort of a call of the function or operator with this name.
#[inline]
pub fn effort(name: &str, args: &[Datum]) -> Effort {
    // Most calls get numbers and dates.
    let largest = args.iter().map(size).max().unwrap_or(0);
    if largest == 0 {
        return Effort::Small;
    }

    let work = match spatial::installed() {
        Some(own) if name.starts_with(spatial::PREFIX) => own.work(name, args),
        _ => largest.max(pairs(name, args) / PAIRS_PER_BYTE),
    };
    match work {
        ..MEDIUM_BYTES => Effort::Small,
        _ if is_quick(name, args) => Effort::Small,
        MEDIUM_BYTES..LARGE_BYTES => Effort::Medium,
        _ => Effort::Large,
    }
}

/// True if the effort is small for each row of a batch, so that no row has to be judged by itself.
pub fn is_small_throughout(name: &str, columns: &[Arc<Vector>]) -> bool {
    // The effort grows with each argument, except that a short pattern or a small shape may be the hardest.
    let has_patterns = is_regex(name)
        && columns.get(1).is_some_and(|own| matches!(**own, Vector::Text(_) | Vector::Any(_)));
    if has_patterns || name.starts_with(spatial::PREFIX) {
        return false;
    }

    let has_sizes = |column: &Arc<Vector>| match &**column {
        Vector::Text(_) | Vector::Any(_) => true,
        Vector::Const(value, _) => size(value) > 0,
        _ => false,
    };
    !columns.iter().any(has_sizes) || {
        let args: Vec<Datum> = columns.iter().map(|column| largest(column)).collect();
        effort(name, &args) == Effort::Small
    }
}

/// The largest value of a column, or NULL if its values have no size.
fn largest(column: &Vector) -> Datum {
    let found = match column {
        Vector::Text(texts) => {
            let longest = (0..texts.len()).filter_map(|at| texts.get(at)).max_by_key(|t| t.len());
            longest.map(|text| Datum::Text(text.into()))
        }
        Vector::Any(values) => values.iter().max_by_key(|value| size(value)).cloned(),
        Vector::Const(value, _) => Some(value.clone()),
        _ => None,
    };
    found.unwrap_or(Datum::Null)
}

/// True if a text in the second place is a regular expression.
pub(super) fn is_regex(name: &str) -> bool {
    matches!(name, "~" | "~*" | "!~" | "!~*" | "substring" | "similar_to_escape")
        || name.starts_with("regexp_")
}

/// For functions that compare each part of one argument with each part of the other: the number of
/// these pairs. Otherwise 0.
fn pairs(name: &str, args: &[Datum]) -> usize {
    let [first, second, ..] = args else { return 0 };
    let parts = match (name, second) {
        ("~" | "~*" | "!~" | "!~*" | "substring", Datum::Text(pattern)) => {
            steps_per_byte(first, pattern)
        }
        (_, Datum::Text(pattern)) if name.starts_with("regexp_") => steps_per_byte(first, pattern),
        ("@>" | "<@" | "jsonb_contains" | "jsonb_contained", Datum::Jsonb(_)) => {
            size(second) / DOCUMENT_VALUE_BYTES
        }
        ("@>" | "<@" | "&&" | "?|" | "?&" | "-", _) => size(second),
        ("translate" | "btrim" | "ltrim" | "rtrim", _) => size(second),
        // These compare each part of the text, from every start to every end.
        (
            "collation.~~"
            | "collation.!~~"
            | "collation.like"
            | "collation.notlike"
            | "collation.strpos"
            | "collation.position"
            | "collation.replace"
            | "collation.split_part"
            | "collation.string_to_array",
            _,
        ) => size(first).saturating_mul(PAIRS_PER_BYTE),
        ("collation.@>" | "collation.<@" | "collation.&&", _) => size(second),
        // At worst these try each part of the second text.
        ("pg_trgm.word_similarity" | "pg_trgm.strict_word_similarity", _) => {
            return size(second).saturating_mul(size(second));
        }
        _ => return 0,
    };
    size(first).saturating_mul(parts)
}

/// With look-around or back references a search may read the rest of the text from each of its bytes.
fn steps_per_byte(text: &Datum, pattern: &str) -> usize {
    let backtracks = pattern
        .as_bytes()
        .windows(2)
        .any(|pair| matches!(pair, [b'?', b'=' | b'!' | b'<'] | [b'\\', b'1'..=b'9']));
    if backtracks { states(pattern).max(size(text)) } else { states(pattern) }
}

/// About how many states a regular expression has: `(ab){100}` has those of `ab` a hundred times.
/// A search may be in all of them at each byte of the text.
fn states(pattern: &str) -> usize {
    if !pattern.contains('{') {
        return pattern.len();
    }

    // `last` is the size of the character or group that a bound would repeat.
    let (mut all, mut last, mut before_groups) = (0usize, 0usize, Vec::new());
    for (at, byte) in pattern.bytes().enumerate() {
        match byte {
            b'(' => before_groups.push(all),
            b')' => last = all - before_groups.pop().unwrap_or(all),
            b'{' => all = all.saturating_add(last.saturating_mul(bound(&pattern[at + 1..]))),
            _ => (all, last) = (all.saturating_add(1), 1),
        }
    }
    all
}

/// The larger number of `3,5}…`.
fn bound(rest: &str) -> usize {
    let end = rest.find(|c: char| !c.is_ascii_digit() && c != ',').unwrap_or(rest.len());
    rest[..end].split(',').filter_map(|number| number.parse().ok()).max().unwrap_or(0)
}

/// True for calls that read only a small part of a value. Loops over its elements make them for
/// each element, and a change of threads would cost more than they do.
fn is_quick(name: &str, args: &[Datum]) -> bool {
    match name {
        "cardinality" | "array_length" | "array_lower" | "array_upper" | "array_ndims" => true,
        "jsonb_array_length" | "jsonb_typeof" | "octet_length" | "get_byte" => true,
        "->" | "->>" => matches!(args, [Datum::Jsonb(_), Datum::Int4(_)]),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of_search(text_bytes: usize, pattern: &str) -> Effort {
        effort("~", &[Datum::Text("a".repeat(text_bytes).into()), Datum::Text(pattern.into())])
    }

    #[test]
    fn bounds_multiply_only_inside_each_other() {
        let uuid = "^[0-9a-f]{8}-([0-9a-f]{4}-){3}[0-9a-f]{12}$";
        assert_eq!(of_search(500, uuid), Effort::Small);
        assert_eq!(of_search(500, "a{1,200}b{1,200}"), Effort::Medium);
        assert_eq!(of_search(500, "(a{1,200}){1,100}"), Effort::Large);
    }

    #[test]
    fn look_around_counts_the_text_twice() {
        assert_eq!(of_search(5000, "a.*x"), Effort::Small);
        assert_eq!(of_search(5000, "a(?=.*x)"), Effort::Large);
    }

    #[test]
    fn a_broken_pattern_has_an_effort_too() {
        let nested = format!("{}a{}", "(".repeat(30), "){255}".repeat(30));
        assert_eq!(of_search(1, &nested), Effort::Large);
        for pattern in ["){", "{é", "a{99999999999999999999}", "(({,}"] {
            assert_eq!(of_search(1, pattern), Effort::Small);
        }
    }
}
