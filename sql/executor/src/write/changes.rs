//! Changes of stored rows and of the entries of their indexes.

use super::exclusion_order::ExclusionOrder;
use super::foreign::meets_other_row;
use super::logged::{LoggedChange, identity_of, in_applicable_order};
use super::row::belongs;
use super::stored_row::{self, FoundRow};
use super::triggers::already_modified;
use super::{ENTRY_BYTES, check_size, has_triggers_before_rows, lock_all, spilling};
use crate::errors::{ExecError, ExecResult};
use crate::host::{TableUse, TriggerEvent};
use crate::reuse;
use crate::state::Cx;
use base::api::lock::{LockStrength, LockWait};
use base::change_log::RowChange;
use base::layout::split_key;
use base::{Key, sort_by_keys};
use bytes::Bytes;
use plan::batch::BATCH_ROWS;
use plan::eval::Env;
use plan::physical::WriteTarget;
use schema::descriptor::{ColumnId, Index};
use schema::large_values::references;
use schema::layout::{self, IndexEntry};
use schema::{RowEncoder, Table, stored_columns};
use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;
use txn::{LockMark, RowLockRequest, RowMove, WriteGuard};
use types::Oid;
use types::{Datum, SqlResult};

/// Unique entries that one statement locks because they go. To lock those of a large DELETE would take as long, and as
/// much memory, as to lock its rows; and rarely does anybody want their keys at the same time.
const FREED_MAX: usize = 8 * BATCH_ROWS;

/// Fewer changes reach the transaction as they have come.
const SORTED_MIN: usize = 256;

/// Changes to be made, in two steps: what goes, then what comes.
#[derive(Default)]
pub(super) struct Changes {
    encoder: RowEncoder,
    gone: Vec<RemovedEntry>,
    new: Vec<NewEntry>,
    moves: Vec<RowMove>,
    /// The unique entries among those that go, until they are locked.
    freed: Vec<Key>,
    /// Rows that lose a key, and may be locked only FOR NO KEY UPDATE.
    upgrades: Vec<Key>,
    /// The locks since this mark may be given up while an upgrade waits.
    lock_mark: Option<LockMark>,
    /// What the rows among them will take in the write buffer.
    bytes: usize,
    /// Rows inserted, updated and deleted, in the order of the tables, each with whether it is published.
    counts: Vec<(Oid, bool, [u64; 3])>,
    /// Some row has a new unique key, which another one may still have.
    has_new_keys: bool,
    /// Such a key was taken when the changes had half of this size.
    blocked_until: usize,
    /// The changed rows of published tables.
    logged: Option<Vec<LoggedChange>>,
    exclusions: ExclusionOrder,
    /// A row waits for a later one: that still has its new key, or it is published and violates an exclusion constraint.
    pub(super) is_held: bool,
    /// Set if the next row has been there before: its stamp of then, or NULL. It also has its row id of then.
    pub(super) restored_stamp: Option<Datum>,
}

enum RemovedEntry {
    Row(Key),
    Entry(Key),
}

enum NewEntry {
    Put(Key, Bytes),
    Insert(Key, Bytes),
    /// A row whose key is a number that was drawn for it, so that no other row can have it.
    Numbered(Key, Bytes),
    Entry(Key, Bytes),
}

impl RemovedEntry {
    fn key(&self) -> &Key {
        let (RemovedEntry::Row(key) | RemovedEntry::Entry(key)) = self;
        key
    }
}

impl NewEntry {
    fn key(&self) -> &Key {
        let (NewEntry::Put(key, _)
        | NewEntry::Insert(key, _)
        | NewEntry::Numbered(key, _)
        | NewEntry::Entry(key, _)) = self;
        key
    }

    fn of(entry: IndexEntry) -> NewEntry {
        match entry.is_unique {
            true => NewEntry::Insert(entry.key, entry.value),
            false => NewEntry::Entry(entry.key, entry.value),
        }
    }
}

impl Changes {
    /// Before a statement locks the rows that it updates. Those that a trigger has seen stay locked.
    pub(super) fn begin(&mut self, target: &WriteTarget, cx: &Cx<'_>) {
        self.lock_mark = (!has_triggers_before_rows(target)).then(|| LockMark::of(cx.txn));
    }

