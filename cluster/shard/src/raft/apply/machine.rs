//! A replicated state machine: its state is in memory, and its key/value pairs are in the engine.

use crate::raft::error::RaftError;
use crate::raft::events::MachineSlot;
use crate::raft::group::shared::ReplicaShared;
use crate::raft::local;
use base::RangeId;
use bytes::Bytes;
use consensus::{Entry, StateMachine};
use std::sync::Arc;
use storage::{Engine, WriteBatch};

/// The state machine of one group.
pub(crate) struct Machine {
    machine: Box<dyn StateMachine>,
    leads: bool,
    /// Other threads reach the group through it.
    slot: MachineSlot,
}

impl Machine {
    pub(crate) fn new(machine: Box<dyn StateMachine>, slot: MachineSlot) -> Machine {
        Machine { machine, leads: false, slot }
    }

    /// Loads the state of a replica from disk.
    pub(crate) fn start(
        &mut self,
        engine: &Engine,
        shared: &Arc<ReplicaShared>,
    ) -> Result<(), RaftError> {
        self.restore(shared.range, local::pairs(engine, shared.range)?)?;
        *self.slot.write() = Some(shared.clone());
        Ok(())
    }

    /// Forgets the state of a replica that was removed.
    pub(crate) fn stop(&mut self, range: RangeId) -> Result<(), RaftError> {
        *self.slot.write() = None;
        self.on_follow();
        self.restore(range, Vec::new())
    }

    /// Replaces the whole state.
    pub(crate) fn restore(
        &mut self,
        range: RangeId,
        pairs: Vec<(Bytes, Bytes)>,
    ) -> Result<(), RaftError> {
        self.machine
            .restore(pairs)
            .map_err(|e| RaftError::Corrupt(format!("state machine of {range}: {e}")))
    }

    /// Applies one command and adds its pairs to the batch.
    pub(crate) fn apply(&mut self, batch: &mut WriteBatch, range: RangeId, entry: &Entry) -> Bytes {
        let (answer, pairs) = self.machine.apply(entry.index, &entry.data);
        for (name, value) in pairs {
            local::put_pair(batch, range, &name, value.as_deref());
        }
        answer
    }

    /// All pairs, as of the last applied entry.
    pub(crate) fn pairs(&self) -> Vec<(Bytes, Bytes)> {
        self.machine.snapshot()
    }

    pub(crate) fn on_lead(&mut self, term: u64) {
        self.leads = true;
        self.machine.on_lead(term);
    }

    pub(crate) fn on_follow(&mut self) {
        if std::mem::take(&mut self.leads) {
            self.machine.on_follow();
        }
    }
}
