//! From tokens to lexemes: which dictionary a configuration asks about a kind of token, and what the
//! dictionaries make of a word.

use super::parser::{Kind, Token, Tokens};
use crate::text::lower_case;
use rust_stemmers::{Algorithm, Stemmer};
use std::collections::HashSet;
use std::sync::LazyLock;
use types::textsearch::config::{ENGLISH, ENGLISH_DICTIONARY, SIMPLE, SIMPLE_DICTIONARY};
use types::textsearch::{POSITION_MAX, WORD_MAX};
use types::{Oid, SqlError, SqlResult, sqlstate};

/// English words that say nothing about a document: those that PostgreSQL leaves out.
static STOP_WORDS: LazyLock<HashSet<&str>> =
    LazyLock::new(|| include_str!("english_stop_words.txt").split_whitespace().collect());

static ENGLISH_STEMMER: LazyLock<Stemmer> = LazyLock::new(|| Stemmer::create(Algorithm::English));

/// Longer words are not stemmed.
const STEMMED_MAX: usize = 1000;

/// What turns words into lexemes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Dictionary {
    /// Small letters.
    Simple,
    /// The stem of an English word; nothing for stop words.
    English,
}

impl Dictionary {
    pub(super) fn find(oid: Oid) -> SqlResult<Dictionary> {
        match oid {
            SIMPLE_DICTIONARY => Ok(Dictionary::Simple),
            ENGLISH_DICTIONARY => Ok(Dictionary::English),
            _ => Err(unknown("dictionary", oid)),
        }
    }

    /// The lexeme of a word; `None` if it is not worth one.
    pub(super) fn lexeme(self, word: &str) -> Option<String> {
        let word = lower_case(word);
        match self {
            Dictionary::Simple => Some(word),
            // A stop word like `the` is in nearly every document, so it finds nothing useful.
            Dictionary::English if STOP_WORDS.contains(word.as_str()) => None,
            Dictionary::English if word.len() > STEMMED_MAX => Some(word),
            Dictionary::English => Some(ENGLISH_STEMMER.stem(&word).into_owned()),
        }
    }
}

/// A text search configuration.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Configuration {
    Simple,
    English,
}

impl Configuration {
    pub(super) fn find(oid: Oid) -> SqlResult<Configuration> {
        match oid {
            SIMPLE => Ok(Configuration::Simple),
            ENGLISH => Ok(Configuration::English),
            _ => Err(unknown("configuration", oid)),
        }
    }

    /// The dictionary for a kind of token; `None` if it is left out.
    fn dictionary(self, kind: Kind) -> Option<Dictionary> {
        match kind {
            // These tokens say nothing about the content.
            Kind::Space | Kind::Tag | Kind::Protocol | Kind::Entity => None,
            Kind::AsciiWord
            | Kind::Word
            | Kind::Part
            | Kind::AsciiPart
            | Kind::AsciiHyphenated
            | Kind::Hyphenated
                if self == Configuration::English =>
            {
                Some(Dictionary::English)
            }
            _ => Some(Dictionary::Simple),
        }
    }
}

pub(super) fn unknown(kind: &str, oid: Oid) -> SqlError {
    let message = format!("cache lookup failed for text search {kind} {oid}");
    SqlError::new(sqlstate::INTERNAL_ERROR, message)
}

/// A token, and what the configuration makes of it.
pub(super) struct ParsedWord<'a> {
    pub(super) token: Token<'a>,
    /// The number of the word among those that have a dictionary, stop words included.
    pub(super) position: u16,
    pub(super) lexeme: Option<String>,
}

/// Cuts a text into tokens and looks each up. Positions go on behind `start`.
pub(super) fn lexemes(
    configuration: Configuration,
    text: &str,
    start: u16,
) -> impl Iterator<Item = ParsedWord<'_>> {
    let mut position = start;
    // PostgreSQL leaves out what is too long for a lexeme.
    let tokens = Tokens::new(text).filter(|token| token.text.len() < WORD_MAX);
    tokens.map(move |token| {
        let dictionary = configuration.dictionary(token.kind);
        // Stop words have a position too: they count in the distances of phrases.
        if dictionary.is_some() {
            position = position.saturating_add(1).min(POSITION_MAX);
        }
        let lexeme = dictionary.and_then(|dictionary| dictionary.lexeme(token.text));
        ParsedWord { token, position, lexeme }
    })
}
