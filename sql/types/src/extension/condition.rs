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

/// Most `!` around an item.
const NEGATIONS_MAX: usize = 1000;

/// Most operators. Each may make the tree deeper by one, without any parenthesis.
const OPERATORS_MAX: usize = 10_000;

/// Output may put each operator into parentheses, and has to be readable.
const PARENTHESES_MAX: usize = NEGATIONS_MAX + OPERATORS_MAX;

/// Reads the text form. `item` takes an item from the beginning of a text, and tells what is left.
pub fn parse<T>(input: &str, item: fn(&str) -> Option<(T, &str)>) -> SqlResult<Condition<T>> {
    if input.matches(['&', '|']).count() > OPERATORS_MAX {
        return Err(too_deep());
    }

    let mut rest = input.trim_start();
    let (mut group, mut outer, mut negations) = (Group::new(), Vec::new(), 0);
    while negations <= NEGATIONS_MAX && outer.len() <= PARENTHESES_MAX {
        if take(&mut rest, '!') {
            group.negations += 1;
            negations += 1;
            continue;
        }
        if take(&mut rest, '(') {
            outer.push(std::mem::replace(&mut group, Group::new()));
            continue;
        }

        let (found, after) = item(rest).ok_or_else(syntax_error)?;
        rest = after.trim_start();
        let mut operand = Condition::Item(found);

        // An operand without an operator behind it ends its group, which is an operand in turn.
        loop {
            negations -= group.negations;
            let Some(whole) = group.add(operand, &mut rest) else { break };
            match outer.pop() {
                Some(enclosing) if take(&mut rest, ')') => (group, operand) = (enclosing, whole),
                None if rest.is_empty() => return Ok(whole),
                _ => return Err(syntax_error()),
            }
        }
    }
    Err(too_deep())
}

fn syntax_error() -> SqlError {
    SqlError::new(sqlstate::SYNTAX_ERROR, "syntax error")
}

fn too_deep() -> SqlError {
    SqlError::new(sqlstate::STATEMENT_TOO_COMPLEX, "stack depth limit exceeded")
}

fn take(rest: &mut &str, symbol: char) -> bool {
    let Some(after) = rest.strip_prefix(symbol) else { return false };
    *rest = after.trim_start();
    true
}

/// What waits for the next operand within one pair of parentheses: `or | and & !!`.
struct Group<T> {
    or: Option<Box<Condition<T>>>,
    and: Option<Box<Condition<T>>>,
    negations: usize,
}

impl<T> Group<T> {
    fn new() -> Group<T> {
        Group { or: None, and: None, negations: 0 }
    }

    /// Adds an operand and the operator behind it. Without one, returns the whole group.
    fn add(&mut self, mut operand: Condition<T>, rest: &mut &str) -> Option<Condition<T>> {
        for _ in 0..std::mem::take(&mut self.negations) {
            operand = Condition::Not(Box::new(operand));
        }

        if let Some(left) = self.and.take() {
            operand = Condition::And(left, Box::new(operand));
        }
        if take(rest, '&') {
            self.and = Some(Box::new(operand));
            return None;
        }

        if let Some(left) = self.or.take() {
            operand = Condition::Or(left, Box::new(operand));
        }
        if take(rest, '|') {
            self.or = Some(Box::new(operand));
            return None;
        }
        Some(operand)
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
