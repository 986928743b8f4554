//! The stems that differ in PostgreSQL 18. Its Snowball lies between the versions of our two crates.

use super::stemmer;

pub(super) fn stem(language: &str, word: &str) -> String {
    let earlier = |word: &str| stemmer::stem(language, word);
    match language {
        "english" => english(word, earlier(word)),
        "german" => german(word),
        "italian" if word.starts_with("divan") && earlier(word).len() < 5 => "divan".to_owned(),
        // The letters with a comma below have replaced those with a cedilla.
        "romanian" => {
            earlier(&word.replace('ș', "ş").replace('ț', "ţ")).replace('ş', "ș").replace('ţ', "ț")
        }
        "swedish" => swedish(earlier(word)),
        // What follows the apostrophe of a proper noun is a suffix.
        "turkish" => {
            let word = word.trim_start_matches('\'');
            let end = word.char_indices().skip(2).find(|(_, letter)| *letter == '\'');
            earlier(end.map_or(word, |(at, _)| &word[..at]))
        }
        _ => earlier(word),
    }
}

/// `added` and `erring` keep their double consonant.
fn english(word: &str, stem: String) -> String {
    match word.as_bytes() {
        [b'a' | b'e' | b'o', a, b, b'e' | b'i', ..]
            if a == b && stem.len() == 2 && b"bdfgmnprt".contains(a) =>
        {
            word[..3].to_owned()
        }
        _ => stem,
    }
}

/// `nervöst` is a form of `nervös`.
fn swedish(mut stem: String) -> String {
    let is_vowel = |letter: char| "aeiouyäåö".contains(letter);
    let is_neuter = stem.strip_suffix("öst").is_some_and(|front| {
        front.ends_with(|letter| "iklnprtuv".contains(letter))
            && first_region(&stem, is_vowel) <= front.len()
    });
    stem.truncate(stem.len() - usize::from(is_neuter));
    stem
}

/// The offset behind the first consonant that follows a vowel.
fn region(word: &str, is_vowel: impl Fn(char) -> bool) -> usize {
    let mut rest =
        word.trim_start_matches(|letter| !is_vowel(letter)).trim_start_matches(&is_vowel).chars();
    rest.next();
    word.len() - rest.as_str().len()
}

/// Snowball's R1, with at least three letters in front.
fn first_region(word: &str, is_vowel: impl Fn(char) -> bool) -> usize {
    region(word, is_vowel).max(word.char_indices().nth(3).map_or(word.len(), |(at, _)| at))
}

fn is_german_vowel(letter: char) -> bool {
    "aeiouyäöü".contains(letter)
}

/// Marks `u` and `y` between vowels as consonants, and reads `ae`, `oe` and `ue` as umlauts.
fn german_spelling(word: &str) -> String {
    let mut letters: Vec<char> = word.chars().collect();
    for at in 2..letters.len() {
        if let [before, own @ ('u' | 'y'), after] = &mut letters[at - 2..=at]
            && is_german_vowel(*before)
            && is_german_vowel(*after)
        {
            own.make_ascii_uppercase();
        }
    }
    let spellings = [("ß", "ss"), ("ae", "ä"), ("oe", "ö"), ("qu", "Q"), ("ue", "ü"), ("Q", "qu")];
    spellings.iter().fold(String::from_iter(letters), |word, (from, to)| word.replace(from, to))
}

/// Splits off the longest of these suffixes, if it lies in a region.
fn split<'w>(word: &'w str, suffixes: &[&str], region: usize) -> Option<(&'w str, &'w str)> {
    let at = suffixes.iter().filter_map(|own| word.strip_suffix(own)).map(str::len).min()?;
    (at >= region).then(|| word.split_at(at))
}

fn german(word: &str) -> String {
    let word = &*german_spelling(word);
    let start = region(word, is_german_vowel);
    let (r1, r2) =
        (first_region(word, is_german_vowel), start + region(&word[start..], is_german_vowel));
    let ends_in = |word: &str, letters: &str| word.ends_with(|own| letters.contains(own));

    // Inflection.
    let word = match split(
        word,
        &["em", "ern", "er", "erin", "erinnen", "e", "en", "es", "s", "ln", "lns"],
        r1,
    ) {
        Some((front, "em")) if front.ends_with("syst") => word,
        Some((front, "e" | "en" | "es")) if front.ends_with("niss") => &front[..front.len() - 1],
        Some((front, "s")) if !ends_in(front, "bdfghklmnrt") => word,
        Some((front, "ln" | "lns")) => &word[..=front.len()],
        other => other.map_or(word, |own| own.0),
    };
    let word = match split(word, &["en", "er", "est", "st"], r1) {
        Some((front, "st")) if !ends_in(front, "bdfghklmnt") || front.chars().count() < 4 => word,
        other => other.map_or(word, |own| own.0),
    };

    // Derivation.
    let without =
        |word, suffixes: &[&str], region| split(word, suffixes, region).map_or(word, |own| own.0);
    let word = match split(word, &["end", "ung", "ig", "ik", "isch", "lich", "heit", "keit"], r2) {
        Some((front, "end" | "ung")) if !front.ends_with("eig") => without(front, &["ig"], r2),
        Some((front, "ig" | "ik" | "isch")) if front.ends_with('e') => word,
        Some((front, "lich" | "heit")) => without(front, &["er", "en"], r1),
        Some((front, "keit")) => without(front, &["lich", "ig"], r2),
        other => other.map_or(word, |own| own.0),
    };
    word.replace('ä', "a").replace('ö', "o").replace(['ü', 'U'], "u").replace('Y', "y")
}
