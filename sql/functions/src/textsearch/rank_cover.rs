//! `ts_rank_cd`: ranks by covers, the shortest pieces of a document that fit the query.

use super::matching::{Ternary, holds};
use super::rank::{Weights, found, length, normalization};
use std::collections::HashMap;
use types::textsearch::{Lexeme, Node, Position, TsVector};

/// A word of the document that the query asks for.
struct Word<'a> {
    position: Position,
    lexeme: *const Lexeme,
    /// The words of the query that found it.
    nodes: Vec<&'a Node>,
}

/// A cover: its first and last word, as places in the list of words.
struct Cover {
    first: usize,
    last: usize,
}

/// Collects the words of a query.
fn word_nodes<'a>(node: &'a Node, out: &mut Vec<&'a Node>) {
    match node {
        Node::Word { .. } => out.push(node),
        Node::Not(inner) => word_nodes(inner, out),
        Node::And(left, right) | Node::Or(left, right) | Node::Phrase(left, right, _) => {
            word_nodes(left, out);
            word_nodes(right, out);
        }
    }
}

/// The words of the document that the query asks for, in their order.
fn words_found<'a>(document: &TsVector, root: &'a Node) -> Vec<Word<'a>> {
    let mut nodes = Vec::new();
    word_nodes(root, &mut nodes);

    let mut words: Vec<Word<'a>> = Vec::new();
    for node in nodes {
        let Node::Word { word, weights, is_prefix } = node else { continue };
        for lexeme in found(document, word, *is_prefix) {
            // `word:A` finds only positions with this weight.
            let counts =
                |position: &&Position| *weights == 0 || weights & position.weight.bit() != 0;
            let positions = lexeme.positions.iter().filter(counts);
            words.extend(positions.map(|position| Word {
                position: *position,
                // Only its address counts: it tells lexemes apart.
                lexeme: std::ptr::from_ref(lexeme),
                nodes: vec![node],
            }));
        }
    }

    // A lexeme that several words of the query find becomes one word with all of them.
    words.sort_by_key(|word| (word.position.at, word.position.weight, word.lexeme));
    words.dedup_by(|word, before| {
        let is_same = word.position == before.position && word.lexeme == before.lexeme;
        if is_same {
            before.nodes.append(&mut word.nodes);
        }
        is_same
    });
    words
}

/// The words of the document that the query asks for, and which word of the query finds which of them.
struct Words<'a> {
    root: &'a Node,
    all: Vec<Word<'a>>,
    /// For each word of the query its places in `all`.
    places: HashMap<*const Node, Vec<usize>>,
}

impl<'a> Words<'a> {
    fn new(document: &TsVector, root: &'a Node) -> Words<'a> {
        let all = words_found(document, root);
        let mut places: HashMap<*const Node, Vec<usize>> = HashMap::new();
        for (at, word) in all.iter().enumerate() {
            for node in &word.nodes {
                places.entry(std::ptr::from_ref(*node)).or_default().push(at);
            }
        }
        Words { root, all, places }
    }

    /// Whether the words from one place to another alone fit the query.
    fn fit(&self, first: usize, last: usize) -> bool {
        holds(self.root, &|node, is_placed| {
            let places = self.places.get(&std::ptr::from_ref(node)).map_or(&[][..], Vec::as_slice);

            // The places are sorted, so those between the two ends are a part of the list.
            let from = places.partition_point(|at| *at < first);
            let to = places.partition_point(|at| *at <= last);
            if from == to {
                return (Ternary::No, Vec::new());
            }

            let mut ends = Vec::new();
            if is_placed {
                let end = |at: &usize| u32::from(self.all[*at].position.at);
                ends.extend(places[from..to].iter().map(end));

                // Several lexemes may stand at one position.
                ends.dedup();
            }
            (Ternary::Yes, ends)
        })
    }

    /// The next cover among the words from a place on.
    fn next_cover(&self, from: &mut usize) -> Option<Cover> {
        while *from < self.all.len() {
            // Add words until the query fits, then drop the first ones as long as it does.
            let last = (*from..self.all.len()).find(|last| self.fit(*from, *last))?;
            let first = (*from..=last).rev().find(|first| self.fit(*first, last));
            match first {
                Some(first) => {
                    *from = first + 1;
                    return Some(Cover { first, last });
                }
                None => *from += 1,
            }
        }
        None
    }
}

pub(super) fn cover_rank(weights: &Weights, document: &TsVector, root: &Node, method: i32) -> f32 {
    let words = Words::new(document, root);
    let (mut rank, mut distances) = (0.0f64, 0.0f64);
    let (mut count, mut center_before) = (0usize, 0.0f64);
    let mut from = 0;
    while let Some(Cover { first, last }) = words.next_cover(&mut from) {
        let inside = &words.all[first..=last];
        let inverse = |word: &Word<'_>| 1.0 / f64::from(weights[word.position.weight as usize]);

        // The harmonic mean: one word of a low weight makes the whole worth less.
        let weight = inside.len() as f64 / inside.iter().map(inverse).sum::<f64>();

        // Words between them that the query does not ask for. Behind the highest position this is
        // not known.
        let (start, end) = (inside[0].position.at, inside[inside.len() - 1].position.at);
        let others = i32::from(end) - i32::from(start) - (last - first) as i32;
        let others = if others < 0 { (last - first) as i32 / 2 } else { others };
        rank += weight / f64::from(1 + others);

        let center = (f64::from(start) + f64::from(end)) / 2.0;

        // One of the methods asks how close the pieces are to each other.
        if count > 0 && center > center_before {
            distances += 1.0 / (center - center_before);
        }
        center_before = center;
        count += 1;
    }

    if words.all.is_empty() {
        return 0.0;
    }

    normalized(rank, document, method, (count, distances)) as f32
}

/// The rank as the method wants it. The last argument has the number of pieces, and the sum of how
/// close they are to each other.
fn normalized(
    mut rank: f64,
    document: &TsVector,
    method: i32,
    (count, distances): (usize, f64),
) -> f64 {
    use normalization::*;

    let (length, lexemes) = (length(document) as f64, document.lexemes.len() as f64);

    // The method is a sum of flags, and several may be set.
    if method & LOG_LENGTH != 0 {
        rank /= (length + 1.0).ln();
    }
    if method & LENGTH != 0 {
        rank /= length;
    }
    if method & DISTANCE != 0 && count > 0 && distances > 0.0 {
        rank /= count as f64 / distances;
    }
    if method & WORDS != 0 {
        rank /= lexemes;
    }
    if method & LOG_WORDS != 0 {
        rank /= (lexemes + 1.0).ln() / std::f64::consts::LN_2;
    }
    if method & FRACTION != 0 {
        rank /= rank + 1.0;
    }
    rank
}
