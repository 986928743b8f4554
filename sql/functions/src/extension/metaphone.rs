//! Metaphone: what an English word sounds like, as a row of consonants. `X` is the sound of `sh`, `0` that
//! of `th`. Vowels are only kept at the beginning.

/// A word in capitals, with a place in it.
struct Word<'a> {
    letters: &'a [u8],
    at: usize,
}

impl Word<'_> {
    /// The letter so many places further; 0 behind the end.
    fn ahead(&self, places: usize) -> u8 {
        self.letters.get(self.at + places).copied().unwrap_or(0)
    }

    /// The letter so many places before; 0 in front of the beginning.
    fn back(&self, places: usize) -> u8 {
        self.at.checked_sub(places).map_or(0, |at| self.letters[at])
    }

    fn follows(&self, letters: &[u8]) -> bool {
        self.letters[self.at + 1..].starts_with(letters)
    }
}

fn is_vowel(letter: u8) -> bool {
    b"AEIOU".contains(&letter)
}

/// Letters that make a C or G in front of them soft.
fn is_soft(letter: u8) -> bool {
    b"EIY".contains(&letter)
}

/// The sounds of a word, `limit` at most.
pub(super) fn metaphone(word: &str, limit: usize) -> String {
    let letters = word.to_ascii_uppercase().into_bytes();
    let Some(first) = letters.iter().position(u8::is_ascii_alphabetic) else {
        return String::new();
    };
    let mut word = Word { letters: &letters, at: first };

    let (begin, taken) = beginning(&word);
    let mut out = begin.to_owned();
    word.at += taken;

    while word.at < letters.len() && out.len() < limit {
        let letter = word.ahead(0);

        // Two equal letters sound like one, but the two C of `accept` do not.
        let is_double = letter == word.back(1) && letter != b'C';
        if letter.is_ascii_alphabetic() && !is_double {
            let (sounds, skipped) = sounds(&word, letter);
            out.push_str(sounds);
            word.at += skipped;
        }
        word.at += 1;
    }

    // The last letter may have added two sounds: `X` is `KS`.
    out.truncate(limit);
    out
}

/// The sound of some beginnings, and how many letters they take.
fn beginning(word: &Word<'_>) -> (&'static str, usize) {
    // One letter is silent in `aero`, `gnome`, `knight`, `white` and `wrong`.
    match (word.ahead(0), word.ahead(1)) {
        (b'A', b'E') => ("E", 2),
        (b'G' | b'K' | b'P', b'N') => ("N", 2),
        (b'W', b'H') => ("H", 2),
        (b'W', b'R') => ("R", 2),
        (b'W', next) if is_vowel(next) => ("W", 2),
        (b'X', _) => ("S", 1),
        (b'A', _) => ("A", 1),
        (b'E', _) => ("E", 1),
        (b'I', _) => ("I", 1),
        (b'O', _) => ("O", 1),
        (b'U', _) => ("U", 1),
        _ => ("", 0),
    }
}

/// The sounds of a letter where it stands, and how many of the next letters belong to them.
fn sounds(word: &Word<'_>, letter: u8) -> (&'static str, usize) {
    let (before, next) = (word.back(1), word.ahead(1));
    let sound = match letter {
        // As in `dumb`.
        b'B' if before == b'M' => "",
        b'B' => "B",
        b'C' if word.follows(b"IA") => "X",
        // As in `science`, where the S has given the sound.
        b'C' if is_soft(next) && before == b'S' => "",
        b'C' if is_soft(next) => "S",
        // As in `Christ` and `school`.
        b'C' if next == b'H' && (word.ahead(2) == b'R' || before == b'S') => return ("K", 1),
        b'C' if next == b'H' => return ("X", 1),
        b'C' | b'Q' => "K",
        b'D' if next == b'G' && is_soft(word.ahead(2)) => return ("J", 1),
        b'D' => "T",
        b'G' if next == b'H' => {
            // GH is silent in `bough` and `daughter`, but an F in `laugh`.
            let is_silent = b"BDH".contains(&word.back(3)) || word.back(4) == b'H';
            return if is_silent { ("", 0) } else { ("F", 1) };
        }
        b'G' if next == b'N' => {
            // Silent in `sign` and `signed`.
            let is_last = !word.ahead(2).is_ascii_alphabetic() || word.follows(b"NED");
            if is_last { "" } else { "K" }
        }
        b'G' if is_soft(next) && before != b'G' => "J",
        b'G' => "K",
        b'H' if is_vowel(next) && !b"CGPST".contains(&before) => "H",
        b'K' if before != b'C' => "K",
        b'P' if next == b'H' => "F",
        b'P' => "P",
        b'S' | b'T' if word.follows(b"IO") || word.follows(b"IA") => "X",
        b'S' if next == b'H' => return ("X", 1),
        b'S' if word.follows(b"CHW") => return ("X", 2),
        b'S' | b'Z' => "S",
        b'T' if next == b'H' => return ("0", 1),
        b'T' => "T",
        b'V' | b'F' => "F",
        b'W' if is_vowel(next) => "W",
        b'X' => "KS",
        b'Y' if is_vowel(next) => "Y",
        b'J' => "J",
        b'L' => "L",
        b'M' => "M",
        b'N' => "N",
        b'R' => "R",
        _ => "",
    };
    (sound, 0)
}
