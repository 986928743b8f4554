//! Which of all possible matches PostgreSQL takes. Of those that begin at the first place where there is one, it
//! takes the longest, or the shortest if the first quantifier of the pattern wants that: `a|ab` finds `ab` in `abc`,
//! `a+?b*` finds `a` in `aabb`. Then each part of the pattern takes as much or as little of it as it likes, from the
//! left. The `regex` crate takes the match that comes first in the order of the pattern instead.

use super::regex_flags::Flags;
use super::regex_interpreter::STEP_BUDGET;
use super::regex_part::{Greediness, Kind, Part};
use super::regex_program::Program;
use super::regex_tree::{class_length, read};
use regex_automata::hybrid::dfa::{Cache, DFA};
use regex_automata::util::syntax;
use regex_automata::{Anchored, Input, MatchKind};
use std::collections::HashMap;
use std::sync::{Mutex, PoisonError};

/// Characters that one search may look at. Beyond that the first match has to do.
const STEPS_MAX: usize = 20_000_000;

/// The places of a match and its groups.
pub(super) type Places = Vec<Option<(usize, usize)>>;

/// A pattern that may match in several ways.
pub(super) struct Longest {
    whole: Part,
    flags: Flags,
    /// The pattern is rare, so no DFA is built while the interpreter will do.
    is_interpreted: bool,
    machines: Mutex<Box<Machines>>,
}

/// What finds the ends of matches, by pattern. `None` for a pattern that it refuses.
#[derive(Default)]
struct Machines {
    dfas: HashMap<String, Option<(DFA, Cache)>>,
    programs: HashMap<String, Option<Program>>,
}

/// The search gave up: nothing is known.
struct SearchLimit;

type Result<T> = std::result::Result<T, SearchLimit>;

impl Longest {
    /// `None` for a pattern whose first match is the one that PostgreSQL takes.
    pub(super) fn of(pattern: &str, flags: Flags) -> Option<Longest> {
        if matches_in_one_way(pattern) || flags.expanded {
            return None;
        }
        Some(Longest {
            whole: read(pattern)?,
            flags,
            is_interpreted: false,
            machines: Mutex::default(),
        })
    }

    pub(super) fn interpreted(self) -> Longest {
        Longest { is_interpreted: true, ..self }
    }

    /// The match that begins at a place, where there is one; `None` if the search gives up.
    pub(super) fn at(&self, text: &str, start: usize, groups: usize) -> Option<Places> {
        let mut machines = self.machines.lock().unwrap_or_else(PoisonError::into_inner);
        let mut search = Search {
            text,
            flags: self.flags,
            machines: &mut machines,
            steps: 0,
            is_interpreted: self.is_interpreted,
            interpreter_steps_left: STEP_BUDGET,
            places: vec![None; groups],
        };

        // Where the match ends is known without the groups. They are placed afterwards.
        let ends = search.ends(&self.whole, start, text.len()).ok()?;
        let end = match self.whole.wish {
            Greediness::Shortest => *ends.first()?,
            _ => *ends.last()?,
        };

        // A pattern without groups has only the whole match.
        if groups > 1 && !search.divide(&self.whole, start, end).ok()? {
            return None;
        }
        search.places[0] = Some((start, end));
        Some(search.places)
    }
}

/// Whether a pattern has no branches and one quantifier at most.
fn matches_in_one_way(pattern: &str) -> bool {
    let signs = signs(pattern);
    let count = |part: &str| signs.matches(part).count();
    let quantifiers = count("*") + count("+") + count("{") + count("?") - count("(?");
    // One quantifier and the mark behind it, which makes it want less.
    let lazy = ["*?", "+?", "??", "}?"].iter().map(|part| count(part)).sum::<usize>();
    !signs.contains('|') && quantifiers < 2 + lazy.min(1)
}

struct Search<'s> {
    text: &'s str,
    flags: Flags,
    machines: &'s mut Machines,
    steps: usize,
    is_interpreted: bool,
    interpreter_steps_left: usize,
    places: Places,
}

