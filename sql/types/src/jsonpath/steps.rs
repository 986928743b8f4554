//! Reads the steps of a path: `.name`, `[0]`, `.size()`.

use super::lexer::{Token, near};
use super::parser::{Either, Parser};
use super::{Conversion, Method, Path, Predicate, Step};
use crate::digits::{are_digits, split_radix};
use crate::jsonb::Node;
use crate::{Jsonb, Numeric, SqlError, SqlResult, numeric, sqlstate};

impl Parser<'_> {
    /// A value and the steps behind it.
    pub(super) fn steps(&mut self) -> SqlResult<Either> {
        let mut path = match self.primary()? {
            Either::Path(path) => path,
            Either::Predicate(predicate) => {
                // Only a condition in parentheses may be tested: `($.a > 1) is unknown`.
                if self.take_word("is") {
                    if !self.take_word("unknown") {
                        return Err(self.unexpected());
                    }
                    return Ok(Either::Predicate(Predicate::IsUnknown(Box::new(predicate))));
                }
                // With steps behind it, a condition is a value: `($.a > 1).type()`.
                if !matches!(self.peek(), Token::Symbol("." | "[" | "?")) {
                    return Ok(Either::Predicate(predicate));
                }
                Path::Predicate(Box::new(predicate))
            }
        };

        while let Some(step) = self.step()? {
            path = Path::Step(Box::new(path), step);
        }
        Ok(Either::Path(path))
    }

    fn primary(&mut self) -> SqlResult<Either> {
        let place = self.at;
        let refuse = |message: &str| Err(SqlError::new(sqlstate::SYNTAX_ERROR, message));
        let value = match self.next() {
            Token::Symbol("(") => {
                let inside = self.either()?;
                self.expect(")")?;
                return Ok(inside);
            }
            Token::Symbol("$") => return Ok(Either::Path(Path::Root)),
            // `@` is the value that a filter tests.
            Token::Symbol("@") if self.filters == 0 => {
                return refuse("@ is not allowed in root expressions");
            }
            Token::Symbol("@") => return Ok(Either::Path(Path::Current)),
            Token::Variable(name) => return Ok(Either::Path(Path::Variable(name.into()))),
            Token::Word(word) if word.eq_ignore_ascii_case("last") => {
                if self.subscripts == 0 {
                    return refuse("LAST is allowed only in array subscripts");
                }
                return Ok(Either::Path(Path::Last));
            }
            // Unlike `last`, these three must be in lower case.
            Token::Word(word) if word == "null" => Jsonb::from(Node::NULL),
            Token::Word(word) if word == "true" => Node::of_bool(true).into(),
            Token::Word(word) if word == "false" => Node::of_bool(false).into(),
            Token::String(text) => Jsonb::string(&text),
            Token::Number(text) => Jsonb::number(&numeric::parse(&text)?),
            _ => return Err(self.unexpected_at(place)),
        };

        Ok(Either::Path(Path::Value(value)))
    }

    fn step(&mut self) -> SqlResult<Option<Step>> {
        if self.take("?") {
            self.expect("(")?;

            // In here, `@` has a meaning.
            self.filters += 1;
            let predicate = self.predicate()?;
            self.filters -= 1;
            self.expect(")")?;
            return Ok(Some(Step::Filter(Box::new(predicate))));
        }

        if self.take("[") {
            return self.subscript().map(Some);
        }

        if !self.take(".") {
            return Ok(None);
        }
        if self.take("*") {
            return Ok(Some(Step::AnyKey));
        }
        if self.take("**") {
            return self.deep().map(Some);
        }

        let place = self.at;
        match self.next() {
            Token::String(key) => Ok(Some(Step::Key(key.into()))),
            Token::Word(word) if matches!(self.peek(), Token::Symbol("(")) => {
                self.method(&word.to_ascii_lowercase()).map(Some)
            }
            // Without parentheses it is a key, even if a method has this name: `$.size`.
            Token::Word(key) => Ok(Some(Step::Key(key.into()))),
            _ => Err(self.unexpected_at(place)),
        }
    }

    /// The rest of a method whose name was read.
    fn method(&mut self, word: &str) -> SqlResult<Step> {
        if let Some(method) = Conversion::named(word) {
            return self.conversion(method);
        }
        if word == "datetime" {
            return self.date_time();
        }
        let method = Method::named(word).ok_or_else(|| self.unexpected())?;
        self.expect("(")?;
        self.expect(")")?;
        Ok(Step::Method(method))
    }

    fn conversion(&mut self, method: Conversion) -> SqlResult<Step> {
        self.expect("(")?;
        let mut modifiers = Vec::new();
        match method {
            _ if matches!(self.peek(), Token::Symbol(")")) => {}
            Conversion::Decimal => {
                while modifiers.is_empty() || self.take(",") {
                    let is_negative = !self.take("+") && self.take("-");
                    let value = self.integer()?;
                    modifiers.push(if is_negative { numeric::neg(&value) } else { value });
                }
            }
            Conversion::Time
            | Conversion::TimeTz
            | Conversion::Timestamp
            | Conversion::TimestampTz => {
                modifiers.push(self.integer()?);
            }
            _ => {}
        }
        self.expect(")")?;

        if modifiers.len() > 2 {
            return Err(SqlError::new(
                sqlstate::SYNTAX_ERROR,
                "invalid input syntax for type jsonpath",
            )
            .with_detail(".decimal() can only have an optional precision[,scale]."));
        }
        Ok(Step::Convert(method, modifiers))
    }

    fn integer(&mut self) -> SqlResult<Numeric> {
        let place = self.at;
        match self.next() {
            Token::Number(text) if split_radix(&text).0 != 10 || are_digits(&text, 10) => {
                numeric::parse(&text)
            }
            _ => Err(self.unexpected_at(place)),
        }
    }

    fn date_time(&mut self) -> SqlResult<Step> {
        self.expect("(")?;
        let template = match self.peek() {
            Token::String(template) => Some(template.as_str().into()),
            _ => None,
        };
        if template.is_some() {
            self.next();
        }
        self.expect(")")?;
        Ok(Step::DateTime(template))
    }

    fn subscript(&mut self) -> SqlResult<Step> {
        if self.take("*") {
            self.expect("]")?;
            return Ok(Step::AnyElement);
        }

        // `last` has a meaning only in here.
        self.subscripts += 1;
        let mut places = Vec::new();

        // `$[0, 2 to 4]` has several places.
        loop {
            let from = self.path()?;
            let to = if self.take_word("to") { Some(self.path()?) } else { None };
            places.push((from, to));
            if !self.take(",") {
                break;
            }
        }

        self.subscripts -= 1;
        self.expect("]")?;
        Ok(Step::Elements(places))
    }

    fn deep(&mut self) -> SqlResult<Step> {
        if !self.take("{") {
            return Ok(Step::Deep { from: Some(0), to: None });
        }
        let from = self.level()?;
        // `.**{2}` means only this level.
        let to = if self.take_word("to") { self.level()? } else { from };
        self.expect("}")?;
        Ok(Step::Deep { from, to })
    }

    fn level(&mut self) -> SqlResult<Option<u32>> {
        if self.take_word("last") {
            // Only a document shows how deep its last level is.
            return Ok(None);
        }
        match self.next() {
            Token::Number(text) => text.parse().map(Some).map_err(|_| near(&text)),
            _ => Err(self.unexpected()),
        }
    }
}
