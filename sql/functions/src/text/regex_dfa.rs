//! A lazy DFA for the fragments of an NFA.
//!
//! A state that has reached a constraint reads no character. Its two transitions are for the constraint's outcomes,
//! so a look-around is evaluated only where it matters.

use super::regex_nfa::{FragmentId, Nfa};
use super::regex_tree::{Constraint, Direction, Label};
use rustc_hash::FxHashMap;
use std::sync::Arc;

const UNKNOWN: u16 = u16::MAX;
/// Beyond this, all states are dropped. It also keeps their ids below [`UNKNOWN`].
const BYTES_MAX: usize = 2 << 20;
const WIDE_TRANSITION_BYTES: usize = 24;

/// A way to run a fragment.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct Scan {
    pub(super) fragment: FragmentId,
    pub(super) direction: Direction,
    /// Else a match may begin at every position.
    pub(super) is_anchored: bool,
}

impl Scan {
    pub(super) fn anchored(fragment: FragmentId, direction: Direction) -> Scan {
        Scan { fragment, direction, is_anchored: true }
    }
}

/// What identifies a state.
#[derive(PartialEq, Eq, Hash)]
struct Subset {
    scan: Scan,
    /// The labelled edges that can be taken next, ascending.
    edges: Vec<u32>,
    /// The edges whose constraints were evaluated at this position. A loop may reach them again.
    evaluated: Vec<u32>,
    is_match: bool,
    is_idle: bool,
}

pub(super) struct State {
    subset: Arc<Subset>,
    pub(super) pending: Option<Constraint>,
    pub(super) is_match: bool,
    /// No match is under way that began before this position.
    pub(super) is_idle: bool,
    /// No further match can follow.
    pub(super) is_dead: bool,
    /// By ASCII character, or by the outcome of the pending constraint.
    next: [u16; 128],
}

/// A transition may drop all states, so only the latest id is valid.
#[derive(Default)]
pub(super) struct Dfa {
    states: Vec<State>,
    ids: FxHashMap<Arc<Subset>, u16>,
    starts: FxHashMap<Scan, u16>,
    /// Transitions by characters beyond ASCII.
    wide: FxHashMap<(u16, char), u16>,
    bytes: usize,
    /// The NFA states of the closure that is being computed, as a list and as a set.
    reached: Vec<u32>,
    is_reached: Vec<bool>,
}

impl Dfa {
    #[inline]
    pub(super) fn state(&self, id: u16) -> &State {
        &self.states[usize::from(id)]
    }

    pub(super) fn start(&mut self, nfa: &Nfa, scan: Scan, steps: &mut usize) -> u16 {
        if let Some(id) = self.starts.get(&scan) {
            return *id;
        }
        if self.states.is_empty() || self.bytes > BYTES_MAX {
            self.reset(nfa);
        }

        self.reach(nfa.fragments[scan.fragment][scan.direction as usize]);
        let subset = Subset {
            scan,
            edges: Vec::new(),
            evaluated: Vec::new(),
            is_match: false,
            is_idle: true,
        };
        let id = self.close(nfa, subset, steps);
        self.starts.insert(scan, id);
        id
    }

    #[inline]
    pub(super) fn resolve(&mut self, nfa: &Nfa, id: u16, holds: bool, steps: &mut usize) -> u16 {
        self.next(nfa, id, char::from(u8::from(holds)), steps)
    }

    #[inline]
    pub(super) fn next(&mut self, nfa: &Nfa, id: u16, c: char, steps: &mut usize) -> u16 {
        *steps += 1;
        match self.state(id).next.get(c as usize).or_else(|| self.wide.get(&(id, c))) {
            None | Some(&UNKNOWN) => self.add_transition(nfa, id, c, steps),
            Some(next) => *next,
        }
    }

