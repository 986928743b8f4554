//! `@@`: whether a document is what a query asks for.
//!
//! A phrase needs to know where its sides were found, not only that they were. Documents may have lost
//! their positions (`strip`), so an answer may also be "maybe".

use super::documents::Document;
use super::{Args, Context, configured, query_of};
use crate::Operator;
use crate::native::{bytes_of, text_of};
use types::oid::*;
use types::textsearch::{Lexeme, Node, TsVector, Weight};
use types::{Datum, SqlResult};

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Ternary {
    No,
    /// A position or a weight is asked for that the document does not have.
    Maybe,
    Yes,
}

/// Looks for a word of the query. The second argument says whether its positions are wanted, too.
pub(super) type Find<'a> = dyn Fn(&Node, bool) -> (Ternary, Vec<u32>) + 'a;

/// Where a condition holds.
#[derive(Clone, Debug, Default)]
pub(super) struct Places {
    /// The last word of each place.
    pub(super) ends: Vec<u32>,
    /// It holds everywhere but there.
    pub(super) is_negated: bool,
    /// From the first word of a place to the last one.
    pub(super) width: u32,
}

/// Which places of two conditions stay when they are joined.
#[derive(Clone, Copy)]
pub(super) struct Keep {
    both: bool,
    left: bool,
    right: bool,
}

const BOTH: Keep = Keep { both: true, left: false, right: false };
const LEFT: Keep = Keep { both: false, left: true, right: false };
const RIGHT: Keep = Keep { both: false, left: false, right: true };
pub(super) const ANY: Keep = Keep { both: true, left: true, right: true };

/// Whether a condition holds; "maybe" counts as yes.
pub(super) fn holds(node: &Node, find: &Find<'_>) -> bool {
    answer(node, find) != Ternary::No
}

fn answer(node: &Node, find: &Find<'_>) -> Ternary {
    match node {
        Node::Word { .. } => find(node, false).0,
        Node::Not(inner) => match answer(inner, find) {
            Ternary::No => Ternary::Yes,
            Ternary::Maybe => Ternary::Maybe,
            Ternary::Yes => Ternary::No,
        },
        Node::And(left, right) => match answer(left, find) {
            // The right side cannot change this answer.
            Ternary::No => Ternary::No,
            left => left.min(answer(right, find)),
        },
        Node::Or(left, right) => match answer(left, find) {
            Ternary::Yes => Ternary::Yes,
            left => left.max(answer(right, find)),
        },
        // Without positions a phrase is not found.
        Node::Phrase(..) => match places(node, find).0 {
            Ternary::Yes => Ternary::Yes,
            _ => Ternary::No,
        },
    }
}

/// Whether a condition holds within a phrase, and where.
pub(super) fn places(node: &Node, find: &Find<'_>) -> (Ternary, Places) {
    let (left, right) = match node {
        Node::Word { .. } => {
            let (answer, ends) = find(node, true);
            return (answer, Places { ends, ..Places::default() });
        }
        Node::Not(inner) => return negated(places(inner, find)),
        Node::And(left, right) | Node::Or(left, right) | Node::Phrase(left, right, _) => {
            (left, right)
        }
    };

    let (left_answer, mut left) = places(left, find);
    let is_or = matches!(node, Node::Or(..));
    if left_answer == Ternary::No && !is_or {
        return (Ternary::No, Places::default());
    }

    let (right_answer, mut right) = places(right, find);
    if right_answer == Ternary::No && (!is_or || left_answer == Ternary::No) {
        return (Ternary::No, Places::default());
    }

    // Words without positions do not tell where the condition holds.
    if left_answer == Ternary::Maybe || right_answer == Ternary::Maybe {
        return (Ternary::Maybe, Places::default());
    }

    // A side that does not hold has no places.
    if left_answer == Ternary::No {
        left = Places::default();
    }
    if right_answer == Ternary::No {
        right = Places::default();
    }

    // Move the places of both sides so that they meet where the condition holds: in a phrase the left
    // side ends so many words before the right one; otherwise both end at the same word.
    let (left_shift, right_shift, width) = shifts(node, left.width, right.width);

    // A negated side is known by the places where it does not hold.
    let (keep, is_negated) = kept(is_or, left.is_negated, right.is_negated);
    let ends = merge((&left.ends, left_shift), (&right.ends, right_shift), keep);
    let is_found = is_negated || !ends.is_empty();
    (if is_found { Ternary::Yes } else { Ternary::No }, Places { ends, is_negated, width })
}

/// How far the places of the left and of the right side are moved, and the width of the whole.
fn shifts(node: &Node, left: u32, right: u32) -> (u32, u32, u32) {
    let width = left.max(right);
    match node {
        Node::Phrase(_, _, distance) => {
            let distance = u32::from(*distance);
            (distance + right, 0, distance + left + right)
        }
        _ => (width - left, width - right, width),
    }
}

/// Which places of the two sides count, and whether they are those where the condition does not
/// hold.
fn kept(is_or: bool, is_left_negated: bool, is_right_negated: bool) -> (Keep, bool) {
    match (is_or, is_left_negated, is_right_negated) {
        (false, false, false) => (BOTH, false),
        (false, true, false) => (RIGHT, false),
        (false, false, true) => (LEFT, false),
        (false, true, true) => (ANY, true),
        (true, false, false) => (ANY, false),
        (true, true, false) => (LEFT, true),
        (true, false, true) => (RIGHT, true),
        (true, true, true) => (BOTH, true),
    }
}

