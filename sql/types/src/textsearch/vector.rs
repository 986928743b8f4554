//! `tsvector`: the lexemes of a document, sorted, with the positions at which they stand.

use super::words::{Place, Words};
use super::{
    Node, POSITION_MAX, POSITIONS_MAX, WORD_MAX, limit_exceeded, quote, take_u8, take_u16,
    take_u32, take_word, text_of,
};
use crate::{SqlError, SqlResult, binary};

/// Longest text of all lexemes together, in bytes.
const TEXT_MAX: usize = (1 << 20) - 1;

/// How much a place in a document counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Weight {
    D,
    C,
    B,
    A,
}

impl Weight {
    /// Reads `a` to `d`, in either case.
    pub fn from_letter(letter: char) -> Option<Weight> {
        match letter.to_ascii_uppercase() {
            'A' => Some(Weight::A),
            'B' => Some(Weight::B),
            'C' => Some(Weight::C),
            'D' => Some(Weight::D),
            _ => None,
        }
    }

    pub fn letter(self) -> char {
        ['D', 'C', 'B', 'A'][self as usize]
    }

    /// The bit that stands for it in a set of weights.
    pub fn bit(self) -> u8 {
        1 << self as u8
    }

    fn from_number(number: u16) -> Weight {
        [Weight::D, Weight::C, Weight::B, Weight::A][usize::from(number & 3)]
    }
}

/// Where a lexeme stands.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Position {
    /// The number of the word, from 1 on.
    pub at: u16,
    pub weight: Weight,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Lexeme {
    pub word: String,
    pub positions: Vec<Position>,
}

/// The lexemes in the order of their bytes, each once.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TsVector {
    pub lexemes: Vec<Lexeme>,
}

impl TsVector {
    /// Sorts lexemes and joins equal ones.
    pub fn new(mut lexemes: Vec<Lexeme>) -> TsVector {
        lexemes.sort_by(|a, b| a.word.cmp(&b.word));

        let mut out: Vec<Lexeme> = Vec::with_capacity(lexemes.len());
        for lexeme in lexemes {
            match out.last_mut() {
                // `'a:1 a:2'` has one lexeme with two positions.
                Some(last) if last.word == lexeme.word => last.positions.extend(lexeme.positions),
                _ => out.push(lexeme),
            }
        }

        out.iter_mut().for_each(|lexeme| tidy(&mut lexeme.positions));
        TsVector { lexemes: out }
    }

    /// The lexeme of a word.
    pub fn find(&self, word: &str) -> Option<&Lexeme> {
        let found = self.lexemes.binary_search_by(|lexeme| lexeme.word.as_str().cmp(word));
        found.ok().map(|at| &self.lexemes[at])
    }

    /// The lexemes that begin with a text.
    pub fn with_prefix<'a>(&'a self, prefix: &'a str) -> impl Iterator<Item = &'a Lexeme> {
        let start = self.lexemes.partition_point(|lexeme| lexeme.word.as_str() < prefix);
        self.lexemes[start..].iter().take_while(move |lexeme| lexeme.word.starts_with(prefix))
    }

    /// The bytes of the value in PostgreSQL, which it compares first.
    fn size(&self) -> SqlResult<usize> {
        const HEADER: usize = 8;
        const ENTRY: usize = 4;
        let mut text = 0usize;
        for lexeme in &self.lexemes {
            text += lexeme.word.len();
            if !lexeme.positions.is_empty() {
                // Positions have two bytes each and an even address. Their number stands in front.
                text = text.next_multiple_of(2) + 2 + 2 * lexeme.positions.len();
            }
        }

        if text > TEXT_MAX {
            let message =
                format!("string is too long for tsvector ({text} bytes, max {TEXT_MAX} bytes)");
            return Err(limit_exceeded(message));
        }
        Ok(HEADER + ENTRY * self.lexemes.len() + text)
    }

    /// The bytes that stand for it. They sort as PostgreSQL sorts the values: by size, number of
    /// lexemes, then lexeme by lexeme, where later positions and higher weights come first.
    pub fn to_bytes(&self) -> SqlResult<Vec<u8>> {
        let mut out = Vec::new();
        out.extend((self.size()? as u32).to_be_bytes());
        out.extend((self.lexemes.len() as u32).to_be_bytes());

        for lexeme in &self.lexemes {
            // A lexeme with positions comes before the same one without.
            out.push(u8::from(lexeme.positions.is_empty()));
            out.extend(lexeme.word.as_bytes());
            out.push(0);
            if !lexeme.positions.is_empty() {
                // Inverted, because more positions come first.
                out.extend((!(lexeme.positions.len() as u16)).to_be_bytes());
            }
            for position in &lexeme.positions {
                let number = position.at << 2 | position.weight as u16;
                out.extend((!number).to_be_bytes());
            }
        }
        Ok(out)
    }

    /// The number of lexemes in what [`TsVector::to_bytes`] wrote.
    pub fn length_of(bytes: &[u8]) -> u32 {
        bytes.get(4..).and_then(|mut rest| take_u32(&mut rest)).unwrap_or(0)
    }

    /// Reads what [`TsVector::to_bytes`] wrote.
    pub fn from_bytes(bytes: &[u8]) -> TsVector {
        TsVector::part_of(bytes, |_| true)
    }

