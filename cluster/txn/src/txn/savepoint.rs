//! Savepoints, and the way back to them.

use super::{Isolation, Txn};
use crate::buffer::BufferMark;
use crate::locks::Undone;
use crate::{refresh, release};
use base::api::lock::LockStrength;
use base::zoo::Bug;
use base::{KvError, KvResult, Span};

/// A transaction with more writes or locks is rolled back in the background. That takes tens of
/// milliseconds, for which the answer to a cancelled statement should not wait.
pub(super) const LARGE_BYTES: usize = 8 << 20;
const LARGE_LOCKS: usize = 16_384;

/// A place to roll back to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct SavepointId(u64);

/// Marks of one savepoint.
#[derive(Clone, Copy, Debug)]
pub(super) struct Savepoint {
    pub(super) id: SavepointId,
    pub(super) buffer: BufferMark,
    pub(super) locks: usize,
    /// The sequence number for the locks behind it: one that no rollback has named.
    pub(super) lock_sequence: u64,
    pub(super) log: u64,
    move_step: u64,
}

impl Txn {
    /// Marks a place to roll back to.
    pub fn savepoint(&mut self) -> SavepointId {
        let id = SavepointId(self.next_savepoint);
        self.next_savepoint += 1;
        let buffer = self.buffer.mark();
        let savepoint = Savepoint {
            id,
            buffer,
            lock_sequence: buffer.sequence,
            locks: self.locks.mark(),
            log: self.log.mark(),
            move_step: self.move_step,
        };
        self.savepoints.push(savepoint);
        id
    }

    /// Undoes everything since the savepoint, which stays; releases locks taken since. What they
    /// showed has been read all the same.
    pub async fn rollback_to(&mut self, savepoint: SavepointId) -> KvResult<()> {
        let marks = self.return_to(savepoint, false)?;
        let undone = self.locks.undo_to(marks.locks);

        // What the released locks have shown still counts as read.
        self.reads.roll_back(self.savepoints.len() - 1);
        if let (Some(spilled), Isolation::Serializable) = (&self.spilled, self.isolation) {
            spilled.released_spans().iter().for_each(|span| self.note_read(span));
            Box::pin(self.snapshot()).await?;
        }
        self.note_observed(&undone.released).await?;
        let recorded = Box::pin(self.record_reads(&undone)).await;
        self.give_back(undone).await;
        recorded?;
        if let Some(spilled) = &mut self.spilled {
            spilled.await_short_rollbacks().await;
        }
        Ok(())
    }

    /// Locks leave nothing in the timestamp cache. A writer that waits for one may have drawn its timestamp already, and must
    /// not commit below a snapshot that goes on.
    async fn record_reads(&mut self, undone: &Undone) -> KvResult<()> {
        let Some(ts) = self.view.ts().filter(|_| self.isolation != Isolation::ReadCommitted) else {
            return Ok(());
        };
        let weakened = undone.weakened.get(&LockStrength::KeyShared).map_or(&[][..], Vec::as_slice);
        self.note_keys(weakened);
        let mut spans: Vec<Span> =
            undone.released.iter().chain(weakened).cloned().map(Span::point).collect();
        spans.sort_by(|a, b| a.start.cmp(&b.start));
        refresh::run(&self.core, self.reading(), spans, ts, ts).await
    }

    /// Undoes what was written since the savepoint, which stays, but keeps the locks: a statement that
    /// runs again finds the rows that it has locked unchanged.
    pub fn undo_writes(&mut self, savepoint: SavepointId) -> KvResult<()> {
        self.return_to(savepoint, true).map(drop)
    }

    /// Undoes what was written since the savepoint; its marks.
    fn return_to(&mut self, savepoint: SavepointId, keeps_locks: bool) -> KvResult<Savepoint> {
        let Ok(at) = self.savepoints.binary_search_by_key(&savepoint, |other| other.id) else {
            return Err(KvError::Fatal("the savepoint is not one of this transaction".into()));
        };
        self.buffer.hide(false);
        self.savepoints.truncate(at + 1);
        let marks = self.savepoints[at];
        if !Bug::SavepointKeepsWrites.is_planted() {
            self.buffer.undo_to(marks.buffer);
        }
        self.buffer.keep_savepoints(at + 1);
        self.log.undo_to(marks.log);
        self.undo_own_moves(marks.move_step);

        let undone = marks.buffer.sequence..self.buffer.advance();
        self.savepoints[at].lock_sequence = undone.end;
        if let Some(spilled) = &mut self.spilled
            && let Some(locked) = spilled.roll_back(undone, keeps_locks)
        {
            self.buffer.forget_stamps();
            self.locks.forget_own_rows(marks.locks);
            self.locks.suspect(locked);
        }
        Ok(marks)
    }

    /// The sequence number at which a lock counts as taken, given its place among the locks.
    pub(crate) fn lock_sequence(&self, place: usize) -> u64 {
        let before = self.savepoints.partition_point(|savepoint| savepoint.locks <= place);
        self.savepoints[..before].last().map_or(0, |savepoint| savepoint.lock_sequence)
    }

    /// Tells the ranges which locks the transaction does not hold any more.
    pub(crate) async fn give_back(&mut self, undone: Undone) {
        let Undone { released: mut keys, weakened } = undone;
        self.unlock_cached(&mut keys);
        let Some(id) = self.id else { return };
        if !keys.is_empty() && !release::unlock_keys(&self.core, id, keys.clone()).await {
            // The end of the transaction releases them again.
            self.locks.suspect(keys);
        }

        // A lock that was made stronger since, for example by FOR UPDATE, gets its old strength again.
        for (strength, keys) in weakened {
            release::weaken(&self.core, id, keys, strength).await;
        }
    }

    /// Forgets a savepoint and all later ones, keeping what was done.
    pub fn release(&mut self, savepoint: SavepointId) {
        let kept = self.savepoints.partition_point(|other| other.id < savepoint);
        self.savepoints.truncate(kept);
        self.buffer.keep_savepoints(kept);
        self.reads.keep_savepoints(kept);
    }

    pub(crate) fn forget_savepoints(&mut self) {
        self.release(SavepointId(0));
    }

    /// Undoes everything and releases all locks.
    pub async fn rollback(mut self) {
        self.abandon_spilled();

        // The client should not wait while millions of rows are freed. The drop releases the locks too.
        if self.buffer.bytes() > LARGE_BYTES || self.locks.len() > LARGE_LOCKS {
            // From now on this node answers that the transaction has ended.
            self.kept = None;
            let clock = self.core.env.clock.clone();
            return clock.compute(Box::new(move || drop(self)));
        }

        self.release_all().await;
    }

    /// Ends a transaction that commits nothing.
    pub(crate) async fn release_all(&mut self) {
        self.abandon_spilled();
        if self.locks.len() <= LARGE_LOCKS
            && let Some(release) = self.take_locks()
        {
            release::run(&self.core, release).await;
        }
    }
}
