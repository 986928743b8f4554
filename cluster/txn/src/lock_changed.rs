//! Locks a run of rows together that others have changed since the snapshot.
//!
//! A worker that has waited in `ORDER BY due LIMIT 1 FOR UPDATE` finds that others have taken the next hundred jobs.
//! PostgreSQL locks and rechecks them one by one. At several round trips a row, the worker would never catch up.
//!
//! **The statement ends up with the locks and rows that it would have got one by one.** A read of the newest versions only
//! chooses the rows. The run ends before the first one that is unchanged, held by another transaction or moved, so nothing is
//! waited for. Locks on rows that the statement has not asked for are given back.

use crate::lock_rows::newest;
use crate::shortcuts::Shortcut;
use crate::txn::{Isolation, Txn};
use base::api::local::LockMode;
use base::api::lock::{LockRequest, LockStrength, LockWait};
use base::{BoxFuture, Key, KvResult, Timestamp};
use bytes::Bytes;

/// The newest versions of such rows; `None` for one that is deleted. [`ChangedRows::finish`] has to follow before
/// anything else is locked or written.
pub struct ChangedRows {
    mark: usize,
    keys: Vec<Key>,
    /// Those of the first keys, as far as they were not handed out.
    values: std::vec::IntoIter<Option<Bytes>>,
    used: usize,
}

impl Iterator for ChangedRows {
    type Item = (Key, Option<Bytes>);

    fn next(&mut self) -> Option<Self::Item> {
        let value = self.values.next()?;
        self.used += 1;
        Some((self.keys[self.used - 1].clone(), value))
    }
}

impl ChangedRows {
    /// Keeps only the locks of the rows that were handed out, and returns their number.
    pub async fn finish(self, txn: &mut Txn) -> usize {
        // A join may give a row several times.
        let (used, rest) = self.keys.split_at(self.used);
        txn.unlock_since(self.mark, &|key| rest.contains(key) && !used.contains(key)).await;
        self.used
    }
}

impl Txn {
    /// Locks the run with which these rows begin. It may be empty.
    #[inline(never)]
    pub fn lock_changed_rows(
        &mut self,
        mut keys: Vec<Key>,
        mode: LockMode,
    ) -> BoxFuture<'_, KvResult<ChangedRows>> {
        Box::pin(async move {
            // At a higher isolation level a changed row is an error, and FOR KEY SHARE does not ask for the newest version.
            let is_allowed = self.isolation == Isolation::ReadCommitted
                && mode.strength != LockStrength::KeyShared
                && self.allows(Shortcut::LockingRead);
            keys.truncate(keys.iter().take_while(|key| self.is_untouched(key)).count());

            let (mark, mut values) = (self.locks.mark(), Vec::new());
            if let Some(snapshot) = self.view.ts().filter(|_| is_allowed && !keys.is_empty()) {
                let count = self.count_changed(&keys).await?;
                keys.truncate(count);
                values = self.lock_in_place(&keys, mode, snapshot).await?;
            }
            Ok(ChangedRows { mark, keys, values: values.into_iter(), used: 0 })
        })
    }

    /// How many of the first keys have a row in the snapshot, and another value or none by now.
    async fn count_changed(&mut self, keys: &[Key]) -> KvResult<usize> {
        let seen = self.get(keys).await?;
        let mut sorted = keys.to_vec();
        sorted.sort();
        sorted.dedup();

        let now = self.core.oracle.now().await?;
        let stored = self.get_stored(sorted, now, self.id).await?;
        let differs = |key: &Key, old: &Bytes| stored.get(key).is_none_or(|new| new.0 != *old);
        let rows = keys.iter().zip(&seen);
        Ok(rows.take_while(|&(key, old)| old.as_ref().is_some_and(|old| differs(key, old))).count())
    }

    /// Locks those rows that are free. Returns the newest versions up to the first row that was not, or that has moved.
    async fn lock_in_place(
        &mut self,
        keys: &[Key],
        mode: LockMode,
        snapshot: Timestamp,
    ) -> KvResult<Vec<Option<Bytes>>> {
        let locked = self.send_lock(LockRequest::new(keys.to_vec(), mode, LockWait::Skip)).await?;
        let versions = keys.iter().map_while(|key| locked.get(key).and_then(newest));
        let (mut values, times): (Vec<Option<Bytes>>, Vec<Timestamp>) = versions.unzip();

        // A move writes the old key and the new one, so none is later than the newest version there.
        if let Some(last) = times.into_iter().max() {
            let count = self.count_unmoved(&keys[..values.len()], snapshot, last).await?;
            values.truncate(count);
        }
        Ok(values)
    }
}
