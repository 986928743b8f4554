//! What the parser of queries reads next, in each of the ways in which a query is written.

use super::{DISTANCE_MAX, Operator, Parser, Style};
use crate::textsearch::words::{Place, Words, is_operator, is_space};
use crate::textsearch::{Weight, syntax_error};
use crate::{SqlError, SqlResult, sqlstate};

/// What the parser reads next.
pub(super) enum Token {
    Operand { text: String, weights: u8, is_prefix: bool },
    Operator(Operator),
    Open,
    Close,
    End,
}

impl Parser<'_, '_> {
    pub(super) fn next(&mut self) -> SqlResult<Token> {
        let token = match self.style {
            Style::Operators => self.next_standard(),
            Style::Plain => Ok(self.next_plain()),
            Style::Web => self.next_web(),
        };
        self.is_at_start = false;
        token
    }

    fn next_plain(&mut self) -> Token {
        let text = std::mem::take(&mut self.rest);
        if text.is_empty() {
            return Token::End;
        }
        Token::Operand { text: text.to_owned(), weights: 0, is_prefix: false }
    }

    fn skip(&mut self, bytes: usize) {
        self.rest = &self.rest[bytes..];
    }

    fn operator(&mut self, operator: Operator, bytes: usize) -> Token {
        self.skip(bytes);
        self.wants_operand = true;
        Token::Operator(operator)
    }

    /// Reads a word as `tsvector` would.
    fn word(&mut self, place: Place) -> SqlResult<Option<String>> {
        let mut words = Words { input: self.input, rest: self.rest, place };
        let word = words.next()?;
        self.rest = words.rest;
        Ok(word.map(|(word, _)| word))
    }

    fn next_standard(&mut self) -> SqlResult<Token> {
        self.rest = self.rest.trim_start_matches(is_space);
        let first = self.rest.chars().next();
        if self.wants_operand {
            return self.next_operand(first);
        }

        match first {
            Some('&') => Ok(self.operator(Operator::And, 1)),
            Some('|') => Ok(self.operator(Operator::Or, 1)),
            Some('<') => match self.distance()? {
                Some((distance, bytes)) => Ok(self.operator(Operator::Phrase(distance), bytes)),
                None => self.invalid(),
            },
            // Brackets must match: one too many and one too few are errors.
            Some(')') if self.depth > 0 => {
                self.skip(1);
                Ok(Token::Close)
            }
            None if self.depth == 0 => Ok(Token::End),
            _ => self.invalid(),
        }
    }

    fn next_operand(&mut self, first: Option<char>) -> SqlResult<Token> {
        match first {
            Some('!') => return Ok(self.operator(Operator::Not, 1)),
            Some('(') => {
                self.skip(1);
                return Ok(Token::Open);
            }
            // `:A` needs a word in front.
            Some(':') => return self.invalid(),
            _ => {}
        }
        let Some(text) = self.word(Place::Query)? else {
            // An empty text is an empty query, but an operator needs a word behind it.
            if self.is_at_start {
                return Ok(Token::End);
            }
            let message = format!("no operand in tsquery: \"{}\"", self.input);
            return Err(syntax_error(message));
        };
        let (weights, is_prefix) = self.modifiers();
        self.wants_operand = false;
        Ok(Token::Operand { text, weights, is_prefix })
    }

    /// `:*AB` behind a word.
    fn modifiers(&mut self) -> (u8, bool) {
        let (mut weights, mut is_prefix) = (0, false);
        let Some(letters) = self.rest.strip_prefix(':') else { return (weights, is_prefix) };
        let mut rest = letters;
        while let Some(c) = rest.chars().next() {
            match Weight::from_letter(c) {
                Some(weight) => weights |= weight.bit(),
                None if c == '*' => is_prefix = true,
                None => break,
            }
            rest = &rest[1..];
        }

        self.rest = rest;
        (weights, is_prefix)
    }

    /// `<->` or `<3>`: the distance, and the length of the operator.
    fn distance(&self) -> SqlResult<Option<(u16, usize)>> {
        let Some((inside, behind)) = self.rest[1..].split_once('>') else { return Ok(None) };
        // An operator at the end has no right side.
        if behind.is_empty() {
            return Ok(None);
        }

        // `<->` means `<1>`.
        if inside == "-" {
            return Ok(Some((1, 3)));
        }
        if inside.is_empty() || !inside.bytes().all(|byte| byte.is_ascii_digit()) {
            return Ok(None);
        }

        match inside.parse::<u32>() {
            Ok(distance) if distance <= DISTANCE_MAX => {
                Ok(Some((distance as u16, inside.len() + 2)))
            }
            _ => Err(SqlError::new(
                sqlstate::INVALID_PARAMETER_VALUE,
                format!(
                    "distance in phrase operator must be an integer value between zero and \
                     {DISTANCE_MAX} inclusive"
                ),
            )),
        }
    }

    /// Here nothing is an error: what makes no sense is skipped.
    fn next_web(&mut self) -> SqlResult<Token> {
        if !self.wants_operand {
            self.rest = self.rest.trim_start_matches(|c| is_space(c) || is_operator(c));
            if self.rest.is_empty() {
                return Ok(Token::End);
            }

            // Two words without an operator are both wanted: `a b` means `a & b`.
            let (operator, bytes) = match self.is_or() {
                true => (Operator::Or, 2),
                false => (Operator::And, 0),
            };
            return Ok(self.operator(operator, bytes));
        }

        self.rest = self.rest.trim_start_matches(|c| is_space(c) || is_operator(c));
        if self.rest.starts_with('-') {
            return Ok(self.operator(Operator::Not, 1));
        }

        let text = match self.rest.strip_prefix('"') {
            // A phrase ends with the next quote or the text.
            Some(quoted) => {
                let (text, rest) = quoted.split_once('"').unwrap_or((quoted, ""));
                self.rest = rest;
                Some(text.to_owned())
            }
            None => self.word(Place::Web)?,
        };

        self.wants_operand = false;
        match text {
            Some(text) => Ok(Token::Operand { text, weights: 0, is_prefix: false }),
            None if self.is_at_start => Ok(Token::End),
            // The operator before needs a right side; an empty one falls out again.
            None => Ok(Token::Operand { text: String::new(), weights: 0, is_prefix: false }),
        }
    }

    /// Whether the word `or` comes, and something behind it.
    fn is_or(&self) -> bool {
        let Some(word) = self.rest.get(..2) else { return false };
        let behind = &self.rest[word.len()..];
        let is_part =
            |c: char| matches!(c, '-' | '_') || c.is_ascii_alphanumeric() || !c.is_ascii();

        // At the end of the text, `or` is a word like others.
        word.eq_ignore_ascii_case("or")
            && behind.chars().next().is_some_and(|c| !is_part(c))
            && behind.chars().skip(1).any(|c| !is_space(c))
    }
}
