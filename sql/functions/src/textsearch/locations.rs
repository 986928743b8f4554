//! Where in a text the parts of a query are found, all of which are needed.

use super::matching::{ANY, Find, Places, Ternary, merge, places};
use types::textsearch::Node;

/// For each part of the query that must be there the places that it has. `None` if the query does not
/// fit. A query of which any part is enough gives all combinations: `(a & b) | c` is
/// `(a | c) & (b | c)`.
pub(super) fn locations(node: &Node, find: &Find<'_>) -> Option<Vec<Places>> {
    match node {
        Node::Word { .. } => {
            let (answer, ends) = find(node, true);
            (answer == Ternary::Yes).then(|| vec![Places { ends, ..Places::default() }])
        }
        // What must not be there has no place.
        Node::Not(inner) => locations(inner, find).is_none().then(Vec::new),
        Node::And(left, right) => {
            // Both sides must be there, so the places of both count.
            let mut all = locations(left, find)?;
            all.extend(locations(right, find)?);
            Some(all)
        }
        Node::Or(left, right) => either(locations(left, find), locations(right, find)),
        Node::Phrase(..) => match places(node, find) {
            // The phrase holds because something is missing, which has no place.
            (Ternary::Yes, found) if found.is_negated => Some(Vec::new()),
            (Ternary::Yes, found) => Some(vec![found]),
            _ => None,
        },
    }
}

/// All combinations of the places of two parts of which one is enough.
fn either(left: Option<Vec<Places>>, right: Option<Vec<Places>>) -> Option<Vec<Places>> {
    if left.is_none() && right.is_none() {
        return None;
    }
    let (left, right) = (left.unwrap_or_default(), right.unwrap_or_default());

    // A side that needs no place leaves those of the other side.
    if left.is_empty() || right.is_empty() {
        return Some(if left.is_empty() { right } else { left });
    }
    let pairs = left.iter().flat_map(|left| right.iter().map(move |right| (left, right)));
    let either = pairs.map(|(left, right)| Places {
        ends: merge((&left.ends, 0), (&right.ends, 0), ANY),
        is_negated: false,
        width: left.width.max(right.width),
    });
    Some(either.collect())
}
