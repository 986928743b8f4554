//! `ts_rank`: how well a document fits a query, by the weights and the distances of the words found.

use super::rank_cover::cover_rank;
use super::{Args, Context, query_of};
use crate::Function;
use crate::errors::{invalid_parameter, null_not_allowed, subscript_problem};
use crate::native::{bytes_of, has_null, int4_of, mismatch};
use types::oid::*;
use types::textsearch::{Lexeme, Node, POSITION_MAX, Position, TsVector, Weight};
use types::{Array, Datum, SqlResult};

/// What a word counts, by its weight.
pub(super) type Weights = [f32; 4];

const WEIGHTS: Weights = [0.1, 0.2, 0.4, 1.0];

/// How the length of a document changes its rank: one bit each.
pub(super) mod normalization {
    pub(in super::super) const LOG_LENGTH: i32 = 1;
    pub(in super::super) const LENGTH: i32 = 2;
    pub(in super::super) const DISTANCE: i32 = 4;
    pub(in super::super) const WORDS: i32 = 8;
    pub(in super::super) const LOG_WORDS: i32 = 16;
    pub(in super::super) const FRACTION: i32 = 32;

    /// Those that count all words of the document.
    pub(super) const BY_SIZE: i32 = LOG_LENGTH | LENGTH | WORDS | LOG_WORDS;
}

/// Reads `{0.1, 0.2, 0.4, 1.0}`. A negative number stands for the usual weight.
fn weights_of(array: &Array) -> SqlResult<Weights> {
    if array.dimensions.len() != 1 {
        return Err(subscript_problem("array of weight must be one-dimensional"));
    }
    // PostgreSQL ignores numbers behind the fourth.
    if array.values.len() < WEIGHTS.len() {
        return Err(subscript_problem("array of weight is too short"));
    }
    if has_null(&array.values) {
        return Err(null_not_allowed("array of weight must not contain nulls"));
    }

    // The weights stand in the order D, C, B, A.
    let mut out = WEIGHTS;
    for (weight, value) in out.iter_mut().zip(&array.values) {
        let Datum::Float4(value) = value else { return Err(mismatch("real", value)) };
        if *value >= 0.0 {
            *weight = *value;
        }
        if *weight > 1.0 {
            return Err(invalid_parameter("weight out of range"));
        }
    }
    Ok(out)
}

/// The words of a document, each position counted.
pub(super) fn length(document: &TsVector) -> usize {
    document.lexemes.iter().map(|lexeme| lexeme.positions.len().max(1)).sum()
}

/// The words of a query in order, each once.
fn sorted_words(node: &Node) -> Vec<(&str, bool)> {
    let mut words = Vec::new();
    node.each_word(&mut |word, _, is_prefix| words.push((word, is_prefix)));
    words.sort_by_key(|(word, _)| *word);
    words.dedup_by_key(|(word, _)| *word);
    words
}

/// The lexemes that a word of the query finds.
pub(super) fn found<'a>(document: &'a TsVector, word: &'a str, is_prefix: bool) -> Vec<&'a Lexeme> {
    match is_prefix {
        true => document.with_prefix(word).collect(),
        false => document.find(word).into_iter().collect(),
    }
}

/// Words count the more the oftener they are there; any of them is enough.
fn rank_any(weights: &Weights, document: &TsVector, words: &[(&str, bool)]) -> f32 {
    const NO_POSITION: [Position; 1] = [Position { at: 0, weight: Weight::D }];
    /// The sum of `1 / n²` over all n.
    const LIMIT: f64 = 1.644_934_066_85;

    let mut rank = 0.0f32;
    for lexeme in words.iter().flat_map(|(word, prefix)| found(document, word, *prefix)) {
        // A lexeme without positions counts as one that was found once.
        let positions = match lexeme.positions.as_slice() {
            [] => &NO_POSITION,
            positions => positions,
        };

        let (mut sum, mut best, mut best_at) = (0.0f32, -1.0f32, 0usize);
        for (at, position) in positions.iter().enumerate() {
            let weight = weights[position.weight as usize];
            sum += weight / ((at + 1) * (at + 1)) as f32;
            if weight > best {
                (best, best_at) = (weight, at);
            }
        }

        // The best position counts in full, and the others less and less.
        let part = best + sum - best / ((best_at + 1) * (best_at + 1)) as f32;
        rank = (f64::from(rank) + f64::from(part) / LIMIT) as f32;
    }
    if words.is_empty() { rank } else { rank / words.len() as f32 }
}

