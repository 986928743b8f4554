//! Which seeds a random test runs.

use std::ops::Range;

/// The seeds to run: `usual` unless the environment names others with `SEED` and `SEEDS`.
///
/// ```
/// // Neither variable is set: the test's own choice.
/// assert_eq!(testkit::seeds(1..13), 1..13);
/// ```
pub fn seeds(usual: Range<u64>) -> Range<u64> {
    choose(usual, number("SEED"), number("SEEDS"))
}

fn choose(usual: Range<u64>, first: Option<u64>, count: Option<u64>) -> Range<u64> {
    // A seed alone asks for a replay of just that one.
    let usual_count = if first.is_some() { 1 } else { usual.end - usual.start };
    let first = first.unwrap_or(usual.start);

    first..first + count.unwrap_or(usual_count)
}

fn number(name: &str) -> Option<u64> {
    let text = std::env::var(name).ok()?;
    Some(text.parse().unwrap_or_else(|_| panic!("{name}={text} is not a number")))
}

#[test]
fn a_seed_alone_is_replayed_and_a_count_goes_on_from_it() {
    assert_eq!(choose(1..13, Some(17), None), 17..18);
    assert_eq!(choose(1..13, Some(17), Some(3)), 17..20);
    assert_eq!(choose(1..13, None, Some(500)), 1..501);
}
