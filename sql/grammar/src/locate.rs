//! Places in the query string: the tokenizer counts lines and columns, PostgreSQL characters.

use crate::parser::{ParseError, Parser};
use sqlparser::tokenizer::{Location, Token, TokenWithSpan, TokenizerError};
use std::borrow::Cow;
use types::{SqlError, sqlstate};

/// Bytes between two places whose characters are counted beforehand.
const BLOCK_BYTES: usize = 256;

/// Where the lines and characters of a text are. The statements of one query string can share it.
#[derive(Clone, Debug)]
pub struct LineIndex {
    /// Number of characters in front of every line.
    lines: Vec<usize>,
    /// Number of characters that begin in front of every block.
    blocks: Vec<usize>,
}

impl LineIndex {
    /// Reads the whole text once.
    pub fn new(sql: &str) -> Self {
        let (mut lines, mut blocks) = (vec![0], Vec::with_capacity(sql.len() / BLOCK_BYTES + 1));
        let mut chars = 0;
        for block in sql.as_bytes().chunks(BLOCK_BYTES) {
            // With a count for each block, a place in a very long line is found as fast as any other.
            blocks.push(chars);
            for byte in block.iter().filter(|byte| begins_char(**byte)) {
                chars += 1;
                if *byte == b'\n' {
                    lines.push(chars);
                }
            }
        }
        Self { lines, blocks }
    }
}

/// Turns lines and columns into positions. Each takes the same short time, however long the text
/// is: a long list asks for one with every element.
pub struct Locator<'a> {
    sql: &'a str,
    index: Cow<'a, LineIndex>,
}

impl<'a> Locator<'a> {
    /// Indexes a query string.
    pub fn new(sql: &'a str) -> Self {
        Self { sql, index: Cow::Owned(LineIndex::new(sql)) }
    }

    /// For a query string that has its index already.
    pub fn with_index(sql: &'a str, index: &'a LineIndex) -> Self {
        Self { sql, index: Cow::Borrowed(index) }
    }

    /// The byte offset of a location.
    pub fn byte(&self, at: Location) -> usize {
        let Some(line) = self.line(at) else { return self.sql.len() };
        let char = line + (at.column as usize).saturating_sub(1);

        // The block in which it begins, then byte by byte.
        let block = self.index.blocks.partition_point(|before| *before <= char).saturating_sub(1);
        let before = self.before_block(block);
        let bytes = self.sql.as_bytes().iter().enumerate().skip(block * BLOCK_BYTES);
        let mut begins = bytes.filter(|(_, byte)| begins_char(**byte)).map(|(at, _)| at);
        begins.nth(char - before).unwrap_or(self.sql.len())
    }

    /// PostgreSQL's position of a location: characters from 1; `None` for a made-up location.
    pub fn position(&self, at: Location) -> Option<u32> {
        self.line(at).map(|line| (line as u64 + at.column.max(1)) as u32)
    }

    /// PostgreSQL's position of a byte offset.
    pub fn position_of_byte(&self, byte: usize) -> u32 {
        let block = (byte / BLOCK_BYTES).min(self.index.blocks.len().saturating_sub(1));
        let before = self.before_block(block);
        let since = &self.sql.as_bytes()[block * BLOCK_BYTES..byte];
        (before + since.iter().filter(|byte| begins_char(**byte)).count()) as u32 + 1
    }

    /// Gives an error the position of a location, unless that is made up.
    pub(crate) fn placed(&self, error: SqlError, at: Location) -> SqlError {
        match self.position(at) {
            Some(position) => error.with_position(position),
            None => error,
        }
    }

    /// The text of a token.
    pub(crate) fn written(&self, token: &TokenWithSpan) -> &str {
        let from = self.byte(token.span.start);
        let to = self.byte(token.span.end).max(from);
        &self.sql[from..to]
    }

    /// Number of characters that begin in front of a block.
    fn before_block(&self, block: usize) -> usize {
        self.index.blocks.get(block).copied().unwrap_or_default()
    }

    /// Number of characters in front of a location's line.
    fn line(&self, at: Location) -> Option<usize> {
        (at.line as usize).checked_sub(1).and_then(|i| self.index.lines.get(i)).copied()
    }

    fn end(&self) -> u32 {
        self.position_of_byte(self.sql.len())
    }
}

/// False for the second and later bytes of a character.
fn begins_char(byte: u8) -> bool {
    byte & 0xc0 != 0x80
}

/// Number of characters in front of a byte, for a text that has no [`Locator`].
pub(crate) fn chars_before(text: &str, byte: usize) -> u32 {
    text[..byte].chars().count() as u32
}

/// `syntax error at or near "token"`.
pub(super) fn near(locator: &Locator<'_>, token: &TokenWithSpan) -> SqlError {
    if token.token == Token::EOF {
        return at_end(locator);
    }

    // PostgreSQL shows the token as the user wrote it, not as the tokenizer keeps it.
    let message = format!("syntax error at or near \"{}\"", locator.written(token));
    locator.placed(SqlError::new(sqlstate::SYNTAX_ERROR, message), token.span.start)
}

fn at_end(locator: &Locator<'_>) -> SqlError {
    SqlError::new(sqlstate::SYNTAX_ERROR, "syntax error at end of input")
        .with_position(locator.end())
}

/// An error of the grammar, with its position. A statement that ends too early ends at its semicolon, if it has one.
pub(super) fn parser_error(
    locator: &Locator<'_>,
    parser: &Parser<'_>,
    semicolon: Option<&TokenWithSpan>,
    error: ParseError,
) -> SqlError {
    match error {
        ParseError::Unexpected(index) => {
            let culprit = parser.culprit(index);
            near(locator, semicolon.filter(|_| culprit.token == Token::EOF).unwrap_or(culprit))
        }
        ParseError::InvalidValue(index, message) => {
            let error = SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message);
            locator.placed(error, parser.token_at(index).span.start)
        }
        ParseError::Refused(index, message) => {
            let error = SqlError::new(sqlstate::SYNTAX_ERROR, message);
            locator.placed(error, parser.token_at(index).span.start)
        }

        ParseError::Unsupported(message) => SqlError::not_supported(message),
        ParseError::Other(error) => *error,
        ParseError::TooDeep => crate::too_deep(),
        ParseError::OutOfMemory(refusal) => refusal.into(),
    }
}

/// An unterminated string, comment or quoted name.
pub(super) fn tokenizer_error(locator: &Locator<'_>, error: &TokenizerError) -> SqlError {
    let from = locator.byte(error.location);
    let rest = locator.sql.get(from..).unwrap_or_default();

    // The tokenizer's messages are not those of PostgreSQL, so the text itself tells what is open.
    let what = match rest.chars().next() {
        Some('\'') => "unterminated quoted string",
        Some('"') => "unterminated quoted identifier",
        Some('$') => "unterminated dollar-quoted string",
        Some('/') => "unterminated /* comment",
        _ if error.message.contains("multi-line comment") => "unterminated /* comment",
        _ if error.message.contains("Unterminated") => "unterminated quoted string",
        _ => "syntax error",
    };

    // PostgreSQL shows the whole rest of the query string.
    let rest = if rest.is_empty() { "end of input" } else { rest };
    let error = SqlError::new(sqlstate::SYNTAX_ERROR, format!("{what} at or near \"{rest}\""));
    match locator.position(Location { line: 1, column: 1 }) {
        Some(_) => error.with_position(locator.position_of_byte(from)),
        None => error,
    }
}
