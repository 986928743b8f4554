//! The counters of the cluster: the sum of each node's part, also over restarts and while nodes are away.
//!
//! An index that only a monthly report uses must not look unused because the node that ran the report has restarted or
//! was replaced. So a node saves its part on its own disk, and the others keep the copy that they have last got of it. A copy
//! stands in while its node does not answer. Statements take no part in this.
//!
//! A node that is away misses resets. Each part therefore has the time of an object's last reset ([`Counter::Epoch`]), and
//! the counts of a part that is behind another are left out. Its node drops them when it learns of that.

use super::counters::{self, Counter, Counters, Entry, NODE};
use super::{Answer, Question, gathered, warn_left_out};
use crate::state::engine::Engine;
use crate::state::session_state::SessionState;
use base::codec::{CodecError, Needs, from_message, to_message};
use base::{NodeId, Version};
use catalog::Oid;
use rustc_hash::FxHashMap;
use std::collections::BTreeMap;
use std::sync::Arc;

/// Most entries of all copies together: 16 MiB.
const COPIED_MAX: usize = 1 << 20;

/// The counts of one node.
type Part = Arc<[Entry]>;

/// The saved form: the node's own part, and its copies.
type Saved = (Vec<Entry>, Vec<(NodeId, Vec<Entry>)>);

/// The times of resets by object.
#[derive(Default)]
struct Epochs(FxHashMap<Oid, u64>);

impl Epochs {
    fn of<'a>(entries: impl IntoIterator<Item = &'a Entry>) -> Epochs {
        let mut epochs = Epochs::default();
        for (object, _, millis) in entries.into_iter().filter(|own| own.1 == Counter::Epoch as u8) {
            let known = epochs.0.entry(*object).or_default();
            *known = (*known).max(*millis);
        }
        epochs
    }

    /// The resets among `all` that a part with these epochs has missed. One that began to count later has missed nothing.
    fn missed(&self, all: &Epochs) -> FxHashMap<Oid, u64> {
        let own = |object| self.0.get(&object).copied().unwrap_or(0);
        let resets = all.0.iter().map(|(object, millis)| (*object, *millis));
        resets
            .filter(|(object, millis)| *object != NODE && own(*object).max(own(NODE)) < *millis)
            .collect()
    }
}

/// The sum of all parts, and the resets that the part of `own` has missed.
fn sum(parts: &BTreeMap<NodeId, Part>, own: NodeId) -> (Counters, Vec<(Oid, u64)>) {
    let all = Epochs::of(parts.values().flat_map(|part| part.iter()));
    let (mut sum, mut own_missed) = (Counters::default(), Vec::new());
    for (node, part) in parts {
        let missed = Epochs::of(part.iter()).missed(&all);
        let current = part.iter().filter(|(object, ..)| !missed.contains_key(object));
        current.for_each(|entry| sum.add(*entry));
        if *node == own {
            own_missed.extend(missed);
        }
    }
    (sum, own_missed)
}

/// Those of all nodes, as the statement has [gathered] them.
pub async fn of_statement(shared: &SessionState) -> Arc<Counters> {
    let anew = async {
        let (sum, left_out) = shared.engine.gather_counters().await;
        left_out.into_iter().for_each(|node| warn_left_out(shared, node));
        sum
    };
    gathered::once(shared, |kept| &mut kept.counters, 0, anew).await
}

impl Engine {
    /// False until the cluster's version allows it.
    pub fn saves_statistics(&self) -> bool {
        self.client().active_version() >= Version::LASTING_STATISTICS
    }

    /// Renews the copies and makes up for missed resets. Answers the sum, and the nodes of which nothing is known.
    pub async fn gather_counters(&self) -> (Counters, Vec<NodeId>) {
        let answers = self.ask(Question::Counters).await;
        let (mut parts, mut left_out) = (self.copied_counters.lock().clone(), Vec::new());
        for (node, answer) in answers {
            match answer {
                Some(Answer::Counters(entries)) => {
                    let part = Part::from(entries);
                    self.copy_counters(node, part.clone());
                    parts.insert(node, part);
                }
                None if !parts.contains_key(&node) => left_out.push(node),
                _ => {}
            }
        }

        let (sum, mut missed) = sum(&parts, self.node());

        // The node may have taken part in a reset since it answered, and must keep what it has counted after that.
        missed.retain(|(object, millis)| {
            self.ended_counters.lock().get(*object, Counter::Epoch) < *millis
        });
        if !missed.is_empty() {
            counters::reset_at(self, missed);
        }
        (sum, left_out)
    }

    pub(super) fn copy_counters(&self, node: NodeId, part: Part) {
        let mut copies = self.copied_counters.lock();
        let others = copies.iter().filter(|(other, _)| **other != node);
        let entries = others.map(|(_, copy)| copy.len()).sum::<usize>() + part.len();
        if node != self.node() && entries <= COPIED_MAX {
            copies.insert(node, part);
        }
    }

    /// Gives all others the last counts of a node that stops.
    pub async fn leave_counters(&self) {
        self.ask(Question::KeepCounters(Needs, self.node(), counters::of_node(self))).await;
    }

    /// What [`Engine::restore_counters`] reads. Equal counts give equal bytes.
    pub fn counters_to_save(&self) -> Vec<u8> {
        let catalog = self.catalog().current();
        let existing = |part: &[Entry]| {
            let mut entries = part.to_vec();
            entries.retain(|(object, ..)| counters::exists(&catalog, *object));
            entries.sort_unstable();
            entries
        };

        let copies = self.copied_counters.lock().clone();
        let copies = copies.iter().map(|(node, part)| (*node, existing(part))).collect();
        to_message::<Saved>(&(existing(&counters::of_node(self)), copies))
    }

    /// Precedes the first session, and the first question of another node.
    pub fn restore_counters(&self, saved: &[u8]) -> Result<(), CodecError> {
        let (own, copies): Saved = from_message(saved)?;
        *self.ended_counters.lock() = Counters::of(own);
        copies.into_iter().for_each(|(node, part)| self.copy_counters(node, part.into()));
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_part_that_has_missed_a_reset_is_left_out() {
        let (scans, epoch) = (Counter::Scans as u8, Counter::Epoch as u8);
        let parts: [&[Entry]; 3] = [
            &[(NODE, epoch, 1), (7, epoch, 50), (7, scans, 1), (8, scans, 1)],
            &[(NODE, epoch, 2), (7, scans, 10), (8, scans, 10)],
            &[(NODE, epoch, 60), (7, scans, 100), (8, scans, 100)],
        ];
        let parts = (1..).map(NodeId).zip(parts.map(Part::from)).collect();

        let (counters, missed) = sum(&parts, NodeId(2));
        assert_eq!([7, 8].map(|table| counters.get(table, Counter::Scans)), [101, 111]);
        assert_eq!(missed, [(7, 50)]);
        assert!(sum(&parts, NodeId(3)).1.is_empty());
    }
}
