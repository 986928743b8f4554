//! Compares two maps without reading the nodes that they share.

use super::{Map, Node};
use std::cmp::Ordering;
use std::sync::Arc;

/// What a walk in the order of the keys has yet to visit.
enum Unvisited<'a, K, V> {
    Node(&'a Arc<Node<K, V>>),
    Entry(&'a (K, V)),
}

/// The next one is the last.
struct Walk<'a, K, V>(Vec<Unvisited<'a, K, V>>);

impl<K: Ord + Clone, V: Clone> Map<K, V> {
    /// The keys outside of the nodes that two maps share, in order, with their values in this map and in the
    /// other. All differences are among them. If one map was made from the other, they are few.
    pub fn unshared<'a>(
        &'a self,
        other: &'a Map<K, V>,
    ) -> impl Iterator<Item = (&'a K, Option<&'a V>, Option<&'a V>)> {
        let mut own = Walk(vec![Unvisited::Node(&self.root)]);
        let mut other = Walk(vec![Unvisited::Node(&other.root)]);

        std::iter::from_fn(move || {
            loop {
                let order = match (own.0.last(), other.0.last()) {
                    (None, None) => return None,
                    (Some(Unvisited::Node(a)), Some(Unvisited::Node(b))) if Arc::ptr_eq(a, b) => {
                        own.0.pop();
                        other.0.pop();
                        continue;
                    }
                    (Some(a), Some(b)) => a.first().cmp(&b.first()),
                    (Some(_), None) => Ordering::Less,
                    (None, Some(_)) => Ordering::Greater,
                };

                // The side that is ahead waits: the other one may come to the same node.
                let is_opened = (order.is_le() && own.open()) | (order.is_ge() && other.open());
                if is_opened {
                    continue;
                }

                let a = order.is_le().then(|| own.entry()).flatten();
                let b = order.is_ge().then(|| other.entry()).flatten();
                let (key, _) = a.or(b)?;
                return Some((key, a.map(|(_, value)| value), b.map(|(_, value)| value)));
            }
        })
    }
}

impl<'a, K: Ord + Clone, V: Clone> Unvisited<'a, K, V> {
    fn first(&self) -> Option<&'a K> {
        match *self {
            Unvisited::Node(node) => node.first(),
            Unvisited::Entry((key, _)) => Some(key),
        }
    }
}

impl<'a, K, V> Walk<'a, K, V> {
    /// Puts the contents of the next node in its place; false if no node is next.
    fn open(&mut self) -> bool {
        let Some(&Unvisited::Node(node)) = self.0.last() else { return false };
        self.0.pop();
        match &**node {
            Node::Leaf(entries) => self.0.extend(entries.iter().rev().map(Unvisited::Entry)),
            Node::Branch(below) => {
                self.0.extend(below.iter().rev().map(|(_, node)| Unvisited::Node(node)));
            }
        }
        true
    }

    fn entry(&mut self) -> Option<&'a (K, V)> {
        match self.0.pop()? {
            Unvisited::Entry(entry) => Some(entry),
            Unvisited::Node(_) => None,
        }
    }
}
