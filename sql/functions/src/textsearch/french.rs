//! The French stems of words with `ë` or `ï`. The Snowball of `rust-stemmers` is too old for them, and that of `frostem`
//! has changed other stems since PostgreSQL's.
//!
//! A diaeresis says that its vowel does not join the one in front. So PostgreSQL's algorithm reads `ë` and `ï` as a
//! consonant, written `H`, and a plain vowel: `égoïste` becomes `égoHiste`, which loses the suffix `iste`. Little else
//! differs from the older algorithm, so that one does the work, on the word with these marks.

use super::stemmer;

const VOWELS: &str = "aeiouyâàëéêèïîôûù";

/// The endings of verbs in `-ir`, without their first `i`.
#[rustfmt::skip]
const VERB_ENDINGS: [&str; 32] = [
    "", "e", "es", "r", "ra", "rai", "raient", "rais", "rait", "ras", "rent", "rez", "riez", "rions", "rons", "ront", "s",
    "ssaient", "ssais", "ssait", "ssant", "ssante", "ssantes", "ssants", "sse", "ssent", "sses", "ssez", "ssiez", "ssions",
    "ssons", "t",
];

pub(super) fn stem(word: &str) -> String {
    let mut marked = String::with_capacity(word.len() + 2);
    for (at, letter) in word.char_indices() {
        let rest = &word[at + letter.len_utf8()..];
        let precedes_diaeresis = rest.starts_with(['ë', 'ï']);
        match letter {
            'ë' => marked.push_str("He"),
            // Such an ending stays behind `H`. No suffix begins with `ô`, and a final `s` goes behind it too.
            'ï' if is_verb_ending(rest) => marked.push_str("Hô"),
            'ï' => marked.push_str("Hi"),
            // Capitals are consonants. The older algorithm would not see the vowel behind the `H`.
            'y' if precedes_diaeresis => marked.push('Y'),
            'u' | 'i' if precedes_diaeresis && marked.ends_with(|own| VOWELS.contains(own)) => {
                marked.push(letter.to_ascii_uppercase())
            }
            _ => marked.push(letter),
        }
    }

    let marks = [("He", "ë"), ("Hi", "ï"), ("Hô", "ï"), ("H", "")];
    marks.iter().fold(stemmer::stem("french", &marked), |stem, (mark, own)| stem.replace(mark, own))
}

/// The algorithm also looks for one in front of `ment`, but `issement` is a suffix by itself.
fn is_verb_ending(rest: &str) -> bool {
    let front = rest.strip_suffix("ment").or_else(|| rest.strip_suffix("ments"));
    VERB_ENDINGS.contains(&rest)
        || front.is_some_and(|front| front != "sse" && VERB_ENDINGS.contains(&front))
}
