//! The stems of words. `rust-stemmers` has the algorithms of PostgreSQL's time, and `frostem` the languages that it lacks.

use rust_stemmers::{Algorithm, Stemmer};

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
