//! The syntax tree of a regular expression, with the attributes by which PostgreSQL chooses a match.

use regex_automata::util::look::Look;
use regex_syntax::hir::ClassUnicode;
use std::rc::Rc;
use std::sync::Arc;

pub(super) struct Tree {
    pub(super) root: Node,
    /// With the whole match.
    pub(super) groups: usize,
    pub(super) classes: Vec<Arc<ClassUnicode>>,
    pub(super) look_arounds: Vec<LookAround<Node>>,
    /// Perl's rules choose the same match and captures: there is no alternation, and one simple quantifier at most.
    pub(super) is_unambiguous: bool,
}

#[derive(Clone, Copy)]
pub(super) struct LookAround<Body> {
    pub(super) body: Body,
    pub(super) direction: Direction,
    pub(super) is_negated: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Direction {
    Forward,
    Backward,
}

impl Direction {
    pub(super) fn reversed(self) -> Direction {
        if self == Direction::Forward { Direction::Backward } else { Direction::Forward }
    }
}

/// What a leaf of the tree, or an edge of the NFA, matches.
#[derive(Clone, Copy)]
pub(super) enum Label {
    Empty,
    Char(char),
    /// An index into the tree's classes.
    Class(usize),
    AnyBut(Option<char>),
    Constraint(Constraint),
}

/// A condition on a position.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Constraint {
    Anchor(Look),
    /// An index into the tree's look-arounds.
    LookAround(usize),
}

pub(super) struct Node {
    pub(super) kind: Kind,
    pub(super) attributes: Attributes,
}

pub(super) enum Kind {
    Leaf(Label),
    Concat(Vec<Node>),
    Alternation(Vec<Node>),
    Repeat(Box<Node>, Bounds),
    Capture(usize, Rc<Node>),
    /// The number and body of a group, and the reference's own quantifier.
    BackReference(usize, Rc<Node>, Bounds),
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Bounds {
    pub(super) min: usize,
    pub(super) max: Option<usize>,
}

impl Bounds {
    pub(super) const ONCE: Bounds = Bounds { min: 1, max: Some(1) };

    pub(super) fn contains(self, count: usize) -> bool {
        count >= self.min && self.max.is_none_or(|max| count <= max)
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Preference {
    Longest,
    Shortest,
}

#[derive(Clone, Copy, Default)]
pub(super) struct Attributes {
    pub(super) preference: Option<Preference>,
    /// Both preferences occur inside.
    pub(super) is_mixed: bool,
    pub(super) has_captures: bool,
    pub(super) has_back_references: bool,
    /// Nested groups, also through back references. It bounds all recursion.
    pub(super) height: u16,
}

impl Attributes {
    pub(super) fn preferring(preference: Option<Preference>) -> Attributes {
        Attributes { preference, ..Attributes::default() }
    }

    /// The attributes of both together. The first preference counts.
    pub(super) fn then(self, next: Attributes) -> Attributes {
        let conflicts = self.preference.zip(next.preference).is_some_and(|(a, b)| a != b);
        Attributes {
            preference: self.preference.or(next.preference),
            is_mixed: self.is_mixed || next.is_mixed || conflicts,
            has_captures: self.has_captures || next.has_captures,
            has_back_references: self.has_back_references || next.has_back_references,
            height: self.height.max(next.height),
        }
    }

    pub(super) fn needs_dissection(self) -> bool {
        self.has_captures || self.has_back_references
    }

    /// Neighbours that are uniform together take their share of a match as one.
    pub(super) fn is_uniform(self) -> bool {
        !self.is_mixed && !self.needs_dissection()
    }
}

impl Node {
    pub(super) fn leaf(label: Label) -> Node {
        Node { kind: Kind::Leaf(label), attributes: Attributes::default() }
    }

    pub(super) fn concat(mut parts: Vec<Node>) -> Node {
        if parts.len() < 2 {
            return parts.pop().unwrap_or_else(|| Node::leaf(Label::Empty));
        }
        Node { attributes: combined(None, &parts), kind: Kind::Concat(parts) }
    }

    /// It is greedy, whatever its branches prefer.
    pub(super) fn alternation(branches: Vec<Node>) -> Node {
        if branches.len() < 2 {
            return Node::concat(branches);
        }
        Node {
            attributes: combined(Some(Preference::Longest), &branches),
            kind: Kind::Alternation(branches),
        }
    }

    /// True only if every match begins at the start of the text.
    pub(super) fn is_anchored(&self) -> bool {
        match &self.kind {
            Kind::Leaf(Label::Constraint(Constraint::Anchor(Look::Start))) => true,
            Kind::Concat(parts) => parts[0].is_anchored(),
            Kind::Alternation(branches) => branches.iter().all(Node::is_anchored),
            Kind::Capture(_, body) => body.is_anchored(),
            _ => false,
        }
    }
}

fn combined(preference: Option<Preference>, nodes: &[Node]) -> Attributes {
    nodes.iter().fold(Attributes::preferring(preference), |all, node| all.then(node.attributes))
}
