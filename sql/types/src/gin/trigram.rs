//! `gin_trgm_ops` and what else goes by trigrams: groups of three characters of a text's words.

use super::{Class, Search, is_string, pattern};
use crate::collation::caseless_letter;
use crate::{Datum, Oid, SqlType};
use std::collections::BTreeSet;

/// Three characters.
pub type Trigram = [char; 3];

/// A trigram of a text, and whether a word begins or ends with it.
#[derive(Clone, Copy)]
pub struct Place {
    pub trigram: Trigram,
    pub begins: bool,
    pub ends: bool,
}

/// The trigrams of the words of a text, in order. Two blanks stand in front of a word and one behind it.
/// Words are made of the letters of ASCII, as in the locale `C`. Indexes have these trigrams in every locale.
pub fn places(text: &str) -> Vec<Place> {
    places_of(text.to_ascii_lowercase().split(|c: char| !c.is_ascii_alphanumeric()))
}

/// The same with all letters, as in other locales.
pub fn unicode_places(text: &str) -> Vec<Place> {
    let lower: String = text.chars().map(|c| c.to_lowercase().next().unwrap_or(c)).collect();
    places_of(lower.split(|c: char| !c.is_alphanumeric()))
}

fn places_of<'t>(words: impl Iterator<Item = &'t str>) -> Vec<Place> {
    let mut out = Vec::new();
    for word in words.filter(|word| !word.is_empty()) {
        let padded: Vec<char> = "  ".chars().chain(word.chars()).chain([' ']).collect();
        let last = padded.len() - 3;
        let place = |(at, part): (usize, &[char])| Place {
            trigram: [part[0], part[1], part[2]],
            begins: at == 0,
            ends: at == last,
        };
        out.extend(padded.windows(3).enumerate().map(place));
    }
    out
}

/// Letters outside of ASCII that are the same as one of ASCII where case does not matter.
pub(super) const FOLDED: [(char, char); 3] =
    [('\u{212a}', 'k'), ('\u{17f}', 's'), ('\u{130}', 'i')];

/// Conditions on how alike texts are: the functions that measure it. The second operand is the least
/// share that is wanted.
pub const MEASURES: [&str; 3] =
    ["pg_trgm.similarity", "pg_trgm.word_similarity", "pg_trgm.strict_word_similarity"];

/// The trigrams that an index has.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Trigrams {
    /// Those of [`places`].
    Ascii,
    /// Also those of [`unicode_places`], without case.
    Unicode,
}

impl Class for Trigrams {
    fn finds(&self, operator: &str, column: Oid, operand: Oid) -> bool {
        let is_known = matches!(operator, "~~" | "~~*" | "~" | "~*" | "=");
        let are_texts = [column, operand].iter().all(|ty| is_string(crate::base_oid(*ty)));
        (is_known || MEASURES.contains(&operator)) && are_texts
    }

    fn measures(&self, name: &str, _operand: Oid) -> bool {
        MEASURES.contains(&name)
    }

    fn keys(&self, value: &Datum, _ty: SqlType, out: &mut Vec<Vec<u8>>) {
        let Datum::Text(text) = value else { return };
        out.extend(places(text).iter().map(|place| key(place.trigram)));

        if *self == Trigrams::Unicode && !text.is_ascii() {
            return out.extend(unicode_places(text).iter().map(|place| key(place.trigram)));
        }

        // Where case does not matter, a pattern finds these letters by those of ASCII.
        let is_folded = |c: char| FOLDED.iter().any(|(from, _)| *from == c);
        if !text.is_ascii() && text.chars().any(is_folded) {
            let fold = |c: char| {
                FOLDED.iter().find(|(from, _)| *from == c).map_or(c, |(_, letter)| *letter)
            };
            let folded: String = text.chars().map(fold).collect();
            out.extend(places(&folded).iter().map(|place| key(place.trigram)));
        }
    }

    fn search(&self, operator: &str, operands: &[Datum], _ty: SqlType) -> Search {
        match (operator, operands) {
            ("=", [Datum::Text(text)]) => {
                let places =
                    if *self == Trigrams::Ascii { places(text) } else { unicode_places(text) };
                let keys = places.into_iter().map(|place| Search::Key(key(place.trigram)));
                Search::all(keys)
            }
            ("~~" | "~~*", [Datum::Text(text)]) => pattern::like(text, operator == "~~*", *self),
            ("~" | "~*", [Datum::Text(text)]) => pattern::regular(text, operator == "~*", *self),
            (_, [Datum::Text(text), Datum::Float4(share)]) => self.alike(text, *share),
            _ => Search::Everything,
        }
    }
}

impl Trigrams {
    /// Texts that share so many of the trigrams of this one, in any locale. The measures divide by no less than their number.
    fn alike(self, text: &str, share: f32) -> Search {
        let ascii = places(text);
        if text.is_ascii() {
            return self.sharing(&ascii, share);
        }

        // Without any trigram, a text is like no other.
        let in_locale_c = (!ascii.is_empty()).then(|| self.sharing(&ascii, share));
        Search::any(in_locale_c.into_iter().chain([self.sharing(&unicode_places(text), share)]))
    }

    /// A trigram of [`unicode_places`] that has only ASCII is also one of [`places`]. One without a key may be in every row.
    fn sharing(self, places: &[Place], share: f32) -> Search {
        let all: BTreeSet<Trigram> = places.iter().map(|place| place.trigram).collect();
        let indexed =
            all.iter().filter(|own| self == Trigrams::Unicode || own.iter().all(char::is_ascii));
        let keys: BTreeSet<Vec<u8>> = indexed.map(|own| key(*own)).collect();

        // The share was computed with few digits, so a hair less has to be enough.
        let least =
            (f64::from(share) * all.len() as f64 - 0.001).ceil() - (all.len() - keys.len()) as f64;
        match least > 0.0 {
            true => Search::keys(least as usize, keys.into_iter().collect()),
            false => Search::Everything,
        }
    }

    /// True for a character of a word.
    pub(super) fn is_letter(self, c: char) -> bool {
        c.is_ascii_alphanumeric() || self == Trigrams::Unicode && c.is_alphanumeric()
    }
}

pub(super) fn key(trigram: Trigram) -> Vec<u8> {
    String::from_iter(trigram.map(|c| if c.is_ascii() { c } else { caseless_letter(c) }))
        .into_bytes()
}