    /// A row needs an exclusive lock.
    pub(super) fn note_upgrade(&mut self, key: Key) {
        self.upgrades.push(key);
    }

    /// A new row.
    pub(super) fn insert(
        &mut self,
        target: &WriteTarget,
        row: &[Datum],
        env: &Env<'_>,
    ) -> SqlResult<()> {
        self.counts_of(target)[0] += 1;
        let before = self.lengths();
        let key = self.encoder.row_key(&target.table, row)?;
        let is_numbered = target.table.row_id().is_some() && self.restored_stamp.is_none();
        self.has_new_keys |= self.restored_stamp.is_some();
        let entry = if is_numbered { NewEntry::Numbered } else { NewEntry::Insert };
        let logged = self.put_row(target, entry, (key, None), (row, None), env)?;

        for index in target.table.secondary_indexes().filter(|index| index.takes_entries()) {
            if belongs(target, index, row, env)? {
                self.encoder.entries(&target.table, index, row, |entry| {
                    self.has_new_keys |= entry.is_unique;
                    self.new.push(NewEntry::of(entry));
                })?;
            }
        }
        self.log(target, (None, Some(row)), logged, before, env)
    }

    /// Adds a row with its stamp, and the changes of its chunks. Answers what a change log gets.
    fn put_row(
        &mut self,
        target: &WriteTarget,
        entry: fn(Key, Bytes) -> NewEntry,
        (key, previous): FoundRow<'_>,
        mut row: (&[Datum], Option<Datum>),
        env: &Env<'_>,
    ) -> SqlResult<Option<Bytes>> {
        if let Some(stamp) = self.restored_stamp.take() {
            row.1 = Some(stamp).filter(|stamp| !matches!(stamp, Datum::Null));
        }
        let (inline, stored) =
            stored_row::encode(&mut self.encoder, (target, &key), row, previous, env)?;
        let mut logged = target.published_in.map(|_| inline.clone());
        // Before compression: triggers, constraints and the log keep the values too.
        self.bytes += ENTRY_BYTES + key.len() + inline.len();
        let Some(stored) = stored else {
            self.new.push(entry(key, inline));
            return Ok(logged);
        };

        // The decoder finds kept chunks below the commit. Those of an own write may never become versions.
        if logged.is_some() && previous.is_some_and(|own| own.is_committed) {
            logged = Some(stored.with_new_values(&inline)?);
        }

        self.new.push(entry(key, stored.row));
        for (key, chunk) in stored.added {
            self.bytes += ENTRY_BYTES + key.len();
            self.new.push(NewEntry::Entry(key, chunk));
        }
        stored.removed.into_iter().for_each(|key| self.remove_chunk(key));
        Ok(logged)
    }

    fn remove_chunk(&mut self, key: Key) {
        self.bytes += ENTRY_BYTES + key.len();
        self.gone.push(RemovedEntry::Entry(key));
    }

    /// Takes out inserted rows and their entries, for a load. Their counts and log stay for [`Changes::apply`].
    pub(super) fn take_inserted(&mut self) -> impl Iterator<Item = IndexEntry> {
        self.bytes = 0;
        self.new.drain(..).map(|new| match new {
            NewEntry::Insert(key, value) => IndexEntry { key, value, is_unique: true },
            NewEntry::Put(key, value)
            | NewEntry::Numbered(key, value)
            | NewEntry::Entry(key, value) => IndexEntry { key, value, is_unique: false },
        })
    }

    /// Takes out all writes, for a shard that makes them itself: deletions first, without a value.
    pub(super) fn drain(&mut self, mut take: impl FnMut(Key, Option<Bytes>)) {
        for RemovedEntry::Row(key) | RemovedEntry::Entry(key) in self.gone.drain(..) {
            take(key, None);
        }
        self.take_inserted().for_each(|entry| take(entry.key, Some(entry.value)));
        self.freed.clear();
        self.counts.clear();
    }

    /// Bytes held, roughly.
    pub(super) fn memory(&self) -> usize {
        self.bytes + (self.gone.len() + self.new.len()) * ENTRY_BYTES
    }

    /// Between two runs.
    pub(super) fn reset(&mut self) {
        debug_assert!(self.new.is_empty() && self.counts.is_empty(), "all changes are applied");
        self.encoder.reset();
        reuse::clear(&mut self.gone);
        reuse::clear(&mut self.new);
        reuse::clear(&mut self.freed);
    }

