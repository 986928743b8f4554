//! Conditions of filters, with three outcomes.

use super::{Item, Place, Search, can_be_silent, moment};
use std::cmp::Ordering;
use types::jsonpath::{Comparison, Path, Predicate};
use types::{Jsonb, SqlResult, jsonb};

impl<'a> Search<'a> {
    /// A condition: true, false, or `None` when that is unknown.
    pub(super) fn test(
        &self,
        predicate: &'a Predicate,
        place: Place<'_, 'a>,
    ) -> SqlResult<Option<bool>> {
        Ok(match predicate {
            Predicate::And(a, b) => match self.test(a, place)? {
                Some(false) => Some(false),
                // The other side still counts: unknown AND false is false.
                first => match self.test(b, place)? {
                    Some(true) => first,
                    second => second,
                },
            },
            Predicate::Or(a, b) => match self.test(a, place)? {
                Some(true) => Some(true),
                // The other side still counts: unknown OR true is true.
                first => match self.test(b, place)? {
                    Some(false) => first,
                    second => second,
                },
            },
            Predicate::Not(inner) => self.test(inner, place)?.map(|found| !found),
            Predicate::IsUnknown(inner) => Some(self.test(inner, place)?.is_none()),
            Predicate::Exists(path) => self.exists(path, place)?,
            Predicate::Compare(comparison, a, b) => {
                self.any_pair(a, Some(b), place, |a, b| self.compare(*comparison, a, b))?
            }
            Predicate::StartsWith(a, b) => self.any_pair(a, Some(b), place, starts_with)?,
            Predicate::Matches { value, pattern, flags } => {
                self.any_pair(value, None, place, |value, _| match value.json() {
                    Some(Jsonb::String(text)) => {
                        crate::text::like_regex(text, pattern, flags).map(Some)
                    }
                    // Whether a value that is no text matches is unknown.
                    _ => Ok(None),
                })?
            }
        })
    }

    fn exists(&self, path: &'a Path, place: Place<'_, 'a>) -> SqlResult<Option<bool>> {
        let mut found = Vec::new();
        match self.witnesses(path, place, &mut found) {
            Ok(()) => Ok(Some(!found.is_empty())),
            Err(error) if !can_be_silent(&error) => Err(error),
            Err(_) => Ok(None),
        }
    }

    /// Is the test true for any pair of values?
    fn any_pair(
        &self,
        a: &'a Path,
        b: Option<&'a Path>,
        place: Place<'_, 'a>,
        test: impl Fn(&Item<'a>, &Item<'a>) -> SqlResult<Option<bool>>,
    ) -> SqlResult<Option<bool>> {
        let values = |path: &'a Path| match self.unwrapped(path, place) {
            Ok(values) => Ok(Some(values)),
            Err(error) if can_be_silent(&error) => Ok(None),
            Err(error) => Err(error),
        };
        let Some(left) = values(a)? else { return Ok(None) };
        // Without a second path each value is tested alone: the null only takes the place of the
        // other one.
        static NULL: Jsonb = Jsonb::Null;
        let right = b.map_or(Ok(Some(vec![Item::Part(&NULL)])), values)?;
        let Some(right) = right else { return Ok(None) };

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
            _ => match (a.json(), b.json()) {
                (Some(Jsonb::Null), Some(Jsonb::Null)) => Some(Ordering::Equal),
                // Null is unequal to all else, and neither less nor greater.
                (Some(Jsonb::Null), _) | (_, Some(Jsonb::Null)) => {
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

/// The order of two values of the same kind.
fn compare(a: &Jsonb, b: &Jsonb) -> Option<Ordering> {
    match (a, b) {
        (Jsonb::Bool(a), Jsonb::Bool(b)) => Some(a.cmp(b)),
        (Jsonb::Number(_), Jsonb::Number(_)) => Some(jsonb::cmp(a, b)),
        (Jsonb::String(a), Jsonb::String(b)) => Some(a.cmp(b)),
        _ => None,
    }
}

/// Whether one text begins with another. Unknown for values that are no texts.
fn starts_with(text: &Item<'_>, start: &Item<'_>) -> SqlResult<Option<bool>> {
    Ok(match (text.json(), start.json()) {
        (Some(Jsonb::String(text)), Some(Jsonb::String(start))) => Some(text.starts_with(&**start)),
        _ => None,
    })
}
