//! Reads and writes the log of a Raft group in the storage engine.

use base::RangeId;
use consensus::{ConsensusError, Entry, LogReader};
use storage::{Engine, StorageError, WriteBatch, raft_log};

/// The log of one group.
pub(crate) struct EngineLog {
    pub(crate) engine: Engine,
    pub(crate) range: RangeId,
}

impl LogReader for EngineLog {
    fn entries(&self, low: u64, high: u64, bytes_max: u64) -> Result<Vec<Entry>, ConsensusError> {
        let bytes_max = usize::try_from(bytes_max).unwrap_or(usize::MAX);
        raft_log::entries(&self.engine, self.range, low..high, bytes_max)
            .map_err(failure)?
            .into_iter()
            .map(|entry| Entry::decode_body(entry.index, entry.term, &entry.data))
            .collect()
    }

    fn term(&self, index: u64) -> Result<Option<u64>, ConsensusError> {
        raft_log::term(&self.engine, self.range, index).map_err(failure)
    }
}

fn failure(error: StorageError) -> ConsensusError {
    match error {
        StorageError::Corrupt(why) => ConsensusError::Corrupt(why),
        other => ConsensusError::Log(other.to_string()),
    }
}

/// Adds log entries to a batch. They replace the existing entries from the first new index up to
/// `old_last`.
pub(crate) fn append(batch: &mut WriteBatch, range: RangeId, entries: &[Entry], old_last: u64) {
    let Some(first) = entries.first() else { return };

    if first.index <= old_last {
        raft_log::remove_from(batch, range, first.index);
    }
    for (entry, index) in entries.iter().zip(first.index..) {
        assert_eq!(entry.index, index, "{range}: new log entries with a gap");
        raft_log::put(batch, range, index, entry.term, [&entry.body_header(), &entry.data]);
    }
}