    fn lengths(&self) -> (usize, usize) {
        (self.gone.len(), self.new.len())
    }

    /// Notes the change that was added since the lists had these lengths. In each a row comes before its entries.
    fn log(
        &mut self,
        target: &WriteTarget,
        (old, row): (Option<&[Datum]>, Option<&[Datum]>),
        value: Option<Bytes>,
        before: (usize, usize),
        env: &Env<'_>,
    ) -> SqlResult<()> {
        let Some(place) = target.published_in else { return Ok(()) };
        let at = self.logged.as_ref().map_or(0, Vec::len);
        self.has_new_keys |= self.exclusions.note(at, target, (old, row), env)?;

        let (gone, new) = (&self.gone[before.0..], &self.new[before.1..]);
        let change = RowChange {
            table: target.table.oid,
            old: old.map(|old| identity_of(&target.table, old)),
            new: value.map(Into::into),
            changes_key: old.is_some() && matches!(new, [NewEntry::Insert(..), ..]),
        };

        let leaves = gone.iter().map(|gone| gone.key().clone());
        let takes = new.iter().filter_map(|entry| match entry {
            NewEntry::Insert(key, _) => Some(key.clone()),
            _ => None,
        });
        self.bytes += change.old.as_ref().map_or(0, |old| old.len());
        let logged =
            LoggedChange { place, change, leaves: leaves.collect(), takes: takes.collect() };
        self.logged.get_or_insert_default().push(logged);
        Ok(())
    }

    fn counts_of(&mut self, target: &WriteTarget) -> &mut [u64; 3] {
        let table = target.table.oid;
        let at = self.counts.binary_search_by_key(&table, |(own, ..)| *own).unwrap_or_else(|at| {
            self.counts.insert(at, (table, target.published_in.is_some(), [0; 3]));
            at
        });
        &mut self.counts[at].2
    }

    /// A row that goes.
    pub(super) fn delete(
        &mut self,
        target: &WriteTarget,
        (key, previous): FoundRow<'_>,
        row: &[Datum],
        env: &Env<'_>,
    ) -> SqlResult<()> {
        let row = &*super::unstored::filled(target, row, env)?;
        self.counts_of(target)[2] += 1;
        let before = self.lengths();
        self.bytes += ENTRY_BYTES + key.len();
        self.gone.push(RemovedEntry::Row(key));
        if let Some(previous) = previous {
            for reference in references(&previous.value)? {
                reference
                    .chunks(target.table.storage_id)
                    .for_each(|chunk| self.remove_chunk(chunk.key));
            }
        }

        for index in target.table.secondary_indexes() {
            if belongs(target, index, row, env)? {
                self.remove_entries(&target.table, index, row)?;
            }
        }
        self.log(target, (Some(row), None), None, before, env)
    }

    /// A row that goes to another partition.
    pub(super) fn move_out(
        &mut self,
        target: &WriteTarget,
        (key, previous): FoundRow<'_>,
        row: &[Datum],
        env: &Env<'_>,
    ) -> SqlResult<()> {
        self.moves.push(RowMove { from: key.clone(), to: None });
        self.note_upgrade(key.clone());
        self.delete(target, (key, previous), row, env)
    }

    /// A row that changes.
    pub(super) fn update(
        &mut self,
        target: &WriteTarget,
        (key, previous): FoundRow<'_>,
        old: &[Datum],
        new: &[Datum],
        env: &Env<'_>,
    ) -> SqlResult<()> {
        let old = &*super::unstored::filled(target, old, env)?;
        self.counts_of(target)[1] += 1;
        let before = self.lengths();
        let new_key = match keeps_key(&target.table, old, new) {
            true => key.clone(),
            false => self.encoder.row_key(&target.table, new)?,
        };

        // A row under a new key may meet another one there, which is an error.
        let entry = if new_key == key {
            NewEntry::Put
        } else {
            self.moves.push(RowMove { from: key.clone(), to: Some(new_key.clone()) });
            self.gone.push(RemovedEntry::Row(key.clone()));
            self.has_new_keys = true;
            NewEntry::Insert
        };
        let stamp = Some(functions::update_stamp(env.settings));
        let logged = self.put_row(target, entry, (new_key, previous), (new, stamp), env)?;

        for index in target.table.secondary_indexes() {
            self.update_entries(target, index, old, new, env)?;
        }

        // Two periods may have the same search keys.
        let has_period = || target.table.indexes.iter().any(|index| index.has_period);
        if (self.gone.len() > before.0 || has_period()) && changes_key(&target.table, old, new) {
            self.note_upgrade(key);
        }
        self.log(target, (Some(old), Some(new)), logged, before, env)
    }

