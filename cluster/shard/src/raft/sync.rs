//! Syncs the writes of all Raft loops, while those go on.
//!
//! **No vote or acknowledgement leaves, and no leader counts its own copy, before the end of a sync that began after the
//! write.** Each loop numbers its writes, and the syncer reads these numbers before it syncs.

use crate::raft::handle::HandleCore;
use crate::raft::stats::StatsBoard;
use crate::raft::{RaftError, RaftLoop};
use base::zoo::Bug;
use base::{MonoTime, RangeId};
use consensus::{Message, Ready};
use std::sync::Arc;
use std::sync::atomic::Ordering::{Acquire, Release};
use storage::StorageError;

/// Makes the writes of a node durable. One thread owns it. After an error the process must end.
pub struct Syncer {
    core: Arc<HandleCore>,
    /// For each partition, the last write before the last sync.
    covered: Vec<u64>,
}

impl Syncer {
    pub(crate) fn new(core: Arc<HandleCore>) -> Syncer {
        Syncer { core, covered: Vec::new() }
    }

    /// Syncs and reports, if a loop waits for that. True if it has.
    pub fn poll(&mut self) -> Result<bool, RaftError> {
        let has_synced = self.is_wanted() && self.sync()?;
        if has_synced {
            self.report();
        }
        Ok(has_synced)
    }

    /// True if a loop waits for a sync.
    pub fn is_wanted(&self) -> bool {
        self.core.is_syncing()
    }

    /// The first half of a poll, for a simulation. False if the disk is full: RocksDB's log takes a record for each sync.
    pub fn sync(&mut self) -> Result<bool, RaftError> {
        self.cover_all();
        match self.core.engine.sync() {
            Ok(()) => Ok(true),
            Err(StorageError::DiskFull) => Ok(false),
            Err(error) => Err(error.into()),
        }
    }

    /// The second half: tells the loops of a sync that has succeeded.
    pub fn report(&mut self) {
        if Bug::SyncCoversLaterWrites.is_planted() {
            self.cover_all();
        }
        StatsBoard::add(&self.core.stats.syncs, 1);
        for (partition, covered) in self.core.partitions.iter().zip(&self.covered) {
            if partition.synced.swap(*covered, Release) < *covered {
                partition.inbox.notify();
            }
        }
    }

    fn cover_all(&mut self) {
        self.covered.clear();
        self.covered.extend(self.core.partitions.iter().map(|own| own.written.load(Acquire)));
    }
}

/// What a group does once a write is synced.
pub(crate) struct Unsynced {
    write: u64,
    ready: u64,
    messages: Vec<Message>,
}

/// A group that waits for the sync of a write.
pub(crate) struct SyncWait {
    write: u64,
    range: RangeId,
    since: MonoTime,
}

impl RaftLoop {
    /// Asks for the sync of the write that has just ended.
    pub(crate) fn request_sync(&self) {
        self.shared().written.fetch_add(1, Release);
        (self.notify.sync)();
    }

    /// Holds back what a written ready promises until it is durable, and all before it.
    pub(crate) fn await_sync(&mut self, range: RangeId, mut ready: Ready, now: MonoTime) {
        if Bug::AcknowledgedBeforeSync.is_planted() {
            self.send_all(range, std::mem::take(&mut ready.messages_after));
        }
        let write = self.shared().written.load(Acquire);
        let Some(slot) = self.groups.get_mut(range) else { return };
        if Bug::OwnCopyCountsBeforeSync.is_planted() {
            slot.group.persisted(ready.number);
        }

        let mut own = Unsynced { write, ready: ready.number, messages: ready.messages_after };
        if ready.must_sync {
            slot.unsynced.push_back(own);
            self.sync_waits.push_back(SyncWait { write, range, since: now });
            StatsBoard::add(&self.core.stats.groups_synced, 1);
        } else if let Some(earlier) = slot.unsynced.back_mut() {
            earlier.ready = own.ready;
            earlier.messages.append(&mut own.messages);
        } else {
            slot.group.persisted(own.ready);
            self.send_all(range, own.messages);
        }
    }

    /// Goes on with the groups whose writes the syncer has reported.
    pub(crate) fn take_synced(&mut self) {
        let synced = self.shared().synced.load(Acquire);
        while let Some(&SyncWait { range, .. }) =
            self.sync_waits.front().filter(|wait| wait.write <= synced)
        {
            self.sync_waits.pop_front();
            self.release(range, synced);
        }
    }

    /// True if the disk seems to hang. Heartbeats would then keep other nodes from taking over.
    pub(crate) fn is_sync_overdue(&self, now: MonoTime) -> bool {
        self.sync_waits.front().is_some_and(|wait| {
            now.since(wait.since) > self.config.silence_max() / 2
                && wait.write > self.shared().synced.load(Acquire)
        })
    }

    /// Syncs in this thread if a group waits for a sync. For rare steps that need all of its log on disk.
    pub(crate) fn sync_now(&mut self, range: RangeId) -> Result<(), RaftError> {
        if self.groups.get(range).is_some_and(|slot| !slot.unsynced.is_empty()) {
            self.engine.sync()?;
            self.release(range, u64::MAX);
        }
        Ok(())
    }

    fn release(&mut self, range: RangeId, synced: u64) {
        while let Some(slot) = self.groups.get_mut(range)
            && slot.unsynced.front().is_some_and(|own| own.write <= synced)
            && let Some(own) = slot.unsynced.pop_front()
        {
            // Now this node's own copy counts for the majority, which may commit entries.
            slot.group.persisted(own.ready);
            self.send_all(range, own.messages);
            self.groups.look_at(range);
        }
    }
}
