//! Takes out the words that are not looked for.

use super::{Built, Operator};
use crate::textsearch::query::Node;
use std::num::Wrapping;

/// A query without the places where no word is looked for, and by how much the distance of a phrase
/// around it grows on its left and on its right. Distances wrap around, as in PostgreSQL.
#[derive(Default)]
pub(super) struct Cleaned {
    pub(super) node: Option<Node>,
    left: Wrapping<u16>,
    right: Wrapping<u16>,
}

/// Takes out the words that are not looked for. In a phrase their places still count.
pub(super) fn remove_stops(built: Built) -> Cleaned {
    match built {
        Built::Stop => Cleaned::default(),
        Built::Word(node) => Cleaned { node: Some(node), ..Cleaned::default() },
        Built::Not(inner) => {
            let inner = remove_stops(*inner);
            let node = inner.node.map(|node| Node::Not(Box::new(node)));

            // The places of stop words stay with a negation.
            Cleaned { node, ..inner }
        }
        Built::Two(operator, left, right) => {
            joined(operator, remove_stops(*left), remove_stops(*right))
        }
    }
}

/// Two sides of an operator, of which one or both may have been stop words.
fn joined(operator: Operator, left: Cleaned, right: Cleaned) -> Cleaned {
    // Of `a <-> the <-> b` remains `a <2> b`.
    let distance = match operator {
        Operator::Phrase(distance) => Some(Wrapping(distance)),
        _ => None,
    };

    match (left.node, right.node) {
        // Nothing is left: the whole width goes to the phrase around.
        (None, None) => {
            let width = match distance {
                Some(distance) => left.left + distance + right.left,
                None => left.left.max(right.left),
            };
            Cleaned { node: None, left: width, right: width }
        }
        (None, node) => {
            let added = distance.map_or(Wrapping(0), |distance| left.left + distance);
            Cleaned { node, left: added + right.left, right: right.right }
        }
        (node, None) => {
            let added = distance.map_or(Wrapping(0), |distance| distance + right.right);
            Cleaned { node, left: left.left, right: left.right + added }
        }
        (Some(a), Some(b)) => {
            let (a, b) = (Box::new(a), Box::new(b));
            match operator {
                Operator::Phrase(distance) => {
                    let Wrapping(distance) = Wrapping(distance) + left.right + right.left;
                    let node = Some(Node::Phrase(a, b, distance));
                    Cleaned { node, left: left.left, right: right.right }
                }
                // Outside of phrases the places have no meaning.
                Operator::And => Cleaned { node: Some(Node::And(a, b)), ..Cleaned::default() },
                _ => Cleaned { node: Some(Node::Or(a, b)), ..Cleaned::default() },
            }
        }
    }
}
