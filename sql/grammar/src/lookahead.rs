//! Questions about the tokens ahead. None of them takes a token.

use crate::parser::Parser;
use crate::words::Words;
use sqlparser::tokenizer::{Span, Token};

/// What stands ahead of the parser. Places count as for [`Words::ahead`].
pub(crate) trait Lookahead {
    /// Whether these words stand in a row from this place on.
    fn are_ahead(&self, places: usize, words: &str) -> bool;
    /// Whether one of these words stands at this place.
    fn is_any_ahead(&self, places: usize, words: &[&str]) -> bool;
    /// Whether the statement ends at this place.
    fn is_end_ahead(&self, places: usize) -> bool;
    /// Whether an item of a list in parentheses ends here.
    fn is_end_of_item(&self) -> bool;
    /// Whether a number or its sign is next.
    fn is_number_next(&self) -> bool;
    /// The place behind a name that begins at this place. The name may have a schema.
    fn end_of_name(&self, places: usize) -> usize;
    /// The place behind this token, or behind its partner if it opens a parenthesis.
    fn end_of_parentheses(&self, places: usize) -> usize;
    /// Where the next token stands in the text.
    fn next_span(&self) -> Span;
}

impl Lookahead for Parser<'_> {
    fn are_ahead(&self, places: usize, words: &str) -> bool {
        words.split(' ').zip(places..).all(|(word, at)| self.is_ahead(at, word))
    }

    fn is_any_ahead(&self, places: usize, words: &[&str]) -> bool {
        words.iter().any(|word| self.is_ahead(places, word))
    }

    fn is_end_ahead(&self, places: usize) -> bool {
        matches!(self.ahead(places), Token::EOF | Token::SemiColon)
    }

    fn is_end_of_item(&self) -> bool {
        matches!(self.ahead(0), Token::Comma | Token::RParen)
    }

    fn is_number_next(&self) -> bool {
        matches!(self.ahead(0), Token::Number(..) | Token::Minus | Token::Plus)
    }

    fn end_of_name(&self, places: usize) -> usize {
        let mut end = places + 1;
        while *self.ahead(end) == Token::Period {
            // Each further part has two tokens: the period and a word.
            end += 2;
        }
        end
    }

    fn end_of_parentheses(&self, mut places: usize) -> usize {
        let mut depth = 0usize;
        loop {
            depth = match self.ahead(places) {
                Token::LParen => depth + 1,
                Token::RParen => depth.saturating_sub(1),
                Token::EOF => 0,
                _ => depth,
            };
            places += 1;
            if depth == 0 {
                return places;
            }
        }
    }

    fn next_span(&self) -> Span {
        self.token_at(self.index()).span
    }
}
