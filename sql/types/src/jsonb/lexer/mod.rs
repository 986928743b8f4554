//! Splits JSON text into tokens. Its errors have the same texts as PostgreSQL's.

mod string;

use crate::{SqlError, SqlResult, sqlstate};
use std::borrow::Cow;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Token {
    End,
    String,
    Number,
    True,
    False,
    Null,
    OpenBrace,
    CloseBrace,
    OpenBracket,
    CloseBracket,
    Comma,
    Colon,
}

/// Splits the input into tokens. The text of the current token lies between `start` and `end`.
pub(super) struct Lexer<'a> {
    input: &'a str,
    start: usize,
    end: usize,
    previous_end: usize,
    line: u32,
    line_start: usize,
    token: Token,
    /// True if escapes are decoded, and therefore must be valid characters: `jsonb` needs that,
    /// `json` does not.
    decode: bool,
    /// The text of a string token that has no escapes.
    plain: Option<&'a str>,
    /// The decoded text of any other.
    text: String,
    /// The values that were read so far.
    pub(super) values: usize,
}

impl<'a> Lexer<'a> {
    pub(super) fn new(input: &'a str, decode: bool) -> Self {
        Lexer {
            input,
            start: 0,
            end: 0,
            previous_end: 0,
            line: 1,
            line_start: 0,
            token: Token::End,
            decode,
            plain: None,
            text: String::new(),
            values: 0,
        }
    }

    pub(super) fn token(&self) -> Token {
        self.token
    }

    /// The position at which the current token starts.
    pub(super) fn start(&self) -> usize {
        self.start
    }

    /// The position at which the previous token ended.
    pub(super) fn previous_end(&self) -> usize {
        self.previous_end
    }

    /// The text of the current token, as it is in the input.
    pub(super) fn raw(&self) -> &'a str {
        &self.input[self.start..self.end]
    }

    /// The decoded text of a string token.
    pub(super) fn text(&self) -> &str {
        self.plain.unwrap_or(&self.text)
    }

    /// The same, to be kept beyond the next token.
    pub(super) fn take_text(&mut self) -> Cow<'a, str> {
        self.plain.map_or_else(|| Cow::Owned(std::mem::take(&mut self.text)), Cow::Borrowed)
    }

    fn byte(&self, at: usize) -> Option<u8> {
        self.input.as_bytes().get(at).copied()
    }

    /// Moves to the next token.
    pub(super) fn advance(&mut self) -> SqlResult<()> {
        self.previous_end = self.end;

        let mut at = self.end;
        // The context of an error names the line.
        while let Some(byte @ (b' ' | b'\t' | b'\n' | b'\r')) = self.byte(at) {
            at += 1;
            if byte == b'\n' {
                self.line += 1;
                self.line_start = at;
            }
        }

        self.start = at;

        // Most tokens are one character. The others set their end themselves.
        self.end = at + 1;
        self.token = match self.byte(at) {
            None => {
                self.end = at;
                Token::End
            }
            Some(b'{') => Token::OpenBrace,
            Some(b'}') => Token::CloseBrace,
            Some(b'[') => Token::OpenBracket,
            Some(b']') => Token::CloseBracket,
            Some(b',') => Token::Comma,
            Some(b':') => Token::Colon,
            Some(b'"') => return self.string(),
            Some(b'-' | b'0'..=b'9') => return self.number(),
            Some(_) => return self.word(),
        };
        Ok(())
    }

    fn word(&mut self) -> SqlResult<()> {
        let rest = &self.input.as_bytes()[self.start..];
        let length = rest.iter().take_while(|&&byte| is_word_byte(byte)).count();
        if length == 0 {
            // The error shows a whole character, which may have several bytes.
            let c = self.input[self.start..].chars().next().map_or(1, char::len_utf8);
            self.end = self.start + c;
            return Err(self.invalid_token());
        }

        self.end = self.start + length;

        // JSON has these words in lower case only.
        self.token = match self.raw() {
            "true" => Token::True,
            "false" => Token::False,
            "null" => Token::Null,
            _ => return Err(self.invalid_token()),
        };
        Ok(())
    }

    fn number(&mut self) -> SqlResult<()> {
        let mut at = self.start;

        // An invalid number is read to its end, because the error shows all of it.
        let mut valid = true;
        let digits = |mut at: usize, input: &str| {
            let start = at;
            while input.as_bytes().get(at).is_some_and(u8::is_ascii_digit) {
                at += 1;
            }
            (at, at > start)
        };

        if self.byte(at) == Some(b'-') {
            at += 1;
        }

        match self.byte(at) {
            // No other digit may follow a zero in front.
            Some(b'0') => at += 1,
            _ => (at, valid) = digits(at, self.input),
        }

        // JSON has neither `1.` nor `.5`.
        if self.byte(at) == Some(b'.') {
            let (after, some) = digits(at + 1, self.input);
            (at, valid) = (after, valid && some);
        }

        if matches!(self.byte(at), Some(b'e' | b'E')) {
            at += 1;
            if matches!(self.byte(at), Some(b'+' | b'-')) {
                at += 1;
            }
            let (after, some) = digits(at, self.input);
            (at, valid) = (after, valid && some);
        }

        // A word that follows directly, like in `12abc`, belongs to the invalid token.
        while self.byte(at).is_some_and(is_word_byte) {
            valid = false;
            at += 1;
        }

        self.end = at;
        self.token = Token::Number;
        if valid { Ok(()) } else { Err(self.invalid_token()) }
    }

    fn invalid_token(&self) -> SqlError {
        self.error(&format!("Token \"{}\" is invalid.", self.raw()))
    }

    /// The error for an unexpected token.
    pub(super) fn expected(&self, what: &str) -> SqlError {
        if self.token == Token::End {
            return self.error("The input string ended unexpectedly.");
        }
        self.error(&format!("Expected {what}, but found \"{}\".", self.raw()))
    }

    fn error(&self, detail: &str) -> SqlError {
        SqlError::new(sqlstate::INVALID_TEXT_REPRESENTATION, "invalid input syntax for type json")
            .with_detail(detail)
            .with_context(self.context())
    }

    /// The line of the error and its text up to the end of the token, shortened as in PostgreSQL.
    fn context(&self) -> String {
        let mut start = self.line_start.min(self.end);
        while self.end - start >= 50 {
            start += self.input[start..].chars().next().map_or(1, char::len_utf8);
        }
        // An ellipsis would not be shorter than the text that it replaces.
        if start - self.line_start <= 3 {
            start = self.line_start;
        }

        let prefix = if start > self.line_start { "..." } else { "" };

        let more = self.byte(self.end).is_some_and(|byte| !matches!(byte, b'\n' | b'\r'));
        let suffix = if more { "..." } else { "" };
        format!("JSON data, line {}: {prefix}{}{suffix}", self.line, &self.input[start..self.end])
    }
}

fn is_word_byte(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || byte == b'_' || byte >= 0x80
}
