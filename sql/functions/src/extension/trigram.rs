//! `pg_trgm`: how alike texts are, by the groups of three characters that they share.

use crate::native::{Native, plain_array, text_of};
use crate::{EvalContext, Function};
use std::collections::BTreeSet;
use types::gin::trigram::{Place, Trigram, places};
use types::oid::*;
use types::{Datum, SqlResult};

type Args<'a> = &'a [Datum];
type Context<'a, 'b> = &'a EvalContext<'b>;

fn trigrams(text: &str) -> BTreeSet<Trigram> {
    places(text).into_iter().map(|place| place.trigram).collect()
}

fn share(common: usize, first: usize, second: usize) -> f32 {
    let all = first + second - common;
    if all == 0 { 0.0 } else { common as f32 / all as f32 }
}

fn alike(a: &str, b: &str) -> f32 {
    let (a, b) = (trigrams(a), trigrams(b));
    share(a.intersection(&b).count(), a.len(), b.len())
}

/// How alike the first text and the part of the second are that fits it best. `whole_words`: the part begins
/// and ends with words.
fn best_part(a: &str, b: &str, whole_words: bool) -> f32 {
    let (wanted, places) = (trigrams(a), places(b));
    // Unless whole words are asked for, a part that begins or ends with a trigram of its own only
    // is never the best one.
    let is_edge = |place: &Place, is_word_edge: bool| match whole_words {
        true => is_word_edge,
        false => wanted.contains(&place.trigram),
    };

    let mut best = 0.0f32;
    for (from, first) in places.iter().enumerate() {
        if !is_edge(first, first.begins) {
            continue;
        }

        let (mut seen, mut common) = (BTreeSet::new(), 0);
        for place in &places[from..] {
            if seen.insert(place.trigram) {
                common += usize::from(wanted.contains(&place.trigram));
            }
            if is_edge(place, place.ends) {
                best = best.max(share(common, wanted.len(), seen.len()));
            }
        }
    }
    best
}

fn similarity(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(alike(text_of(&args[0])?, text_of(&args[1])?).put())
}

fn word_similarity(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(best_part(text_of(&args[0])?, text_of(&args[1])?, false).put())
}

fn strict_word_similarity(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(best_part(text_of(&args[0])?, text_of(&args[1])?, true).put())
}

fn show(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let shown = trigrams(text_of(&args[0])?).into_iter();
    let shown = shown.map(|trigram| Datum::Text(trigram.iter().collect::<String>().into()));
    Ok(plain_array(TEXT, shown.collect()))
}

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("pg_trgm.similarity", &[TEXT, TEXT], FLOAT4, similarity),
    Function::new("pg_trgm.word_similarity", &[TEXT, TEXT], FLOAT4, word_similarity),
    Function::new("pg_trgm.strict_word_similarity", &[TEXT, TEXT], FLOAT4, strict_word_similarity),
    Function::new("pg_trgm.show_trgm", &[TEXT], TEXT_ARRAY, show),
];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn texts_are_alike_by_what_they_share() {
        assert_eq!(trigrams("Cat").len(), 4);
        assert_eq!(alike("word", "word"), 1.0);
        assert_eq!(alike("word", "two words"), 4.0 / 11.0);
        assert_eq!(best_part("word", "two words", false), 0.8);
        assert_eq!(best_part("word", "two words", true), 4.0 / 7.0);
        assert_eq!(alike("", ""), 0.0);
    }
}
