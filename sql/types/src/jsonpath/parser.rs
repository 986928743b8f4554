//! From tokens to the tree, loosest operators first.

use super::lexer::{SpannedToken, Token, near, tokens};
use super::{Arithmetic, JsonPath, Path, Predicate};
use crate::{Jsonb, SqlError, SqlResult, numeric, sqlstate};

// A path is kept as its printed text, so printing must not take it beyond any of these limits.

/// Deepest nesting of filters and subscripts.
const SCOPES_MAX: usize = 200;

/// Most steps and operators. Each may make the tree deeper by one without any parenthesis: `$.a.a`, `1 + 1 + 1`.
const STEPS_MAX: usize = 10_000;

/// Deepest nesting of parentheses. Printing puts up to two pairs around the operand of a step or operator.
const DEPTH_MAX: usize = 3 * STEPS_MAX;

/// With less stack left, the parser goes on in a new segment. The whole tree must be droppable in the margin.
const STACK_MARGIN: usize = 4 << 20;
const STACK_SEGMENT: usize = 16 << 20;

/// An expression or a condition: which it is shows only behind it.
pub(super) enum Either {
    Path(Path),
    Predicate(Predicate),
}

pub(super) fn parse(input: &str) -> SqlResult<JsonPath> {
    // PostgreSQL has another message for an empty path than for a wrong one.
    if input.trim().is_empty() {
        return Err(SqlError::invalid_text("jsonpath", input));
    }

    let tokens = tokens(input)?;
    if tokens.iter().filter(|(token, _)| makes_deeper(token)).count() > STEPS_MAX {
        return Err(too_deep());
    }
    let mut parser = Parser { tokens, at: 0, depth: 0, filters: 0, subscripts: 0 };

    let is_strict = parser.take_word("strict");
    if !is_strict {
        // The default may be written too.
        parser.take_word("lax");
    }

    let root = match parser.either()? {
        Either::Path(path) => path,
        Either::Predicate(predicate) => Path::Predicate(Box::new(predicate)),
    };

    match parser.peek() {
        Token::End => {
            Ok(JsonPath { is_strict, knows_only_ascii: input.starts_with(super::ASCII_MARK), root })
        }
        _ => Err(parser.unexpected()),
    }
}

fn makes_deeper(token: &Token) -> bool {
    match token {
        Token::Symbol(symbol) => !matches!(*symbol, "(" | ")" | "]" | "{" | "}" | "," | "$" | "@"),
        Token::Word(word) => ["exists", "is", "like_regex", "starts"]
            .iter()
            .any(|own| word.eq_ignore_ascii_case(own)),
        _ => false,
    }
}

fn too_deep() -> SqlError {
    SqlError::new(sqlstate::STATEMENT_TOO_COMPLEX, "stack depth limit exceeded")
}

pub(super) struct Parser<'a> {
    tokens: Vec<SpannedToken<'a>>,
    pub(super) at: usize,
    depth: usize,
    /// How many filters are around: `@` needs one.
    pub(super) filters: usize,
    /// How many subscripts are around: `last` needs one.
    pub(super) subscripts: usize,
}

impl Parser<'_> {
    pub(super) fn peek(&self) -> &Token {
        &self.tokens[self.at].0
    }

    pub(super) fn unexpected(&self) -> SqlError {
        near(self.tokens[self.at].1)
    }

    /// The same for a token that was taken already.
    pub(super) fn unexpected_at(&self, place: usize) -> SqlError {
        near(self.tokens[place].1)
    }

    /// The end stays where it is.
    pub(super) fn next(&mut self) -> Token {
        let token = self.peek().clone();
        self.at = (self.at + 1).min(self.tokens.len() - 1);
        token
    }

    pub(super) fn take(&mut self, symbol: &str) -> bool {
        let found = matches!(self.peek(), Token::Symbol(found) if *found == symbol);
        if found {
            self.next();
        }
        found
    }

    pub(super) fn take_word(&mut self, word: &str) -> bool {
        let found = matches!(self.peek(), Token::Word(found) if found.eq_ignore_ascii_case(word));
        if found {
            self.next();
        }
        found
    }

    pub(super) fn expect(&mut self, symbol: &str) -> SqlResult<()> {
        if self.take(symbol) { Ok(()) } else { Err(self.unexpected()) }
    }

    pub(super) fn path(&mut self) -> SqlResult<Path> {
        match self.either()? {
            Either::Path(path) => Ok(path),
            Either::Predicate(_) => Err(self.unexpected()),
        }
    }

    pub(super) fn predicate(&mut self) -> SqlResult<Predicate> {
        match self.either()? {
            Either::Predicate(predicate) => Ok(predicate),
            Either::Path(_) => Err(self.unexpected()),
        }
    }

    pub(super) fn either(&mut self) -> SqlResult<Either> {
        self.depth += 1;
        if self.depth > DEPTH_MAX || self.filters + self.subscripts > SCOPES_MAX {
            return Err(too_deep());
        }

        // Each parenthesis is a call of this function.
        let margin = if self.depth > SCOPES_MAX { STACK_MARGIN } else { 0 };
        let found = stacker::maybe_grow(margin, STACK_SEGMENT, || self.disjunction());
        self.depth -= 1;
        found
    }

    fn disjunction(&mut self) -> SqlResult<Either> {
        let mut left = self.conjunction()?;

        // `||` binds least, so its operands are whole conjunctions.
        while self.take("||") {
            let (a, b) = (self.condition(left)?, self.conjunction()?);
            let b = self.condition(b)?;
            left = Either::Predicate(Predicate::Or(Box::new(a), Box::new(b)));
        }
        Ok(left)
    }

    pub(super) fn sum(&mut self) -> SqlResult<Either> {
        // In `1 + 2 * 3` the product is one operand of the sum.
        let mut left = self.product()?;
        loop {
            let operator = match self.peek() {
                Token::Symbol("+") => Arithmetic::Add,
                Token::Symbol("-") => Arithmetic::Subtract,
                _ => return Ok(left),
            };
            self.next();
            let right = self.product()?;
            left = self.arithmetic(operator, left, right)?;
        }
    }

    fn product(&mut self) -> SqlResult<Either> {
        let mut left = self.signed()?;
        loop {
            let operator = match self.peek() {
                Token::Symbol("*") => Arithmetic::Multiply,
                Token::Symbol("/") => Arithmetic::Divide,
                Token::Symbol("%") => Arithmetic::Modulo,
                _ => return Ok(left),
            };
            self.next();
            let right = self.signed()?;
            left = self.arithmetic(operator, left, right)?;
        }
    }

    fn arithmetic(&self, operator: Arithmetic, a: Either, b: Either) -> SqlResult<Either> {
        match (a, b) {
            (Either::Path(a), Either::Path(b)) => {
                Ok(Either::Path(Path::Arithmetic(operator, Box::new(a), Box::new(b))))
            }
            _ => Err(self.unexpected()),
        }
    }

    fn signed(&mut self) -> SqlResult<Either> {
        let is_minus = self.take("-");
        if !is_minus && !self.take("+") {
            return self.steps();
        }
        match self.signed()? {
            // The sign of a number belongs to it.
            Either::Path(Path::Value(ref value)) if let Some(number) = value.root().as_number() => {
                let number = if is_minus { numeric::neg(&number) } else { number };
                Ok(Either::Path(Path::Value(Jsonb::number(&number))))
            }
            Either::Path(value) => {
                Ok(Either::Path(Path::Sign { is_minus, value: Box::new(value) }))
            }
            Either::Predicate(_) => Err(self.unexpected()),
        }
    }
}
