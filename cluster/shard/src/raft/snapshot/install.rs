//! Snapshots at the applier: pins the state for an outgoing snapshot, and decides whether an
//! incoming one may replace the state ([`crate::raft::snapshot::exchange`]).

use crate::raft::apply::Applier;
use crate::raft::apply::flush::AfterWrite;
use crate::raft::apply::state::Service;
use crate::raft::error::RaftError;
use crate::raft::events::{ApplyEvent, InstallSnapshot, OpenReplica};
use crate::raft::group::shared::ReplicaShared;
use crate::raft::local::{self, ReplicaState};
use crate::raft::snapshot::content::Content;
use crate::raft::snapshot::exchange::{clear_spans, put_records, replaced_spans};
use crate::raft::snapshot::pinned::{PinnedData, PinnedState};
use base::MergePhase;
use base::RangeDescriptor;
use base::codec::{Blob, from_message};
use base::{RangeId, ReplicaId};
use bytes::Bytes;
use std::sync::Arc;
use storage::{Room, chunks};

impl Applier {
    /// Creates an empty replica, unless there is one. Only the applier can decide this, because it
    /// applies splits, which create replicas too. An empty replica must never overwrite one with
    /// data.
    pub(crate) fn create(&mut self, range: RangeId, replica: ReplicaId) -> Result<(), RaftError> {
        // The tombstone tells which replicas were removed here. A late message must not create them again.
        let is_new = local::replica(&self.engine.snapshot(), range)?.is_none()
            && replica > local::tombstone(&self.engine, range)?.replica;
        if is_new {
            local::put_replica(&mut self.batch, range, &ReplicaState { replica, known: None });
        }
        let event = ApplyEvent::Created { range, replica, is_new };
        self.after_write.push(AfterWrite::Tell(event));
        Ok(())
    }

    /// Pins the present state for a snapshot. All applied entries are written before.
    pub(crate) fn pin(&mut self, range: RangeId, to: ReplicaId) -> Result<(), RaftError> {
        let Some(state) = self.states.get(&range) else { return Ok(()) };
        let data = match &state.service {
            Service::Range(_) => PinnedData::Range(self.engine.snapshot()),
            Service::Machine(machine) if machine.blank.is_some() => return Ok(()),
            Service::Machine(machine) => PinnedData::Pairs(machine.pairs()),
        };

        let table_safe_points = base::codec::Since(state.shared.safe_points.tables());
        let pinned = PinnedState {
            known: state.known.clone(),
            applied: state.applied,
            table_safe_points,
            data,
        };
        let event = ApplyEvent::Pinned { range, to, state: Box::new(pinned) };
        self.after_write.push(AfterWrite::Tell(event));
        Ok(())
    }

    /// Replaces the state by that of a snapshot. A small one takes one batch.
    pub(crate) fn install(
        &mut self,
        install: InstallSnapshot,
        content: Content,
    ) -> Result<(), RaftError> {
        // The replica may have caught up by the log meanwhile, and may even lead. The sender then looks at its log again.
        let own = self.states.get(&install.range);
        if !self.may_install(&install)
            || own.is_some_and(|own| own.applied.index >= install.applied.index)
        {
            let event = ApplyEvent::Installed {
                install: Box::new(install),
                is_refused: true,
                shared: None,
            };
            self.after_write.push(AfterWrite::Tell(event));
            return self.flush();
        }

        // The rows of a frozen range are the same at any index, and a merge may need them at any moment.
        let descriptor = &install.known.descriptor;
        let has_rows =
            descriptor.is_frozen() && own.is_some_and(|own| own.known.descriptor == *descriptor);
        match &content {
            _ if has_rows => {}
            Content::Memory(parts) if install.range == RangeId::META => {
                self.exchange_pairs(install.range, parts)?
            }
            Content::Memory(parts) => {
                self.absorb_for(&install);
                clear_spans(&mut self.batch, &replaced_spans(&self.engine, &install)?);
                for part in parts {
                    chunks::ingest(&mut self.batch, &descriptor.spans, part)?;
                }
            }
            Content::Spool => return self.begin_exchange(install),
        }

        put_records(&mut self.batch, &install);
        self.end_exchange(install)
    }

    /// Completes the installation. The new data is written or in the batch.
    pub(crate) fn end_exchange(&mut self, install: InstallSnapshot) -> Result<(), RaftError> {
        self.must_sync |= install.known.descriptor.merge_phase() != MergePhase::Idle;
        let shared = self.put_state(&install);
        let install = Box::new(install);
        let event = ApplyEvent::Installed { install, is_refused: false, shared };
        self.after_write.push(AfterWrite::Tell(event));
        self.flush()
    }

