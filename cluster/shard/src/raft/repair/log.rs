//! Repairs the stored log of a group. No other node has its vote, but the running group does.

use crate::raft::{RaftError, RaftLoop};
use base::{KvError, KvResult, RangeId, Span};
use storage::{Durability, raft_log};

impl RaftLoop {
    /// See [`crate::raft::RaftHandle::rewrite_log`]. The outer error ends the process.
    pub(crate) fn rewrite_log(&mut self, range: RangeId) -> Result<KvResult<Span>, RaftError> {
        let Some(slot) = self.groups.get_mut(range) else {
            return Ok(Err(KvError::RangeNotFound(range)));
        };
        slot.sync_applied();
        let truncated = match slot.group.compact(u64::MAX) {
            Ok(truncated) => truncated,
            Err(error) => return Ok(Err(KvError::Unavailable(error.to_string()))),
        };

        // The batch may hold an earlier cut of this log, which must not come later.
        let (state, last) = (slot.group.hard_state().encode(), slot.last_written);
        let kept =
            raft_log::rewrite_around_entries(&mut self.batch, range, &state, truncated, last);
        slot.log_bytes =
            raft_log::approximate_bytes(&self.engine, range, truncated.0 + 1..last + 1);
        if !self.engine.write_if_room(&self.batch, Durability::Buffered)? {
            return Ok(Err(KvError::DiskFull));
        }
        self.batch.clear();
        Ok(Ok(kept))
    }
}
