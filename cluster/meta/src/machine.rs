//! The meta state as a replicated state machine, and the view through which the service reads it.

use crate::command::{Applied, Command};
use crate::state::MetaState;
use base::codec::{from_message, message_version, to_message};
use base::{KvError, KvResult, Version};
use bytes::Bytes;
use consensus::StateMachine;
use parking_lot::RwLock;
use std::sync::Arc;

/// The state machine. The replication loop owns it and applies committed commands to it.
#[derive(Default)]
pub struct MetaMachine {
    state: Arc<RwLock<MetaState>>,
}

/// Read access to the applied state, for the service in the same process.
#[derive(Clone)]
pub struct MetaView {
    state: Arc<RwLock<MetaState>>,
}

impl MetaMachine {
    /// A machine with an empty state.
    pub fn new() -> MetaMachine {
        MetaMachine::default()
    }

    /// The view for the service.
    pub fn view(&self) -> MetaView {
        MetaView { state: self.state.clone() }
    }
}

impl MetaView {
    /// Reads the state under a lock. The closure must be short, as it delays the next command.
    pub fn read<T>(&self, f: impl FnOnce(&MetaState) -> T) -> T {
        f(&self.state.read())
    }
}

impl StateMachine for MetaMachine {
    fn apply(&mut self, _index: u64, command: &[u8]) -> (Bytes, Vec<(Bytes, Option<Bytes>)>) {
        // Newer replicas apply it, so refusing it would make the states differ.
        let version = message_version(command).unwrap_or(Version::FIRST);
        assert!(version <= Version::LATEST, "the meta log needs a program of version {version}");

        let (applied, changes) = match from_message::<Command>(command) {
            Ok(command) => self.state.write().apply(command),
            // Every replica gets the same bytes and refuses them in the same way, so the states
            // stay equal.
            Err(error) => (Applied::Refused(error.to_string()), Vec::new()),
        };
        (to_message(&applied).into(), changes)
    }

    fn snapshot(&self) -> Vec<(Bytes, Bytes)> {
        self.state.read().pairs()
    }

    fn restore(&mut self, pairs: Vec<(Bytes, Bytes)>) -> KvResult<()> {
        let state = MetaState::from_pairs(pairs)
            .map_err(|error| KvError::Fatal(format!("meta state: {error}")))?;
        *self.state.write() = state;
        Ok(())
    }

    /// Nothing to do: the service notices a new term when it gets the next request.
    fn on_lead(&mut self, _term: u64) {}

    fn on_follow(&mut self) {}
}
