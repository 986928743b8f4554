//! Conditions made of `&`, `|`, `!` and parentheses, as `query_int` and `ltxtquery` are.

use crate::{SqlError, SqlResult, sqlstate};
use std::fmt::{Display, Formatter, Result as FmtResult};

/// A condition over items of some kind.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Condition<T> {
    Item(T),
    Not(Box<Condition<T>>),
    And(Box<Condition<T>>, Box<Condition<T>>),
    Or(Box<Condition<T>>, Box<Condition<T>>),
}

/// How deep conditions may be nested.
const DEPTH_MAX: usize = 1000;

/// Most operators. Each may make the tree deeper by one, without any parenthesis.
const OPERATORS_MAX: usize = 10_000;

/// Reads the text form. `item` takes an item from the beginning of a text, and tells what is left.
pub fn parse<T>(input: &str, item: fn(&str) -> Option<(T, &str)>) -> SqlResult<Condition<T>> {
    if input.matches(['&', '|']).count() > OPERATORS_MAX {
        return Err(too_deep());
    }
    let mut reader = Reader { rest: input.trim_start(), depth: 0, item };
    let condition = reader.binary(false)?;
    if reader.rest.is_empty() { Ok(condition) } else { Err(syntax_error()) }
}

fn syntax_error() -> SqlError {
    SqlError::new(sqlstate::SYNTAX_ERROR, "syntax error")
}

fn too_deep() -> SqlError {
    SqlError::new(sqlstate::STATEMENT_TOO_COMPLEX, "stack depth limit exceeded")
}

struct Reader<'a, T> {
    rest: &'a str,
    depth: usize,
    item: fn(&str) -> Option<(T, &str)>,
}

impl<T> Reader<'_, T> {
    fn take(&mut self, symbol: char) -> bool {
        match self.rest.strip_prefix(symbol) {
            Some(rest) => {
                self.rest = rest.trim_start();
                true
            }
            None => false,
        }
    }

    /// Operands between `|`, or between `&`, which binds tighter.
    fn binary(&mut self, is_and: bool) -> SqlResult<Condition<T>> {
        let mut left = self.operand(is_and)?;
        while self.take(if is_and { '&' } else { '|' }) {
            let (a, b) = (Box::new(left), Box::new(self.operand(is_and)?));
            left = if is_and { Condition::And(a, b) } else { Condition::Or(a, b) };
        }
        Ok(left)
    }

    fn operand(&mut self, is_and: bool) -> SqlResult<Condition<T>> {
        if is_and { self.single() } else { self.binary(true) }
    }

    fn single(&mut self) -> SqlResult<Condition<T>> {
        self.depth += 1;

        // Each parenthesis is a call of this function. Too many would overflow the stack.
        if self.depth > DEPTH_MAX {
            return Err(too_deep());
        }

        let found = if self.take('!') {
            // `!` belongs only to the next operand: `!a & b` is `(!a) & b`.
            Condition::Not(Box::new(self.single()?))
        } else if self.take('(') {
            let inner = self.binary(false)?;
            if !self.take(')') {
                return Err(syntax_error());
            }
            inner
        } else {
            let (item, rest) = (self.item)(self.rest).ok_or_else(syntax_error)?;
            self.rest = rest.trim_start();
            Condition::Item(item)
        };
        self.depth -= 1;
        Ok(found)
    }
}

impl<T> Condition<T> {
    /// Whether the condition holds, given for which items it does.
    pub fn holds(&self, is_true: &dyn Fn(&T) -> bool) -> bool {
        match self {
            Condition::Item(item) => is_true(item),
            Condition::Not(inner) => !inner.holds(is_true),
            Condition::And(a, b) => a.holds(is_true) && b.holds(is_true),
            Condition::Or(a, b) => a.holds(is_true) || b.holds(is_true),
        }
    }
}

impl<T: Display> Condition<T> {
    /// `is_first`: the whole, or the whole of parentheses that are there.
    fn write(&self, is_first: bool, f: &mut Formatter<'_>) -> FmtResult {
        match self {
            Condition::Item(item) => write!(f, "{item}"),
            Condition::Not(inner) => match &**inner {
                Condition::Item(item) => write!(f, "!{item}"),
                inner => inner.in_parentheses("!", f),
            },
            Condition::And(a, b) => {
                // Either side gets parentheses if it is an `|`.
                a.write(false, f)?;
                f.write_str(" & ")?;
                b.write(false, f)
            }
            // `|` binds less than what surrounds it.
            Condition::Or(..) if !is_first => self.in_parentheses("", f),
            Condition::Or(a, b) => {
                a.write(false, f)?;
                f.write_str(" | ")?;
                b.write(false, f)
            }
        }
    }

    fn in_parentheses(&self, before: &str, f: &mut Formatter<'_>) -> FmtResult {
        write!(f, "{before}( ")?;
        self.write(true, f)?;
        f.write_str(" )")
    }
}

impl<T: Display> Display for Condition<T> {
    fn fmt(&self, f: &mut Formatter<'_>) -> FmtResult {
        self.write(true, f)
    }
}
