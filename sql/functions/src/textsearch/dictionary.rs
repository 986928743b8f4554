//! Dictionaries, which make lexemes of words.

use super::ispell::Ispell;
use super::letters::Letters;
use super::stemmer;
use super::thesaurus::Thesaurus;
use crate::extension::unaccented;
use std::collections::{HashMap, HashSet};
use std::hash::{Hash, Hasher};
use std::sync::{Arc, LazyLock};
use types::cache::{Cache, SharedCache};
use types::memory::{Meter, share};
use types::oid::REGDICTIONARY;
use types::textsearch::config::{
    self, Definition, ISPELL_TEMPLATE, LANGUAGES, SIMPLE_DICTIONARY, SIMPLE_TEMPLATE,
    SNOWBALL_TEMPLATE, SYNONYM_TEMPLATE, Stems, THESAURUS_TEMPLATE, UNACCENT_DICTIONARY,
};
use types::{Datum, Oid, Settings, SqlError, SqlResult, SqlType, sqlstate};

type StopWords = Option<Kept<HashSet<String>>>;

/// Those of the Snowball project, as PostgreSQL brings them: in each line a language and its words.
static STOP_WORDS: LazyLock<HashMap<&str, Kept<HashSet<String>>>> = LazyLock::new(|| {
    let lists = include_str!(concat!(env!("CARGO_MANIFEST_DIR"), "/data/stop_words.txt")).lines();
    lists
        .filter_map(|line| line.split_once('\t'))
        .map(|(language, words)| {
            (language, Kept::new(words.split(' ').map(str::to_owned).collect()))
        })
        .collect()
});

/// Longer words are not stemmed.
const STEMMED_MAX: usize = 1000;

/// Dictionaries take at most the memory budget divided by this. One of Ispell has tens of megabytes.
const BUDGET_SHARE: usize = 2;

/// The shared content of a file. Its address tells it from others.
#[derive(Debug)]
pub struct Kept<T>(Arc<T>);

impl<T> Kept<T> {
    fn new(value: T) -> Kept<T> {
        Kept(Arc::new(value))
    }
}

impl<T> std::ops::Deref for Kept<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.0
    }
}

impl<T> Clone for Kept<T> {
    fn clone(&self) -> Self {
        Kept(self.0.clone())
    }
}

impl<T> Hash for Kept<T> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        Arc::as_ptr(&self.0).hash(state);
    }
}

impl<T> Eq for Kept<T> {}

impl<T> PartialEq for Kept<T> {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Dictionary {
    /// Small letters. Unless it accepts words, it leaves all but stop words to the next dictionary.
    Simple {
        stop_words: StopWords,
        accepts: bool,
    },
    /// Stems, by the place of a language in [`LANGUAGES`].
    Snowball {
        language: usize,
        stems: Stems,
        stop_words: StopWords,
    },
    /// Hands the word on without its accents.
    Unaccent,
    Synonym {
        words: Kept<HashMap<String, String>>,
        keeps_case: bool,
    },
    Ispell {
        words: Kept<Ispell>,
        stop_words: StopWords,
    },
    Thesaurus(Kept<Thesaurus>),
}

/// A lexeme of a word.
#[derive(Clone, Debug, Default)]
pub(super) struct Form {
    pub(super) word: String,
    /// Those of one variant belong together, as the parts of a compound word; the variants are alternatives.
    pub(super) variant: u16,
    /// So many positions behind the word's.
    pub(super) offset: u16,
    pub(super) is_prefix: bool,
}

/// What a dictionary says of a word.
pub(super) enum Answer {
    Unknown,
    /// None for a stop word.
    Forms(Vec<Form>),
    /// The next dictionary gets this one in its place.
    Filtered(String),
}

fn invalid(message: String) -> SqlError {
    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
}

/// The options of a definition, each with its value and its file.
struct Options<'a>(Vec<(&'a str, &'a str, &'a str)>);

