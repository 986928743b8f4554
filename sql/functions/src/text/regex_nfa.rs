//! The NFA of a regular expression. Each subexpression is a fragment of it, which runs in either direction.

use super::regex_errors::too_complex;
use super::regex_tree::{Bounds, Direction, Kind, Label, LookAround, Node, Preference, Tree};
use regex_syntax::hir::ClassUnicode;
use std::sync::Arc;
use types::SqlResult;

const EDGES_MAX: usize = 500_000;
const PREFIX_EDGES_MAX: usize = 16;
const NO_EDGE: u32 = u32::MAX;

/// An index into [`Nfa::fragments`].
pub(super) type FragmentId = usize;

/// Pairs are indexed by [`Direction`].
#[derive(Default)]
pub(super) struct Nfa {
    /// For each state, the first edge that leaves it.
    pub(super) states: Vec<[u32; 2]>,
    pub(super) edges: Vec<Edge>,
    /// The entry and exit states. No path leaves a fragment elsewhere, or returns to its entry from within.
    pub(super) fragments: Vec<[u32; 2]>,
    pub(super) look_arounds: Vec<LookAround<FragmentId>>,
    classes: Vec<Arc<ClassUnicode>>,
}

pub(super) struct Edge {
    pub(super) label: Label,
    pub(super) target: [u32; 2],
    /// The next edge that leaves the same state.
    sibling: [u32; 2],
}

/// A part of the pattern that takes its own share of a match.
pub(super) struct Subexpression {
    pub(super) fragment: FragmentId,
    pub(super) is_lazy: bool,
    /// Then the fragment accepts too much, and dissection may fail.
    pub(super) has_back_references: bool,
    pub(super) operator: Operator,
}

pub(super) enum Operator {
    /// It has neither captures nor back references.
    Opaque,
    Capture(usize, Box<Subexpression>),
    /// Each part, with the fragment of all that follow it.
    Concat(Vec<(Subexpression, FragmentId)>),
    Alternation(Vec<Subexpression>),
    Iteration(Box<Subexpression>, Bounds),
    BackReference(usize, Bounds),
}

impl Nfa {
    pub(super) fn compile(tree: Tree) -> SqlResult<(Nfa, Subexpression)> {
        let (states, edges) = (Vec::with_capacity(32), Vec::with_capacity(32));
        let mut nfa = Nfa { states, edges, classes: tree.classes, ..Nfa::default() };
        for LookAround { body, direction, is_negated } in tree.look_arounds {
            let body = nfa.detached(&body)?.fragment;
            nfa.look_arounds.push(LookAround { body, direction, is_negated });
        }
        let root = nfa.detached(&tree.root)?;
        Ok((nfa, root))
    }

    pub(super) fn edges_from(
        &self,
        state: u32,
        direction: Direction,
    ) -> impl Iterator<Item = (u32, &Edge)> {
        let mut next = self.states[state as usize][direction as usize];
        std::iter::from_fn(move || {
            let edge = self.edges.get(next as usize)?;
            Some((std::mem::replace(&mut next, edge.sibling[direction as usize]), edge))
        })
    }

    pub(super) fn accepts(&self, label: Label, c: char) -> bool {
        match label {
            Label::Char(own) => own == c,
            Label::AnyBut(except) => except != Some(c),
            Label::Class(class) => {
                let ranges = self.classes[class].ranges();
                ranges
                    .get(ranges.partition_point(|range| range.end() < c))
                    .is_some_and(|range| range.start() <= c)
            }
            Label::Empty | Label::Constraint(_) => false,
        }
    }

    /// Whether a text begins with what the whole pattern demands before its first choice, constraints aside.
    pub(super) fn accepts_prefix(&self, root: FragmentId, text: &str) -> bool {
        let (mut state, mut chars) = (self.fragments[root][0], text.chars());
        for _ in 0..PREFIX_EDGES_MAX {
            let mut edges = self.edges_from(state, Direction::Forward);
            let (Some((_, edge)), None) = (edges.next(), edges.next()) else { break };
            let consumes = !matches!(edge.label, Label::Empty | Label::Constraint(_));
            if consumes && !chars.next().is_some_and(|c| self.accepts(edge.label, c)) {
                return false;
            }
            state = edge.target[0];
        }
        true
    }

    fn state(&mut self) -> u32 {
        self.states.push([NO_EDGE; 2]);
        self.states.len() as u32 - 1
    }

    fn fragment(&mut self, ends: [u32; 2]) -> FragmentId {
        self.fragments.push(ends);
        self.fragments.len() - 1
    }

    fn edge(&mut self, label: Label, [from, to]: [u32; 2]) -> SqlResult<()> {
        if self.edges.len() == EDGES_MAX {
            return Err(too_complex());
        }
        let id = self.edges.len() as u32;
        let forward = std::mem::replace(&mut self.states[from as usize][0], id);
        let backward = std::mem::replace(&mut self.states[to as usize][1], id);
        self.edges.push(Edge { label, target: [to, from], sibling: [forward, backward] });
        Ok(())
    }