    /// The entries of a changed row in one index.
    fn update_entries(
        &mut self,
        target: &WriteTarget,
        index: &Index,
        old: &[Datum],
        new: &[Datum],
        env: &Env<'_>,
    ) -> SqlResult<()> {
        // A change may bring the row into a partial index, or take it out.
        let was_there = belongs(target, index, old, env)?;
        let is_there = index.takes_entries() && belongs(target, index, new, env)?;
        let table = &target.table;
        if was_there == is_there && keeps_columns(table, stored_columns(table, index), old, new) {
            return Ok(());
        }
        if index.has_search_keys {
            let (old, new) = (was_there.then_some(old), is_there.then_some(new));
            return self.update_search_keys(target, index, old, new);
        }

        let mut entry = |row: &[Datum]| self.encoder.entry(table, index, row);
        let before = was_there.then(|| entry(old)).transpose()?;
        let after = is_there.then(|| entry(new)).transpose()?;
        match (before, after) {
            // The place of the entry stays, so it is only overwritten.
            (Some(a), Some(b)) if a.key == b.key => {
                if a.value != b.value {
                    self.new.push(NewEntry::Entry(b.key, b.value));
                }
            }
            (before, after) => {
                if let Some(entry) = before {
                    self.remove_entry(entry.key, entry.is_unique);
                }
                self.has_new_keys |= after.as_ref().is_some_and(|entry| entry.is_unique);
                self.new.extend(after.map(NewEntry::of));
            }
        }
        Ok(())
    }

    /// The entries of a changed row in a GIN index: only those that differ are written.
    fn update_search_keys(
        &mut self,
        target: &WriteTarget,
        index: &Index,
        old: Option<&[Datum]>,
        new: Option<&[Datum]>,
    ) -> SqlResult<()> {
        // The keys of both rows, each with whether it is of the new one.
        let (mut bytes, mut keys) = (Vec::new(), Vec::new());
        for (row, is_new) in [(old, false), (new, true)] {
            let Some(row) = row else { continue };
            self.encoder.visit_entries(&target.table, index, row, |key, _, _| {
                keys.push((bytes.len()..bytes.len() + key.len(), is_new));
                bytes.extend_from_slice(key);
            })?;
        }

        // Those of one row come nearly in order, and this sort merges them.
        let key = |(place, _): &(Range<usize>, bool)| &bytes[place.clone()];
        keys.sort_by_key(key);
        for same in keys.chunk_by(|a, b| key(a) == key(b)) {
            let copied = || Key::copy_from(key(&same[0]));
            match (same[0].1, same[same.len() - 1].1) {
                (false, false) => self.gone.push(RemovedEntry::Entry(copied())),
                // An entry of a GIN index has no value, as its key names the row.
                (true, _) => self.new.push(NewEntry::Entry(copied(), Bytes::new())),
                (false, true) => {}
            }
        }
        Ok(())
    }

    fn remove_entries(&mut self, table: &Table, index: &Index, row: &[Datum]) -> SqlResult<()> {
        if index.has_search_keys {
            let remove = |entry: IndexEntry| self.gone.push(RemovedEntry::Entry(entry.key));
            return self.encoder.entries(table, index, row, remove);
        }
        let (key, is_unique) = self.encoder.entry_key(table, index, row)?;
        self.remove_entry(key, is_unique);
        Ok(())
    }

    fn remove_entry(&mut self, key: Key, is_unique: bool) {
        self.freed.extend(is_unique.then(|| key.clone()));
        self.gone.push(RemovedEntry::Entry(key));
    }

    /// True if one row is replaced, and nothing else.
    pub(super) fn is_one_put(&self) -> bool {
        self.gone.is_empty() && matches!(self.new[..], [NewEntry::Put(..)])
    }