impl<'a> Options<'a> {
    fn of(definition: Definition<'a>) -> SqlResult<Options<'a>> {
        let (kind, known): (&str, &[&str]) = match definition.template {
            SIMPLE_TEMPLATE => ("simple dictionary", &["stopwords", "accept"]),
            SNOWBALL_TEMPLATE => ("Snowball", &["stopwords", "language"]),
            SYNONYM_TEMPLATE => ("synonym", &["synonyms", "casesensitive"]),
            ISPELL_TEMPLATE => ("Ispell", &["stopwords", "dictfile", "afffile"]),
            THESAURUS_TEMPLATE => ("Thesaurus", &["dictfile", "dictionary"]),
            _ => ("Unaccent", &["rules"]),
        };

        let mut all = Vec::new();
        for (option, file) in definition.options.iter().zip(definition.files) {
            let (name, value) = option.split_once('=').unwrap_or((option, ""));
            if !known.contains(&name) {
                return Err(invalid(format!("unrecognized {kind} parameter: \"{name}\"")));
            }
            all.push((name, value, file.as_str()));
        }
        Ok(Options(all))
    }

    /// Its value and its file.
    fn get(&self, name: &str) -> Option<(&'a str, &'a str)> {
        self.0.iter().find(|own| own.0.eq_ignore_ascii_case(name)).map(|own| (own.1, own.2))
    }

    fn need(&self, name: &str) -> SqlResult<(&'a str, &'a str)> {
        self.get(name).ok_or_else(|| invalid(format!("missing {name} parameter")))
    }

    fn truth(&self, name: &str, usual: bool) -> SqlResult<bool> {
        match self
            .get(name)
            .map(|(value, _)| types::text::parse(SqlType::BOOL, value, &Settings::default()))
        {
            None => Ok(usual),
            Some(Ok(Datum::Bool(truth))) => Ok(truth),
            Some(_) => Err(SqlError::new(
                sqlstate::SYNTAX_ERROR,
                format!("{name} requires a Boolean value"),
            )),
        }
    }

    fn stop_words(&self, letters: Letters) -> StopWords {
        let (name, file) = self.get("stopwords")?;
        let own = file
            .lines()
            .filter_map(|line| line.split_whitespace().next())
            .map(|word| letters.lower(word));
        Some(STOP_WORDS.get(name).map_or_else(|| Kept::new(own.collect()), Kept::clone))
    }
}

impl Dictionary {
    pub(super) const SIMPLE: Dictionary = Dictionary::Simple { stop_words: None, accepts: true };

    pub(super) fn of_language(language: usize, stems: Stems) -> Dictionary {
        Dictionary::Snowball {
            language,
            stems,
            stop_words: STOP_WORDS.get(LANGUAGES[language]).cloned(),
        }
    }

    /// True if this list needs no file.
    pub fn has_stop_words(name: &str) -> bool {
        STOP_WORDS.contains_key(name)
    }

    pub(super) fn find(oid: Oid, settings: &Settings) -> SqlResult<Dictionary> {
        match oid {
            SIMPLE_DICTIONARY => Ok(Dictionary::SIMPLE),
            UNACCENT_DICTIONARY => Ok(Dictionary::Unaccent),
            _ if let Some(language) = config::language_of_twin(oid, REGDICTIONARY) => {
                Ok(Dictionary::of_language(language, Stems::Postgres18))
            }
            _ if let Some(language) = config::language_of(oid, REGDICTIONARY) => {
                Ok(Dictionary::of_language(language, stemmer::of_database(settings)))
            }
            _ => {
                let found =
                    settings.names.as_ref().and_then(|names| names.0.search_dictionary(oid));
                Dictionary::new(found.ok_or_else(|| unknown("dictionary", oid))?, settings)
            }
        }
    }

    /// Reads a definition, unless the cache has it.
    pub fn new(definition: Definition<'_>, settings: &Settings) -> SqlResult<Dictionary> {
        type Key = (Vec<u8>, Option<Dictionary>, Stems, Letters);
        static CACHE: LazyLock<SharedCache<Key, Dictionary>> =
            LazyLock::new(|| Cache::new(share(BUDGET_SHARE), usize::MAX).shared());

        let defined =
            settings.names.as_ref().and_then(|names| names.0.search_dictionary(definition.base));
        if defined.is_some_and(|base| base.template == THESAURUS_TEMPLATE) {
            return Err(SqlError::not_supported("a thesaurus cannot read words by a thesaurus"));
        }
        let base = (definition.base != 0)
            .then(|| Dictionary::find(definition.base, settings))
            .transpose()?;

        let (stems, letters) = (stemmer::of_database(settings), Letters::of_database(settings));
        let key = (definition.digest.to_vec(), base.clone(), stems, letters);
        if let Some(known) = CACHE.get(&key) {
            return Ok(known);
        }

        let meter = Meter::start();
        let made =
            Dictionary::read(definition.template, &Options::of(definition)?, base, stems, letters)?;
        CACHE.insert(key, made.clone(), size_of::<(Key, Dictionary)>() + meter.bytes());
        Ok(made)
    }

