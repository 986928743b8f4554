//! Keeps a node's replicas disjoint through span transfers, although it applies their logs in any order.
//!
//! A replica *claims* its spans, and the keys that its log may still give it: those that it has reserved or withdrawn.
//! **It gains keys, by a snapshot or by a transfer, only if no other replica claims them.** The two sides of one transfer
//! are exempt, since only one of them gets the keys.

use crate::raft::Applier;
use crate::raft::apply::flush::AfterWrite;
use crate::raft::events::{ApplyTask, InstallSnapshot, LoopInput};
use crate::raft::group::waiter::Reply;
use base::api::span_transfer::{SpanTransfer, TransferPhase};
use base::{RangeDescriptor, RangeId, SpanSet};

/// Keys that a replica is about to gain.
pub(crate) struct KeyClaim {
    range: RangeId,
    keys: SpanSet,
    transfer: Option<SpanTransfer>,
}

impl KeyClaim {
    fn new(range: &RangeDescriptor, keys: SpanSet) -> KeyClaim {
        KeyClaim {
            range: range.range,
            keys,
            transfer: range.transfer().map(|(_, own)| own.clone()),
        }
    }

    fn conflicts_with(&self, other: &RangeDescriptor) -> bool {
        if other.range == self.range || [other.range, self.range].contains(&RangeId::META) {
            return false;
        }
        match other.transfer() {
            Some((_, transfer)) if Some(transfer) == self.transfer.as_ref() => false,
            Some((TransferPhase::Reserved | TransferPhase::Withdrawn, transfer))
                if !transfer.keys.is_disjoint(&self.keys) =>
            {
                true
            }
            _ => !other.spans.is_disjoint(&self.keys),
        }
    }
}

impl Applier {
    /// What an exclusive task needs to be vacant in all partitions.
    pub(crate) fn claim_of(&self, task: &ApplyTask) -> Option<KeyClaim> {
        match task {
            ApplyTask::Install(install, _) => Some(self.snapshot_claim(install)),
            ApplyTask::ConfirmVacancy { range, epoch, .. } => self.reservation(*range, *epoch),
            _ => None,
        }
    }

    /// Keys that the replica has already do not count: two ranges with aborted reservations would block each other.
    pub(crate) fn snapshot_claim(&self, install: &InstallSnapshot) -> KeyClaim {
        let mut keys = install.known.descriptor.spans_with_withdrawn();
        let replaced = std::iter::once(install.range).chain(self.absorbed_by(install));
        for state in replaced.filter_map(|range| self.states.get(&range)) {
            keys = keys.subtract(&state.known.descriptor.spans_with_withdrawn());
        }
        KeyClaim::new(&install.known.descriptor, keys)
    }

    fn reservation(&self, range: RangeId, epoch: u64) -> Option<KeyClaim> {
        let own = &self.states.get(&range)?.known.descriptor;
        let (phase, transfer) = own.transfer()?;
        (own.epoch == epoch && phase == TransferPhase::Reserved)
            .then(|| KeyClaim::new(own, transfer.keys.clone()))
    }

    /// True if a replica of this partition is in the way.
    pub(crate) fn contests(&self, claim: &KeyClaim) -> bool {
        let mut replicas = self.states.values().map(|state| &state.known.descriptor);
        if let Some(other) = replicas.find(|other| claim.conflicts_with(other)) {
            // It may have slept through its removal, and asks about that only while it is awake.
            self.core.inbox(other.range).push(LoopInput::Wake(other.range));
            return true;
        }

        // An installation also clears the spans that its replica had before.
        self.exchanges.values().any(|exchange| {
            claim.conflicts_with(&exchange.install.known.descriptor)
                || (claim.range != RangeId::META && !exchange.spans.is_disjoint(&claim.keys))
        })
    }

    pub(crate) fn confirm_vacancy(&mut self, range: RangeId, epoch: u64, reply: Reply<bool>) {
        let claim = self.reservation(range, epoch);
        if self.are_keys_elsewhere || claim.is_none_or(|claim| self.contests(&claim)) {
            return drop(reply.send(Ok(false)));
        }

        // A crash must not bring back a replica that owned the keys.
        self.must_sync = true;
        self.after_write.push(AfterWrite::Vacant(reply));
    }
}
