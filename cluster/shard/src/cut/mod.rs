//! Chooses the keys that a split gives to the new range (`docs/design/placement.md#colocation`).

mod load;
mod rows;
mod size;
mod slices;
mod spread;

pub(crate) use load::{by_load, by_writes};
pub(crate) use rows::{bytes_in, first_row};
pub(crate) use size::{by_size, bytes_for_split};

use base::{Key, Span, SpanSet};

/// Those of the keys that lie at or behind one.
fn from_key(keys: &SpanSet, key: Key) -> SpanSet {
    keys.intersect(&Span::new(key, Key::max()).into())
}

/// Moves each unit wholly to the side of a cut on which it begins.
fn around(cut: &SpanSet, units: &[SpanSet]) -> SpanSet {
    let all: SpanSet = units.iter().flatten().cloned().collect();
    let taken: SpanSet =
        units.iter().filter(|unit| cut.contains(unit.start())).flatten().cloned().collect();
    cut.subtract(&all).union(&taken)
}