    /// A new entry and exit between these.
    fn nested(&mut self, [from, to]: [u32; 2]) -> SqlResult<[u32; 2]> {
        let inner = [self.state(), self.state()];
        self.edge(Label::Empty, [from, inner[0]])?;
        self.edge(Label::Empty, [inner[1], to])?;
        Ok(inner)
    }

    fn detached(&mut self, node: &Node) -> SqlResult<Subexpression> {
        let ends = [self.state(), self.state()];
        self.subexpression(node, ends)
    }

    fn subexpression(&mut self, node: &Node, ends: [u32; 2]) -> SqlResult<Subexpression> {
        let is_lazy = node.attributes.preference == Some(Preference::Shortest);
        let has_back_references = node.attributes.has_back_references;
        let is_dissected = node.attributes.needs_dissection();

        let operator = match &node.kind {
            Kind::Capture(number, body) => {
                Operator::Capture(*number, Box::new(self.subexpression(body, ends)?))
            }
            Kind::Concat(parts) if is_dissected => self.concat(parts, ends)?,
            Kind::Alternation(branches) if is_dissected => {
                let branches = branches.iter().map(|branch| {
                    let inner = self.nested(ends)?;
                    self.subexpression(branch, inner)
                });
                Operator::Alternation(branches.collect::<SqlResult<_>>()?)
            }
            Kind::Repeat(body, bounds) if is_dissected => {
                self.iteration(body, *bounds, is_lazy, ends)?
            }
            Kind::BackReference(number, _, bounds) => {
                self.connect(node, ends, false)?;
                Operator::BackReference(*number, *bounds)
            }
            _ => {
                self.connect(node, ends, false)?;
                Operator::Opaque
            }
        };
        Ok(Subexpression { fragment: self.fragment(ends), is_lazy, has_back_references, operator })
    }

    fn concat(&mut self, nodes: &[Node], [mut from, to]: [u32; 2]) -> SqlResult<Operator> {
        let mut parts = Vec::new();
        for (at, node) in nodes.iter().enumerate() {
            let next = if at + 1 == nodes.len() { to } else { self.state() };
            parts.push((self.subexpression(node, [from, next])?, self.fragment([next, to])));
            from = next;
        }
        Ok(Operator::Concat(parts))
    }

    fn iteration(
        &mut self,
        body: &Node,
        bounds: Bounds,
        is_lazy: bool,
        [from, to]: [u32; 2],
    ) -> SqlResult<Operator> {
        if bounds.min == 0 || body.attributes.has_back_references {
            self.repeat(body, bounds, [from, to], false)?;
            return Ok(Operator::Iteration(Box::new(self.detached(body)?), bounds));
        }

        // `(x)+` is `x*(x)`, so the earlier iterations take their share first.
        let middle = self.state();
        let fewer = Bounds { min: bounds.min - 1, max: bounds.max.map(|max| max - 1) };
        self.repeat(body, fewer, [from, middle], false)?;
        let fragment = self.fragment([from, middle]);
        let earlier = Subexpression {
            fragment,
            is_lazy,
            has_back_references: false,
            operator: Operator::Opaque,
        };
        let last = self.subexpression(body, [middle, to])?;
        Ok(Operator::Concat(vec![(earlier, last.fragment), (last, self.fragment([to, to]))]))
    }

    /// Thompson's construction. A back reference is approximated by a copy of its group without constraints.
    fn connect(&mut self, node: &Node, ends: [u32; 2], is_copy: bool) -> SqlResult<()> {
        match &node.kind {
            Kind::Leaf(Label::Constraint(_)) if is_copy => self.edge(Label::Empty, ends),
            Kind::Leaf(label) => self.edge(*label, ends),
            Kind::Capture(_, body) => self.connect(body, ends, is_copy),
            Kind::Alternation(branches) => {
                branches.iter().try_for_each(|branch| self.connect(branch, ends, is_copy))
            }
            Kind::Repeat(body, bounds) => self.repeat(body, *bounds, ends, is_copy),
            Kind::BackReference(_, body, bounds) => self.repeat(body, *bounds, ends, true),

            Kind::Concat(parts) => {
                let [mut from, to] = ends;
                for (at, part) in parts.iter().enumerate() {
                    let next = if at + 1 == parts.len() { to } else { self.state() };
                    self.connect(part, [from, next], is_copy)?;
                    from = next;
                }
                Ok(())
            }
        }
    }

    fn repeat(
        &mut self,
        body: &Node,
        bounds: Bounds,
        [mut from, to]: [u32; 2],
        is_copy: bool,
    ) -> SqlResult<()> {
        let copies = bounds.max.unwrap_or(bounds.min.max(1));
        for done in 0..copies {
            if done >= bounds.min {
                self.edge(Label::Empty, [from, to])?;
            }
            let mut ends = [from, self.state()];
            from = ends[1];

            // Without an upper bound, the last copy loops.
            if bounds.max.is_none() && done + 1 == copies {
                ends = self.nested(ends)?;
                self.edge(Label::Empty, [ends[1], ends[0]])?;
            }
            self.connect(body, ends, is_copy)?;
        }
        self.edge(Label::Empty, [from, to])
    }
}
