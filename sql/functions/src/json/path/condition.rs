//! Conditions of filters, with three outcomes.

use super::{Item, Place, Search, can_be_silent, moment, with_room};
use crate::text::like_regex;
use std::cmp::Ordering;
use types::SqlResult;
use types::jsonb::{self, Node};
use types::jsonpath::{Comparison, Path, Predicate};

impl<'a> Search<'a> {
    /// A condition: true, false, or `None` when that is unknown.
    pub(super) fn test(
        &self,
        predicate: &'a Predicate,
        place: Place<'_, 'a>,
        stack: &mut Vec<Item<'a>>,
    ) -> SqlResult<Option<bool>> {
        Ok(match predicate {
            Predicate::And(a, b) => match self.test(a, place, stack)? {
                Some(false) => Some(false),
                // The other side still counts: unknown AND false is false.
                first => match self.test(b, place, stack)? {
                    Some(true) => first,
                    second => second,
                },
            },
            Predicate::Or(a, b) => match self.test(a, place, stack)? {
                Some(true) => Some(true),
                // The other side still counts: unknown OR true is true.
                first => match self.test(b, place, stack)? {
                    Some(false) => first,
                    second => second,
                },
            },
            Predicate::Not(inner) => self.test(inner, place, stack)?.map(|found| !found),
            Predicate::IsUnknown(inner) => Some(self.test(inner, place, stack)?.is_none()),
            Predicate::Exists(path) => self.exists(path, place, stack)?,
            Predicate::Compare(comparison, a, b) => {
                self.any_pair(a, Some(b), place, stack, |a, b| self.compare(*comparison, a, b))?
            }
            Predicate::StartsWith(a, b) => self.any_pair(a, Some(b), place, stack, starts_with)?,
            Predicate::Matches { value, pattern, flags } => {
                self.any_pair(value, None, place, stack, |value, _| {
                    // Whether a value that is no text matches is unknown.
                    let text = value.node().and_then(Node::as_str);
                    text.map(|text| like_regex(text, pattern, flags, self.knows_only_ascii))
                        .transpose()
                })?
            }
        })
    }

    fn exists(
        &self,
        path: &'a Path,
        place: Place<'_, 'a>,
        stack: &mut Vec<Item<'a>>,
    ) -> SqlResult<Option<bool>> {
        with_room(stack, |stack, start| match self.witnesses(path, place, stack) {
            Ok(()) => Ok(Some(stack.len() > start)),
            Err(error) if !can_be_silent(&error) => Err(error),
            Err(_) => Ok(None),
        })
    }

    /// Is the test true for any pair of values?
    fn any_pair(
        &self,
        a: &'a Path,
        b: Option<&'a Path>,
        place: Place<'_, 'a>,
        stack: &mut Vec<Item<'a>>,
        test: impl Fn(&Item<'a>, &Item<'a>) -> SqlResult<Option<bool>>,
    ) -> SqlResult<Option<bool>> {
        with_room(stack, |stack, start| {
            let middle = self.unwrapped(a, place, stack).and_then(|()| {
                let middle = stack.len();
                match b {
                    Some(b) => self.unwrapped(b, place, stack)?,
                    // Each value is tested alone: the null only takes the place of the other one.
                    None => stack.push(Item::Part(Node::NULL)),
                }
                Ok(middle)
            });

            match middle {
                Ok(middle) => self.test_pairs(&stack[start..middle], &stack[middle..], test),
                Err(error) if can_be_silent(&error) => Ok(None),
                Err(error) => Err(error),
            }
        })
    }

    fn test_pairs(
        &self,
        left: &[Item<'a>],
        right: &[Item<'a>],
        test: impl Fn(&Item<'a>, &Item<'a>) -> SqlResult<Option<bool>>,
    ) -> SqlResult<Option<bool>> {
        let (mut is_true, mut is_unknown) = (false, false);
        // A lax path ends with the first true pair. A strict one goes on, because an error makes it
        // unknown.
        for (x, y) in left.iter().flat_map(|x| right.iter().map(move |y| (x, y))) {
            self.steps.add(1)?;
            match test(x, y)? {
                Some(true) if !self.is_strict => return Ok(Some(true)),
                Some(true) => is_true = true,
                Some(false) => {}
                None if self.is_strict => return Ok(None),
                None => is_unknown = true,
            }
        }
        Ok(if is_true { Some(true) } else { (!is_unknown).then_some(false) })
    }

    fn compare(
        &self,
        comparison: Comparison,
        a: &Item<'a>,
        b: &Item<'a>,
    ) -> SqlResult<Option<bool>> {
        let order = match (a, b) {
            (Item::Moment(a), Item::Moment(b)) => moment::compare(*a, *b, self.session)?,
            _ => match (a.node(), b.node()) {
                (Some(a), Some(b)) if a.is_null() && b.is_null() => Some(Ordering::Equal),
                // Null is unequal to all else, and neither less nor greater.
                (a, b) if a.is_some_and(Node::is_null) || b.is_some_and(Node::is_null) => {
                    return Ok(Some(comparison == Comparison::NotEqual));
                }
                (Some(a), Some(b)) => compare(a, b),
                // Values of different kinds have no order, so the outcome is unknown.
                _ => None,
            },
        };
        Ok(order.map(|order| match comparison {
            Comparison::Equal => order.is_eq(),
            Comparison::NotEqual => order.is_ne(),
            Comparison::Less => order.is_lt(),
            Comparison::LessOrEqual => order.is_le(),
            Comparison::Greater => order.is_gt(),
            Comparison::GreaterOrEqual => order.is_ge(),
        }))
    }
}

/// The order of two scalars of the same kind.
fn compare(a: Node<'_>, b: Node<'_>) -> Option<Ordering> {
    (!a.is_container() && a.type_name() == b.type_name()).then(|| jsonb::cmp(a, b))
}

/// Whether one text begins with another. Unknown for values that are no texts.
fn starts_with(text: &Item<'_>, start: &Item<'_>) -> SqlResult<Option<bool>> {
    let [text, start] = [text.node(), start.node()].map(|value| value?.as_str());
    Ok(text.zip(start).map(|(text, start)| text.starts_with(start)))
}