fn negated((answer, places): (Ternary, Places)) -> (Ternary, Places) {
    match answer {
        // Nowhere becomes everywhere, and the other way round.
        Ternary::No => (Ternary::Yes, Places { is_negated: true, ..Places::default() }),
        Ternary::Yes if places.ends.is_empty() => (Ternary::No, Places::default()),
        Ternary::Yes => (Ternary::Yes, Places { is_negated: !places.is_negated, ..places }),
        Ternary::Maybe => (Ternary::Maybe, places),
    }
}

/// Joins two sorted lists of places, each moved by a distance.
pub(super) fn merge(left: (&[u32], u32), right: (&[u32], u32), keep: Keep) -> Vec<u32> {
    let mut left = left.0.iter().map(|end| end + left.1).peekable();
    let mut right = right.0.iter().map(|end| end + right.1).peekable();
    let mut out = Vec::new();

    loop {
        // Both lists are sorted, so the lower end comes next.
        let (end, is_kept) = match (left.peek().copied(), right.peek().copied()) {
            (None, None) => return out,
            (Some(a), Some(b)) if a == b => {
                left.next();
                right.next();
                (a, keep.both)
            }
            (Some(a), b) if b.is_none_or(|b| a < b) => {
                left.next();
                (a, keep.left)
            }
            (_, Some(b)) => {
                right.next();
                (b, keep.right)
            }
            // The arms above leave nothing for this one.
            (Some(_), None) => return out,
        };

        // `keep` says whether ends count that are in both lists, or in only one.
        if is_kept {
            out.push(end);
        }
    }
}

/// Looks for a word in a document.
pub(super) fn find_word(document: &TsVector, node: &Node, is_placed: bool) -> (Ternary, Vec<u32>) {
    let Node::Word { word, weights, is_prefix } = node else { return (Ternary::No, Vec::new()) };
    let check = |lexeme: &Lexeme| check_lexeme(lexeme, *weights, is_placed);
    if !is_prefix {
        return document.find(word).map_or((Ternary::No, Vec::new()), check);
    }

    // All lexemes with this beginning together are the word.
    let mut whole = (Ternary::No, Vec::new());
    for (answer, ends) in document.with_prefix(word).map(check) {
        // One lexeme without positions makes those of the others useless.
        if is_placed && answer == Ternary::Maybe {
            return (Ternary::Maybe, Vec::new());
        }
        whole.0 = whole.0.max(answer);
        whole.1.extend(ends);
    }
    whole.1.sort_unstable();
    whole.1.dedup();
    whole
}

fn check_lexeme(lexeme: &Lexeme, weights: u8, is_placed: bool) -> (Ternary, Vec<u32>) {
    if weights == 0 && !is_placed {
        // Any place will do, so the word alone is enough.
        return (Ternary::Yes, Vec::new());
    }
    // Weights are kept with positions. Where there are none, only the word counts.
    if lexeme.positions.is_empty() {
        return (if is_placed { Ternary::Maybe } else { Ternary::Yes }, Vec::new());
    }

    let counts = |weight: Weight| weights == 0 || weights & weight.bit() != 0;
    let found = lexeme.positions.iter().filter(|position| counts(position.weight));
    let ends: Vec<u32> = found.map(|position| u32::from(position.at)).collect();
    (if ends.is_empty() { Ternary::No } else { Ternary::Yes }, ends)
}

fn is_match(query: &Datum, document: impl FnOnce(&Node) -> TsVector) -> SqlResult<Datum> {
    let Some(root) = query_of(query)?.root else { return Ok(Datum::Bool(false)) };
    let document = document(&root);
    let find = |node: &Node, is_placed| find_word(&document, node, is_placed);
    Ok(Datum::Bool(holds(&root, &find)))
}

fn is_stored_match(document: &Datum, query: &Datum) -> SqlResult<Datum> {
    let stored = bytes_of(document)?;
    is_match(query, |root| TsVector::for_query(stored, root))
}

fn vector_query(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    is_stored_match(&args[0], &args[1])
}

fn query_vector(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    is_stored_match(&args[1], &args[0])
}

/// A plain text, in the session's configuration.
fn text_query(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let (configuration, args) = configured(args, context)?;
    let mut document = Document::default();
    document.add(&configuration, text_of(&args[0])?);
    is_match(&args[1], |_| document.finish())
}

fn text_text(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let query = super::queries::plain(&args[1..], context)?;
    text_query(&[args[0].clone(), query], context)
}

pub(super) const OPERATORS: &[Operator] = &[
    Operator::test("@@", TSVECTOR, TSQUERY, vector_query),
    Operator::test("@@", TSQUERY, TSVECTOR, query_vector),
    Operator::test("@@@", TSVECTOR, TSQUERY, vector_query),
    Operator::test("@@@", TSQUERY, TSVECTOR, query_vector),
    Operator::test("@@", TEXT, TSQUERY, text_query).stable(),
    Operator::test("@@", TEXT, TEXT, text_text).stable(),
];
