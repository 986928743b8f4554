//! The trigrams that a text must have to match a pattern.

use super::Search;
use super::trigram::{FOLDED, Trigrams, key};
use std::iter::Peekable;
use std::str::Chars;

/// A part of a pattern.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Piece {
    /// This character.
    Char(char),
    /// The text, or a line of it, begins or ends here.
    End,
    /// Any characters, or none.
    Gap,
}

/// The search for texts that are LIKE a pattern.
pub(super) fn like(pattern: &str, ignores_case: bool, indexed: Trigrams) -> Search {
    // LIKE compares the whole text, so a word can begin where the pattern begins.
    let mut pieces = vec![Piece::End];
    let mut chars = pattern.chars();
    while let Some(c) = chars.next() {
        pieces.push(match c {
            '%' | '_' => Piece::Gap,
            '\\' => match chars.next() {
                Some(literal) => literal_piece(literal, ignores_case),
                // This is an error, which the condition itself reports.
                None => return Search::Everything,
            },
            literal => literal_piece(literal, ignores_case),
        });
    }
    pieces.push(Piece::End);
    wanted(&pieces, indexed)
}

/// The search for texts that match a regular expression. What is not understood here matches
/// everything.
pub(super) fn regular(pattern: &str, ignores_case: bool, indexed: Trigrams) -> Search {
    // Directors give the whole expression another meaning.
    if pattern.starts_with("***") || pattern.starts_with("(?") {
        return Search::Everything;
    }
    let mut reader = Regular { chars: pattern.chars().peekable(), ignores_case, indexed };
    match reader.alternatives(0) {
        Some(search) if reader.chars.next().is_none() => search,
        _ => Search::Everything,
    }
}

fn literal_piece(c: char, ignores_case: bool) -> Piece {
    // The small form of `İ` may end in a combining dot, and that of `I` may be `ı`.
    let is_ambiguous =
        matches!(c, 'ı' | '\u{300}'..='\u{307}') || FOLDED.iter().any(|(letter, _)| *letter == c);
    match ignores_case && is_ambiguous {
        true => Piece::Gap,
        false => Piece::Char(c.to_ascii_lowercase()),
    }
}

/// The trigrams of the words in a pattern. Beside a gap a word may go on.
fn wanted(pieces: &[Piece], indexed: Trigrams) -> Search {
    let mut keys = Vec::new();
    let mut word: Vec<char> = Vec::new();
    let mut is_start = false;
    let mut take = |word: &mut Vec<char>| {
        keys.extend(word.windows(3).map(|part| Search::Key(key([part[0], part[1], part[2]]))));
        word.clear();
    };

    for piece in pieces {
        match piece {
            Piece::Char(c) if indexed.is_letter(*c) => {
                // Trigrams have two spaces in front of a word and one behind it.
                if word.is_empty() && is_start {
                    word.extend([' ', ' ']);
                }
                word.push(*c);
            }
            Piece::Char(_) | Piece::End => {
                if !word.is_empty() {
                    word.push(' ');
                }
                take(&mut word);
                is_start = true;
            }
            // Any characters may be here, so the word may go on.
            Piece::Gap => {
                take(&mut word);
                is_start = false;
            }
        }
    }
    take(&mut word);
    Search::all(keys)
}

/// Deepest nesting of groups that is looked into.
const DEPTH_MAX: usize = 50;

/// Reads a regular expression; `None` where it has something that is not known here.
struct Regular<'a> {
    chars: Peekable<Chars<'a>>,
    ignores_case: bool,
    indexed: Trigrams,
}

impl Regular<'_> {
    fn alternatives(&mut self, depth: usize) -> Option<Search> {
        if depth > DEPTH_MAX {
            return None;
        }
        let mut found = vec![self.branch(depth)?];
        while self.chars.next_if_eq(&'|').is_some() {
            found.push(self.branch(depth)?);
        }
        Some(Search::any(found))
    }

    fn branch(&mut self, depth: usize) -> Option<Search> {
        let mut pieces = vec![Piece::Gap];
        let mut groups = Vec::new();
        while let Some(c) = self.chars.next_if(|c| !matches!(c, '|' | ')')) {
            match c {
                '(' => {
                    // Of the groups with a mark only the plainest is known.
                    if self.chars.next_if_eq(&'?').is_some() {
                        self.chars.next_if_eq(&':')?;
                    }
                    let group = self.alternatives(depth + 1)?;
                    self.chars.next_if_eq(&')')?;

                    // A group that may be missing, like `(abc)?`, demands nothing.
                    if !self.may_lack()?.0 {
                        groups.push(group);
                    }
                    pieces.push(Piece::Gap);
                }
                '^' | '$' => pieces.push(Piece::End),
                '*' | '+' | '?' | '{' => return None,
                _ => self.atom(c, &mut pieces)?,
            }
        }
        groups.push(wanted(&pieces, self.indexed));
        Some(Search::all(groups))
    }

    /// A single character, or a class of them.
    fn atom(&mut self, c: char, pieces: &mut Vec<Piece>) -> Option<()> {
        let piece = match c {
            '.' => Piece::Gap,
            '[' => self.bracket()?,
            '\\' => match self.chars.next()? {
                'd' | 'w' | 's' | 'D' | 'W' | 'S' | 'm' | 'M' | 'y' | 'Y' => Piece::Gap,
                // Other letters stand for characters by their numbers, and digits for groups.
                c if c.is_alphanumeric() => return None,
                c => literal_piece(c, self.ignores_case),
            },
            c => literal_piece(c, self.ignores_case),
        };

        let (may_lack, is_repeated) = self.may_lack()?;
        pieces.push(if may_lack { Piece::Gap } else { piece });

        // The same may follow again, so the next character is no neighbour for certain.
        if is_repeated {
            pieces.push(Piece::Gap);
        }
        Some(())
    }

    /// Skips a bracket expression.
    fn bracket(&mut self) -> Option<Piece> {
        self.chars.next_if_eq(&'^');
        // A bracket in the first place is one of the characters.
        self.chars.next_if_eq(&']');
        loop {
            match self.chars.next()? {
                ']' => return Some(Piece::Gap),
                '\\' => {
                    self.chars.next()?;
                }
                // `[:alpha:]`, `[.x.]`, `[=x=]`
                '[' => {
                    if let Some(kind) = self.chars.next_if(|c| matches!(c, ':' | '.' | '=')) {
                        while !(self.chars.next()? == kind && self.chars.peek() == Some(&']')) {}
                        self.chars.next();
                    }
                }
                _ => {}
            }
        }
    }

    /// Reads how often the part before may occur: whether it may be missing, and whether there may be
    /// more than one.
    fn may_lack(&mut self) -> Option<(bool, bool)> {
        let Some(quantifier) = self.chars.next_if(|c| matches!(c, '*' | '+' | '?' | '{')) else {
            return Some((false, false));
        };
        let may_lack = match quantifier {
            '+' => false,
            '{' => {
                let mut least = String::new();
                while let Some(digit) = self.chars.next_if(char::is_ascii_digit) {
                    least.push(digit);
                }

                // Only the lower bound matters.
                while self.chars.next()? != '}' {}
                least.parse::<u32>().ok()? == 0
            }
            _ => true,
        };

        // Behind a quantifier, `?` changes how much is taken but not which texts match.
        self.chars.next_if_eq(&'?');
        Some((may_lack, true))
    }
}