    /// Reads the lexemes that a query may ask for. A document has hundreds, and each takes two allocations.
    pub fn for_query(bytes: &[u8], query: &Node) -> TsVector {
        /// To compare each lexeme with more words would take longer than to read it.
        const WORDS_MAX: usize = 32;

        let mut words = Vec::new();
        query.each_word(&mut |word, _, is_prefix| words.push((word.as_bytes(), is_prefix)));
        TsVector::part_of(bytes, |lexeme| {
            let finds = |&(word, is_prefix): &(&[u8], bool)| {
                lexeme.starts_with(word) && (is_prefix || lexeme.len() == word.len())
            };
            words.len() > WORDS_MAX || words.iter().any(finds)
        })
    }

    fn part_of(mut bytes: &[u8], is_wanted: impl Fn(&[u8]) -> bool) -> TsVector {
        let rest = &mut bytes;

        // The size in PostgreSQL, which only comparisons need.
        take_u32(rest);
        let count = take_u32(rest).unwrap_or(0);

        // `to_bytes` has inverted the numbers.
        let stored = (0..count).map_while(|_| {
            let (is_bare, word) = (take_u8(rest)? != 0, take_word(rest)?);
            let count = if is_bare { 0 } else { !take_u16(rest)? };
            Some((word, rest.split_off(..2 * usize::from(count))?))
        });
        let position = |stored: &[u8; 2]| {
            let number = !u16::from_be_bytes(*stored);
            Position { at: number >> 2, weight: Weight::from_number(number) }
        };
        let lexemes = stored.filter(|(word, _)| is_wanted(word)).map(|(word, positions)| Lexeme {
            word: text_of(word),
            positions: positions.as_chunks::<2>().0.iter().map(position).collect(),
        });
        TsVector { lexemes: lexemes.collect() }
    }
}

/// Sorts positions; of equal ones the highest weight stays.
fn tidy(positions: &mut Vec<Position>) {
    positions.sort_by_key(|position| (position.at, std::cmp::Reverse(position.weight)));
    positions.dedup_by_key(|position| position.at);
    positions.truncate(POSITIONS_MAX + 1);
}

pub(super) fn parse(input: &str) -> SqlResult<TsVector> {
    let mut words = Words { input, rest: input, place: Place::Vector };
    let mut lexemes = Vec::new();
    while let Some((word, positions)) = words.next()? {
        check_length(&word)?;
        lexemes.push(Lexeme { word, positions });
    }
    Ok(TsVector::new(lexemes))
}

fn check_length(word: &str) -> SqlResult<()> {
    if word.len() < WORD_MAX {
        return Ok(());
    }
    let message = format!("word is too long ({} bytes, max {WORD_MAX} bytes)", word.len());
    Err(limit_exceeded(message))
}

pub(super) fn format(vector: &TsVector, out: &mut String) {
    for (number, lexeme) in vector.lexemes.iter().enumerate() {
        if number > 0 {
            out.push(' ');
        }
        quote(&lexeme.word, out);
        for (number, position) in lexeme.positions.iter().enumerate() {
            out.push(if number > 0 { ',' } else { ':' });
            out.push_str(&position.at.to_string());

            // D is the weight of every position that names none, so PostgreSQL does not show it.
            if position.weight != Weight::D {
                out.push(position.weight.letter());
            }
        }
    }
}

pub(super) fn encode(vector: &TsVector, out: &mut Vec<u8>) {
    out.extend((vector.lexemes.len() as u32).to_be_bytes());
    for lexeme in &vector.lexemes {
        out.extend(lexeme.word.as_bytes());
        out.push(0);
        out.extend((lexeme.positions.len() as u16).to_be_bytes());
        for position in &lexeme.positions {
            // Two bits for the weight and fourteen for the position, as PostgreSQL sends them.
            out.extend(((position.weight as u16) << 14 | position.at).to_be_bytes());
        }
    }
}

pub(super) fn decode(mut input: &[u8]) -> SqlResult<TsVector> {
    let rest = &mut input;
    let count = take_u32(rest).ok_or_else(binary::short)?;
    if count > i32::MAX as u32 / 4 {
        return Err(SqlError::internal("invalid size of tsvector"));
    }

    let mut lexemes: Vec<Lexeme> = Vec::new();
    for _ in 0..count {
        let word = take_word(rest).ok_or_else(binary::short)?;
        let word = binary::utf8(word)?.to_owned();
        let places = take_u16(rest).ok_or_else(binary::short)?;

        // Neither an empty lexeme nor position 0 has a text form, so a dump with them would not restore.
        if word.is_empty() {
            return Err(SqlError::internal("invalid tsvector: empty lexeme"));
        }
        if word.len() > WORD_MAX {
            return Err(SqlError::internal("invalid tsvector: lexeme too long"));
        }
        if usize::from(places) > POSITIONS_MAX + 1 {
            return Err(SqlError::internal("unexpected number of tsvector positions"));
        }

        let mut positions: Vec<Position> = Vec::new();
        for _ in 0..places {
            let number = take_u16(rest).ok_or_else(binary::short)?;

            // The upper two bits are the weight.
            let at = number & POSITION_MAX;

            // Text input sorts the positions, but a message must have them in order.
            if positions.last().map_or(0, |last| last.at) >= at {
                return Err(SqlError::internal("position information is misordered"));
            }
            positions.push(Position { at, weight: Weight::from_number(number >> 14) });
        }
        lexemes.push(Lexeme { word, positions });
    }

    // PostgreSQL also accepts lexemes in any order and sorts them.
    Ok(TsVector::new(lexemes))
}
