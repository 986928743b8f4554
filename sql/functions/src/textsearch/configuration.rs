//! Configurations, which say the dictionaries for each kind of token.

use super::dictionary::{Answer, Dictionary, Form, unknown};
use super::letters::Letters;
use super::parser::{KINDS, Kind, Token, Tokens};
use super::thesaurus::Thesaurus;
use std::borrow::Cow;
use std::collections::VecDeque;
use std::collections::btree_map::{BTreeMap, Entry};
use std::sync::LazyLock;
use types::oid::REGCONFIG;
use types::textsearch::config::{self, LANGUAGES, SIMPLE, Stems};
use types::textsearch::{POSITION_MAX, WORD_MAX};
use types::{Oid, Settings, SqlResult};

/// The dictionaries for each kind of token, by its number.
type Mappings = Vec<Vec<Dictionary>>;

#[derive(Debug)]
pub(super) struct Configuration {
    mappings: Cow<'static, [Vec<Dictionary>]>,
    letters: Letters,
}

/// Those of the languages, and then `simple`: each with all kinds of [`Stems`].
static BUILT_IN: LazyLock<Vec<[Mappings; Stems::ALL.len()]>> = LazyLock::new(|| {
    let of = |language: usize, stems: Stems| {
        let mut mappings = vec![vec![Dictionary::SIMPLE]; KINDS.len() + 1];
        [Kind::Space, Kind::Tag, Kind::Protocol, Kind::Entity]
            .into_iter()
            .for_each(|kind| mappings[kind as usize].clear());
        let Some(name) = LANGUAGES.get(language) else { return mappings };

        // Words in Latin letters are taken for English where the language has other ones.
        let english = LANGUAGES
            .iter()
            .position(|known| *known == "english" && matches!(*name, "hindi" | "russian"));
        for kind in [Kind::AsciiWord, Kind::AsciiPart, Kind::AsciiHyphenated] {
            mappings[kind as usize] =
                vec![Dictionary::of_language(english.unwrap_or(language), stems)];
        }
        for kind in [Kind::Word, Kind::Part, Kind::Hyphenated] {
            mappings[kind as usize] = vec![Dictionary::of_language(language, stems)];
        }
        mappings
    };
    (0..=LANGUAGES.len()).map(|at| Stems::ALL.map(|stems| of(at, stems))).collect()
});

impl Configuration {
    pub(super) fn find(oid: Oid, settings: &Settings) -> SqlResult<Configuration> {
        let letters = Letters::of_database(settings);
        let plain =
            config::language_of(oid, REGCONFIG).or((oid == SIMPLE).then_some(LANGUAGES.len()));
        let twin = config::language_of_twin(oid, REGCONFIG).map(|at| (at, Stems::Postgres18));
        if let Some((at, stems)) =
            plain.map(|at| (at, super::stemmer::of_database(settings))).or(twin)
        {
            return Ok(Configuration {
                mappings: Cow::Borrowed(&BUILT_IN[at][stems as usize][..]),
                letters,
            });
        }

        let found = settings.names.as_ref().and_then(|names| names.0.search_mappings(oid));
        let mut mappings = vec![Vec::new(); KINDS.len() + 1];

        // A thesaurus is known by its address, which another look into the cache may change.
        let mut dictionaries: BTreeMap<Oid, Dictionary> = BTreeMap::new();
        for (token, dictionary) in found.ok_or_else(|| unknown("configuration", oid))? {
            let dictionary: &Dictionary = match dictionaries.entry(dictionary) {
                Entry::Occupied(known) => known.into_mut(),
                Entry::Vacant(new) => new.insert(Dictionary::find(dictionary, settings)?),
            };
            if let Some(own) = mappings.get_mut(usize::from(token)) {
                own.push(dictionary.clone());
            }
        }
        Ok(Configuration { mappings: Cow::Owned(mappings), letters })
    }
}

/// A token, and what the configuration makes of it.
pub(super) struct ParsedWord<'a> {
    pub(super) token: Token<'a>,
    /// The number of the word among those that have a dictionary, stop words included.
    pub(super) position: u16,
    /// None for a stop word.
    pub(super) forms: Vec<Form>,
    /// The token is a later one of a phrase, and the forms are those that its first one had.
    pub(super) is_repeated: bool,
}

