//! Finds what a compiled pattern matches. Most patterns run in time that grows with the text alone;
//! those with look-around or back references need an engine that tries one way after the other.

use super::backtracking::Backtracking;
use super::longest::{Longest, Places};
use super::regex_cache::build_and_cache;
use super::regex_flags::Flags;
use super::regex_interpreter::STEP_BUDGET;
use super::regex_program::Program;
use super::regex_translate::translate;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use types::SqlResult;

/// A compiled pattern.
pub(super) enum Engine {
    Linear(Linear),
    Backtracking(Arc<Backtracking>),
    Interpreted(Box<Interpreted>),
}

/// A pattern without look-around.
pub(super) struct Linear {
    regex: regex::Regex,
    /// As it was translated.
    pattern: String,
    flags: Flags,
    /// Made when a match is first looked for, not only whether there is one.
    longest: OnceLock<Option<Longest>>,
}

impl Linear {
    pub(super) fn new(regex: regex::Regex, pattern: String, flags: Flags) -> Linear {
        Linear { regex, pattern, flags, longest: OnceLock::new() }
    }

    fn find(&self, text: &str, from: usize) -> Option<Vec<Option<(usize, usize)>>> {
        let found = self.regex.captures_at(text, from)?;
        let whole = found.get(0)?;

        // The place of the match is right, but PostgreSQL may want another length.
        let longest = self.longest.get_or_init(|| Longest::of(&self.pattern, self.flags));
        let groups = found.len();
        let chosen = longest.as_ref().and_then(|l| l.at(text, whole.start(), groups));
        let places = found.iter().map(|group| group.map(|group| (group.start(), group.end())));
        Some(chosen.unwrap_or_else(|| places.collect()))
    }
}

/// A rare pattern, for one call. It is compiled only if the searches of that call take too long.
pub(super) struct Interpreted {
    program: Program,
    steps_left: AtomicUsize,
    /// As the call has given it.
    source: (String, Flags),
    /// `None` with look-around, where the first match counts.
    translated: Option<(String, Flags)>,
    longest: OnceLock<Option<Longest>>,
    compiled: OnceLock<SqlResult<Arc<Engine>>>,
}

impl Interpreted {
    /// `None` if the pattern has to be compiled, be it for its error.
    pub(super) fn new(pattern: &str, flags: Flags) -> Option<Interpreted> {
        let mut effective = flags;
        let (translated, looks_back) = translate(pattern, &mut effective).ok()?;
        Some(Interpreted {
            program: Program::parse(&translated, effective)?,
            steps_left: AtomicUsize::new(STEP_BUDGET),
            source: (pattern.to_owned(), flags),
            translated: (!looks_back).then_some((translated, effective)),
            longest: OnceLock::new(),
            compiled: OnceLock::new(),
        })
    }

    /// See [`Program::find`].
    fn first(&self, text: &str, from: usize) -> Option<Option<Places>> {
        let mut steps_left = self.steps_left.swap(0, Ordering::Relaxed);
        let found = self.program.find(text, from, &mut steps_left)?;
        self.steps_left.store(steps_left, Ordering::Relaxed);
        Some(found)
    }

    /// PostgreSQL's choice among the matches that begin where this one does.
    fn preferred(&self, text: &str, first: &Places) -> Option<Places> {
        let (pattern, flags) = self.translated.as_ref()?;
        let longest =
            self.longest.get_or_init(|| Longest::of(pattern, *flags).map(Longest::interpreted));
        longest.as_ref()?.at(text, first[0]?.0, first.len())
    }

    fn compiled(&self) -> SqlResult<Arc<Engine>> {
        self.compiled.get_or_init(|| build_and_cache(&self.source.0, self.source.1)).clone()
    }
}

/// A match: the places of the whole and of each group.
pub(super) struct RegexMatch<'t> {
    text: &'t str,
    places: Vec<Option<(usize, usize)>>,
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
    pub(super) fn is_match(&self, text: &str) -> SqlResult<bool> {
        match self {
            Engine::Linear(linear) => Ok(linear.regex.is_match(text)),
            Engine::Backtracking(regex) => Ok(regex.find(text, 0)?.is_some()),
            Engine::Interpreted(rare) => match rare.first(text, 0) {
                Some(found) => Ok(found.is_some()),
                None => rare.compiled()?.is_match(text),
            },
        }
    }

    /// The first match from a byte position on, with what stands before it still visible to anchors.
    pub(super) fn find<'t>(&self, text: &'t str, from: usize) -> SqlResult<Option<RegexMatch<'t>>> {
        let places: Option<Vec<_>> = match self {
            Engine::Linear(linear) => linear.find(text, from),
            Engine::Backtracking(regex) => regex.find(text, from)?,
            Engine::Interpreted(rare) => match rare.first(text, from) {
                Some(found) => found.map(|first| rare.preferred(text, &first).unwrap_or(first)),
                None => return rare.compiled()?.find(text, from),
            },
        };
        Ok(places.map(|places| RegexMatch { text, places }))
    }

    /// The matches from a byte position on. A large text may have millions, so they come one by one.
    pub(super) fn matches<'t>(
        &self,
        text: &'t str,
        mut at: Option<usize>,
    ) -> impl Iterator<Item = SqlResult<RegexMatch<'t>>> {
        std::iter::from_fn(move || {
            let from = at.take()?;

            // Each search may read the whole rest of the text, so all of them may take hours.
            if let Some(error) = crate::waiter_interrupted() {
                return Some(Err(error));
            }
            let found = self.find(text, from).transpose()?;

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
        &self,
        text: &'t str,
        at: Option<usize>,
        limit: usize,
    ) -> SqlResult<Vec<RegexMatch<'t>>> {
        self.matches(text, at).take(limit).collect()
    }
}
