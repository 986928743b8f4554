//! Small pieces that many statements have: choices of words, optional clauses, lists, signs.

use crate::lookahead::Lookahead;
use crate::parser::Parser;
use crate::words::{Parsed, Words};
use sqlparser::tokenizer::Token;

/// Pieces of a statement, on top of [`Words`].
pub(crate) trait Phrases {
    /// Takes a word that is a name to PostgreSQL's grammar, and so may have quotes: `"login"`.
    fn take_name(&mut self, name: &str) -> bool;
    /// Takes one of these words, which mean the same, if it is next.
    fn take_any(&mut self, choices: &[&str]) -> bool;
    /// The same; something else is an error.
    fn need_any(&mut self, choices: &[&str]) -> Parsed<()>;
    /// Takes one of these words and answers what it means; something else is an error.
    fn need_one<T: Copy>(&mut self, choices: &[(&str, T)]) -> Parsed<T>;
    /// What stands behind these words, if they are next.
    fn clause<T>(
        &mut self,
        words: &str,
        read: impl FnOnce(&mut Self) -> Parsed<T>,
    ) -> Parsed<Option<T>>;
    /// Items between commas, in parentheses.
    fn parenthesized_list<T>(&mut self, item: impl FnMut(&mut Self) -> Parsed<T>)
    -> Parsed<Vec<T>>;
    /// The same; without a parenthesis there are no items.
    fn optional_list<T>(&mut self, item: impl FnMut(&mut Self) -> Parsed<T>) -> Parsed<Vec<T>>;
    /// `WITH DATA` is true, `WITH NO DATA` is false.
    fn take_with_data(&mut self) -> Option<bool>;
    /// Takes `[LOCAL | GLOBAL] [TEMPORARY]` and answers whether the table is temporary.
    fn take_temporary(&mut self) -> bool;
    /// Takes a string in plain quotes if one is next.
    fn take_quoted(&mut self) -> Option<String>;
    /// A string constant, which has to be next.
    fn string(&mut self) -> Parsed<String>;
    /// Takes a minus if it is next, and answers the text to put in front of the digits.
    fn take_minus(&mut self) -> &'static str;
    /// The same where a plus may stand too.
    fn take_sign(&mut self) -> &'static str;
    /// Takes a minus if it is next, and answers the factor for the number: -1 or 1.
    fn take_sign_factor(&mut self) -> i64;
    /// Takes a number and answers its text behind this sign.
    fn digits_behind(&mut self, sign: &str) -> Parsed<String>;
    /// Goes past so many tokens.
    fn skip(&mut self, count: usize);
    /// Goes past the rest of the statement.
    fn skip_to_end(&mut self);
}

impl Phrases for Parser<'_> {
    fn take_name(&mut self, name: &str) -> bool {
        let is_next = matches!(self.ahead(0), Token::Word(word) if word.value == name);
        if is_next {
            self.advance_token();
        }
        is_next || self.take(name)
    }

    fn take_any(&mut self, choices: &[&str]) -> bool {
        choices.iter().any(|words| self.take(words))
    }

    fn need_any(&mut self, choices: &[&str]) -> Parsed<()> {
        if self.take_any(choices) { Ok(()) } else { self.unexpected() }
    }

    fn need_one<T: Copy>(&mut self, choices: &[(&str, T)]) -> Parsed<T> {
        self.take_one(choices).map_or_else(|| self.unexpected(), Ok)
    }

    fn clause<T>(
        &mut self,
        words: &str,
        read: impl FnOnce(&mut Self) -> Parsed<T>,
    ) -> Parsed<Option<T>> {
        if self.take(words) { read(self).map(Some) } else { Ok(None) }
    }

    fn parenthesized_list<T>(
        &mut self,
        item: impl FnMut(&mut Self) -> Parsed<T>,
    ) -> Parsed<Vec<T>> {
        self.parenthesized(|parser| parser.list(item))
    }

    fn optional_list<T>(&mut self, item: impl FnMut(&mut Self) -> Parsed<T>) -> Parsed<Vec<T>> {
        match self.ahead(0) {
            Token::LParen => self.parenthesized_list(item),
            _ => Ok(Vec::new()),
        }
    }

    fn take_with_data(&mut self) -> Option<bool> {
        self.take_one(&[("with data", true), ("with no data", false)])
    }

    fn take_temporary(&mut self) -> bool {
        // PostgreSQL ignores these two words in front of TEMP. Elsewhere they may be names.
        if self.is_any_ahead(1, &["temp", "temporary"]) {
            self.take_any(&["local", "global"]);
        }
        self.take_any(&["temp", "temporary"])
    }

    fn take_quoted(&mut self) -> Option<String> {
        let Token::SingleQuotedString(text) = self.ahead(0) else { return None };
        let text = text.clone();
        self.advance_token();
        Some(text)
    }

    fn string(&mut self) -> Parsed<String> {
        self.take_quoted().map_or_else(|| self.unexpected(), Ok)
    }

    fn take_minus(&mut self) -> &'static str {
        if self.consume_token(&Token::Minus) { "-" } else { "" }
    }

    fn take_sign(&mut self) -> &'static str {
        // A plus changes nothing, and no minus may follow it.
        if self.consume_token(&Token::Plus) { "" } else { self.take_minus() }
    }

    fn take_sign_factor(&mut self) -> i64 {
        if self.consume_token(&Token::Minus) { -1 } else { 1 }
    }

    fn digits_behind(&mut self, sign: &str) -> Parsed<String> {
        let Token::Number(digits, _) = self.ahead(0) else { return self.unexpected() };
        let number = format!("{sign}{digits}");
        self.advance_token();
        Ok(number)
    }

    fn skip(&mut self, count: usize) {
        (0..count).for_each(|_| self.advance_token());
    }

    fn skip_to_end(&mut self) {
        while !self.is_end_ahead(0) {
            self.advance_token();
        }
    }
}