    /// Decides whether a snapshot may be installed. Not if the disk is full, if it does not name this replica, or if
    /// another replica on this node still holds some of its keys.
    fn may_install(&self, install: &InstallSnapshot) -> bool {
        let descriptor = &install.known.descriptor;
        // Check the space before: the replica could serve no requests while a replacement waits for
        // it.
        let has_room = self.engine.check_room(Room::Growth).is_ok();

        has_room
            && descriptor.range == install.range
            && descriptor.replica_on(self.node).is_some_and(|r| r.replica == install.replica)
            && install.known.membership.contains(install.replica.0)
            && !self.are_keys_elsewhere
            && !self.holds_keys_of(install)
            && !self.contests(&self.snapshot_claim(install))
    }

    /// True if a replica of this partition is in the way of a snapshot.
    pub(crate) fn holds_keys_of(&self, install: &InstallSnapshot) -> bool {
        let replaced = [Some(install.range), self.absorbed_by(install)];
        let others = self.states.iter().filter(|(range, state)| {
            !replaced.contains(&Some(**range)) && matches!(state.service, Service::Range(_))
        });
        let exchanged = self.exchanges.values().map(|exchange| &exchange.spans);
        let mut held = others.map(|(_, state)| &state.known.descriptor.spans).chain(exchanged);
        install.range != RangeId::META
            && held.any(|spans| !spans.is_disjoint(&install.known.descriptor.spans))
    }

    /// Ends the replica that the snapshot's range has absorbed, if there is one. Its rows go too: the range may have
    /// split again, and others bring them.
    pub(super) fn absorb_for(&mut self, install: &InstallSnapshot) {
        let Some(state) = self.absorbed_by(install).and_then(|right| self.states.get(&right))
        else {
            return;
        };
        let RangeDescriptor { range, spans, .. } = &state.known.descriptor;
        clear_spans(&mut self.batch, spans);
        self.absorb(*range);
    }

    /// Replaces the pairs of a state machine, with one batch.
    fn exchange_pairs(&mut self, range: RangeId, parts: &[Bytes]) -> Result<(), RaftError> {
        // Pairs that the snapshot does not have must not survive.
        local::clear_pairs(&mut self.batch, range);

        let mut all = Vec::new();
        for part in parts {
            all.append(&mut decode_pairs(range, part)?);
        }

        for (name, value) in &all {
            local::put_pair(&mut self.batch, range, name, Some(value));
        }

        // The state machine in memory must hold the same pairs as the disk. That of a new replica loads them.
        let service = self.states.get_mut(&range).map(|state| &mut state.service);
        if let Some(Service::Machine(machine)) = service {
            machine.restore(range, all)?;
        }
        Ok(())
    }

    /// Updates the state in memory. Starts the replica if it was empty before.
    fn put_state(&mut self, install: &InstallSnapshot) -> Option<Arc<ReplicaShared>> {
        let range = install.range;
        let (known, applied) = (install.known.clone(), install.applied);
        let raise_safe_points = |shared: &ReplicaShared| {
            shared.safe_points.raise(applied.safe_point);
            for (table, at) in install.table_safe_points.0.iter() {
                shared.safe_points.raise_table(table, at);
            }
        };

        if let Some(state) = self.states.get_mut(&range) {
            // Raise them before the data is replaced: below them versions may be missing.
            raise_safe_points(&state.shared);
            state.applied = applied;
            state.known = known;
            state.publish_forfeits();
            let descriptor = Arc::new(install.known.descriptor.clone());
            self.after_write.push(AfterWrite::Descriptor { range, descriptor });
            self.after_write.push(AfterWrite::Applied { range, applied });
            return None;
        }

        let descriptor = known.descriptor.clone();
        let shared = ReplicaShared::new(self.node, install.replica, descriptor, &applied);
        raise_safe_points(&shared);
        let open = OpenReplica { shared: shared.clone(), known, applied };
        self.after_write.push(AfterWrite::Open(Box::new(open)));
        Some(shared)
    }
}

fn decode_pairs(range: RangeId, part: &Bytes) -> Result<Vec<(Bytes, Bytes)>, RaftError> {
    let pairs: Vec<(Blob, Blob)> =
        from_message(part).map_err(|e| RaftError::Corrupt(format!("snapshot of {range}: {e}")))?;
    Ok(pairs.into_iter().map(|(name, value)| (name.0, value.0)).collect())
}
