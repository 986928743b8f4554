//! Applies the merge of two ranges, on every replica ([`crate::eval::merge`] has the protocol).
//!
//! **A frozen replica stays as long as the replica of the left range on this node may apply the merge**, which
//! needs its rows. It ends in one of three ways: the left replica applies the merge; the left replica gets a snapshot
//! from after the merge; or the left replica is gone, and another node tells it that it was absorbed.

use crate::raft::apply::flush::AfterWrite;
use crate::raft::events::{ApplyEvent, InstallSnapshot};
use crate::raft::local::{self, KnownState, ReplicaState, Tombstone};
use crate::raft::{Applier, RaftError, RaftLoop};
use base::api::span_transfer::TransferPhase;
use base::zoo::Bug;
use base::{KvError, KvResult, MergePhase, RangeDescriptor, RangeId};

/// The range that a snapshot shows as absorbed, for a replica that is still at `own`. Every merge waits for this
/// replica, so new keys can only come from the one that it knows of.
pub(crate) fn absorbed_in(own: &RangeDescriptor, snapshot: &RangeDescriptor) -> Option<RangeId> {
    let MergePhase::Absorbing { right, .. } = own.merge_phase() else { return None };
    let has_grown = match Bug::InnerMergeMissed.is_planted() {
        true => snapshot.spans.hull().end > own.spans.hull().end,
        false => !own.spans.is_superset(&snapshot.spans),
    };
    (snapshot.epoch > own.epoch && has_grown).then_some(right)
}

impl Applier {
    /// Refuses to begin a merge or a span transfer while the members change. A new replica would not have the other range.
    pub(crate) fn check_merge_phase(known: &KnownState, next: &RangeDescriptor) -> KvResult<()> {
        let is_settled = !known.membership.is_joint()
            && !known.descriptor.has_learner()
            && known.descriptor.merge_phase() == MergePhase::Idle;
        let is_decision = matches!(next.transfer(), Some((TransferPhase::Decided, _)));
        match is_settled || is_decision || next.merge_phase() == MergePhase::Idle {
            true => Ok(()),
            false => Err(KvError::Fatal(format!("{} is being changed", next.range))),
        }
    }

    /// Gives the rows of the right range to the left one.
    pub(crate) fn merge(
        &mut self,
        merged: RangeDescriptor,
        right: RangeId,
    ) -> Result<(), RaftError> {
        let left = merged.range;
        let frozen = self.states.get(&right).filter(|state| {
            let own = &state.known.descriptor;
            own.merge_phase() == MergePhase::Frozen { left } && merged.spans.is_superset(&own.spans)
        });
        let floor = frozen.map(|state| (state.applied, state.shared.safe_points.tables()));
        let Some((floor, tables)) = floor else {
            return Err(RaftError::Corrupt(format!(
                "{left} absorbs {right}, which is not frozen here"
            )));
        };

        if let Some(state) = self.states.get_mut(&left) {
            state.applied.max_ts = state.applied.max_ts.max(floor.max_ts);
            state.applied.safe_point = state.applied.safe_point.max(floor.safe_point);
            state.shared.safe_points.raise(floor.safe_point);
            state.shared.safe_points.store_tables((&mut self.batch, left), tables.iter());
        }
        self.absorb(right);
        self.set_descriptor(left, merged);
        Ok(())
    }

    /// The replica whose keys a snapshot takes over.
    pub(crate) fn absorbed_by(&self, install: &InstallSnapshot) -> Option<RangeId> {
        absorbed_in(&self.states.get(&install.range)?.known.descriptor, &install.known.descriptor)
    }

    /// Ends a replica and leaves its rows. Its log is the Raft loop's, so it stays as an empty replica until the loop
    /// has removed it.
    pub(crate) fn absorb(&mut self, range: RangeId) {
        let Some(state) = self.states.remove(&range) else { return };
        local::put_replica(
            &mut self.batch,
            range,
            &ReplicaState { replica: state.shared.replica, known: None },
        );
        local::put_tombstone(&mut self.batch, range, &Tombstone::absorbed());
        self.after_write.push(AfterWrite::Destroyed { state: Some(Box::new(state)) });
        self.after_write.push(AfterWrite::Tell(ApplyEvent::Absorbed { range }));
    }
}

impl RaftLoop {
    /// Removes the group of a replica that was absorbed.
    pub(crate) fn on_absorbed(&mut self, range: RangeId) {
        self.end_group(range);
        self.absent.damaged.remove(&range);
        self.begin_destroy(range, Tombstone::absorbed());
    }

    /// True if the rows of a replica may still be needed for a merge.
    pub(crate) fn awaits_merge(&self, own: &RangeDescriptor) -> bool {
        let MergePhase::Frozen { left } = own.merge_phase() else { return false };
        self.core.directory.may_absorb(left, own.range)
    }
}
