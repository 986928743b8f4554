//! Balances chains of `&` and of `|` that would be too deep. Output drops their parentheses, so the text of a shallow
//! query can have such a chain.

use super::{Built, DEPTH_MAX, Operator, too_deep};
use crate::SqlResult;

/// A growing chain is balanced again and again, so its length needs a limit.
const WORDS_MAX: usize = 100_000;

/// The same condition with room to grow, and its depth.
pub(super) fn balance(built: Built) -> SqlResult<(Built, usize)> {
    let mut words = 0;
    let (built, depth) = rebuild(built, &mut words);
    if depth > DEPTH_MAX / 2 || words > WORDS_MAX { Err(too_deep()) } else { Ok((built, depth)) }
}

fn rebuild(built: Built, words: &mut usize) -> (Built, usize) {
    match built {
        Built::Stop | Built::Word(_) => {
            *words += 1;
            let depth = if let Built::Word(node) = &built { node.depth() } else { 1 };
            (built, depth)
        }
        Built::Not(inner) => {
            let (inner, depth) = rebuild(*inner, words);
            (Built::Not(Box::new(inner)), depth + 1)
        }
        Built::Two(operator @ Operator::Phrase(_), left, right) => {
            join(operator, rebuild(*left, words), rebuild(*right, words))
        }

        // Unlike phrases, these are associative.
        Built::Two(operator, ..) => {
            let (mut pending, mut operands) = (vec![built], Vec::new());
            while let Some(next) = pending.pop() {
                match next {
                    Built::Two(own, left, right) if own == operator => {
                        pending.extend([*right, *left])
                    }
                    operand => operands.push(rebuild(operand, words)),
                }
            }
            join_all(operator, operands.len(), &mut operands.into_iter())
        }
    }
}

fn join_all(
    operator: Operator,
    count: usize,
    operands: &mut impl Iterator<Item = (Built, usize)>,
) -> (Built, usize) {
    if count == 1 {
        return operands.next().expect("they were counted");
    }
    let left = join_all(operator, count / 2, operands);
    join(operator, left, join_all(operator, count - count / 2, operands))
}

fn join(operator: Operator, left: (Built, usize), right: (Built, usize)) -> (Built, usize) {
    (Built::Two(operator, Box::new(left.0), Box::new(right.0)), left.1.max(right.1) + 1)
}
