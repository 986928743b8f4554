//! Patterns with look-around or back references, which `fancy-regex` matches by backtracking.
//!
//! The crate cannot be interrupted, and gives up after a million steps. So a search that is not short tries one
//! start after the other: the limit then holds for each of them, and the statement can end between two.

use super::longest::Places;
use crate::{NoEnv, offload, waiter_interrupted};
use fancy_regex::{Captures, Expr, Regex, RegexInput};
use std::sync::{Arc, OnceLock};
use types::{SqlError, SqlResult, sqlstate};

/// Up to this length a text is searched in one go.
const SHORT_BYTES: usize = 2048;

/// A compiled pattern.
pub(super) struct Backtracking {
    regex: Regex,
    /// Matches wherever the pattern does, and in linear time. `None` if it is too large.
    prefilter: OnceLock<Option<regex::Regex>>,
}

impl Backtracking {
    pub(super) fn new(regex: Regex) -> Arc<Backtracking> {
        Arc::new(Backtracking { regex, prefilter: OnceLock::new() })
    }

    /// The first match from a byte position on.
    pub(super) fn find(self: &Arc<Self>, text: &str, from: usize) -> SqlResult<Option<Places>> {
        if text.len() > SHORT_BYTES {
            return self.find_by_starts(text, from);
        }
        if let Ok(found) = self.regex.captures_from_pos(text, from) {
            return Ok(found.as_ref().map(places));
        }

        // The caller has taken the search for a quick one, and may hold a thread that others need.
        let (pattern, text) = (self.clone(), text.to_owned());
        offload(&NoEnv, move || pattern.find_by_starts(&text, from))
    }

    fn find_by_starts(&self, text: &str, from: usize) -> SqlResult<Option<Places>> {
        let Some(first) = self.first_candidate(text, from) else { return Ok(None) };

        for start in (first..=text.len()).filter(|start| text.is_char_boundary(*start)) {
            waiter_interrupted().map_or(Ok(()), Err)?;
            let input = RegexInput::new(text).from_pos(start).anchored(true);
            if let Some(found) = self.regex.captures_input(input).map_err(|_| gave_up())? {
                return Ok(Some(places(&found)));
            }
        }
        Ok(None)
    }

    /// No match begins in front of this place; `None` if there is no match at all.
    fn first_candidate(&self, text: &str, from: usize) -> Option<usize> {
        match self.prefilter.get_or_init(|| prefilter(self.regex.as_str())) {
            None => Some(from),
            Some(prefilter) if from == 0 => prefilter.find(text).map(|found| found.start()),
            // To tell its start, `find` reads a match to its end. For each of many matches that may be the whole text.
            Some(prefilter) => prefilter.is_match_at(text, from).then_some(from),
        }
    }
}

fn places(found: &Captures<'_, str>) -> Places {
    found.iter().map(|group| group.map(|group| (group.start(), group.end()))).collect()
}

/// The pattern without its look-around, and with any text for each back reference.
fn prefilter(pattern: &str) -> Option<regex::Regex> {
    let mut tree = Expr::parse_tree(pattern).ok()?.expr;
    relax(&mut tree)?;

    let mut relaxed = String::new();
    tree.to_str(&mut relaxed, 0);
    regex::Regex::new(&relaxed).ok()
}

/// `None` for a construct that the `regex` crate lacks.
fn relax(expr: &mut Expr) -> Option<()> {
    let plain = |pattern: &str| Expr::Delegate { inner: pattern.to_owned(), casei: false };
    match expr {
        Expr::LookAround(..) | Expr::Empty => *expr = plain("(?:)"),
        Expr::Backref { .. } => *expr = plain("(?s:.*)"),
        Expr::Concat(_) | Expr::Alt(_) | Expr::Group(_) | Expr::Repeat { .. } => {
            expr.children_iter_mut().try_for_each(relax)?;
        }
        Expr::Any { .. } | Expr::Literal { .. } | Expr::Delegate { .. } => {}
        Expr::Assertion(fancy_regex::Assertion::EndTextIgnoreTrailingNewlines { .. }) => {
            return None;
        }
        Expr::Assertion(_) => {}
        _ => return None,
    }
    Some(())
}

fn gave_up() -> SqlError {
    SqlError::new(
        sqlstate::PROGRAM_LIMIT_EXCEEDED,
        "regular expression needs too much backtracking",
    )
    .with_detail(
        "With look-around or back references, a match from one position may take a million steps.",
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{BoxedCall, Waiter, with_waiter};
    use std::sync::atomic::{AtomicUsize, Ordering};

    /// Its statement is cancelled once it was asked a hundred times.
    #[derive(Default)]
    struct CancelledLater(AtomicUsize);

    impl Waiter for CancelledLater {
        fn interrupted(&self) -> Option<SqlError> {
            let is_late = self.0.fetch_add(1, Ordering::Relaxed) >= 100;
            is_late.then(|| SqlError::new(sqlstate::QUERY_CANCELED, "cancelled"))
        }

        fn offload(&self, call: BoxedCall) -> SqlResult<()> {
            call();
            Ok(())
        }
    }

    fn compiled(pattern: &str) -> Arc<Backtracking> {
        Backtracking::new(Regex::new(pattern).expect("a valid pattern"))
    }

    #[test]
    fn a_long_search_ends_with_its_statement() {
        let search = || compiled("(?=.*x)a").find(&"a".repeat(100_000), 0);
        let found = with_waiter(Arc::new(CancelledLater::default()), search);
        assert_eq!(found.expect_err("it is cancelled").code, sqlstate::QUERY_CANCELED);
    }

    #[test]
    fn a_search_that_would_take_years_says_why_it_ends() {
        let found = compiled("^(?:(?=a)a|(?!b)a)*(?=b)").find(&"a".repeat(60), 0);
        assert_eq!(found.expect_err("it gives up").message, gave_up().message);
    }
}
