//! Finds the match that PostgreSQL takes: of those that begin leftmost the longest, or the shortest if the pattern
//! as a whole is non-greedy. `a|ab` finds `ab` in `abc`, and `a+?b*` finds `a` in `aabb`.

use super::regex_dfa::Dfa;
use super::regex_dissect::{Dissector, Places, Span};
use super::regex_flags::Flags;
use super::regex_nfa::{Nfa, Subexpression};
use super::regex_parser::parse;
use super::regex_scanner::Scanner;
use super::regex_translate::translate;
use super::regex_tree::Direction;
use crate::{NoEnv, offload};
use regex::{Regex, RegexBuilder};
use std::sync::{Arc, Mutex, PoisonError};
use types::{SqlResult, sqlstate};

/// The `regex` crate cannot be interrupted, so it gets no larger patterns.
const ACCELERATED_EDGES_MAX: usize = 4_000;
const ACCELERATED_GROUPS_MAX: usize = 50;
/// A search in so short a text may hold a thread that others need. It is offloaded after [`INLINE_STEPS_MAX`].
const SHORT_BYTES: usize = 2048;
const INLINE_STEPS_MAX: usize = 1_000_000;
/// Back references may take so many steps from one position, and some more for each byte of the text.
const BACKTRACKING_STEPS_MAX: usize = 500_000_000;
const BACKTRACKING_STEPS_PER_BYTE: usize = 100;

/// A compiled pattern.
pub(super) struct Engine {
    nfa: Nfa,
    root: Subexpression,
    groups: usize,
    case_insensitive: bool,
    is_anchored: bool,
    /// Tells faster whether there is a match, and where it begins.
    accelerator: Option<Regex>,
    /// The accelerator's end and captures are right too.
    is_unambiguous: bool,
    /// Kept between searches.
    dfas: Mutex<Vec<Dfa>>,
}

/// A match: the places of the whole and of each group.
pub(super) struct RegexMatch<'t> {
    text: &'t str,
    places: Places,
}

impl<'t> RegexMatch<'t> {
    /// Where a group is; 0 is the whole match.
    pub(super) fn place(&self, group: usize) -> Option<(usize, usize)> {
        self.places.get(group).copied().flatten()
    }

    pub(super) fn text(&self, group: usize) -> Option<&'t str> {
        self.place(group).map(|(start, end)| &self.text[start..end])
    }

    /// The number of groups, the whole match included.
    pub(super) fn len(&self) -> usize {
        self.places.len()
    }
}

impl Engine {
    /// An accelerator takes up to milliseconds to compile, and the rest microseconds.
    pub(super) fn new(pattern: &str, mut flags: Flags, accelerate: bool) -> SqlResult<Engine> {
        let translated = translate(pattern, &mut flags)?;
        let tree = parse(&translated, flags)?;
        let (groups, is_unambiguous, is_anchored) =
            (tree.groups, tree.is_unambiguous, tree.root.is_anchored());
        let (nfa, root) = Nfa::compile(tree)?;

        let is_supported = !flags.is_c
            && nfa.look_arounds.is_empty()
            && !root.has_back_references
            && nfa.edges.len() <= ACCELERATED_EDGES_MAX
            && groups <= ACCELERATED_GROUPS_MAX;
        let accelerator =
            if accelerate && is_supported { accelerator(&translated, flags) } else { None };
        let (case_insensitive, dfas) = (flags.case_insensitive, Mutex::default());
        Ok(Engine {
            nfa,
            root,
            groups,
            case_insensitive,
            is_anchored,
            accelerator,
            is_unambiguous,
            dfas,
        })
    }

    pub(super) fn is_match(self: &Arc<Self>, text: &str) -> SqlResult<bool> {
        match &self.accelerator {
            Some(regex) => Ok(regex.is_match(text)),
            None => Search::new(self, text).run(|search| search.is_match()),
        }
    }

    /// The first match from a byte position on, with what stands before it still visible to anchors.
    pub(super) fn find<'t>(
        self: &Arc<Self>,
        text: &'t str,
        from: usize,
    ) -> SqlResult<Option<RegexMatch<'t>>> {
        let places = Search::new(self, text).run(move |search| search.find(from))?;
        Ok(places.map(|places| RegexMatch { text, places }))
    }

    /// The matches from a byte position on. A large text may have millions, so they come one by one.
    pub(super) fn matches<'e, 't: 'e>(
        self: &'e Arc<Self>,
        text: &'t str,
        mut at: Option<usize>,
    ) -> impl Iterator<Item = SqlResult<RegexMatch<'t>>> {
        let mut search = Search::new(self, text);
        std::iter::from_fn(move || {
            let from = at.take()?;

            // Each search may read the whole rest of the text, so all of them may take hours.
            if let Some(error) = crate::waiter_interrupted() {
                return Some(Err(error));
            }
            let places = search.run(move |search| search.find(from)).transpose()?;
            let found = places.map(|places| RegexMatch { text, places });

            if let Some((start, end)) = found.as_ref().ok().and_then(|found| found.place(0)) {
                at = match start == end {
                    // An empty match moves on by one character.
                    true => text[end..].chars().next().map(|c| end + c.len_utf8()),
                    false => Some(end),
                };
            }
            Some(found)
        })
    }

    /// The matches from a byte position on, so many at most.
    pub(super) fn find_all<'t>(
        self: &Arc<Self>,
        text: &'t str,
        at: Option<usize>,
        limit: usize,
    ) -> SqlResult<Vec<RegexMatch<'t>>> {
        self.matches(text, at).take(limit).collect()
    }
}

