//! Reads what the disk holds of a replica.

use crate::raft::error::RaftError;
use crate::raft::local::{self, AppliedState, KnownState, ReplicaState};
use base::{RangeId, ReplicaId};
use consensus::{GroupState, HardState};
use storage::{Durability, Engine, StorageResult, WriteBatch, raft_log};

/// A replica as it is stored on disk.
pub(super) struct Stored {
    pub(super) replica: ReplicaId,
    pub(super) known: Option<KnownState>,
    pub(super) applied: AppliedState,
    pub(super) state: GroupState,
}

/// Reads a replica from disk. If a snapshot has replaced its state just before the process ended,
/// its log may be older: then this starts a new log after the applied entry.
pub(super) fn load(engine: &Engine, range: RangeId) -> Result<Option<Stored>, RaftError> {
    // Read both records from one engine snapshot: the applier may be changing them, and the members
    // must match the applied state.
    let view = engine.snapshot();
    let Some(ReplicaState { replica, known }) = local::replica(&view, range)? else {
        return Ok(None);
    };
    let applied = local::applied(&view, range)?.unwrap_or_default();
    drop(view);

    if known.is_some() && !log_continues(engine, range, &applied)? {
        let mut batch = WriteBatch::new();
        raft_log::reset(&mut batch, range, applied.index, applied.term);
        engine.write(batch, Durability::Synced)?;
    }

    let log = raft_log::load(engine, range)?;
    let hard_state = log.hard_state.map(|bytes| HardState::decode(&bytes)).transpose()?;
    let mut hard_state = hard_state.unwrap_or_default();

    // A snapshot may have brought entries of a later term than this log knows.
    hard_state.term = hard_state.term.max(applied.term);

    let state = GroupState {
        hard_state,
        truncated: (log.truncated_index, log.truncated_term),
        last: (log.last_index, log.last_term),
        membership: known.as_ref().map(|k| k.membership.clone()).unwrap_or_default(),
        applied: applied.index,
    };
    Ok(Some(Stored { replica, known, applied, state }))
}

/// True if the log contains the applied entry, or begins directly after it.
pub(super) fn log_continues(
    engine: &Engine,
    range: RangeId,
    applied: &AppliedState,
) -> StorageResult<bool> {
    let log = raft_log::load(engine, range)?;
    if log.truncated_index == applied.index {
        return Ok(log.truncated_term == applied.term);
    }

    // A snapshot has moved the state out of this log.
    if applied.index < log.truncated_index || applied.index > log.last_index {
        return Ok(false);
    }
    Ok(raft_log::term(engine, range, applied.index)? == Some(applied.term))
}
