//! Where PostgreSQL's binary form has the parts of a document. `.keyvalue()` shows it as an id.

use super::{Node, View};
use crate::{Numeric, numeric};

/// Bytes of the header of a container, and of what it says about each key and value.
const HEADER: usize = 4;

impl Node<'_> {
    /// The byte position of an array or object within the document that has it.
    pub fn position_of(self, part: Node<'_>) -> Option<usize> {
        find(self, part, &mut 0)
    }
}

/// Moves `at` behind a value, unless the part is found in it.
fn find(value: Node<'_>, part: Node<'_>, at: &mut usize) -> Option<usize> {
    // Numbers and containers start at a multiple of four bytes, strings do not.
    match value.view() {
        View::Null | View::Bool(_) => {}
        View::String(text) => *at += text.len(),
        View::Number(number) => *at = at.next_multiple_of(4) + length_of(&number),
        View::Array(_) | View::Object(_) => {
            let start = at.next_multiple_of(4);
            // The same place in memory, not an equal value: a document may have several equal
            // parts.
            if std::ptr::eq(value.bytes, part.bytes) {
                return Some(start);
            }

            // All keys stand in front of the values.
            let keys: usize = value.members().map(|(key, _)| HEADER + key.len()).sum();
            *at = start + HEADER * (1 + value.count()) + keys;
            return value.values().find_map(|child| find(child, part, at));
        }
    }

    None
}

/// Bytes of a number: four of length, two or four of sign, scale and weight, two for each four digits.
fn length_of(number: &Numeric) -> usize {
    let mut parts = Vec::new();
    numeric::encode(number, &mut parts);
    let part = |at: usize| i16::from_be_bytes([parts[2 * at], parts[2 * at + 1]]);
    let (groups, weight, scale) = (part(0) as usize, part(1), part(3));

    // PostgreSQL has a shorter header for numbers of usual size.
    let is_short = scale <= 63 && (-64..=63).contains(&weight);
    4 + if is_short { 2 } else { 4 } + 2 * groups
}
