//! The stems of words. `rust-stemmers` has the algorithms of PostgreSQL's time, and `frostem` the languages that it lacks.

use rust_stemmers::{Algorithm, Stemmer};
use types::Settings;
use types::textsearch::config::Stems;

pub(super) fn of_database(settings: &Settings) -> Stems {
    settings.names.as_ref().map(|names| names.0.stems()).unwrap_or_default()
}

/// The same as [`stem`], with the changes that Snowball had made by a release of PostgreSQL.
pub(super) fn stem_by(stems: Stems, language: &str, word: &str) -> String {
    let or_word = |stem: String| if stem.is_empty() { word.to_owned() } else { stem };
    match (stems, language) {
        (Stems::Legacy, _) => stem(language, word),
        (Stems::Revised15 | Stems::Revised18, "french") if word.contains(['ë', 'ï']) => {
            super::french::stem(word)
        }
        (Stems::Revised15 | Stems::Revised18, "turkish") => {
            or_word(stem_by(stems.unrevised(), language, word))
        }
        (_, "russian") => stem(language, &word.replace('ё', "е")),
        (_, "greek") => or_word(stem(language, word)),
        (Stems::Postgres15 | Stems::Revised15, _) => stem(language, word),
        (Stems::Postgres18 | Stems::Revised18, _) => super::stems_18::stem(language, word),
    }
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