    #[cold]
    fn add_transition(&mut self, nfa: &Nfa, mut id: u16, c: char, steps: &mut usize) -> u16 {
        let from = self.state(id).subset.clone();
        if self.bytes > BYTES_MAX {
            self.reset(nfa);
            id = self.intern(nfa, from.clone());
        }

        *steps += from.edges.len() + from.evaluated.len();
        let subset = match self.state(id).pending {
            Some(constraint) => self.after_constraint(nfa, &from, constraint, c != '\0'),
            None => self.after_char(nfa, &from, c),
        };
        let next = self.close(nfa, subset, steps);

        if c.is_ascii() {
            self.states[usize::from(id)].next[c as usize] = next;
        } else {
            self.wide.insert((id, c), next);
            self.bytes += WIDE_TRANSITION_BYTES;
        }
        next
    }

    fn reset(&mut self, nfa: &Nfa) {
        *self = Dfa {
            states: Vec::with_capacity(8),
            is_reached: vec![false; nfa.states.len()],
            ..Dfa::default()
        };
    }

    fn after_char(&mut self, nfa: &Nfa, from: &Subset, c: char) -> Subset {
        let scan = from.scan;
        for edge in from.edges.iter().map(|id| &nfa.edges[*id as usize]) {
            if nfa.accepts(edge.label, c) {
                self.reach(edge.target[scan.direction as usize]);
            }
        }

        let is_idle = self.reached.is_empty();
        if !scan.is_anchored {
            self.reach(nfa.fragments[scan.fragment][scan.direction as usize]);
        }
        Subset { scan, edges: Vec::new(), evaluated: Vec::new(), is_match: false, is_idle }
    }

    fn after_constraint(
        &mut self,
        nfa: &Nfa,
        from: &Subset,
        constraint: Constraint,
        holds: bool,
    ) -> Subset {
        let (mut evaluated, edges): (Vec<u32>, Vec<u32>) =
            from.edges.iter().partition(|id| constraint_of(nfa, **id) == Some(constraint));
        if holds {
            for id in &evaluated {
                self.reach(nfa.edges[*id as usize].target[from.scan.direction as usize]);
            }
        }

        evaluated.extend(&from.evaluated);
        evaluated.sort();
        Subset { edges, evaluated, ..*from }
    }

    fn reach(&mut self, state: u32) {
        if !std::mem::replace(&mut self.is_reached[state as usize], true) {
            self.reached.push(state);
        }
    }

    /// Adds the epsilon closure of the reached states.
    fn close(&mut self, nfa: &Nfa, mut subset: Subset, steps: &mut usize) -> u16 {
        let direction = subset.scan.direction;
        let exit = nfa.fragments[subset.scan.fragment][direction.reversed() as usize];
        let mut done = 0;
        while let Some(&state) = self.reached.get(done) {
            done += 1;
            if state == exit {
                subset.is_match = true;
                continue;
            }
            for (id, edge) in nfa.edges_from(state, direction) {
                *steps += 1;
                match edge.label {
                    Label::Empty => self.reach(edge.target[direction as usize]),
                    _ if subset.evaluated.binary_search(&id).is_ok() => {}
                    _ => subset.edges.push(id),
                }
            }
        }

        for state in self.reached.drain(..) {
            self.is_reached[state as usize] = false;
        }
        subset.edges.sort_unstable();
        subset.edges.dedup();
        self.ids.get(&subset).copied().unwrap_or_else(|| self.intern(nfa, Arc::new(subset)))
    }

    fn intern(&mut self, nfa: &Nfa, subset: Arc<Subset>) -> u16 {
        let id = self.states.len() as u16;
        let edges = subset.edges.capacity() + subset.evaluated.capacity();
        self.bytes += size_of::<State>() + size_of::<Subset>() + edges * size_of::<u32>();
        self.ids.insert(subset.clone(), id);

        self.states.push(State {
            pending: subset.edges.iter().find_map(|id| constraint_of(nfa, *id)),
            is_match: subset.is_match,
            is_idle: subset.is_idle,
            is_dead: subset.scan.is_anchored && subset.edges.is_empty(),
            next: [UNKNOWN; 128],
            subset,
        });
        id
    }
}

fn constraint_of(nfa: &Nfa, edge: u32) -> Option<Constraint> {
    match nfa.edges[edge as usize].label {
        Label::Constraint(constraint) => Some(constraint),
        _ => None,
    }
}
