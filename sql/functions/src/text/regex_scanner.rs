//! Runs the fragments of an NFA over one text, counting steps and checking for interrupts.

use super::regex_dfa::{Dfa, Scan, State};
use super::regex_errors::too_many_steps;
use super::regex_nfa::{FragmentId, Nfa};
use super::regex_tree::{Constraint, Direction};
use regex_automata::util::look::LookMatcher;
use rustc_hash::FxHashMap;
use types::SqlResult;

const STEPS_PER_CHECK: usize = 1 << 14;
/// A shorter probe is cheaper than keeping account of it.
const FREE_PROBE_STEPS: usize = 16;

/// A set of byte positions from `base` on. The first 64 need no allocation.
pub(super) struct Positions {
    base: usize,
    first: u64,
    others: Vec<u64>,
}

impl Positions {
    pub(super) fn new(base: usize) -> Positions {
        Positions { base, first: 0, others: Vec::new() }
    }

    pub(super) fn insert(&mut self, at: usize) {
        let offset = at - self.base;
        if offset / 64 > self.others.len() {
            self.others.resize(offset / 64, 0);
        }
        let word = if offset < 64 { &mut self.first } else { &mut self.others[offset / 64 - 1] };
        *word |= 1 << (offset % 64);
    }

    pub(super) fn contains(&self, at: usize) -> bool {
        let offset = at - self.base;
        let word = if offset < 64 { Some(&self.first) } else { self.others.get(offset / 64 - 1) };
        word.is_some_and(|word| word & (1 << (offset % 64)) != 0)
    }
}

/// Where the matches of a fragment end, in the order of its preference.
pub(super) struct Ends {
    positions: Positions,
    untried: std::ops::Range<usize>,
    is_lazy: bool,
}

impl Ends {
    pub(super) fn only(end: usize) -> Ends {
        Ends {
            positions: Positions { first: 1, ..Positions::new(end) },
            untried: end..end + 1,
            is_lazy: false,
        }
    }

    pub(super) fn is_single(&self) -> bool {
        self.untried.len() == 1
    }
}

impl Iterator for Ends {
    type Item = usize;

    fn next(&mut self) -> Option<usize> {
        let is_end = |at: &usize| self.positions.contains(*at);
        if self.is_lazy { self.untried.find(is_end) } else { self.untried.rfind(is_end) }
    }
}

/// What [`Scanner::probe`] has spent on a fragment, and its answers for the whole text once that was too much.
#[derive(Default)]
struct Probes {
    steps: usize,
    answers: Option<Positions>,
}

pub(super) struct Scanner<'a> {
    nfa: &'a Nfa,
    pub(super) text: &'a str,
    /// One for each depth of look-around, since a nested scan must not drop the states of the outer one.
    pub(super) dfas: Vec<Dfa>,
    depth: usize,
    probes: FxHashMap<FragmentId, Probes>,
    pub(super) steps: usize,
    pub(super) steps_max: usize,
    next_check: usize,
}