    /// Fails if the transaction cannot take these changes.
    pub(super) fn check_size(&self, cx: &mut Cx<'_>) -> ExecResult<()> {
        check_size(self.bytes, cx)
    }

    /// Locks the unique entries that go, once their rows are locked. Another transaction that wants to put a row
    /// there waits until it is certain whether they are gone. Until then they are there, so none can have put one.
    pub(super) async fn lock_freed(&mut self, cx: &mut Cx<'_>) -> ExecResult<()> {
        if (1..=FREED_MAX).contains(&self.freed.len()) {
            if self.upgrades.is_empty() {
                lock_all(&self.freed, LockStrength::Exclusive, cx).await?;
            } else {
                self.upgrades.append(&mut self.freed);
            }
        }
        self.freed.clear();
        self.upgrade_locks(cx).await
    }

    /// Locks the rows exclusively that lose a key.
    pub(super) async fn upgrade_locks(&mut self, cx: &mut Cx<'_>) -> ExecResult<()> {
        if !self.upgrades.is_empty()
            && cx.txn.upgrade_rows(std::mem::take(&mut self.upgrades), self.lock_mark).await?
        {
            // The locks are kept. So the next attempt finds the rows as they are now.
            return Err(ExecError::Restart);
        }
        Ok(())
    }

    /// Keeps an update, and all later ones, from [`Changes::apply_kept`] if a subscriber would refuse it now.
    pub(super) async fn hold_if_excluded(
        &mut self,
        target: &WriteTarget,
        rows: (&[Datum], &[Datum]),
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        if self.logged.is_some() && self.has_new_keys && !self.is_held {
            self.is_held = Box::pin(meets_other_row(target, rows, cx)).await?;
        }
        Ok(())
    }

    /// Hands over rows that keep their keys, so that triggers of the next row see them. Others wait
    /// for [`Changes::may_show`].
    pub(super) fn apply_kept(&mut self, cx: &mut Cx<'_>) -> ExecResult<()> {
        if self.keeps_keys() { self.apply(cx) } else { Ok(()) }
    }

    /// True if the transaction may get them now, for the code of the next row to see. Once a new key is taken, all
    /// wait for the end: rows may swap their unique values.
    pub(super) async fn may_show(&mut self, cx: &mut Cx<'_>) -> ExecResult<bool> {
        if !self.is_held && !self.keeps_keys() {
            self.is_held = !self.are_new_keys_free(cx).await?;
        }
        Ok(!self.is_held)
    }

    /// True if no change may have to wait for that of a later row.
    fn keeps_keys(&self) -> bool {
        let is_kept =
            |new: &NewEntry| !matches!(new, NewEntry::Insert(..) | NewEntry::Numbered(..));
        !self.is_held && self.new.iter().all(is_kept)
    }

    /// Before [`Changes::apply`], if triggers of later rows may have changed these and spilled.
    pub(super) async fn recall(&self, cx: &mut Cx<'_>) -> ExecResult<()> {
        let answer =
            {
                let gone = self.gone.iter().filter_map(|own| {
                    if let RemovedEntry::Row(key) = own { Some(key) } else { None }
                });
                let put = self.new.iter().filter_map(|own| {
                    if let NewEntry::Put(key, _) = own { Some(key) } else { None }
                });
                cx.txn.recall(&mut gone.chain(put).cloned())
            };
        let Some(answer) = answer else { return Ok(()) };
        Ok(answer.await?)
    }

    /// True if the transaction has got them all.
    pub(super) fn is_applied(&self) -> bool {
        self.gone.is_empty() && self.new.is_empty()
    }

    /// True if the changes of an UPDATE or DELETE so far should leave memory.
    pub(super) fn is_spill_due(&self, cx: &Cx<'_>) -> bool {
        self.bytes >= self.blocked_until && spilling::is_due(self.bytes, cx)
    }

    /// False while one of them may have to wait for a later row, which still has its new key.
    pub(super) async fn can_go_ahead(
        &mut self,
        target: &WriteTarget,
        cx: &mut Cx<'_>,
    ) -> ExecResult<bool> {
        if !self.has_new_keys || self.bytes < self.blocked_until {
            return Ok(!self.has_new_keys);
        }
        self.blocked_until = 2 * self.bytes;
        if !self.has_free_keys(target, cx).await? {
            return Ok(false);
        }

        // The scan must not meet a row again under its new key.
        spilling::track_writes(cx);
        Ok(true)
    }

