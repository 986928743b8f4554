//! The state with which the survivors go on after their cluster has lost majorities.

use super::MetaState;
use crate::range_map::RangeMap;
use crate::roster::Roster;
use crate::service::drain_setting;
use base::codec::{Blob, CodecError};
use base::meta_api::{IdKind, MetaRequest, RangeReport};
use base::{
    ClusterId, NodeDescriptor, NodeId, RangeDescriptor, RangeId, RemovedNode, Timestamp, Version,
};
use std::time::Duration;

/// A lost end of meta's log may have given out ids and timestamps of which no survivor knows.
const SKIPPED: [(IdKind, u64); 4] = [
    (IdKind::Node, 1 << 10),
    (IdKind::Range, 1 << 10),
    (IdKind::Oid, 1 << 24),
    (IdKind::Txn, 1 << 40),
];
const SKIPPED_TIME: Duration = Duration::from_secs(60);

/// Consumers of slots compare only the low 32 bits of transaction ids, so those must not go back either.
const SKIPPED_TRANSACTIONS: u64 = 1 << 26;

impl MetaState {
    /// The state that a replica has stored.
    pub fn of_stored(pairs: &[(Blob, Blob)]) -> Result<MetaState, CodecError> {
        MetaState::from_pairs(
            pairs.iter().map(|(name, value)| (name.0.clone(), value.0.clone())).collect(),
        )
    }

    /// Goes far beyond all that it has given out, and beyond these.
    pub fn skip_beyond(&mut self, time: Timestamp, ids: &[(IdKind, u64)]) {
        self.timestamp_end = self.timestamp_end.max(time).plus(SKIPPED_TIME);
        for (kind, id) in ids {
            self.next_ids.insert(*kind, self.next_id(*kind).max(id + 1));
        }
        for (kind, count) in SKIPPED {
            self.allocate(kind, count);
        }

        if let Some(end) = self.transaction_id_end() {
            let end = base::transaction_id::beyond(end + SKIPPED_TRANSACTIONS, self.timestamp_end);
            let (name, value) = MetaState::transaction_id_setting(end);
            self.set(name, value);
        }
    }

    /// Gives out a range id, without the log.
    pub fn take_range_id(&mut self) -> RangeId {
        let id = self.next_id(IdKind::Range);
        self.allocate(IdKind::Range, 1);
        RangeId(id)
    }

    /// The same for a timestamp.
    pub fn take_timestamp(&mut self) -> Timestamp {
        self.timestamp_end = self.timestamp_end.next();
        self.timestamp_end.prev()
    }

    /// What the replicas of the new cluster's meta group store.
    pub fn recovered<'a>(
        mut self,
        cluster: ClusterId,
        (survivors, lost): (&[NodeDescriptor], &[NodeId]),
        ranges: impl Iterator<Item = &'a RangeDescriptor>,
    ) -> Vec<(Blob, Blob)> {
        self.cluster = Some(cluster);
        for node in lost {
            // Its replacement may come with the same certificate.
            self.removed.entry(*node).or_insert(RemovedNode { node: *node, certificate: None });
            self.forget(*node);
        }
        for survivor in survivors {
            self.removed.remove(&survivor.node);
            self.set(drain_setting(survivor.node), None);
            self.nodes
                .entry(survivor.node)
                .or_insert_with(|| survivor.clone())
                .rpc_addr
                .clone_from(&survivor.rpc_addr);
        }

        // Each survivor has raised its format to this version.
        if let MetaRequest::SetSetting { name, value } = Roster::activate(Version::INTEGRITY) {
            self.set(name, value);
        }

        if self.catalog_version() == 0 {
            self.set(crate::tablespaces::RECOVERED.into(), Some(Blob::default()));
        }

        self.ranges = RangeMap::default();
        for descriptor in ranges.cloned() {
            let leader = descriptor.voters().next().unwrap_or_default();
            self.ranges.update(&RangeReport {
                descriptor,
                leader,
                term: 0,
                bytes: 0,
                span_bytes: Default::default(),
            });
        }
        self.pairs().into_iter().map(|(name, value)| (Blob(name), Blob(value))).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn transaction_ids_pass_those_of_a_lost_log_also_in_their_low_bits() {
        let (mut state, time) = (MetaState::default(), Timestamp::new(1_800_000_000_000, 0));
        let known = base::transaction_id::first(time);
        let (name, value) = MetaState::transaction_id_setting(known);
        state.set(name, value);

        state.skip_beyond(time, &[]);
        let (lost, next) = (known + 1_000_000, state.transaction_id_end().expect("a counter"));
        assert!(next > lost && (next as u32).wrapping_sub(lost as u32) < 1 << 31);
    }
}
