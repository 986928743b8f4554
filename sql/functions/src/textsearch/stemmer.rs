//! The stems of words. `rust-stemmers` has the algorithms of PostgreSQL's time, and `frostem` the languages that it lacks.

use rust_stemmers::{Algorithm, Stemmer};
use types::Settings;

/// The same as [`stem`], with the corrections that Snowball had made by PostgreSQL 15.
pub(super) fn revised_stem(language: &str, word: &str) -> String {
    match language {
        "russian" => stem(language, &word.replace('ё', "е")),
        "greek" => Some(stem(language, word))
            .filter(|stem| !stem.is_empty())
            .unwrap_or_else(|| word.to_owned()),
        _ => stem(language, word),
    }
}

/// Whether the database uses [`revised_stem`].
pub(super) fn is_revised(settings: &Settings) -> bool {
    settings.names.as_ref().is_some_and(|names| names.0.has_revised_stems())
}

/// The stem of a word in small letters.
pub(super) fn stem(language: &str, word: &str) -> String {
    let algorithm = match language {
        "arabic" => Algorithm::Arabic,
        "danish" => Algorithm::Danish,
        "dutch" => Algorithm::Dutch,
        "english" => Algorithm::English,
        "finnish" => Algorithm::Finnish,
        "french" => Algorithm::French,
        "german" => Algorithm::German,
        "greek" => Algorithm::Greek,
        "hungarian" => Algorithm::Hungarian,
        "italian" => Algorithm::Italian,
        "norwegian" => Algorithm::Norwegian,
        "portuguese" => Algorithm::Portuguese,
        "romanian" => Algorithm::Romanian,
        "russian" => Algorithm::Russian,
        "spanish" => Algorithm::Spanish,
        "swedish" => Algorithm::Swedish,
        "tamil" => Algorithm::Tamil,
        "turkish" => Algorithm::Turkish,

        _ => {
            let stemmer = frostem::Algorithm::from_name(language).map(frostem::Stemmer::new);
            return stemmer
                .map_or_else(|_| word.to_owned(), |stemmer| stemmer.stem(word).into_owned());
        }
    };
    Stemmer::create(algorithm).stem(word).into_owned()
}
