//! One key space from the directories of a cluster.
//!
//! Each range holds an election: the replica with the most up-to-date log wins, and its whole log
//! counts. A committed entry is in the logs of a majority, so the winner has it **if the directories
//! are those of a majority of the voters**. Entries that were not committed count too, as they might
//! after a restart: no client was told that they had failed.

use crate::message::Span;
use crate::node::{Node, Replica};
use crate::range::{META, Range, setting_key};
use crate::{Error, Keyspace, Pairs, Result, Store};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

/// The end of the key space.
const KEY_MAX: &[u8] = &[0xff];
/// The only cluster setting of format 1 that operators could change.
const GC_RETENTION: &str = "gc.retention_ms";

/// The last state of a cluster that no longer runs.
pub struct Cluster {
    meta: Range,
    /// In the order of their keys, without gaps.
    ranges: Vec<Range>,
}

type Candidate = (Rc<Node>, Replica);

impl Cluster {
    /// Fails unless the stores hold every write that the cluster has acknowledged.
    pub fn recover(stores: Vec<Box<dyn Store>>) -> Result<Cluster> {
        let nodes = nodes(stores)?;
        let mut candidates: BTreeMap<u64, Vec<Candidate>> = BTreeMap::new();
        for node in nodes.values() {
            for replica in node.replicas()? {
                let range = replica.descriptor.range;
                candidates.entry(range).or_default().push((node.clone(), replica));
            }
        }

        let mut ranges = Vec::new();
        for (id, replicas) in &candidates {
            let (node, replica) = elect(*id, replicas)?;
            let (range, split_off) = Range::replay(node, replica)?;
            ranges.push(range);

            // Where another node has applied the split, the right half may have gone on since.
            let is_new = |right: &Range| !candidates.contains_key(&right.descriptor.range);
            ranges.extend(split_off.into_iter().filter(is_new));
        }
        ranges.iter().try_for_each(|range| check_majority(range, &nodes))?;

        if ranges.first().is_none_or(|first| first.descriptor.range != META) {
            return Err(incomplete("no directory holds a replica of meta"));
        }
        let meta = ranges.remove(0);
        ranges.sort_by(|a, b| a.descriptor.span.start.cmp(&b.descriptor.span.start));
        check_coverage(&ranges)?;
        Ok(Cluster { meta, ranges })
    }

    /// The cluster settings that were changed, as names and values.
    pub fn settings(&self) -> Result<Vec<(&'static str, String)>> {
        let value = self.meta.get(Keyspace::Local, &setting_key(GC_RETENTION))?;
        let text = |value: Vec<u8>| String::from_utf8_lossy(&value).into_owned();
        Ok(value.into_iter().map(|value| (GC_RETENTION, text(value))).collect())
    }

    /// The range that holds a key.
    pub(crate) fn range_of(&self, key: &[u8]) -> &Range {
        let behind = self.ranges.partition_point(|range| &range.descriptor.span.start[..] <= key);
        &self.ranges[behind - 1]
    }

    /// What all ranges store for the keys of a span, which lie behind `tag` in the keyspace.
    pub(crate) fn scan(&self, keyspace: Keyspace, tag: &'static [u8], span: Span) -> Pairs<'_> {
        let parts = self.ranges.iter().filter_map(move |range| {
            let start = (&span.start).max(&range.descriptor.span.start);
            let end = (&span.end).min(&range.descriptor.span.end);
            let tagged = |key: &[u8]| [tag, key].concat();
            (start < end).then(|| range.scan(keyspace, tagged(start), tagged(end)))
        });
        Box::new(parts.flatten())
    }
}

/// The nodes by their ids.
fn nodes(stores: Vec<Box<dyn Store>>) -> Result<BTreeMap<u64, Rc<Node>>> {
    let mut nodes: BTreeMap<u64, Rc<Node>> = BTreeMap::new();
    for store in stores {
        let node = Node::load(store)?;
        let both = |other: &Node| format!("{} and {}", other.store.name(), node.store.name());
        if let Some(other) = nodes.values().find(|n| n.identity.cluster != node.identity.cluster) {
            return Err(Error::Unusable(format!("{} are of different clusters", both(other))));
        }

        let id = node.identity.node;
        if let Some(other) = nodes.get(&id) {
            return Err(Error::Unusable(format!("{} are both of node {id}", both(other))));
        }
        nodes.insert(id, Rc::new(node));
    }
    Ok(nodes)
}

/// The replica with the most up-to-date log; among equals, the one that has least left to apply.
fn elect(range: u64, replicas: &[Candidate]) -> Result<&Candidate> {
    let best = replicas.iter().max_by_key(|(_, r)| (r.last, r.is_whole, r.applied));
    let best @ (node, winner) = best.expect("a range is known by a replica");
    if !winner.is_whole {
        let (name, range) = (node.store.name(), name_of(range));
        return Err(incomplete(&format!("{name} holds only a part of a snapshot of {range}")));
    }

    if replicas.iter().any(|(_, replica)| replica.committed > winner.last.index) {
        return Err(Error::Damaged(format!(
            "committed log entries of {} are lost",
            name_of(range)
        )));
    }
    Ok(best)
}

/// A voter without a replica counts: it has not heard of the range, so its log is empty. One that has
/// destroyed its replica does not.
fn check_majority(range: &Range, nodes: &BTreeMap<u64, Rc<Node>>) -> Result<()> {
    let (descriptor, membership) = (&range.descriptor, &range.membership);
    let name = name_of(descriptor.range);
    let mut present = BTreeSet::new();
    let mut absent = Vec::new();
    for replica in &descriptor.replicas {
        match nodes.get(&replica.node) {
            Some(node) if node.has_destroyed(descriptor.range, replica.replica)? => {}
            Some(_) => drop(present.insert(replica.replica)),
            None => absent.push(replica.node.to_string()),
        }
    }

    let has_majority = |voters: &BTreeSet<u64>| {
        voters.is_empty() || voters.intersection(&present).count() > voters.len() / 2
    };
    if has_majority(&membership.voters) && has_majority(&membership.outgoing) {
        return Ok(());
    }
    Err(incomplete(&match &absent[..] {
        [] => format!("the last writes of {name} may be on nodes to which it has moved"),
        [node] => format!("the last writes of {name} may be on node {node}"),
        _ => format!("the last writes of {name} may be on nodes {}", absent.join(", ")),
    }))
}

/// Every key must be in exactly one of the sorted ranges.
fn check_coverage(ranges: &[Range]) -> Result<()> {
    let gap = |from: &[u8]| {
        incomplete(&format!("no directory holds the range from key '{}'", const_hex::encode(from)))
    };
    let mut covered: &[u8] = &[];
    for range in ranges {
        let span = &range.descriptor.span;
        if &span.start[..] > covered {
            return Err(gap(covered));
        }

        if &span.start[..] < covered {
            let name = name_of(range.descriptor.range);
            return Err(Error::Damaged(format!("{name} overlaps the range before it")));
        }
        covered = &span.end;
    }
    if covered == KEY_MAX { Ok(()) } else { Err(gap(covered)) }
}

fn name_of(range: u64) -> String {
    if range == META { "meta".to_owned() } else { format!("range {range}") }
}

fn incomplete(what: &str) -> Error {
    Error::Incomplete(format!("{what}: give the directories of more nodes of the cluster"))
}