/// `None` if it is too large.
fn accelerator(translated: &str, flags: Flags) -> Option<Regex> {
    RegexBuilder::new(translated)
        .case_insensitive(flags.case_insensitive)
        .dot_matches_new_line(!flags.newline_stops)
        .multi_line(flags.line_anchors)
        .build()
        .ok()
}

/// The searches of one pattern in one text.
struct Search<'a> {
    engine: &'a Arc<Engine>,
    scanner: Scanner<'a>,
}

impl<'a> Search<'a> {
    fn new(engine: &'a Arc<Engine>, text: &'a str) -> Search<'a> {
        let dfas = std::mem::take(&mut *engine.dfas.lock().unwrap_or_else(PoisonError::into_inner));
        Search { engine, scanner: Scanner::new(&engine.nfa, text, dfas) }
    }

    /// Repeats on another thread what turns out to be long work on a short text.
    fn run<T: Send + 'static>(
        &mut self,
        work: impl Fn(&mut Search<'_>) -> SqlResult<T> + Send + 'static,
    ) -> SqlResult<T> {
        if self.scanner.text.len() > SHORT_BYTES {
            return work(self);
        }

        self.scanner.steps_max = INLINE_STEPS_MAX;
        match work(self) {
            Err(error) if error.code == sqlstate::PROGRAM_LIMIT_EXCEEDED => {
                let (engine, text) = (self.engine.clone(), self.scanner.text.to_owned());
                offload(&NoEnv, move || work(&mut Search::new(&engine, &text)))
            }
            result => result,
        }
    }

    /// Most patterns from a table fail by their prefix, which saves building a DFA.
    fn lacks_prefix(&self, from: usize) -> bool {
        let (engine, rest) = (self.engine, &self.scanner.text[from..]);
        let last = if engine.is_anchored { 0 } else { rest.len() };
        self.scanner.dfas.is_empty()
            && last <= SHORT_BYTES
            && !(0..=last)
                .filter_map(|at| rest.get(at..))
                .any(|rest| engine.nfa.accepts_prefix(engine.root.fragment, rest))
    }

    fn is_match(&mut self) -> SqlResult<bool> {
        let root = &self.engine.root;
        Ok(if root.has_back_references {
            self.find(0)?.is_some()
        } else if self.lacks_prefix(0) {
            false
        } else if self.engine.is_anchored {
            self.scanner
                .best_end(root.fragment, true, (0, self.scanner.text.len()), |_| true)?
                .is_some()
        } else {
            self.scanner.window(root.fragment, 0)?.is_some()
        })
    }

    fn find(&mut self, from: usize) -> SqlResult<Option<Places>> {
        let (engine, text) = (self.engine, self.scanner.text);
        let span = |found: regex::Match<'_>| (found.start(), found.end());
        match &engine.accelerator {
            Some(regex) if engine.is_unambiguous && engine.groups == 1 => {
                Ok(regex.find_at(text, from).map(|found| vec![Some(span(found))]))
            }
            Some(regex) if engine.is_unambiguous => {
                let found = regex.captures_at(text, from);
                Ok(found.map(|found| found.iter().map(|group| group.map(span)).collect()))
            }

            None if self.lacks_prefix(from) => Ok(None),
            _ if engine.is_anchored => self.match_at(from),
            Some(regex) => {
                regex.find_at(text, from).map_or(Ok(None), |found| self.match_at(found.start()))
            }
            None => self.leftmost(from),
        }
    }

    /// Only back references can refute all matches of a window.
    fn leftmost(&mut self, mut from: usize) -> SqlResult<Option<Places>> {
        let (root, text) = (&self.engine.root, self.scanner.text);
        while let Some((first, last)) = self.scanner.window(root.fragment, from)? {
            for start in (first..=last).filter(|at| text.is_char_boundary(*at)) {
                if (start == first
                    || self.scanner.probe(root.fragment, Direction::Forward, start)?)
                    && let Some(places) = self.match_at(start)?
                {
                    return Ok(Some(places));
                }
            }

            // As in PostgreSQL, no further window opens at the end of the text.
            let Some((next, _)) = text[last..].char_indices().nth(1) else { break };
            from = last + next;
        }
        Ok(None)
    }

    fn match_at(&mut self, start: usize) -> SqlResult<Option<Places>> {
        let (root, rest) = (&self.engine.root, (start, self.scanner.text.len()));
        if !root.has_back_references {
            let end = self.scanner.best_end(root.fragment, root.is_lazy, rest, |_| true)?;
            return end.map_or(Ok(None), |end| self.dissect(rest, std::iter::once(end)));
        }

        let outer = self.scanner.steps_max;
        let allowed = BACKTRACKING_STEPS_MAX + BACKTRACKING_STEPS_PER_BYTE * rest.1;
        self.scanner.steps_max = outer.min(self.scanner.steps + allowed);
        let found = self.backtrack(start);
        self.scanner.steps_max = outer;
        found
    }

    /// Tries each end in the order of preference. A lazy pattern reads on in growing stretches.
    fn backtrack(&mut self, start: usize) -> SqlResult<Option<Places>> {
        let (root, text) = (&self.engine.root, self.scanner.text);
        let (mut untried, mut length) = (start, if root.is_lazy { 64 } else { text.len() });
        loop {
            let limit = (start + length..text.len())
                .find(|at| text.is_char_boundary(*at))
                .unwrap_or(text.len());
            let ends = self.scanner.ends(root.fragment, root.is_lazy, (start, limit))?;
            let found = self.dissect((start, limit), ends.filter(|end| *end >= untried))?;
            if found.is_some() || limit == text.len() {
                return Ok(found);
            }
            (untried, length) = (limit + 1, length * 8);
        }
    }

    fn dissect(
        &mut self,
        span: Span,
        ends: impl Iterator<Item = usize>,
    ) -> SqlResult<Option<Places>> {
        let (mut places, case_insensitive) =
            (vec![None; self.engine.groups], self.engine.case_insensitive);
        let mut dissector =
            Dissector { scanner: &mut self.scanner, places: &mut places, case_insensitive };
        let Some(end) = dissector.first_valid(&self.engine.root, span, ends)? else {
            return Ok(None);
        };
        places[0] = Some((span.0, end));
        Ok(Some(places))
    }
}

