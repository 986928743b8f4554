//! The parser of documents: it cuts a text into words, numbers, addresses, paths, tags and what is
//! between them.
//!
//! At each place it tries what the text could be, the longest first: `a.b` may become a host, a file
//! or a word. Some tokens are given twice, whole and in parts: `up-to-date`, `example.com/page`.
//!
//! It looks at one byte for each byte of the text. Characters outside of ASCII are replaced by what
//! they are: letters, marks on letters, spaces, or other signs.

mod hosts;
mod markup;
mod numbers;
mod paths;
mod words;

use super::letters::Letters;
use std::cell::Cell;

/// What a token is. The numbers are PostgreSQL's.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    AsciiWord = 1,
    Word,
    NumberWord,
    Email,
    Url,
    Host,
    Scientific,
    Version,
    NumberPart,
    Part,
    AsciiPart,
    Space,
    Tag,
    Protocol,
    NumberHyphenated,
    AsciiHyphenated,
    Hyphenated,
    UrlPath,
    File,
    Decimal,
    SignedInteger,
    UnsignedInteger,
    Entity,
}

/// Name and description of each kind, in the order of their numbers.
pub const KINDS: [(&str, &str); 23] = [
    ("asciiword", "Word, all ASCII"),
    ("word", "Word, all letters"),
    ("numword", "Word, letters and digits"),
    ("email", "Email address"),
    ("url", "URL"),
    ("host", "Host"),
    ("sfloat", "Scientific notation"),
    ("version", "Version number"),
    ("hword_numpart", "Hyphenated word part, letters and digits"),
    ("hword_part", "Hyphenated word part, all letters"),
    ("hword_asciipart", "Hyphenated word part, all ASCII"),
    ("blank", "Space symbols"),
    ("tag", "XML tag"),
    ("protocol", "Protocol head"),
    ("numhword", "Hyphenated word, letters and digits"),
    ("asciihword", "Hyphenated word, all ASCII"),
    ("hword", "Hyphenated word, all letters"),
    ("url_path", "URL path"),
    ("file", "File or path name"),
    ("float", "Decimal notation"),
    ("int", "Signed integer"),
    ("uint", "Unsigned integer"),
    ("entity", "XML entity"),
];

/// A piece of the text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Token<'a> {
    pub(super) kind: Kind,
    pub(super) text: &'a str,
}

/// What comes behind a token.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Next {
    /// Anything.
    Any,
    /// The parts of the hyphenated word that the token was: from its start on.
    Parts,
    /// Another part, or anything.
    MaybePart,
    /// The host and the path of the URL that the token was: from its start on.
    UrlParts,
    /// The path of the URL whose host the token was.
    UrlPath,
}

/// A token that begins at a known place.
#[derive(Clone, Copy, Debug)]
struct TokenMatch {
    kind: Kind,
    end: usize,
    next: Next,
}

impl TokenMatch {
    fn new(kind: Kind, end: usize) -> TokenMatch {
        TokenMatch { kind, end, next: Next::Any }
    }
}

/// A letter outside of ASCII.
const LETTER: u8 = 0x80;
/// A sign that belongs to the letter in front of it.
const MARK: u8 = 0x81;
/// Any other character outside of ASCII.
const OTHER: u8 = 0x01;

/// What stands for the bytes of a character.
fn class_of(c: char, letters: Letters) -> u8 {
    match c {
        c if c.is_ascii() => c as u8,
        c if letters == Letters::Ascii || c.is_alphabetic() => LETTER,
        c if c.is_whitespace() && c != '\u{a0}' => b' ',
        '\u{300}'..='\u{36f}' | '\u{200b}'..='\u{200f}' | '\u{fe00}'..='\u{fe0f}' => MARK,
        _ => OTHER,
    }
}

