//! LIKE and substring searches under a nondeterministic collation. Equal texts may differ in length there, so every
//! possible end of a match is tried, as in PostgreSQL 18.

use super::pattern::dangling_escape;
use super::{Args, Context, check_room};
use crate::collation::rules_of_call;
use crate::errors::invalid_parameter;
use crate::long_work::Steps;
use crate::native::{int4_of, optional_text, plain_array, text as text_result, text_of};
use std::collections::BTreeSet;
use types::collation::Rules;
use types::{Datum, SqlError, SqlResult, oid};

struct Haystack<'a> {
    text: &'a str,
    rules: Rules,
    steps: Steps,
}

impl<'a> Haystack<'a> {
    fn of(args: Args<'a>, context: Context<'_, '_>) -> SqlResult<Haystack<'a>> {
        let rules = rules_of_call(context)
            .ok_or_else(|| SqlError::internal("a search without a collation"))?;
        Ok(Haystack { text: text_of(&args[0])?, rules, steps: Steps::default() })
    }

    /// The boundaries of characters from one on.
    fn boundaries(&self, from: usize) -> impl Iterator<Item = usize> {
        (from..=self.text.len()).filter(move |at| self.text.is_char_boundary(*at))
    }

    /// Where the parts end that begin at `start` and equal the needle.
    fn ends(&self, start: usize, needle: &str) -> SqlResult<Vec<usize>> {
        self.steps.add(self.text.len() - start)?;
        Ok(self
            .boundaries(start)
            .filter(|end| self.rules.are_equivalent(&self.text[start..*end], needle))
            .collect())
    }

    /// The first match that is not empty, as long as it can be.
    fn find(&self, from: usize, needle: &str) -> SqlResult<Option<(usize, usize)>> {
        for start in self.boundaries(from) {
            if let Some(end) = self.ends(start, needle)?.pop().filter(|end| *end > start) {
                return Ok(Some((start, end)));
            }
        }
        Ok(None)
    }

    fn split(&self, delimiter: &str) -> SqlResult<Vec<&'a str>> {
        let (mut parts, mut from) = (Vec::new(), 0);
        while !delimiter.is_empty()
            && let Some((start, end)) = self.find(from, delimiter)?
        {
            parts.push(&self.text[from..start]);
            from = end;
        }
        parts.push(&self.text[from..]);
        Ok(parts)
    }

    fn is_like(&self, pattern: &str) -> SqlResult<bool> {
        // Where the text may go on after the pattern so far, without the literal part that is being read.
        let (mut reached, mut literal) = (BTreeSet::from([0]), String::new());
        let mut rest = pattern.chars();
        while let Some(c) = rest.next() {
            if !matches!(c, '%' | '_') {
                literal.push(if c == '\\' { rest.next().ok_or_else(dangling_escape)? } else { c });
                continue;
            }

            if !literal.is_empty() {
                for start in std::mem::take(&mut reached) {
                    reached.extend(self.ends(start, &literal)?);
                }
                literal.clear();
            }
            self.steps.add(reached.len())?;
            reached = match (c, reached.first()) {
                (_, None) => return Ok(false),
                ('%', Some(first)) => self.boundaries(*first).collect(),
                _ => reached.iter().filter_map(|at| self.boundaries(*at).nth(1)).collect(),
            };
        }

        Ok(match literal.is_empty() {
            true => reached.contains(&self.text.len()),
            false => {
                reached.iter().any(|at| self.rules.are_equivalent(&self.text[*at..], &literal))
            }
        })
    }
}

pub(crate) fn like<const MATCHES: bool>(
    args: Args<'_>,
    context: Context<'_, '_>,
) -> SqlResult<Datum> {
    Ok(Datum::Bool(Haystack::of(args, context)?.is_like(text_of(&args[1])?)? == MATCHES))
}

pub(crate) fn position(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let (haystack, needle) = (Haystack::of(args, context)?, text_of(&args[1])?);
    let found = if needle.is_empty() { Some((0, 0)) } else { haystack.find(0, needle)? };
    Ok(Datum::Int4(found.map_or(0, |(start, _)| haystack.text[..start].chars().count() as i32 + 1)))
}

pub(crate) fn replace(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let (haystack, new) = (Haystack::of(args, context)?, text_of(&args[2])?);
    let parts = haystack.split(text_of(&args[1])?)?;
    check_room(haystack.text, (parts.len() - 1).saturating_mul(new.len()))?;
    text_result(parts.join(new))
}

pub(crate) fn split_part(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let parts = Haystack::of(args, context)?.split(text_of(&args[1])?)?;
    let part = match int4_of(&args[2])? {
        0 => return Err(invalid_parameter("field position must not be zero")),
        number @ 1.. => parts.get(number as usize - 1),
        number => parts.iter().nth_back(number.unsigned_abs() as usize - 1),
    };
    text_result(part.copied().unwrap_or(""))
}

pub(crate) fn string_to_array(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let Some(text) = optional_text(&args[0])? else { return Ok(Datum::Null) };
    let haystack = Haystack::of(args, context)?;
    types::array::check_size(text.len())?;
    let parts = match optional_text(&args[1])? {
        Some(delimiter) if !text.is_empty() => haystack.split(delimiter)?,
        _ => text.split_inclusive(|_: char| true).collect(),
    };

    let null = args.get(2).map_or(Ok(None), optional_text)?;
    let value = |part: &str| match null {
        Some(null) if haystack.rules.are_equivalent(part, null) => Datum::Null,
        _ => Datum::Text(part.into()),
    };
    Ok(plain_array(oid::TEXT, parts.into_iter().map(value).collect()))
}