    fn read(
        template: Oid,
        options: &Options<'_>,
        base: Option<Dictionary>,
        stems: Stems,
        letters: Letters,
    ) -> SqlResult<Dictionary> {
        Ok(match template {
            SIMPLE_TEMPLATE => Dictionary::Simple {
                accepts: options.truth("accept", true)?,
                stop_words: options.stop_words(letters),
            },
            SNOWBALL_TEMPLATE => {
                let name = options.need("Language")?.0;
                let language = LANGUAGES.iter().position(|known| known.eq_ignore_ascii_case(name)).ok_or_else(|| {
                    let message = format!("no Snowball stemmer available for language \"{name}\" and encoding \"UTF8\"");
                    SqlError::new(sqlstate::UNDEFINED_OBJECT, message)
                })?;
                Dictionary::Snowball { language, stems, stop_words: options.stop_words(letters) }
            }

            SYNONYM_TEMPLATE => {
                let keeps_case = options.truth("casesensitive", false)?;
                let cased =
                    |word: &str| if keeps_case { word.to_owned() } else { letters.lower(word) };
                let lines = options.need("Synonyms")?.1.lines().map(str::split_whitespace);
                let pairs = lines
                    .filter_map(|mut words| Some((cased(words.next()?), cased(words.next()?))));
                Dictionary::Synonym { words: Kept::new(pairs.collect()), keeps_case }
            }
            ISPELL_TEMPLATE => {
                let words =
                    Ispell::new(options.need("AffFile")?.1, options.need("DictFile")?.1, letters)?;
                Dictionary::Ispell {
                    words: Kept::new(words),
                    stop_words: options.stop_words(letters),
                }
            }
            THESAURUS_TEMPLATE => {
                let (file, base) =
                    (options.need("DictFile")?.1, options.need("Dictionary").map(|_| base)?);
                Dictionary::Thesaurus(Kept::new(Thesaurus::new(
                    file,
                    base.unwrap_or(Dictionary::SIMPLE),
                    letters,
                )?))
            }

            _ if options.need("Rules")?.0 == "unaccent" => Dictionary::Unaccent,
            _ => {
                return Err(SqlError::not_supported(
                    "other rules than \"unaccent\" are not supported",
                ));
            }
        })
    }

    pub(super) fn answer(&self, word: &str, letters: Letters) -> Answer {
        let one = |word: String| Answer::Forms(vec![Form { word, ..Form::default() }]);
        let stops = |list: &StopWords, word: &str| {
            word.is_empty() || list.as_ref().is_some_and(|list| list.contains(word))
        };
        match self {
            Dictionary::Simple { stop_words, .. } | Dictionary::Snowball { stop_words, .. } => {
                match (self, letters.lower(word)) {
                    (_, word) if stops(stop_words, &word) => Answer::Forms(Vec::new()),
                    (Dictionary::Simple { accepts: false, .. }, _) => Answer::Unknown,
                    (&Dictionary::Snowball { language, stems, .. }, word)
                        if word.len() <= STEMMED_MAX =>
                    {
                        one(stemmer::stem_by(stems, LANGUAGES[language], &word))
                    }
                    (_, word) => one(word),
                }
            }
            Dictionary::Unaccent => Some(unaccented(word))
                .filter(|plain| plain != word)
                .map_or(Answer::Unknown, Answer::Filtered),

            Dictionary::Synonym { words, keeps_case } => {
                let found =
                    if *keeps_case { words.get(word) } else { words.get(&letters.lower(word)) };
                let Some(found) = found else { return Answer::Unknown };
                let word = found.strip_suffix('*').unwrap_or(found).to_owned();
                Answer::Forms(vec![Form { is_prefix: word != *found, word, ..Form::default() }])
            }
            Dictionary::Ispell { words, stop_words } => match words.forms(&letters.lower(word)) {
                forms if forms.is_empty() => Answer::Unknown,
                forms => Answer::Forms(
                    forms.into_iter().filter(|form| !stops(stop_words, &form.word)).collect(),
                ),
            },
            Dictionary::Thesaurus(thesaurus) => thesaurus
                .longest(word, std::iter::empty())
                .map_or(Answer::Unknown, |(forms, _)| Answer::Forms(forms)),
        }
    }
}

pub(super) fn unknown(kind: &str, oid: Oid) -> SqlError {
    let message = format!("cache lookup failed for text search {kind} {oid}");
    SqlError::new(sqlstate::INTERNAL_ERROR, message)
}

pub(super) fn bad_file(message: impl Into<String>) -> SqlError {
    SqlError::new(sqlstate::CONFIG_FILE_ERROR, message.into())
}