/// Gives one token after the other.
pub(super) struct Tokens<'a> {
    text: &'a str,
    letters: Letters,
    /// See [`class_of`].
    bytes: Vec<u8>,
    at: usize,
    next: Next,
    /// Inside of `<script>` and `<style>` all is space.
    is_in_script: Cell<bool>,
    /// The next host ends in front of its path.
    wants_host: Cell<bool>,
}

impl<'a> Tokens<'a> {
    pub(super) fn new(text: &'a str, letters: Letters) -> Tokens<'a> {
        Tokens {
            text,
            letters,
            bytes: text
                .chars()
                .flat_map(|c| std::iter::repeat_n(class_of(c, letters), c.len_utf8()))
                .collect(),
            at: 0,
            next: Next::Any,
            is_in_script: Cell::new(false),
            wants_host: Cell::new(false),
        }
    }

    fn byte(&self, at: usize) -> Option<u8> {
        self.bytes.get(at).copied()
    }

    /// The first place from `at` on whose byte is not one of these.
    fn skip(&self, at: usize, is_part: impl Fn(u8) -> bool) -> usize {
        let rest = &self.bytes[at.min(self.bytes.len())..];
        at + rest.iter().position(|byte| !is_part(*byte)).unwrap_or(rest.len())
    }

    /// Whether such a byte is there.
    fn is_at(&self, at: usize, is_wanted: impl Fn(u8) -> bool) -> bool {
        self.byte(at).is_some_and(is_wanted)
    }

    /// What begins here.
    fn recognize(&self, start: usize, first: u8) -> TokenMatch {
        match self.next {
            Next::UrlPath => {
                let slash = self.text[start..].chars().next().map_or(0, char::len_utf8);
                return TokenMatch::new(Kind::UrlPath, self.skip(start + slash, paths::is_in_url));
            }
            // Behind a whole token its parts follow: `up-to-date`, then `up`.
            Next::Parts | Next::MaybePart => {
                if let Some(found) = self.part(start, first) {
                    return found;
                }
            }
            Next::Any | Next::UrlParts => {}
        }

        let behind = start + 1;
        // A letter or a digit always begins a word or a number. The other signs may turn out to be
        // space.
        let special = match first {
            b'<' => self.tag(start),
            // Within a script, only the tag that ends it counts.
            _ if self.is_in_script.get() => None,
            b'a'..=b'z' | b'A'..=b'Z' => return self.ascii_word(behind),
            LETTER => return self.word(behind),
            b'0'..=b'9' => return self.unsigned(behind),
            b'-' | b'+' => self.signed(behind),
            b'&' => self.entity(behind),
            b'~' => self.path(behind, paths::Step::Home),
            b'/' => self.path(behind, paths::Step::Slash),
            b'.' => self.path(behind, paths::Step::FirstDot),
            _ => None,
        };
        special.unwrap_or_else(|| self.space(behind))
    }

    fn space(&self, at: usize) -> TokenMatch {
        let is_in_script = self.is_in_script.get();
        let end = self.skip(at, |byte| match byte {
            b'<' => false,
            _ if is_in_script => true,
            // These signs may begin a number, an entity or a path.
            b'-' | b'+' | b'&' | b'/' => false,
            byte => byte == MARK || !is_letter_or_digit(byte),
        });
        TokenMatch::new(Kind::Space, end)
    }
}

impl<'a> Iterator for Tokens<'a> {
    type Item = Token<'a>;

    fn next(&mut self) -> Option<Token<'a>> {
        let start = self.at;
        let found = self.recognize(start, self.byte(start)?);

        // Tokens that come again in parts are read a second time.
        match found.next {
            Next::Parts => {}
            Next::UrlParts => self.wants_host.set(true),
            _ => self.at = found.end,
        }
        self.next = found.next;
        Some(Token { kind: found.kind, text: &self.text[start..found.end] })
    }
}

fn is_letter(byte: u8) -> bool {
    byte.is_ascii_alphabetic() || !byte.is_ascii()
}

fn is_letter_or_digit(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || !byte.is_ascii()
}
