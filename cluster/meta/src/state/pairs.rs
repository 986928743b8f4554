//! The persisted form of the state: pairs of a tagged key and a value.

use crate::range_map::{RangeEntry, RangeMap};
use crate::state::MetaState;
use base::codec::{Blob, CodecError, from_message, to_message};
use base::meta_api::{IdKind, LeaseEpoch};
use base::{NodeDescriptor, NodeId, RemovedNode};
use bytes::Bytes;

/// First bytes of the persisted keys.
pub(super) mod tag {
    pub(in crate::state) const CLUSTER: u8 = b'c';
    pub(in crate::state) const TIMESTAMP_END: u8 = b't';
    pub(in crate::state) const ID: u8 = b'i';
    pub(in crate::state) const NODE: u8 = b'n';
    pub(in crate::state) const SPAN: u8 = b'r';
    pub(in crate::state) const RANGE: u8 = b'R';
    pub(in crate::state) const SETTING: u8 = b's';
    pub(in crate::state) const LEASE_EPOCH: u8 = b'l';
    pub(in crate::state) const REMOVED: u8 = b'x';
}

/// A change of the persisted pairs; `None` removes.
pub(crate) type Change = (Bytes, Option<Bytes>);

impl MetaState {
    /// The whole state as key/value pairs, for a snapshot.
    pub(crate) fn pairs(&self) -> Vec<(Bytes, Bytes)> {
        let mut changes = Vec::new();
        changes.extend(self.cluster.map(|cluster| put(vec![tag::CLUSTER], &cluster)));
        changes.push(put(vec![tag::TIMESTAMP_END], &self.timestamp_end));
        changes.extend(self.next_ids.iter().map(|(kind, next)| put(id_key(*kind), next)));
        changes.extend(self.nodes.iter().map(|(id, node)| put(node_key(*id), node)));
        changes.extend(self.ranges.entries().flat_map(|entry| self.records(entry)));
        changes.extend(self.settings.iter().map(|(name, value)| {
            (tagged(tag::SETTING, name.as_bytes()).into(), Some(value.0.clone()))
        }));
        changes
            .extend(self.lease_epochs.iter().map(|(node, epoch)| lease_epoch_pair(*node, *epoch)));
        changes.extend(self.removed.values().map(removed_pair));
        changes.into_iter().filter_map(|(key, value)| Some((key, value?))).collect()
    }

    /// Builds the state from its pairs.
    pub(crate) fn from_pairs(pairs: Vec<(Bytes, Bytes)>) -> Result<MetaState, CodecError> {
        let mut state = MetaState::default();
        let mut pieces = Vec::new();
        for (key, value) in pairs {
            let (tag, rest) = key.split_first().ok_or(CodecError("meta key"))?;
            match *tag {
                tag::CLUSTER => state.cluster = Some(from_message(&value)?),
                tag::TIMESTAMP_END => state.timestamp_end = from_message(&value)?,
                tag::ID => {
                    let kind = kind_of(rest).ok_or(CodecError("kind of ids"))?;
                    state.next_ids.insert(kind, from_message(&value)?);
                }
                tag::NODE => {
                    let node: NodeDescriptor = from_message(&value)?;
                    state.nodes.insert(node.node, node);
                }
                tag::SPAN | tag::RANGE => {
                    state.has_range_records = *tag == tag::RANGE;
                    pieces.push(from_message::<RangeEntry>(&value)?);
                }
                tag::SETTING => {
                    let name = String::from_utf8(rest.to_vec());
                    let name = name.map_err(|_| CodecError("name of a setting"))?;
                    state.settings.insert(name, Blob(value));
                }
                tag::LEASE_EPOCH => {
                    let (node, epoch) = from_message(&value)?;
                    state.lease_epochs.insert(node, epoch);
                }
                tag::REMOVED => {
                    let removed: RemovedNode = from_message(&value)?;
                    state.removed.insert(removed.node, removed);
                }
                _ => return Err(CodecError("meta key")),
            }
        }

        state.ranges = RangeMap::from_pieces(pieces);
        Ok(state)
    }
}

/// A change that writes a value under a key.
pub(super) fn put<T: bincode::Encode>(key: Vec<u8>, value: &T) -> Change {
    (key.into(), Some(to_message(value).into()))
}

/// A persisted key: a tag for the kind of value, then the identity of the value.
pub(super) fn tagged(tag: u8, rest: &[u8]) -> Vec<u8> {
    let mut key = vec![tag];
    key.extend_from_slice(rest);
    key
}

pub(super) fn node_key(node: NodeId) -> Vec<u8> {
    tagged(tag::NODE, &node.0.to_be_bytes())
}

pub(super) fn lease_epoch_pair(node: NodeId, epoch: LeaseEpoch) -> Change {
    put(tagged(tag::LEASE_EPOCH, &node.0.to_be_bytes()), &(node, epoch))
}

pub(super) fn removed_pair(removed: &RemovedNode) -> Change {
    put(tagged(tag::REMOVED, &removed.node.0.to_be_bytes()), removed)
}

pub(super) fn id_key(kind: IdKind) -> Vec<u8> {
    let byte = match kind {
        IdKind::Node => b'n',
        IdKind::Range => b'r',
        IdKind::Oid => b'o',
        IdKind::Txn => b't',
    };
    vec![tag::ID, byte]
}

fn kind_of(rest: &[u8]) -> Option<IdKind> {
    match rest {
        b"n" => Some(IdKind::Node),
        b"r" => Some(IdKind::Range),
        b"o" => Some(IdKind::Oid),
        b"t" => Some(IdKind::Txn),
        _ => None,
    }
}
