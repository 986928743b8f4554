//! Words: plain, with digits, with hyphens.

use super::{Kind, Next, TokenMatch, Tokens, is_letter, is_letter_or_digit};

/// What a hyphenated word consists of.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Letters {
    Ascii,
    All,
    WithDigits,
}

impl Letters {
    fn whole(self) -> Kind {
        match self {
            Letters::Ascii => Kind::AsciiHyphenated,
            Letters::All => Kind::Hyphenated,
            Letters::WithDigits => Kind::NumberHyphenated,
        }
    }

    fn part(self) -> Kind {
        match self {
            Letters::Ascii => Kind::AsciiPart,
            Letters::All => Kind::Part,
            Letters::WithDigits => Kind::NumberPart,
        }
    }
}

impl Tokens<'_> {
    /// A word that begins with ASCII letters. Much else does, too.
    pub(super) fn ascii_word(&self, at: usize) -> TokenMatch {
        let end = self.skip(at, |byte| byte.is_ascii_alphabetic());
        let behind = end + 1;
        // Some other kind of token counts before a plain word, because it is longer.
        let other = match self.byte(end) {
            Some(b'.') => self.domain(behind).or_else(|| self.file_behind_dot(behind)),
            Some(b'-') => {
                self.host_part(behind).or_else(|| self.hyphenated(behind, Letters::Ascii))
            }
            Some(b'_') => self.host_part(behind),
            Some(b'@') => self.email(behind),
            Some(b':') => self.protocol(behind),
            Some(b'/') => self.path(behind, super::paths::Step::Slash),
            Some(b'0'..=b'9') => {
                Some(self.host(behind).unwrap_or_else(|| self.number_word(behind)))
            }
            // The word goes on with letters outside of ASCII.
            Some(0x80..) => Some(self.word(behind)),
            _ => None,
        };

        other.unwrap_or(TokenMatch::new(Kind::AsciiWord, end))
    }

    /// A word with letters outside of ASCII.
    pub(super) fn word(&self, at: usize) -> TokenMatch {
        let end = self.skip(at, is_letter);
        let other = match self.byte(end) {
            Some(b'0'..=b'9') => Some(self.number_word(end + 1)),
            Some(b'-') => self.hyphenated(end + 1, Letters::All),
            _ => None,
        };
        other.unwrap_or(TokenMatch::new(Kind::Word, end))
    }

    /// A word with digits.
    pub(super) fn number_word(&self, at: usize) -> TokenMatch {
        let end = self.skip(at, is_letter_or_digit);
        let other = match self.byte(end) {
            Some(b'@') => self.email(end + 1),
            Some(b'/') => self.path(end + 1, super::paths::Step::Slash),
            Some(b'.') => self.file_behind_dot(end + 1),
            Some(b'-') => self.hyphenated(end + 1, Letters::WithDigits),
            _ => None,
        };
        other.unwrap_or(TokenMatch::new(Kind::NumberWord, end))
    }

    /// A word whose first part ended with a hyphen. Each part has a letter; digits may be before it.
    fn hyphenated(&self, mut at: usize, mut letters: Letters) -> Option<TokenMatch> {
        let mut found = None;
        loop {
            // A part needs a letter. Without one the word ends in front of this hyphen.
            let Some(end) = self.end_of_part(at) else { return found };
            letters = letters.max(self.letters(at, end));
            found = Some(TokenMatch { kind: letters.whole(), end, next: Next::Parts });
            if self.byte(end) != Some(b'-') {
                return found;
            }
            at = end + 1;
        }
    }

    /// Where a part of a hyphenated word ends; `None` if no letter follows its first digits.
    fn end_of_part(&self, start: usize) -> Option<usize> {
        let digits = self.skip(start, |byte| byte.is_ascii_digit());
        self.is_at(digits, is_letter).then(|| self.skip(digits, is_letter_or_digit))
    }

    fn letters(&self, from: usize, to: usize) -> Letters {
        let word = &self.bytes[from..to];
        if word.iter().any(u8::is_ascii_digit) {
            return Letters::WithDigits;
        }
        if word.is_ascii() { Letters::Ascii } else { Letters::All }
    }

    /// A part of a hyphenated word, or a hyphen in front of one.
    pub(super) fn part(&self, start: usize, first: u8) -> Option<TokenMatch> {
        if first == b'-' {
            let is_hyphen = self.is_at(start + 1, is_letter_or_digit);
            let hyphen = TokenMatch { kind: Kind::Space, end: start + 1, next: Next::MaybePart };
            return is_hyphen.then_some(hyphen);
        }

        // A part without a letter is a number, which is read as any other.
        let end = self.end_of_part(start)?;
        Some(TokenMatch { kind: self.letters(start, end).part(), end, next: Next::MaybePart })
    }
}
