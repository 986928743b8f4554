//! `ts_rewrite`: replaces a part of a query by another one.

use super::{Args, Context, put_query, query_of};
use crate::Function;
use std::cmp::Ordering;
use types::oid::*;
use types::textsearch::{DEPTH_MAX, Node, TsQuery, too_deep};
use types::{Datum, SqlResult};

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Operator {
    Not,
    And,
    Or,
    Phrase(u16),
}

/// A query in which `a & b & c` is one node, so that `a & c` is found in it.
#[derive(Clone)]
enum Tree {
    Word(Node),
    Many {
        operator: Operator,
        children: Vec<Tree>,
        /// It has been put in: nothing in it is replaced.
        is_new: bool,
    },
    /// A word that has been put in.
    NewWord(Node),
}

impl Tree {
    /// Children are in the order in which PostgreSQL keeps them: the right side first.
    fn new(node: Node) -> Tree {
        let (operator, children) = match node {
            Node::Word { .. } => return Tree::Word(node),
            Node::Not(inner) => (Operator::Not, vec![Tree::new(*inner)]),
            Node::And(left, right) => (Operator::And, vec![Tree::new(*right), Tree::new(*left)]),
            Node::Or(left, right) => (Operator::Or, vec![Tree::new(*right), Tree::new(*left)]),
            Node::Phrase(left, right, distance) => {
                (Operator::Phrase(distance), vec![Tree::new(*right), Tree::new(*left)])
            }
        };
        Tree::Many { operator, children, is_new: false }
    }

    /// Joins nodes with one operator below each other, and sorts their children.
    fn flatten(self) -> Tree {
        let Tree::Many { operator, children, is_new } = self else { return self };

        // `a & (b & c)` becomes one operator with three sides, any of which may be replaced.
        let is_associative = matches!(operator, Operator::And | Operator::Or);
        let mut flat = Vec::new();
        for child in children.into_iter().map(Tree::flatten) {
            match child {
                Tree::Many { operator: inner, children, .. }
                    if is_associative && inner == operator =>
                {
                    flat.extend(children);
                }
                other => flat.push(other),
            }
        }

        let mut tree = Tree::Many { operator, children: flat, is_new };

        // Sorted, because `a & b` and `b & a` are the same query.
        tree.sort();
        tree
    }

    fn sort(&mut self) {
        if let Tree::Many { operator: Operator::And | Operator::Or, children, .. } = self {
            children.sort_by(Tree::compare);
        }
    }

    /// The order of PostgreSQL: operators before words, more children before fewer.
    fn compare(&self, other: &Tree) -> Ordering {
        match (self, other) {
            (
                Tree::Many { operator: a, children: x, .. },
                Tree::Many { operator: b, children: y, .. },
            ) => {
                let rank = |operator: &Operator| match operator {
                    Operator::Phrase(_) => 0,
                    Operator::Or => 1,
                    Operator::And => 2,
                    Operator::Not => 3,
                };

                // Compared only if all else is equal, because this goes down into the trees.
                let pairs = || x.iter().zip(y).map(|(x, y)| x.compare(y));
                rank(a)
                    .cmp(&rank(b))
                    .then(y.len().cmp(&x.len()))
                    .then_with(|| pairs().find(|order| order.is_ne()).unwrap_or(Ordering::Equal))
                    // Only the distances of phrases can still differ.
                    .then(b.cmp(a))
            }
            (Tree::Many { .. }, _) => Ordering::Less,
            (_, Tree::Many { .. }) => Ordering::Greater,
            (Tree::Word(a) | Tree::NewWord(a), Tree::Word(b) | Tree::NewWord(b)) => {
                word_key(a).cmp(&word_key(b))
            }
        }
    }

