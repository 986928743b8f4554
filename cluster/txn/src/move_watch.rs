//! A cursor finds its row again after the row's key has changed.
//!
//! A transaction cannot read its own [forwarding entries](crate::forwarding) once they have spilled. So it also keeps its
//! moves in memory, but only while a cursor is open.

use crate::forwarding::RowMove;
use crate::txn::{Isolation, Txn};
use base::{Key, KvResult, Timestamp};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;

/// What has become of the row under a key, by the step: its next key, or `None` if the table no longer has it.
pub(crate) type OwnMoves = Arc<Mutex<BTreeMap<(Key, u64), Option<Key>>>>;

/// The moment at which a cursor has begun to read.
pub struct MoveWatch {
    moves: OwnMoves,
    step: u64,
    snapshot: Option<Timestamp>,
}

impl MoveWatch {
    /// The transaction's first move of the row that has had a key since a step.
    fn next(&self, key: &Key, since: u64) -> Option<(u64, Option<Key>)> {
        let moves = self.moves.lock();
        let ((_, step), to) =
            moves.range((key.clone(), since + 1)..=(key.clone(), u64::MAX)).next()?;
        Some((*step, to.clone()))
    }
}

impl Txn {
    /// From now on the rows that the statement sees can be followed, for as long as the answer lives.
    pub fn watch_moves(&mut self) -> MoveWatch {
        let moves = self.own_moves.get_or_insert_default().clone();
        MoveWatch { moves, step: self.move_step, snapshot: self.snapshot_ts() }
    }

    /// The present key of a row that had this one when the watch began; `None` if it is known to be gone.
    pub async fn follow_watched(
        &mut self,
        watch: &MoveWatch,
        mut key: Key,
        is_locked: bool,
    ) -> KvResult<Option<Key>> {
        // Others can have moved it only before this transaction has locked it. An older snapshot does not show that.
        if !is_locked
            && self.isolation == Isolation::ReadCommitted
            && let Some(snapshot) = watch.snapshot
            && watch.next(&key, watch.step).is_none()
            && self.get_one(&key).await?.is_none()
        {
            let Some(moved) = self.moved_since(key, snapshot).await? else { return Ok(None) };
            key = moved;
        }

        let mut since = watch.step;
        while let Some((step, to)) = watch.next(&key, since) {
            let Some(to) = to else { return Ok(None) };
            (key, since) = (to, step);
        }
        Ok(Some(key))
    }

    /// Tells the cursors of the rows that are deleted, since other rows may take their keys. Of the keys that are `left`,
    /// those of `moves` do not count.
    pub fn note_deletions<'k>(&mut self, left: impl Iterator<Item = &'k Key>, moves: &[RowMove]) {
        self.own_moves.take_if(|moves| Arc::strong_count(moves) == 1);
        let Some(mut known) = self.own_moves.as_ref().map(|moves| moves.lock()) else { return };

        self.move_step += 1;
        let step = self.move_step;
        known.extend(left.map(|key| ((key.clone(), step), None)));
        for own in moves {
            known.remove(&(own.from.clone(), step));
        }
    }

    pub(crate) fn note_own_moves(&mut self, moves: &[RowMove]) {
        self.own_moves.take_if(|moves| Arc::strong_count(moves) == 1);
        let Some(mut known) = self.own_moves.as_ref().map(|moves| moves.lock()) else { return };

        // A row that had one of the new keys was deleted, unless it moves as well.
        let step = self.move_step;
        known.extend(moves.iter().filter_map(|own| Some(((own.to.clone()?, step), None))));
        known.extend(moves.iter().map(|own| ((own.from.clone(), step), own.to.clone())));
    }

    /// Forgets the moves behind a step, which were rolled back.
    pub(crate) fn undo_own_moves(&mut self, last: u64) {
        if let Some(moves) = self.own_moves.as_ref().filter(|_| self.move_step > last) {
            moves.lock().retain(|(_, step), _| *step <= last);
        }
    }
}
