//! Reads queries: as `tsquery` writes them, as plain text, and as people type them into a search field.

mod balance;
mod stops;
mod tokens;

use super::query::{DEPTH_MAX, Node, TsQuery, too_deep};
use super::{limit_exceeded, syntax_error};
use crate::SqlResult;
use balance::balance;
use stops::remove_stops;
use tokens::Token;

/// How a query is written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Style {
    /// `fat & (rat | cat)`.
    Operators,
    /// The whole text is one operand.
    Plain,
    /// `"supernovae stars" -crab or nebula`.
    Web,
}

/// A word of the query, as it is written.
#[derive(Debug)]
pub struct Operand<'a> {
    pub text: &'a str,
    pub weights: u8,
    pub is_prefix: bool,
}

/// Longest word of a query, in bytes.
const WORD_MAX: usize = 1 << 11;

/// Largest distance in a phrase.
const DISTANCE_MAX: u32 = 1 << 14;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Operator {
    Or,
    And,
    Phrase(u16),
    Not,
}

impl Operator {
    fn priority(self) -> u8 {
        match self {
            Operator::Or => 1,
            Operator::And => 2,
            Operator::Phrase(_) => 3,
            Operator::Not => 4,
        }
    }
}

/// Reads a `tsquery` value: its words stay as they are.
pub(super) fn parse(input: &str) -> SqlResult<TsQuery> {
    parse_query(input, Style::Operators, &mut |operand| {
        if operand.text.len() >= WORD_MAX {
            let message = format!("word is too long in tsquery: \"{input}\"");
            return Err(limit_exceeded(message));
        }
        Ok(Some(Node::Word {
            word: operand.text.to_owned(),
            weights: operand.weights,
            is_prefix: operand.is_prefix,
        }))
    })
}

/// Reads a query. The callback turns each operand into a condition that is not too deep; `None` for words
/// that are not looked for, which then fall out of the query.
pub fn parse_query(
    input: &str,
    style: Style,
    operand: &mut dyn FnMut(Operand<'_>) -> SqlResult<Option<Node>>,
) -> SqlResult<TsQuery> {
    let mut parser = Parser {
        input,
        rest: input,
        style,
        depth: 0,
        wants_operand: true,
        is_at_start: true,
        operand,
    };

    let Some((built, _)) = parser.expression()? else { return Ok(TsQuery::default()) };
    // Stop words are removed only now: until here they count in the distances of phrases.
    Ok(TsQuery { root: remove_stops(built).node })
}

struct Parser<'a, 'b> {
    input: &'a str,
    rest: &'a str,
    style: Style,
    /// Open brackets.
    depth: usize,
    wants_operand: bool,
    /// Nothing has been read yet.
    is_at_start: bool,
    operand: &'b mut dyn FnMut(Operand<'_>) -> SqlResult<Option<Node>>,
}

/// A query under construction: it still has places where no word is looked for.
enum Built {
    Stop,
    Word(Node),
    Not(Box<Built>),
    Two(Operator, Box<Built>, Box<Built>),
}

impl Parser<'_, '_> {
    fn invalid<T>(&self) -> SqlResult<T> {
        Err(syntax_error(format!("syntax error in tsquery: \"{}\"", self.input)))
    }

    /// Reads up to the end or the closing bracket. Operators wait until one comes that binds less. Answers also
    /// how deep the tree is.
    fn expression(&mut self) -> SqlResult<Option<(Built, usize)>> {
        if self.depth > DEPTH_MAX {
            return Err(too_deep());
        }

        let mut values: Vec<(Built, usize)> = Vec::new();
        let mut waiting: Vec<Operator> = Vec::new();
        loop {
            match self.next()? {
                Token::Operand { text, weights, is_prefix } => {
                    let found = (self.operand)(Operand { text: &text, weights, is_prefix })?;

                    // A stop word stays for now, because its place counts in phrases.
                    let depth = found.as_ref().map_or(1, Node::depth);
                    values.push((found.map_or(Built::Stop, Built::Word), depth));
                }
                Token::Operator(operator) => {
                    // Operators that bind more than the new one have both sides now.
                    self.reduce(&mut values, &mut waiting, operator)?;
                    waiting.push(operator);
                }
                Token::Open => {
                    self.depth += 1;
                    values.extend(self.expression()?);
                }
                Token::Close => {
                    self.depth -= 1;
                    break;
                }
                Token::End => break,
            }
        }

        // `|` binds least, so this applies all operators that wait.
        self.reduce(&mut values, &mut waiting, Operator::Or)?;
        Ok(values.pop())
    }

    /// Applies the waiting operators that bind at least as strongly as the new one. `!` waits for
    /// what is on its right.
    fn reduce(
        &self,
        values: &mut Vec<(Built, usize)>,
        waiting: &mut Vec<Operator>,
        next: Operator,
    ) -> SqlResult<()> {
        while let Some(&last) = waiting.last() {
            // An operator that binds more than the one before it takes its sides first.
            let stays = match next {
                // Several `!` in a row apply from right to left.
                Operator::Not => next.priority() >= last.priority(),
                _ => next.priority() > last.priority(),
            };
            if stays {
                break;
            }
            waiting.pop();
            let Some((right, mut depth)) = values.pop() else { return self.invalid() };
            let joined = match last {
                Operator::Not => Built::Not(Box::new(right)),
                _ => {
                    let Some((left, left_depth)) = values.pop() else { return self.invalid() };
                    depth = depth.max(left_depth);
                    Built::Two(last, Box::new(left), Box::new(right))
                }
            };

            // Even to drop a tree that is too deep would overflow the stack.
            values.push(if depth < DEPTH_MAX { (joined, depth + 1) } else { balance(joined)? });
        }

        Ok(())
    }
}
