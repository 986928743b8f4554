//! Which row locks a range may have taken from their holders (`docs/design/transactions.md#lost-locks`).

use crate::{NodeId, Timestamp};
use bincode::{Decode, Encode};
use std::collections::BTreeMap;

/// For each node, the timestamp below which no lock of its transactions is reclaimed. It is part of a range's replicated
/// state.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Forfeits {
    /// That of all nodes that are not listed, also of those of which the range has never heard.
    others: Timestamp,
    nodes: BTreeMap<NodeId, Timestamp>,
}

impl Forfeits {
    /// One node forfeits the locks that it has got before `at`.
    pub fn only(node: NodeId, at: Timestamp) -> Forfeits {
        Forfeits { others: Timestamp::ZERO, nodes: BTreeMap::from([(node, at)]) }
    }

    /// All nodes do so but these.
    pub fn all_but(spared: &[NodeId], at: Timestamp) -> Forfeits {
        let nodes = spared.iter().map(|node| (*node, Timestamp::ZERO)).collect();
        Forfeits { others: at, nodes }
    }

    /// False until a range has logged its first forfeit, which is for all nodes. Leaders may have dropped any lock before.
    pub fn are_kept(&self) -> bool {
        self.others > Timestamp::ZERO
    }

    /// True if a lock that the node has got at `since` cannot have been taken from it.
    pub fn spare(&self, node: NodeId, since: Timestamp) -> bool {
        self.are_kept() && since >= self.of(node)
    }

    /// Takes the later forfeit of each node.
    pub fn raise(&mut self, other: &Forfeits) {
        let others = self.others.max(other.others);
        let listed = self.nodes.keys().chain(other.nodes.keys());
        let later = listed.map(|node| (*node, self.of(*node).max(other.of(*node))));
        *self = Forfeits { others, nodes: later.filter(|(_, at)| *at != others).collect() };
    }

    fn of(&self, node: NodeId) -> Timestamp {
        self.nodes.get(&node).copied().unwrap_or(self.others)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_node_keeps_its_latest_forfeit() {
        let [a, b, unknown] = [1, 2, 3].map(NodeId);
        let mut forfeits = Forfeits::default();
        assert!(!forfeits.spare(a, Timestamp::MAX));

        forfeits.raise(&Forfeits::all_but(&[], Timestamp(10)));
        forfeits.raise(&Forfeits::only(b, Timestamp(20)));
        forfeits.raise(&Forfeits::all_but(&[a, b], Timestamp(30)));
        assert_eq!([a, b, unknown].map(|node| forfeits.of(node).0), [10, 20, 30]);
        assert!(forfeits.spare(b, Timestamp(20)) && !forfeits.spare(b, Timestamp(19)));

        // The list does not grow with the nodes that have left.
        forfeits.raise(&Forfeits::all_but(&[a], Timestamp(40)));
        assert_eq!(forfeits.nodes.len(), 1);
    }
}
