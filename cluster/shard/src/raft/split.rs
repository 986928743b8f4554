//! Applies the split of a range, on every replica.
//!
//! 1. **Propose**: the evaluation proposes a command with both descriptors. Until it is applied,
//!    the leader serves no reads by lease, because another node may serve the new range before this
//!    leader learns that the split is committed.
//! 2. **Apply**: one batch contains the new descriptor of the old range, and the whole initial
//!    state of the new one. It is equal on every node.
//! 3. **Start**: the Raft loop starts the new group. The leader of the old range starts an election
//!    in it.

use crate::raft::apply::Applier;
use crate::raft::apply::flush::AfterWrite;
use crate::raft::bootstrap::{members_of, put_initial};
use crate::raft::error::RaftError;
use crate::raft::events::{ApplyEvent, OpenReplica};
use crate::raft::group::shared::ReplicaShared;
use crate::raft::local::{self, AppliedState, KnownState};
use crate::raft::raft_loop::RaftLoop;
use crate::raft::snapshot::exchange::clear_spans;
use base::MergePhase;
use base::api::forfeits::Forfeits;
use base::codec::Since;
use base::{KvError, KvResult, MonoTime, RangeDescriptor};
use std::sync::Arc;

impl Applier {
    /// Refuses a split that does not match the present descriptor.
    pub(crate) fn check_split(
        known: &KnownState,
        left: &RangeDescriptor,
        right: &RangeDescriptor,
    ) -> KvResult<()> {
        let old = &known.descriptor;

        // Together the halves must be exactly the old range.
        let fits = left.range == old.range
            && right.range != old.range
            && left.epoch == old.epoch + 1
            && left.replicas == old.replicas
            && left.spans.is_disjoint(&right.spans)
            && left.spans.union(&right.spans) == old.spans
            && !left.spans.is_empty()
            && !right.spans.is_empty();

        if !fits {
            return Err(KvError::Fatal(format!("split of {} does not fit", old.range)));
        }

        // The new range takes its members from the descriptor, which does not show a joint state.
        if known.membership.is_joint() || old.merge_phase() != MergePhase::Idle {
            return Err(KvError::Unavailable(format!("{} is being changed", old.range)));
        }
        Ok(())
    }

    /// Adds the new range to the batch. The caller changes the descriptor of the old one.
    pub(crate) fn split_right(
        &mut self,
        right: RangeDescriptor,
        (floor, tables): (AppliedState, base::safe_points::TableSafePoints),
        forfeits: Since<10, Forfeits>,
        campaign: bool,
    ) -> Result<(), RaftError> {
        let Some(own) = right.replica_on(self.node).copied() else { return Ok(()) };
        let range = right.range;
        let newer = local::replica(&self.engine.snapshot(), range)?
            .is_some_and(|s| s.replica > own.replica);
        if newer || own.replica <= local::tombstone(&self.engine, range)?.replica {
            // This node's replica of the new range was removed before it was created here: the
            // other nodes were faster. So its data is not needed.
            clear_spans(&mut self.batch, &right.spans);
            return Ok(());
        }

        let membership = members_of(&right);
        let known = KnownState { descriptor: right.clone(), membership, forfeits };
        let applied = put_initial(&mut self.batch, own.replica, known.clone(), floor);

        let shared = ReplicaShared::new(self.node, own.replica, right, &applied);
        let tables = known.descriptor.spans.iter().flat_map(|span| tables.within(span));
        shared.safe_points.store_tables((&mut self.batch, range), tables);
        let open = OpenReplica { shared: shared.clone(), known, applied };
        self.after_write.push(AfterWrite::Open(Box::new(open)));

        let event = ApplyEvent::Split { right: shared, campaign };
        self.after_write.push(AfterWrite::Tell(event));
        Ok(())
    }
}

impl RaftLoop {
    /// Starts the group of the new range.
    pub(crate) fn on_split(
        &mut self,
        shared: Arc<ReplicaShared>,
        campaign: bool,
        now: MonoTime,
    ) -> Result<(), RaftError> {
        let range = shared.range;

        // The split has brought the data, so a snapshot for the new range is not needed.
        self.drop_incoming(range);
        self.absent.wanted.remove(&range);
        self.reload(range, Some(shared), now)?;

        // The other members apply the split a little later. Until then they cannot vote, so one
        // attempt may not be enough.
        let eager_ticks = 3 * self.config.election_ticks as u64;
        let young_until = self.ticks + self.config.election_ticks as u64;
        if let Some(slot) = self.groups.get_mut(range) {
            slot.young_until = young_until;
            if campaign && !slot.group.is_leader() {
                slot.eager_ticks = eager_ticks;
                slot.group.campaign(now);
            }
        }

        // The new range serves nothing until it has a leader, whose next attempt is some ticks away.
        self.groups.touch(range);
        self.absent.early_votes.remove(&range).map_or(Ok(()), |request| self.on_raft(request, now))
    }
}