impl ParsedWord<'_> {
    /// The forms that no earlier token had, each with its position.
    pub(super) fn into_new(self) -> impl Iterator<Item = (u16, Form)> {
        let (position, is_new) = (self.position, !self.is_repeated);
        let new = self.forms.into_iter().filter(move |form| is_new && !form.word.is_empty());
        new.map(move |form| (position.saturating_add(form.offset).min(POSITION_MAX), form))
    }
}

/// Cuts a text into tokens and looks each up.
pub(super) struct Lexemes<'c, 'a> {
    mappings: &'c [Vec<Dictionary>],
    letters: Letters,
    tokens: Tokens<'a>,
    /// Those that a thesaurus has looked at.
    ahead: VecDeque<Token<'a>>,
    /// The rest of a phrase.
    repeated: VecDeque<ParsedWord<'a>>,
    /// The last one that was given out.
    pub(super) position: u16,
}

/// Positions go on behind `start`.
pub(super) fn lexemes<'c, 'a>(
    configuration: &'c Configuration,
    text: &'a str,
    start: u16,
) -> Lexemes<'c, 'a> {
    let (ahead, repeated) = Default::default();
    Lexemes {
        mappings: &configuration.mappings,
        letters: configuration.letters,
        tokens: Tokens::new(text, configuration.letters),
        ahead,
        repeated,
        position: start,
    }
}

impl<'a> Lexemes<'_, 'a> {
    /// PostgreSQL leaves out what is too long for a lexeme.
    fn read(&mut self) -> Option<Token<'a>> {
        self.tokens.find(|token| token.text.len() < WORD_MAX)
    }

    /// The answer of the first dictionary that knows a token, and how many of the next tokens it is for too.
    fn forms(&mut self, token: &Token<'_>) -> Option<(Vec<Form>, usize)> {
        let mut filtered: Option<String> = None;
        for dictionary in &self.mappings[token.kind as usize] {
            let word = filtered.as_deref().unwrap_or(token.text);
            match dictionary {
                Dictionary::Thesaurus(thesaurus) => {
                    if let Some(found) = self.phrase(dictionary, thesaurus, word) {
                        return Some(found);
                    }
                }

                _ => match dictionary.answer(word, self.letters) {
                    Answer::Unknown => {}
                    Answer::Filtered(word) => filtered = Some(word),
                    Answer::Forms(forms) => return Some((forms, 0)),
                },
            }
        }
        None
    }

    /// A phrase passes over tokens without a dictionary, and ends at those with other ones.
    fn phrase(
        &mut self,
        own: &Dictionary,
        thesaurus: &Thesaurus,
        first: &str,
    ) -> Option<(Vec<Form>, usize)> {
        let (mut at, mut ends) = (0, vec![0]);
        let later = std::iter::from_fn(|| {
            loop {
                if at == self.ahead.len() {
                    let token = self.read()?;
                    self.ahead.push_back(token);
                }
                let token = self.ahead[at];
                at += 1;

                let dictionaries = &self.mappings[token.kind as usize];
                if !dictionaries.is_empty() {
                    ends.push(at);
                    return dictionaries.contains(own).then_some(token.text);
                }
            }
        });
        let (forms, words) = thesaurus.longest(first, later)?;
        Some((forms, ends[words - 1]))
    }
}

impl<'a> Iterator for Lexemes<'_, 'a> {
    type Item = ParsedWord<'a>;

    fn next(&mut self) -> Option<ParsedWord<'a>> {
        if let Some(word) = self.repeated.pop_front() {
            return Some(word);
        }
        let token = self.ahead.pop_front().or_else(|| self.read())?;
        let Some((forms, more)) = self.forms(&token) else {
            return Some(ParsedWord {
                token,
                position: self.position,
                forms: Vec::new(),
                is_repeated: false,
            });
        };

        // Stop words have a position too: they count in the distances of phrases.
        let position = self.position.saturating_add(1).min(POSITION_MAX);
        self.position =
            position.saturating_add(forms.last().map_or(0, |form| form.offset)).min(POSITION_MAX);
        for token in self.ahead.drain(..more) {
            self.repeated.push_back(ParsedWord {
                token,
                position,
                forms: forms.clone(),
                is_repeated: true,
            });
        }
        Some(ParsedWord { token, position, forms, is_repeated: false })
    }
}
