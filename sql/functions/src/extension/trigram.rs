//! `pg_trgm`: how alike texts are, by the groups of three characters that they share.

use crate::native::{Native, plain_array, text_of};
use crate::{EvalContext, Function};
use std::collections::{BTreeMap, BTreeSet};
use types::gin::trigram::{self, Place, Trigram};
use types::oid::*;
use types::{Datum, SqlResult};

type Args<'a> = &'a [Datum];
type Context<'a, 'b> = &'a EvalContext<'b>;

/// `UNICODE`: the database's locale has letters beyond ASCII.
fn places<const UNICODE: bool>(text: &str) -> Vec<Place> {
    if UNICODE { trigram::unicode_places(text) } else { trigram::places(text) }
}

fn trigrams<const UNICODE: bool>(text: &str) -> BTreeSet<Trigram> {
    places::<UNICODE>(text).into_iter().map(|place| place.trigram).collect()
}

fn share(common: usize, first: usize, second: usize) -> f32 {
    let all = first + second - common;
    if all == 0 { 0.0 } else { common as f32 / all as f32 }
}

fn alike<const UNICODE: bool>(a: &str, b: &str) -> f32 {
    let (a, b) = (trigrams::<UNICODE>(a), trigrams::<UNICODE>(b));
    share(a.intersection(&b).count(), a.len(), b.len())
}

/// How alike the first text and the part of the second are that fits it best. `whole_words`: the part begins
/// and ends with words.
///
/// As in PostgreSQL the search is greedy: the start of the part only moves forward, to where it is best for the current end.
fn best_part<const UNICODE: bool>(a: &str, b: &str, whole_words: bool) -> f32 {
    let (wanted, places) = (trigrams::<UNICODE>(a), places::<UNICODE>(b));
    let is_wanted: Vec<bool> = places.iter().map(|place| wanted.contains(&place.trigram)).collect();
    let start = if whole_words { Some(0) } else { is_wanted.iter().position(|is| *is) };
    let Some(mut start) = start else { return 0.0 };

    // A trigram counts at its last occurrence so far.
    let (mut last, mut is_last) = (BTreeMap::new(), vec![true; places.len()]);
    let mut best = 0.0f32;
    for (end, place) in places.iter().enumerate() {
        if let Some(earlier) = last.insert(place.trigram, end) {
            is_last[earlier] = false;
        }
        let may_end = if whole_words { place.ends } else { is_wanted[end] };
        if !may_end {
            continue;
        }

        let (mut distinct, mut common, mut chosen) = (0, 0, (0.0, start));
        for from in (start..=end).rev() {
            distinct += usize::from(is_last[from]);
            common += usize::from(is_last[from] && is_wanted[from]);
            let own = share(common, wanted.len(), distinct);
            if own >= chosen.0 && (!whole_words || places[from].begins) {
                chosen = (own, from);
            }
        }

        // Words without a common trigram are never the start of a better part.
        (best, start) = (best.max(chosen.0), if common == 0 { end + 1 } else { chosen.1 });
    }
    best
}

fn similarity<const UNICODE: bool>(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(alike::<UNICODE>(text_of(&args[0])?, text_of(&args[1])?).put())
}

fn word_similarity<const UNICODE: bool>(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(best_part::<UNICODE>(text_of(&args[0])?, text_of(&args[1])?, false).put())
}

fn strict_word_similarity<const UNICODE: bool>(
    args: Args<'_>,
    _: Context<'_, '_>,
) -> SqlResult<Datum> {
    Ok(best_part::<UNICODE>(text_of(&args[0])?, text_of(&args[1])?, true).put())
}

fn show<const UNICODE: bool>(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let mut all: Vec<[u8; 3]> =
        trigrams::<UNICODE>(text_of(&args[0])?).into_iter().map(compact).collect();
    all.sort_by_key(|bytes| bytes.map(|byte| byte as i8));
    let shown = |bytes: [u8; 3]| match bytes
        .iter()
        .all(|byte| byte.is_ascii_alphanumeric() || *byte == b' ')
    {
        true => String::from_iter(bytes.map(char::from)),
        false => format!("0x{}", const_hex::encode(bytes)),
    };
    Ok(plain_array(TEXT, all.into_iter().map(|bytes| Datum::Text(shown(bytes).into())).collect()))
}

/// PostgreSQL shows a trigram beyond ASCII as three bytes of its legacy CRC: the reflected table, but shifts to the left.
fn compact(trigram: Trigram) -> [u8; 3] {
    let text = String::from_iter(trigram);
    let table = |index: u32| (0..8).fold(index, |crc, _| (crc >> 1) ^ ((crc & 1) * 0xedb8_8320));
    text.as_bytes().try_into().unwrap_or_else(|_| {
        let crc = !text
            .bytes()
            .fold(u32::MAX, |crc, byte| table((crc >> 24) ^ u32::from(byte)) ^ (crc << 8));
        let [bytes @ .., _] = crc.to_le_bytes();
        bytes
    })
}

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("pg_trgm.similarity", &[TEXT, TEXT], FLOAT4, similarity::<false>),
    Function::new("pg_trgm.word_similarity", &[TEXT, TEXT], FLOAT4, word_similarity::<false>),
    Function::new(
        "pg_trgm.strict_word_similarity",
        &[TEXT, TEXT],
        FLOAT4,
        strict_word_similarity::<false>,
    ),
    Function::new("pg_trgm.show_trgm", &[TEXT], TEXT_ARRAY, show::<false>),
    // No call fits these. The binder puts them in the place of the others.
    Function::new("pg_trgm.similarity", &[INTERNAL], FLOAT4, similarity::<true>),
    Function::new("pg_trgm.word_similarity", &[INTERNAL], FLOAT4, word_similarity::<true>),
    Function::new(
        "pg_trgm.strict_word_similarity",
        &[INTERNAL],
        FLOAT4,
        strict_word_similarity::<true>,
    ),
    Function::new("pg_trgm.show_trgm", &[INTERNAL], TEXT_ARRAY, show::<true>),
];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn texts_are_alike_by_what_they_share() {
        assert_eq!(trigrams::<false>("Cat").len(), 4);
        assert_eq!(alike::<false>("word", "word"), 1.0);
        assert_eq!(alike::<false>("word", "two words"), 4.0 / 11.0);
        assert_eq!(best_part::<false>("word", "two words", false), 0.8);
        assert_eq!(best_part::<false>("word", "two words", true), 4.0 / 7.0);
        assert_eq!(alike::<false>("", ""), 0.0);
    }
}