impl Drop for Search<'_> {
    fn drop(&mut self) {
        // The cache of patterns does not weigh DFAs, so those of nested look-arounds are not kept.
        self.scanner.dfas.truncate(3);
        *self.engine.dfas.lock().unwrap_or_else(PoisonError::into_inner) =
            std::mem::take(&mut self.scanner.dfas);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{BoxedCall, Waiter, with_waiter};
    use std::sync::atomic::{AtomicUsize, Ordering};
    use types::SqlError;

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

    fn compiled(pattern: &str) -> Arc<Engine> {
        Arc::new(Engine::new(pattern, Flags::default(), false).expect("a valid pattern"))
    }

    const EXPLOSIVE: &str = r"^(a*)(a*)(a*)(a*)(a*)b\1\2\3\4\5$";

    #[test]
    fn a_long_search_ends_with_its_statement() {
        let unequal = format!("{0}b{0}a", "a".repeat(200));
        for (pattern, text) in [("(?=.*x)a", "a".repeat(2_000_000)), (EXPLOSIVE, unequal)] {
            let found = with_waiter(Arc::new(CancelledLater::default()), || {
                compiled(pattern).is_match(&text)
            });
            assert_eq!(found.expect_err(pattern).code, sqlstate::QUERY_CANCELED);
        }
    }

    #[test]
    fn a_search_that_would_take_years_ends_at_its_limit() {
        let (engine, text) = (compiled(EXPLOSIVE), format!("{0}b{0}a", "a".repeat(200)));
        let mut search = Search::new(&engine, &text);
        search.scanner.steps_max = 100_000;
        assert_eq!(search.find(0).expect_err("it gives up").code, sqlstate::PROGRAM_LIMIT_EXCEEDED);
    }

    #[test]
    fn steps_are_linear_in_the_text() {
        let text = "a".repeat(20_000) + "c";
        for pattern in [
            "(?=.*x)a",
            "(?<=^a*)c",
            "a*b|c",
            "^(?:(?=a)a|(?!b)a)*(?=b)",
            "(a|aa)*c",
            "(a*?)(a*)(a+)c",
        ] {
            let engine = compiled(pattern);
            let mut search = Search::new(&engine, &text);
            search.scanner.steps_max = 30 * text.len();
            search.find(0).expect(pattern);
        }
    }

    #[test]
    fn a_scan_survives_the_eviction_of_its_states() {
        let mut text: String =
            (0..4_000).flat_map(|n| (0..16).map(move |bit| ['a', 'b'][(n >> bit) & 1])).collect();
        let split = text.len();
        text.push_str("abbbbbbbbbbbbbbbbbbbb");
        let found = compiled("(.*)a(?=.).{20}").find(&text, 0).expect("no limit").expect("a match");
        assert_eq!(found.place(1), Some((0, split)));
    }
}
