//! Reads the conditions of a path.

use super::lexer::Token;
use super::parser::{Either, Parser};
use super::{Comparison, Path, Predicate};
use crate::{Jsonb, SqlError, SqlResult, sqlstate};

impl Parser<'_> {
    pub(super) fn condition(&self, found: Either) -> SqlResult<Predicate> {
        match found {
            Either::Predicate(predicate) => Ok(predicate),
            Either::Path(_) => Err(self.unexpected()),
        }
    }

    pub(super) fn conjunction(&mut self) -> SqlResult<Either> {
        let mut left = self.comparison()?;
        while self.take("&&") {
            let (a, b) = (self.condition(left)?, self.comparison()?);
            let b = self.condition(b)?;
            left = Either::Predicate(Predicate::And(Box::new(a), Box::new(b)));
        }
        Ok(left)
    }

    fn comparison(&mut self) -> SqlResult<Either> {
        if self.take("!") {
            return self.negation();
        }

        if self.take_word("exists") {
            self.expect("(")?;
            let path = self.path()?;
            self.expect(")")?;
            return Ok(Either::Predicate(Predicate::Exists(path)));
        }

        // A condition in parentheses is no value, so it cannot be compared.
        let left = match self.sum()? {
            Either::Path(path) => path,
            predicate => return Ok(predicate),
        };
        let comparison = match self.peek() {
            Token::Symbol("==") => Comparison::Equal,
            Token::Symbol("!=" | "<>") => Comparison::NotEqual,
            Token::Symbol("<") => Comparison::Less,
            Token::Symbol("<=") => Comparison::LessOrEqual,
            Token::Symbol(">") => Comparison::Greater,
            Token::Symbol(">=") => Comparison::GreaterOrEqual,
            // `starts with` or `like_regex`.
            Token::Word(_) => return self.text_test(left),
            _ => return Ok(Either::Path(left)),
        };

        self.next();
        match self.sum()? {
            Either::Path(right) => {
                Ok(Either::Predicate(Predicate::Compare(comparison, left, right)))
            }
            Either::Predicate(_) => Err(self.unexpected()),
        }
    }

    fn negation(&mut self) -> SqlResult<Either> {
        // The grammar allows `!` only before something that has parentheses.
        let is_delimited = matches!(self.peek(), Token::Symbol("("))
            || matches!(self.peek(), Token::Word(word) if word == "exists");
        if !is_delimited {
            return Err(self.unexpected());
        }
        let inner = self.comparison()?;
        Ok(Either::Predicate(Predicate::Not(Box::new(self.condition(inner)?))))
    }

    /// `starts with "…"`, `like_regex "…" flag "…"`.
    fn text_test(&mut self, value: Path) -> SqlResult<Either> {
        if self.take_word("starts") {
            if !self.take_word("with") {
                return Err(self.unexpected());
            }

            // PostgreSQL allows no path here, only a text or a variable.
            let place = self.at;
            let start = match self.next() {
                Token::String(text) => Path::Value(Jsonb::string(&text)),
                Token::Variable(name) => Path::Variable(name.into()),
                _ => return Err(self.unexpected_at(place)),
            };
            return Ok(Either::Predicate(Predicate::StartsWith(value, start)));
        }

        if self.take_word("like_regex") {
            let place = self.at;
            let Token::String(pattern) = self.next() else {
                return Err(self.unexpected_at(place));
            };
            let flags = if self.take_word("flag") { self.flags()? } else { String::new() };

            // `q` takes the pattern literally, so `x` has no effect then.
            if flags.contains('x') && !flags.contains('q') {
                let message = "XQuery \"x\" flag (expanded regular expressions) is not implemented";
                return Err(SqlError::not_supported(message));
            }
            // In PostgreSQL's order, each once.
            let flags: String = "ismxq".chars().filter(|flag| flags.contains(*flag)).collect();
            let (pattern, flags) = (pattern.into(), flags.into());
            return Ok(Either::Predicate(Predicate::Matches { value, pattern, flags }));
        }
        Ok(Either::Path(value))
    }

    /// The letters behind `flag`.
    fn flags(&mut self) -> SqlResult<String> {
        let place = self.at;
        let Token::String(flags) = self.next() else { return Err(self.unexpected_at(place)) };

        // The flags are those of XQuery. The caller refuses `x`, which PostgreSQL lacks too.
        match flags.chars().find(|flag| !"ismxq".contains(*flag)) {
            Some(unknown) => {
                Err(SqlError::new(sqlstate::SYNTAX_ERROR, "invalid input syntax for type jsonpath")
                    .with_detail(format!(
                        "Unrecognized flag character \"{unknown}\" in LIKE_REGEX predicate."
                    )))
            }
            None => Ok(flags),
        }
    }
}
