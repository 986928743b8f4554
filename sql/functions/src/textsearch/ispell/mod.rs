//! Dictionaries of Ispell and Hunspell: the known words from which a word comes by affixes, or of which it is composed.

mod affixes;

use super::dictionary::Form;
use super::letters::Letters;
use affixes::{Affix, Affixes, Flag};
use std::collections::HashMap;
use types::SqlResult;

// Where in a compound word a word or an affix may stand.
const ALONE: u8 = 0;
const BEGIN: u8 = 1;
const MIDDLE: u8 = 2;
const LAST: u8 = 4;
const ANYWHERE: u8 = BEGIN | MIDDLE | LAST;
const ONLY: u8 = 8;
const PERMIT: u8 = 16;
const FORBID: u8 = 32;

const WORD_BYTES_MAX: usize = 256;

/// A word may be cut in more ways than can be tried.
const CUTS_MAX: usize = 256;

#[derive(Debug)]
pub struct Ispell {
    affixes: Affixes,
    /// With their flags, and their places in compound words.
    words: HashMap<Box<str>, (Vec<Flag>, u8)>,
    has_compounds: bool,
}

/// Each place between two characters, and both ends.
fn cuts(word: &str) -> impl DoubleEndedIterator<Item = (&str, &str)> {
    (0..=word.len()).filter_map(|at| word.split_at_checked(at))
}

impl Affix {
    /// `free`: the end of a compound word at which this kind of affix needs no leave.
    fn fits(&self, stem: &str, place: u8, free: u8) -> bool {
        let is_allowed = match place {
            ALONE => self.compounding & ONLY == 0,
            _ => self.compounding & FORBID == 0 && (place == free || self.compounding & place != 0),
        };
        is_allowed && self.condition.as_ref().is_none_or(|condition| condition.is_match(stem))
    }
}

impl Ispell {
    pub(super) fn new(affix_file: &str, word_file: &str, letters: Letters) -> SqlResult<Ispell> {
        let (affixes, mut words) =
            (Affixes::new(affix_file, letters)?, HashMap::<Box<str>, (Vec<Flag>, u8)>::new());
        for entry in word_file.lines().filter_map(|line| line.split_whitespace().next()) {
            let (word, marks) = entry.split_once('/').unwrap_or((entry, ""));
            let (flags, mut places) = affixes.marks(marks)?;
            if places & (ONLY | ANYWHERE) == ONLY {
                places |= ANYWHERE;
            }

            // A word may stand alone if any of its entries may.
            let known = words.entry(letters.lower(word).into()).or_insert((Vec::new(), ONLY));
            known.0.extend(flags);
            known.1 = (known.1 | places) & ANYWHERE | known.1 & places & ONLY;
        }
        let has_compounds = words.values().any(|(_, places)| places & ANYWHERE != 0);
        Ok(Ispell { affixes, words, has_compounds })
    }

    fn knows(&self, word: &str, flag: Option<Flag>, place: u8) -> bool {
        self.words.get(word).is_some_and(|(flags, places)| {
            let may_stand = if place == ALONE { places & ONLY == 0 } else { places & place != 0 };
            may_stand && flag.is_none_or(|flag| flags.contains(&flag))
        })
    }

    /// Adds the known words that give this one by a prefix. `suffix`: one that it has lost.
    fn without_prefix(
        &self,
        word: &str,
        place: u8,
        suffix: Option<&Affix>,
        found: &mut Vec<String>,
    ) {
        for (text, rest) in cuts(word) {
            for prefix in self.affixes.prefixes.get(text).into_iter().flatten() {
                let stem = [&prefix.strip, rest].concat();
                let flag = (!(prefix.crosses && suffix.is_some_and(|suffix| suffix.crosses)))
                    .then_some(prefix.flag);
                if self.knows(&stem, flag, place) && prefix.fits(&stem, place, BEGIN) {
                    found.push(stem);
                }
            }
        }
    }

    fn stems(&self, word: &str, place: u8) -> Vec<String> {
        let mut found = Vec::from_iter(self.knows(word, None, place).then(|| word.to_owned()));
        self.without_prefix(word, place, None, &mut found);

        for (rest, text) in cuts(word).rev() {
            for suffix in self.affixes.suffixes.get(text).into_iter().flatten() {
                let stem = [rest, &suffix.strip].concat();
                if suffix.fits(&stem, place, LAST) {
                    found.extend(self.knows(&stem, Some(suffix.flag), place).then(|| stem.clone()));
                    self.without_prefix(&stem, place, Some(suffix), &mut found);
                }
            }
        }
        found.dedup();
        found
    }

    /// Adds the ways in which the rest of a compound word can follow its first parts.
    fn compose(
        &self,
        parts: &[String],
        rest: &str,
        left: &mut usize,
        found: &mut Vec<Vec<String>>,
    ) {
        for (head, tail) in cuts(rest).filter(|(head, tail)| !head.is_empty() && !tail.is_empty()) {
            let stems = match self.knows(head, None, if parts.is_empty() { BEGIN } else { MIDDLE })
            {
                true => vec![head.to_owned()],
                false => self.stems(head, MIDDLE),
            };
            if stems.is_empty() || *left == 0 {
                continue;
            }

            *left -= 1;
            let parts = [parts, &stems].concat();
            found.extend(
                self.stems(tail, LAST).into_iter().map(|last| [&parts[..], &[last]].concat()),
            );
            self.compose(&parts, tail, left, found);
        }
    }

    /// None if the word is unknown.
    pub(super) fn forms(&self, word: &str) -> Vec<Form> {
        if word.len() > WORD_BYTES_MAX {
            return Vec::new();
        }
        let (mut variants, mut left) =
            (self.stems(word, ALONE).into_iter().map(|stem| vec![stem]).collect(), CUTS_MAX);
        if self.has_compounds {
            self.compose(&[], word, &mut left, &mut variants);
        }

        let forms = |(variant, words): (u16, Vec<String>)| {
            words.into_iter().map(move |word| Form { word, variant, ..Form::default() })
        };
        (0..=u16::MAX).zip(variants).flat_map(forms).collect()
    }
}