impl Search<'_> {
    /// Where the matches of a part end that begin at a place, in ascending order.
    fn ends(&mut self, part: &Part, start: usize, limit: usize) -> Result<Vec<usize>> {
        if self.is_interpreted
            && let Ok(ends) = self.interpreted_ends(part, start, limit)
        {
            return Ok(ends);
        }
        self.dfa_ends(part, start, limit).or_else(|_| self.interpreted_ends(part, start, limit))
    }

    fn interpreted_ends(&mut self, part: &Part, start: usize, limit: usize) -> Result<Vec<usize>> {
        let programs = &mut self.machines.programs;
        if !programs.contains_key(&part.pattern) {
            programs.insert(part.pattern.clone(), Program::parse(&part.pattern, self.flags));
        }
        let program = programs[&part.pattern].as_ref().ok_or(SearchLimit)?;
        program.ends(self.text, start, limit, &mut self.interpreter_steps_left).ok_or(SearchLimit)
    }

    fn dfa_ends(&mut self, part: &Part, start: usize, limit: usize) -> Result<Vec<usize>> {
        let mut out = Vec::new();
        // Most parts are asked for again and again, so their patterns are copied only once.
        if !self.machines.dfas.contains_key(&part.pattern) {
            self.machines.dfas.insert(part.pattern.clone(), machine(&part.pattern, self.flags));
        }
        let Some(Some((dfa, cache))) = self.machines.dfas.get_mut(&part.pattern) else {
            return Err(SearchLimit);
        };

        let input = Input::new(self.text).range(start..).anchored(Anchored::Yes);
        let mut state = dfa.start_state_forward(cache, &input).map_err(|_| SearchLimit)?;
        let bytes = self.text.as_bytes();

        // A match shows one character behind its end.
        for (at, byte) in (start..=limit).map(|at| (at, bytes.get(at))) {
            self.steps += 1;
            if self.steps > STEPS_MAX {
                return Err(SearchLimit);
            }
            state = match byte {
                Some(byte) => dfa.next_state(cache, state, *byte),
                None => dfa.next_eoi_state(cache, state),
            }
            .map_err(|_| SearchLimit)?;
            if state.is_match() {
                out.push(at);
            } else if state.is_quit() {
                // For example at a boundary of words beside a letter beyond ASCII.
                return Err(SearchLimit);
            } else if state.is_dead() {
                break;
            }
        }
        Ok(out)
    }

    fn matches(&mut self, part: &Part, start: usize, end: usize) -> Result<bool> {
        Ok(self.ends(part, start, end)?.last() == Some(&end))
    }

    /// Places the groups in a match of a part; false if it is none.
    fn divide(&mut self, part: &Part, start: usize, end: usize) -> Result<bool> {
        match &part.kind {
            Kind::Plain => Ok(true),
            Kind::Group(number, inside) => {
                let fits = self.divide(inside, start, end)?;
                if fits && let Some(place) = self.places.get_mut(*number) {
                    *place = Some((start, end));
                }
                Ok(fits)
            }
            Kind::OneOf(branches) => {
                // The first branch that can match all of this piece gets it.
                for branch in branches {
                    if self.matches(branch, start, end)? && self.divide(branch, start, end)? {
                        return Ok(true);
                    }
                }
                Ok(false)
            }
            Kind::Pair(parts) => {
                let [first, second] = &**parts;

                // The first part takes what it likes best and leaves the rest to the second one.
                for middle in self.ends_in_order(first, start, end)? {
                    if self.matches(second, middle, end)?
                        && self.divide(first, start, middle)?
                        && self.divide(second, middle, end)?
                    {
                        return Ok(true);
                    }
                }
                Ok(false)
            }
            // Not once at all.
            Kind::Repeated(..) if start == end => Ok(true),
            Kind::Repeated(inside, max) => {
                let most = max.map_or(usize::MAX, |max| max as usize);
                self.repeat(inside, start, end, most)
            }
        }
    }

    /// The ends of a part's matches, those first that it likes best.
    fn ends_in_order(&mut self, part: &Part, start: usize, end: usize) -> Result<Vec<usize>> {
        let mut ends = self.ends(part, start, end)?;
        if part.wish != Greediness::Shortest {
            ends.reverse();
        }
        Ok(ends)
    }

    /// Divides a text among repetitions, none of them empty, and places the groups of the last one.
    fn repeat(&mut self, part: &Part, start: usize, end: usize, most: usize) -> Result<bool> {
        // The ways that are still to be tried, by repetition.
        let mut open = vec![self.ends_in_order(part, start, end)?.into_iter()];
        let mut starts = vec![start];
        while let Some(ends) = open.last_mut() {
            let from = starts.last().copied().unwrap_or(start);

            // An empty repetition could go on for ever.
            match ends.find(|next| *next > from) {
                Some(next) if next == end => {
                    if self.divide(part, from, end)? {
                        return Ok(true);
                    }
                }
                Some(next) if open.len() < most => {
                    open.push(self.ends_in_order(part, next, end)?.into_iter());
                    starts.push(next);
                }
                Some(_) => {}
                None => {
                    open.pop();
                    starts.pop();
                }
            }
        }
        Ok(false)
    }
}

/// A pattern with one sign for each class and escape: the signs in `[+*]` and `\p{Nd}` neither repeat nor divide anything.
fn signs(pattern: &str) -> String {
    let mut out = String::new();
    let mut rest = pattern;
    while let Some(c) = rest.chars().next() {
        let length = match c {
            '[' => class_length(rest).unwrap_or(1),
            '\\' => escape_length(rest),
            c => c.len_utf8(),
        };
        out.push(c);
        rest = &rest[length..];
    }
    out
}

/// The length of `\+`, `\b{start}`, `\p{Nd}` or `\x{1680}`.
fn escape_length(text: &str) -> usize {
    let length: usize = text.chars().take(2).map(char::len_utf8).sum();
    let behind = &text[length..];
    match text[1..].starts_with(['b', 'p', 'P', 'x']) && behind.starts_with('{') {
        true => length + behind.find('}').map_or(0, |at| at + 1),
        false => length,
    }
}

/// Memory that the machines of one pattern may take.
const BYTES_MAX: usize = 2 << 20;

fn machine(pattern: &str, flags: Flags) -> Option<(DFA, Cache)> {
    let syntax = syntax::Config::new()
        .case_insensitive(flags.case_insensitive)
        .dot_matches_new_line(!flags.newline_stops)
        .multi_line(flags.line_anchors);

    // All ends of a match are wanted, to take the longest or the shortest one.
    let config = DFA::config()
        .match_kind(MatchKind::All)
        .unicode_word_boundary(true)
        .skip_cache_capacity_check(true)
        .cache_capacity(BYTES_MAX);
    let dfa = DFA::builder().configure(config).syntax(syntax).build(pattern).ok()?;
    let cache = dfa.create_cache();
    Some((dfa, cache))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn most_patterns_match_in_one_way() {
        let is_simple = |pattern| Longest::of(pattern, Flags::default()).is_none();
        for pattern in
            [r"[\x09-\x0D\x{1680}]+", r"([\p{Nd}_]*)", r"\b{start}a{2,5}", "[*|+]", r"\|\+*"]
        {
            assert!(is_simple(pattern), "{pattern}");
        }
        for pattern in ["a|ab", r"[\p{Nd}]+?b*", r"\\p{2}a*"] {
            assert!(!is_simple(pattern), "{pattern}");
        }
    }
}
