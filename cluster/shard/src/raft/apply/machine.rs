//! A replicated state machine: its state is in memory, and its key/value pairs are in the engine.

use crate::raft::error::RaftError;
use crate::raft::events::MachineSlot;
use crate::raft::group::shared::ReplicaShared;
use crate::raft::local;
use base::RangeId;
use bytes::Bytes;
use consensus::{Entry, StateMachine};
use std::sync::Arc;
use storage::{Engine, Keyspace, StorageError, WriteBatch};

/// The state machine of one group.
pub(crate) struct Machine {
    machine: Box<dyn StateMachine>,
    leads: bool,
    /// Other threads reach the group through it.
    slot: MachineSlot,
    /// Set while its pairs are a hole. It skips commands and serves nothing, but its replica votes.
    pub(crate) blank: Option<Blank>,
}

#[derive(Default)]
pub(crate) struct Blank {
    /// The term in which it is to lead once it has its state.
    pub(crate) lead: Option<u64>,
}

impl Machine {
    pub(crate) fn new(machine: Box<dyn StateMachine>, slot: MachineSlot) -> Machine {
        Machine { machine, leads: false, slot, blank: None }
    }

    /// Loads the state of a replica from disk.
    pub(crate) fn start(
        &mut self,
        engine: &Engine,
        shared: &Arc<ReplicaShared>,
    ) -> Result<(), RaftError> {
        let span = local::span_of_pairs(shared.range);
        let has_copies = engine.is_in_hole(Keyspace::Local, &span.start)
            || (engine.is_replicated() && shared.descriptor().voters().count() > 1);
        let pairs = match local::pairs(engine, shared.range) {
            Err(StorageError::Corrupt(why)) if has_copies => {
                engine.add_holes(Keyspace::Local, &span.into(), &why)?;
                self.blank = Some(Blank::default());
                Vec::new()
            }
            pairs => pairs?,
        };

        self.restore(shared.range, pairs)?;
        *self.slot.write() = Some(shared.clone());
        Ok(())
    }

    /// Forgets the state of a replica that was removed.
    pub(crate) fn stop(&mut self, range: RangeId) -> Result<(), RaftError> {
        *self.slot.write() = None;
        self.blank = None;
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
        if self.blank.is_some() {
            return Bytes::new();
        }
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
        self.blank.iter_mut().for_each(|blank| blank.lead = None);
        if std::mem::take(&mut self.leads) {
            self.machine.on_follow();
        }
    }
}