impl<'a> Scanner<'a> {
    pub(super) fn new(nfa: &'a Nfa, text: &'a str, dfas: Vec<Dfa>) -> Scanner<'a> {
        let probes = FxHashMap::default();
        Scanner {
            nfa,
            text,
            dfas,
            depth: 0,
            probes,
            steps: 0,
            steps_max: usize::MAX,
            next_check: STEPS_PER_CHECK,
        }
    }

    pub(super) fn count(&mut self, steps: usize) -> SqlResult<()> {
        self.steps += steps;
        if self.steps < self.next_check {
            return Ok(());
        }
        self.next_check = self.steps + STEPS_PER_CHECK;
        crate::waiter_interrupted().map_or(Ok(()), Err)?;
        if self.steps > self.steps_max { Err(too_many_steps()) } else { Ok(()) }
    }

    /// Shows `visit` the state at each position between two, until it answers false or no match can follow.
    fn scan(
        &mut self,
        scan: Scan,
        (mut at, limit): (usize, usize),
        mut visit: impl FnMut(usize, &State) -> bool,
    ) -> SqlResult<()> {
        let (nfa, depth) = (self.nfa, self.depth);
        if depth == self.dfas.len() {
            self.dfas.push(Dfa::default());
        }
        let mut chars = self.text[at.min(limit)..at.max(limit)].chars();
        let mut id = self.dfas[depth].start(nfa, scan, &mut self.steps);

        loop {
            self.count(1)?;
            let dfa = &mut self.dfas[depth];
            let mut state = dfa.state(id);
            while state.pending.is_none() && self.steps < self.next_check {
                if !visit(at, state) || state.is_dead {
                    return Ok(());
                }
                let c = match scan.direction {
                    Direction::Forward => chars.next().inspect(|c| at += c.len_utf8()),
                    Direction::Backward => chars.next_back().inspect(|c| at -= c.len_utf8()),
                };
                let Some(c) = c else { return Ok(()) };
                id = dfa.next(nfa, id, c, &mut self.steps);
                state = dfa.state(id);
            }

            if let Some(constraint) = state.pending {
                let holds = self.holds(constraint, at)?;
                id = self.dfas[depth].resolve(nfa, id, holds, &mut self.steps);
            }
        }
    }

    fn holds(&mut self, constraint: Constraint, at: usize) -> SqlResult<bool> {
        match constraint {
            Constraint::Anchor(look) => {
                Ok(LookMatcher::new().matches(look, self.text.as_bytes(), at))
            }
            Constraint::LookAround(index) => {
                let look = self.nfa.look_arounds[index];
                self.depth += 1;
                let found = self.probe(look.body, look.direction, at);
                self.depth -= 1;
                Ok(found? != look.is_negated)
            }
        }
    }

    /// Whether a fragment matches from a position on, in a direction that is always the same.
    pub(super) fn probe(
        &mut self,
        fragment: FragmentId,
        direction: Direction,
        at: usize,
    ) -> SqlResult<bool> {
        let length = self.text.len();
        let limit = if direction == Direction::Forward { length } else { 0 };
        match self.probes.get(&fragment) {
            Some(Probes { answers: Some(answers), .. }) => return Ok(answers.contains(at)),
            // One pass from the other end answers for all positions, which keeps the time linear.
            Some(probes) if probes.steps > 2 * length => {
                let scan = Scan { fragment, direction: direction.reversed(), is_anchored: false };
                let answers = self.positions(scan, (limit, length - limit))?;
                return Ok(self
                    .probes
                    .entry(fragment)
                    .or_default()
                    .answers
                    .insert(answers)
                    .contains(at));
            }
            _ => {}
        }

        let (before, mut is_match) = (self.steps, false);
        self.scan(Scan::anchored(fragment, direction), (at, limit), |_, state| {
            is_match = state.is_match;
            !is_match
        })?;
        if self.steps - before > FREE_PROBE_STEPS {
            self.probes.entry(fragment).or_default().steps += self.steps - before;
        }
        Ok(is_match)
    }

    /// A position before which no match begins, and the earliest end of a match.
    pub(super) fn window(
        &mut self,
        fragment: FragmentId,
        from: usize,
    ) -> SqlResult<Option<(usize, usize)>> {
        let scan = Scan { fragment, direction: Direction::Forward, is_anchored: false };
        let (mut first, mut end) = (from, None);
        self.scan(scan, (from, self.text.len()), |at, state| {
            first = if state.is_idle { at } else { first };
            end = state.is_match.then_some(at);
            end.is_none()
        })?;
        Ok(end.map(|end| (first, end)))
    }

    /// Of the allowed ends of matches from the start of a span, the first if it is lazy, and else the last.
    pub(super) fn best_end(
        &mut self,
        fragment: FragmentId,
        is_lazy: bool,
        span: (usize, usize),
        is_allowed: impl Fn(usize) -> bool,
    ) -> SqlResult<Option<usize>> {
        let mut end = None;
        self.scan(Scan::anchored(fragment, Direction::Forward), span, |at, state| {
            if state.is_match && is_allowed(at) {
                end = Some(at);
            }
            !is_lazy || end.is_none()
        })?;
        Ok(end)
    }

    pub(super) fn ends(
        &mut self,
        fragment: FragmentId,
        is_lazy: bool,
        span: (usize, usize),
    ) -> SqlResult<Ends> {
        let mut positions = Positions::new(span.0);
        let (mut low, mut high) = (usize::MAX, 0);
        self.scan(Scan::anchored(fragment, Direction::Forward), span, |at, state| {
            if state.is_match {
                positions.insert(at);
                (low, high) = (low.min(at), at + 1);
            }
            true
        })?;
        Ok(Ends { positions, untried: low..high, is_lazy })
    }

    /// From where in a span a fragment matches up to its end.
    pub(super) fn starts(
        &mut self,
        fragment: FragmentId,
        (start, end): (usize, usize),
    ) -> SqlResult<Positions> {
        self.positions(Scan::anchored(fragment, Direction::Backward), (end, start))
    }

    fn positions(&mut self, scan: Scan, (from, limit): (usize, usize)) -> SqlResult<Positions> {
        let mut positions = Positions::new(from.min(limit));
        self.scan(scan, (from, limit), |at, state| {
            if state.is_match {
                positions.insert(at);
            }
            true
        })?;
        Ok(positions)
    }
}