    /// Back to a query of nodes with two sides.
    fn node(self) -> Option<Node> {
        let (operator, children) = match self {
            Tree::Word(node) | Tree::NewWord(node) => return Some(node),
            Tree::Many { operator, children, .. } => (operator, children),
        };

        // A child of which nothing is left falls out.
        let mut nodes: Vec<Node> = children.into_iter().filter_map(Tree::node).collect();

        // The children stand from right to left, so the first one is the right side.
        let join = |right: Node, left: Node| match operator {
            Operator::Or => Node::Or(left.into(), right.into()),
            Operator::Phrase(distance) => Node::Phrase(left.into(), right.into(), distance),
            _ => Node::And(left.into(), right.into()),
        };

        if operator == Operator::Not {
            return nodes.pop().map(|inner| Node::Not(inner.into()));
        }

        // The first two become one, whose partner is the last child.
        while nodes.len() > 2 {
            let second = nodes.remove(1);
            let first = nodes.remove(0);
            let last = nodes.pop()?;
            nodes.insert(0, last);
            nodes.insert(0, join(first, second));
        }

        let mut rest = nodes.into_iter();
        let first = rest.next()?;
        Some(match rest.next() {
            Some(second) => join(first, second),
            None => first,
        })
    }

    fn mark_new(self) -> Tree {
        match self {
            Tree::Word(node) | Tree::NewWord(node) => Tree::NewWord(node),
            Tree::Many { operator, children, .. } => {
                Tree::Many { operator, children, is_new: true }
            }
        }
    }
}

/// What words are compared by.
fn word_key(node: &Node) -> Vec<u8> {
    TsQuery { root: Some(node.clone()) }.sort_key()
}

/// Replaces a part wherever it is; `None` if nothing is left.
fn replace(tree: Tree, part: &Tree, by: Option<&Tree>) -> Option<Tree> {
    let new = || by.cloned().map(Tree::mark_new);
    let (operator, mut children) = match tree {
        Tree::Word(_) if tree.compare(part).is_eq() => return new(),
        // What is new is not searched: where `a & b` replaces `a`, this would never end.
        Tree::Word(_) | Tree::NewWord(_) | Tree::Many { is_new: true, .. } => return Some(tree),
        Tree::Many { .. } if tree.compare(part).is_eq() => return new(),
        Tree::Many { operator, children, .. } => (operator, children),
    };

    // Some of the children may be the part.
    if let Tree::Many { operator: wanted, children: parts, .. } = part
        && *wanted == operator
        && children.len() > parts.len()
    {
        let is_part = |child: &Tree| parts.iter().any(|part| part.compare(child).is_eq());
        if parts.iter().all(|part| children.iter().any(|child| child.compare(part).is_eq())) {
            children.retain(|child| !is_part(child));
            children.extend(new());
            let mut sorted = Tree::Many { operator, children, is_new: false };
            sorted.sort();
            let Tree::Many { children: found, .. } = sorted else { return None };
            children = found;
        }
    }

    let mut children: Vec<Tree> =
        children.into_iter().filter_map(|child| replace(child, part, by)).collect();
    match children.len() {
        0 => None,
        // With one side left, there is nothing to join.
        1 if operator != Operator::Not => children.pop(),
        _ => Some(Tree::Many { operator, children, is_new: false }),
    }
}

fn rewrite(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let (query, part, by) = (query_of(&args[0])?, query_of(&args[1])?, query_of(&args[2])?);

    // All words between equal operators become one list and then a chain, however they were nested before.
    if [&query, &part, &by].iter().any(|query| query.count() > 2 * DEPTH_MAX) {
        return Err(too_deep());
    }
    let (Some(root), Some(part)) = (query.root, part.root) else { return Ok(args[0].clone()) };
    let part = Tree::new(part).flatten();
    let by = by.root.map(Tree::new);
    let found = replace(Tree::new(root).flatten(), &part, by.as_ref());
    put_query(&TsQuery { root: found.and_then(Tree::node) })
}

pub(super) const FUNCTIONS: &[Function] =
    &[Function::new("ts_rewrite", &[TSQUERY, TSQUERY, TSQUERY], TSQUERY, rewrite)];
