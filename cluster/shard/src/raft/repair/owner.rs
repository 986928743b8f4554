//! Finds out whose a stored key is.

use crate::raft::local;
use crate::raft::snapshot::content;
use base::{Key, RangeDescriptor, RangeId, Span};
use storage::{Engine, Keyspace, StorageResult, mvcc, raft_log};

/// Who has the entries from a stored key on.
pub enum Owner {
    /// Other replicas have this span too.
    Replica(RangeDescriptor, Span),
    /// This span holds the log and the vote of a replica.
    Log(RangeId, Span),
    /// No replica needs an entry before this key.
    Nobody(Key),
    /// They exist nowhere else.
    Node,
}

/// Reads the records of all replicas. Keys change their owner in the batch that changes those.
pub fn owner_of(engine: &Engine, keyspace: Keyspace, key: &Key) -> StorageResult<Owner> {
    let pairs = local::span_of_pairs(RangeId::META);
    let mut next = match keyspace {
        Keyspace::Local if !pairs.contains(key) => return Ok(Owner::Node),
        Keyspace::Local => pairs.end,
        _ => Key::max(),
    };
    let mut meets = |span: &Span| {
        if *key < span.start && span.start < next {
            next = span.start.clone();
        }
        span.contains(key)
    };

    if keyspace == Keyspace::Raft {
        for range in local::ranges(engine)? {
            let log = raft_log::span_of(range);
            if meets(&log) {
                return Ok(Owner::Log(range, log));
            }
        }
    }

    for descriptor in stored_descriptors(engine)? {
        if let Some(span) = stored_spans(&descriptor, keyspace).into_iter().find(&mut meets) {
            return Ok(Owner::Replica(descriptor, span));
        }
    }
    Ok(Owner::Nobody(next))
}

/// The groups of which a store holds data, meta included. It needs no running replica.
pub fn stored_descriptors(engine: &Engine) -> StorageResult<Vec<RangeDescriptor>> {
    // A snapshot that is being installed has its keys before the record of its replica says so.
    let installs = content::interrupted(engine)?.into_iter();
    let mut descriptors: Vec<_> = installs.map(|install| install.known.descriptor).collect();
    let view = engine.snapshot();
    for range in local::ranges(engine)? {
        let known = local::replica(&view, range)?.and_then(|state| state.known);
        descriptors.extend(known.map(|known| known.descriptor));
    }
    Ok(descriptors)
}

pub(super) fn owns(descriptor: &RangeDescriptor, keyspace: Keyspace, span: &Span) -> bool {
    stored_spans(descriptor, keyspace).iter().any(|own| own.covers(span))
}

/// The keys in a keyspace that all replicas of a group have alike.
fn stored_spans(descriptor: &RangeDescriptor, keyspace: Keyspace) -> Vec<Span> {
    if descriptor.range == RangeId::META {
        let pairs = local::span_of_pairs(RangeId::META);
        return (keyspace == Keyspace::Local).then_some(pairs).into_iter().collect();
    }
    let parts = descriptor.spans.iter().flat_map(mvcc::range_parts);
    let own = parts.filter(|(own, ..)| *own == keyspace);
    own.map(|(_, lower, upper)| Span::new(lower.into(), upper.into())).collect()
}