    /// False if another row has one of their new keys, or may stand in their way on a subscriber.
    pub(super) async fn has_free_keys(
        &self,
        target: &WriteTarget,
        cx: &mut Cx<'_>,
    ) -> ExecResult<bool> {
        let is_ordered =
            self.logged.is_some() && target.table.indexes.iter().any(Index::is_exclusion);
        Ok(!self.has_new_keys || !is_ordered && self.are_new_keys_free(cx).await?)
    }

    /// Locks the new unique keys, up to one that another row has.
    async fn are_new_keys_free(&self, cx: &mut Cx<'_>) -> ExecResult<bool> {
        for keys in self.keys_from_elsewhere().chunks(BATCH_ROWS) {
            let found =
                cx.txn.lock_rows(RowLockRequest::insertion(keys, None, LockWait::Block)).await?;
            if found.iter().any(|own| matches!(own, txn::TxnLocked::Held { value: Some(_), .. })) {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// The new unique keys that none of these changes sets free.
    fn keys_from_elsewhere(&self) -> Vec<Key> {
        let gone: BTreeSet<&Key> = self.gone.iter().map(RemovedEntry::key).collect();
        let taken = self.new.iter().filter_map(|new| match new {
            NewEntry::Insert(key, _) if !gone.contains(key) => Some(key.clone()),
            _ => None,
        });
        taken.collect()
    }

    /// Hands them to the transaction, which spills. Their intents keep others from the unique entries that go.
    pub(super) async fn spill(&mut self, cx: &mut Cx<'_>) -> ExecResult<()> {
        self.apply(cx)?;
        spilling::spill(cx).await
    }

    /// Hands everything to the transaction.
    pub(super) fn apply(&mut self, cx: &mut Cx<'_>) -> ExecResult<()> {
        (self.bytes, self.has_new_keys, self.is_held) = (0, false, false);
        self.blocked_until = 0;
        self.upgrades.clear();
        self.freed.clear();
        for (table, is_published, [inserted, updated, deleted]) in self.counts.drain(..) {
            cx.state.host.count(TableUse::Written { table, inserted, updated, deleted });
            if !is_published {
                cx.txn.note_unlogged(table, inserted + updated + deleted);
            }
        }
        if let Some(rows) = self.logged.take() {
            in_applicable_order(
                rows,
                std::mem::take(&mut self.exclusions).dependencies(),
                |place, row| cx.txn.log_row(place, row),
            );
        }

        if !self.gone.is_empty() {
            let left = self.gone.iter().filter_map(|gone| match gone {
                RemovedEntry::Row(key) => Some(key),
                RemovedEntry::Entry(_) => None,
            });
            cx.txn.note_deletions(left, &self.moves);
        }
        if !self.moves.is_empty() {
            cx.txn.forward_rows(std::mem::take(&mut self.moves));
        }

        if self.gone.len() + self.new.len() >= SORTED_MIN {
            self.sort();
        }

        // Old keys go first, so that rows can take the keys that others have left.
        for (at, gone) in self.gone.drain(..).enumerate() {
            cx.state.env().go_on(at)?;
            match gone {
                RemovedEntry::Row(key) => {
                    check_unwritten(&key, TriggerEvent::Delete, cx)?;
                    cx.txn.write(key, None, WriteGuard::Seen);
                }
                RemovedEntry::Entry(key) => cx.txn.write(key, None, WriteGuard::Row),
            }
        }

        for (at, new) in self.new.drain(..).enumerate() {
            cx.state.env().go_on(at)?;
            match new {
                NewEntry::Put(key, value) => {
                    check_unwritten(&key, TriggerEvent::Update, cx)?;
                    cx.txn.write(key, Some(value), WriteGuard::Seen);
                }
                NewEntry::Insert(key, value) => {
                    if let Some(observer) = cx.txn.insert_observer() {
                        observer.note(&key);
                    }
                    cx.txn.write(key, Some(value), WriteGuard::Absent);
                }
                NewEntry::Numbered(key, value) => {
                    cx.txn.write(key, Some(value), WriteGuard::Numbered)
                }
                NewEntry::Entry(key, value) => cx.txn.write(key, Some(value), WriteGuard::Row),
            }
        }
        check_size(0, cx)
    }

    /// Rows come with their entries in turn, but the write buffer is quickest with a run of ascending keys. Unique keys
    /// keep the order of their rows, which decides who waits for whom and which duplicate is named.
    fn sort(&mut self) {
        sort_by_index(&mut self.gone, RemovedEntry::key, |_| false);

        let has_inserts = self.new.iter().any(|new| matches!(new, NewEntry::Insert(..)));
        sort_by_index(&mut self.new, NewEntry::key, |new| {
            has_inserts && matches!(new, NewEntry::Insert(..) | NewEntry::Put(..))
        });
    }
}

/// A stable sort by key. The items that have to keep their order come first.
fn sort_by_index<T>(items: &mut [T], key: impl Fn(&T) -> &Key, keeps_order: impl Fn(&T) -> bool) {
    let index_of = |item: &T| {
        let (table, index, _) = split_key(key(item)).filter(|_| !keeps_order(item))?;
        Some((table, index))
    };
    if !items.is_sorted_by_key(index_of) {
        items.sort_by_cached_key(index_of);
    }
    for same in items.chunk_by_mut(|a, b| index_of(a) == index_of(b)) {
        if index_of(&same[0]).is_some() {
            sort_by_keys(same, &key);
        }
    }
}

/// Fails if a function or a WITH query has written the row since it was read: its entries and chunks are others by now.
fn check_unwritten(key: &Key, event: TriggerEvent, cx: &Cx<'_>) -> ExecResult<()> {
    if cx.txn.is_hidden(key) { Err(already_modified(event).into()) } else { Ok(()) }
}

/// True if the update has left the columns of the primary key alone, as far as that is seen at once.
pub(super) fn keeps_key(table: &Table, old: &[Datum], new: &[Datum]) -> bool {
    keeps_columns(table, table.key.iter().map(|key| key.column), old, new)
}

/// The same for any columns.
pub(super) fn keeps_columns(
    table: &Table,
    mut columns: impl Iterator<Item = ColumnId>,
    old: &[Datum],
    new: &[Datum],
) -> bool {
    columns.all(|id| table.position(id).is_some_and(|at| is_untouched(&old[at], &new[at])))
}

/// True if an update conflicts with FOR KEY SHARE.
pub(crate) fn changes_key(table: &Table, old: &[Datum], new: &[Datum]) -> bool {
    let mut places = plan::lock_strength::key_columns(table).filter_map(|id| table.position(id));
    places
        .any(|at| !is_untouched(&old[at], &new[at]) && !layout::is_stored_alike(&old[at], &new[at]))
}

/// True for a value that was not assigned to, as far as that is seen at once.
pub(super) fn is_untouched(old: &Datum, new: &Datum) -> bool {
    match (old, new) {
        (Datum::Null, Datum::Null) => true,
        (Datum::Bool(a), Datum::Bool(b)) => a == b,
        (Datum::Int2(a), Datum::Int2(b)) => a == b,
        (Datum::Int4(a), Datum::Int4(b)) | (Datum::Date(a), Datum::Date(b)) => a == b,
        (Datum::Int8(a), Datum::Int8(b))
        | (Datum::Timestamp(a), Datum::Timestamp(b))
        | (Datum::Timestamptz(a), Datum::Timestamptz(b)) => a == b,
        (Datum::Float8(a), Datum::Float8(b)) => a.to_bits() == b.to_bits(),
        (Datum::Uuid(a), Datum::Uuid(b)) => a == b,
        (Datum::Text(a), Datum::Text(b)) => a == b,
        (Datum::Bytea(a), Datum::Bytea(b)) => a == b,
        (Datum::Jsonb(a), Datum::Jsonb(b)) => a.stored() == b.stored(),
        // Comparing contents takes long. A value without an assignment is still the same one in memory.
        (Datum::Numeric(a), Datum::Numeric(b)) => Arc::ptr_eq(a, b),
        (Datum::Array(a), Datum::Array(b)) => Arc::ptr_eq(a, b),
        (Datum::Record(a), Datum::Record(b)) => Arc::ptr_eq(a, b),
        _ => false,
    }
}