/// Words count the more the closer they are together.
fn rank_all(weights: &Weights, document: &TsVector, words: &[(&str, bool)]) -> f32 {
    const NO_POSITION: [Position; 1] = [Position { at: POSITION_MAX, weight: Weight::D }];

    // Negative as long as there is no pair.
    let mut rank = -1.0f32;
    let mut before: Vec<(&[Position], bool)> = Vec::new();
    for (word, is_prefix) in words {
        let mut last = None;
        for lexeme in found(document, word, *is_prefix) {
            let here = match lexeme.positions.as_slice() {
                [] => (&NO_POSITION[..], true),
                positions => (positions, false),
            };
            for there in &before {
                add_pairs(weights, here, *there, &mut rank);
            }
            last = Some(here);
        }
        // PostgreSQL compares the words behind it only with the last lexeme that a prefix finds.
        before.extend(last);
    }
    rank
}

fn add_pairs(
    weights: &Weights,
    here: (&[Position], bool),
    there: (&[Position], bool),
    rank: &mut f32,
) {
    let pairs = here.0.iter().flat_map(|a| there.0.iter().map(move |b| (a, b)));

    for (a, b) in pairs {
        let mut distance = i32::from(a.at).abs_diff(i32::from(b.at));
        if distance == 0 {
            // Two words at the same place have no distance, unless one of them has no position.
            if !here.1 && !there.1 {
                continue;
            }
            distance = u32::from(POSITION_MAX) + 1;
        }
        let weight = |position: &Position| weights[position.weight as usize];
        let near = weight(a) * weight(b) * nearness(distance);
        let near = f64::from(near).sqrt() as f32;

        // The first pair sets the rank. Each further one brings it nearer to 1.
        *rank = match *rank < 0.0 {
            true => near,
            false => (1.0 - (1.0 - f64::from(*rank)) * (1.0 - f64::from(near))) as f32,
        };
    }
}

/// What a distance between two words is worth.
fn nearness(distance: u32) -> f32 {
    const FAR: u32 = 100;
    if distance > FAR {
        return 1e-30;
    }
    (1.0 / (1.005 + 0.05 * (f64::from(distance) / 1.5 - 2.0).exp())) as f32
}

fn rank(weights: &Weights, document: &TsVector, root: &Node, method: i32) -> f32 {
    use normalization::*;

    let words = sorted_words(root);
    // For `&` and phrases the distances of the words count, for all else how often they are there.
    let is_joint = matches!(root, Node::And(..) | Node::Phrase(..));
    let mut rank = match is_joint && words.len() > 1 {
        true => rank_all(weights, document, &words),
        false => rank_any(weights, document, &words),
    };
    // No pair was found. PostgreSQL then returns a very small number, not 0.
    if rank < 0.0 {
        rank = 1e-20;
    }

    let (length, lexemes) = (length(document) as f64, document.lexemes.len() as f64);
    let log2 = |number: f64| (number + 1.0).ln() / std::f64::consts::LN_2;

    // The method is a sum of flags, and several may be set.
    if method & LOG_LENGTH != 0 {
        rank = (f64::from(rank) / log2(length)) as f32;
    }
    if method & LENGTH != 0 {
        rank /= length as f32;
    }
    if method & WORDS != 0 {
        rank /= lexemes as f32;
    }
    if method & LOG_WORDS != 0 {
        rank = (f64::from(rank) / log2(lexemes)) as f32;
    }
    if method & FRACTION != 0 {
        rank /= rank + 1.0;
    }
    rank
}

/// The arguments of both functions: weights, document, query, method; the first and last may be missing.
fn ranked(args: Args<'_>, rank: fn(&Weights, &TsVector, &Node, i32) -> f32) -> SqlResult<Datum> {
    let (weights, args) = match args {
        [Datum::Array(array), rest @ ..] => (weights_of(array)?, rest),
        rest => (WEIGHTS, rest),
    };

    let (stored, query) = (bytes_of(&args[0])?, query_of(&args[1])?);
    let method = args.get(2).map_or(Ok(0), int4_of)?;

    // An empty document has the rank 0, whatever the query is.
    let Some(root) = query.root.filter(|_| TsVector::length_of(stored) > 0) else {
        return Ok(Datum::Float4(0.0));
    };
    let document = match method & normalization::BY_SIZE {
        0 => TsVector::for_query(stored, &root),
        _ => TsVector::from_bytes(stored),
    };
    Ok(Datum::Float4(rank(&weights, &document, &root, method)))
}

fn ts_rank(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    ranked(args, rank)
}

fn ts_rank_cd(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    ranked(args, cover_rank)
}

macro_rules! ranks {
    ($($name:literal $eval:ident;)*) => {
        pub(super) const FUNCTIONS: &[Function] = &[ $(
            Function::new($name, &[TSVECTOR, TSQUERY], FLOAT4, $eval),
            Function::new($name, &[TSVECTOR, TSQUERY, INT4], FLOAT4, $eval),
            Function::new($name, &[FLOAT4_ARRAY, TSVECTOR, TSQUERY], FLOAT4, $eval),
            Function::new($name, &[FLOAT4_ARRAY, TSVECTOR, TSQUERY, INT4], FLOAT4, $eval),
        )* ];
    };
}

ranks! {
    "ts_rank" ts_rank;
    "ts_rank_cd" ts_rank_cd;
}
