//! The text form of `tsquery`.

use super::{Node, TsQuery, Weight, quote};

pub(super) fn format(query: &TsQuery, out: &mut String) {
    if let Some(root) = &query.root {
        write(root, 0, false, out);
    }
}

/// How strongly an operator binds.
fn priority(node: &Node) -> u8 {
    match node {
        Node::Or(..) => 1,
        Node::And(..) => 2,
        Node::Phrase(..) => 3,
        Node::Not(..) => 4,
        Node::Word { .. } => 5,
    }
}

/// Writes a node, in brackets where the operator around it binds more strongly. A phrase on the right
/// side of a phrase needs them as well: the order of its words counts.
fn write(node: &Node, around: u8, is_right_of_phrase: bool, out: &mut String) {
    let own = priority(node);
    let is_phrase = matches!(node, Node::Phrase(..));
    let has_brackets = own < around || is_phrase && is_right_of_phrase;
    if has_brackets {
        // PostgreSQL puts spaces inside of these brackets.
        out.push_str("( ");
    }

    match node {
        Node::Word { word, weights, is_prefix } => write_word(word, *weights, *is_prefix, out),
        Node::Not(inner) => {
            out.push('!');
            write(inner, own, false, out);
        }
        Node::And(left, right) | Node::Or(left, right) | Node::Phrase(left, right, _) => {
            // Phrases are read from the left, so a phrase on this side needs no brackets.
            write(left, own, false, out);
            match node {
                Node::And(..) => out.push_str(" & "),
                Node::Or(..) => out.push_str(" | "),
                // `<->` is the short form of `<1>`.
                Node::Phrase(_, _, distance) if *distance != 1 => {
                    out.push_str(&format!(" <{distance}> "));
                }
                _ => out.push_str(" <-> "),
            }
            write(right, own, is_phrase, out);
        }
    }

    if has_brackets {
        out.push_str(" )");
    }
}

fn write_word(word: &str, weights: u8, is_prefix: bool, out: &mut String) {
    quote(word, out);
    if weights == 0 && !is_prefix {
        return;
    }

    out.push(':');

    // The star stands before the weights: `'a':*AB`.
    if is_prefix {
        out.push('*');
    }

    for weight in [Weight::A, Weight::B, Weight::C, Weight::D] {
        if weights & weight.bit() != 0 {
            out.push(weight.letter());
        }
    }
}
