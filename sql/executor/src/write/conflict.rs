//! ON CONFLICT: the keys that decide are looked at first, and what they hold stays true.

use super::changes::Changes;
use super::foreign::{self, ExclusionCheck, SWEPT_ROWS_MAX, SWEPT_ROWS_MIN};
use super::inserter::Inserter;
use super::row::{
    belongs, check_policies, complete, is_member, know_entries, know_replaced, leave_former_key,
};
use super::stored_row::with_values;
use super::triggers::{self, TriggerOp, TriggerRow};
use super::{second_time, spilling, written};
use crate::errors::{ExecError, ExecResult};
use crate::large_values::{resolve_constrained, resolve_replaced};
use crate::op::mismatch;
use crate::reuse;
use crate::state::Cx;
use base::Key;
use base::api::lock::{LockStrength, LockWait};
use base::chunks::has_references;
use base::layout::PRIMARY_INDEX;
use bytes::Bytes;
use plan::batch::BATCH_ROWS;
use plan::eval::{Env, eval_condition, eval_row};
use plan::expr::Expr;
use plan::lock_strength::assigned_strength;
use plan::physical::{ConflictNode, WriteTarget};
use rustc_hash::FxHashMap;
use schema::RowEncoder;
use schema::layout::RowReader;
use std::mem::take;
use std::ops::Range;
use txn::{PreviousRow, RowLockRequest, TxnLocked};
use types::{Datum, SqlError, SqlResult};

/// Decides for each row between insert, update and nothing.
pub(super) struct Arbiter {
    reader: RowReader,
    held: FxHashMap<Key, Held>,
    buffers: Buffers,
    changes: Changes,
    /// Rows that were updated, before and after, if anything later asks for them.
    changed: Vec<(Vec<Datum>, Vec<Datum>)>,
    /// Rows that were inserted, if triggers want to know.
    inserted: Vec<TriggerRow>,
}

/// What is kept from row to row, and from run to run.
#[derive(Default)]
struct Buffers {
    encoder: RowEncoder,
    /// How DO UPDATE locks rows, once that was asked.
    strength: Option<LockStrength>,
    /// The keys that decide about the row at hand, with the index of each.
    own: Vec<(u16, Key)>,
    /// Those of all proposed rows, and where those of each row end.
    keys: Vec<(u16, Key)>,
    ends: Vec<usize>,
    /// Sorted keys to lock: of rows, of entries, and of the rows behind those.
    locked: [Vec<Key>; 3],
    /// For each written row the place of its change among the changed ones.
    replaced: Vec<Option<usize>>,
    /// A stored row; and the same with the proposed one behind it.
    old: Vec<Datum>,
    both: Vec<Datum>,
}

/// An [`Arbiter`] at work on one portion of rows.
struct Arbitration<'a> {
    plan: &'a Inserter<'a>,
    conflict: &'a ConflictNode,
    reader: &'a RowReader,
    held: &'a mut FxHashMap<Key, Held>,
    buffers: &'a mut Buffers,
    changed: &'a mut Vec<(Vec<Datum>, Vec<Datum>)>,
    keeps_changed: bool,
    inserted: &'a mut Vec<TriggerRow>,
}

#[derive(Clone)]
enum Held {
    Free,
    /// A row, or the index entry of a row.
    Taken(Bytes),
    /// Inserted or updated by this statement.
    Own,
}

impl Arbiter {
    pub(super) fn new(target: &WriteTarget) -> SqlResult<Arbiter> {
        Ok(Arbiter {
            reader: RowReader::new(&target.table)?,
            held: FxHashMap::default(),
            buffers: Buffers::default(),
            changes: Changes::default(),
            changed: Vec::new(),
            inserted: Vec::new(),
        })
    }

    fn at_work<'a>(
        &'a mut self,
        plan: &'a Inserter<'a>,
    ) -> ExecResult<(Arbitration<'a>, &'a mut Changes)> {
        let Some(conflict) = plan.conflict else { return mismatch() };
        let keeps_changed = plan.target.is_watched() || plan.target.compares_rows();
        let Arbiter { reader, held, buffers, changes, changed, inserted } = self;
        Ok((
            Arbitration { plan, conflict, reader, held, buffers, changed, keeps_changed, inserted },
            changes,
        ))
    }

    /// Finds the keys that decide about some rows. A statement may write its rows in several portions.
    pub(super) async fn propose(
        &mut self,
        plan: &Inserter<'_>,
        rows: &[(usize, Vec<Datum>)],
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        if spilling::may_free_keys(cx) || spilling::may_forget(self.held.len(), cx) {
            self.held.clear();
        }

        let (mut work, _) = self.at_work(plan)?;
        work.buffers.keys.clear();
        work.buffers.ends.clear();
        for (_, row) in rows {
            know_entries(plan.target, row, cx).await?;
            work.find_keys(row, cx)?;
            let Buffers { keys, own, ends, .. } = &mut *work.buffers;
            keys.append(own);
            ends.push(keys.len());
        }
        Ok(())
    }

    /// True if only primary keys decide about the proposed rows, and these ascend.
    pub(super) fn is_in_key_order(&self) -> bool {
        let keys = &self.buffers.keys;
        keys.iter().all(|(index, _)| *index == PRIMARY_INDEX) && keys.is_sorted()
    }

    /// Locks the keys of some of the proposed rows, and finds out what they hold.
    pub(super) async fn look_at(
        &mut self,
        plan: &Inserter<'_>,
        rows: Range<usize>,
        wait: LockWait,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        let start_of =
            |row: usize| row.checked_sub(1).map_or(0, |before| self.buffers.ends[before]);
        let own = start_of(rows.start)..start_of(rows.end);
        let keys = take(&mut self.buffers.keys);
        let result = self.at_work(plan)?.0.look_at(&keys[own], wait, cx).await;
        self.buffers.keys = keys;
        result
    }

    /// Writes the proposed rows, once all were looked at. Leaves those that were inserted or updated, each with its place.
    pub(super) async fn run(
        &mut self,
        plan: &Inserter<'_>,
        rows: &mut Vec<(usize, Vec<Datum>)>,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        let (mut work, changes) = self.at_work(plan)?;
        work.run(rows, changes, cx).await
    }

    /// What was inserted, and what was updated, since the last time.
    pub(super) fn take_written(&mut self) -> (Vec<TriggerRow>, Vec<TriggerRow>) {
        (take(&mut self.inserted), written(take(&mut self.changed)))
    }

    /// For each row that the last call has written, whether it was updated.
    pub(super) fn updates(&self) -> impl Iterator<Item = bool> {
        self.buffers.replaced.iter().map(Option::is_some)
    }

    /// Between two runs.
    pub(super) fn reset(&mut self) {
        self.held.clear();
        self.held.shrink_to(16);
        self.changes.reset();

        let Buffers { encoder, own, keys, ends, locked, replaced, old, both, .. } =
            &mut self.buffers;
        encoder.reset();
        [own, keys].into_iter().for_each(reuse::clear);
        [old, both].into_iter().for_each(Vec::clear);
        locked.iter_mut().for_each(reuse::clear);
        reuse::clear(ends);
        reuse::clear(replaced);
    }
}

impl Arbitration<'_> {
    async fn run(
        &mut self,
        rows: &mut Vec<(usize, Vec<Datum>)>,
        changes: &mut Changes,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        let keys = take(&mut self.buffers.keys);
        self.buffers.replaced.clear();
        let mut apart = ExclusionCheck::all(&self.plan.target.table, &self.conflict.indexes, cx)?;

        // With two constraints, a row could wait under one while later rows hold locks under the other.
        if apart.len() == 1 && (SWEPT_ROWS_MIN..=SWEPT_ROWS_MAX).contains(&rows.len()) {
            Box::pin(self.clear(&mut apart, rows, &keys, cx)).await?;
        }

        let (first_change, mut start) = (self.changed.len(), 0);
        for at in 0..rows.len() {
            let (place, row) = take(&mut rows[at]);
            let own = &keys[start..self.buffers.ends[at]];
            start += own.len();
            let decision = self.decide(own, cx).await?;
            know_entries(self.plan.target, &row, cx).await?;
            let (written, replaced) = match decision {
                Decision::Nothing => continue,
                Decision::Insert if self.is_refused(&apart, (at, &row), cx).await? => continue,
                Decision::Insert => (Some(self.insert(own, row, &apart, changes, cx)?), None),
                Decision::Update(key, old) => {
                    let change = self.changed.len();
                    (self.update((key, old), row, changes, cx).await?, Some(change))
                }
            };

            if let Some(row) = written {
                rows[self.buffers.replaced.len()] = (place, self.told(row, replaced.is_some()));
                self.buffers.replaced.push(replaced);
            }
        }
        rows.truncate(self.buffers.replaced.len());
        self.buffers.keys = keys;

        changes.lock_freed(cx).await?;
        changes.apply(cx)?;
        foreign::note_changed(self.plan.target, &self.changed[first_change..], cx);
        self.note(rows, &self.buffers.replaced, cx)
    }

    /// Notes what constraints between rows have to look at once all rows are written. `replaced`: the places of the
    /// changes that the written rows come from.
    fn note(
        &self,
        written: &[(usize, Vec<Datum>)],
        replaced: &[Option<usize>],
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        // What an updated row has kept is not checked again.
        let old = |at: Option<usize>| Some(self.changed.get(at?)?.0.as_slice());
        let rows = written.iter().zip(replaced).map(|((_, row), at)| (old(*at), row.as_slice()));
        foreign::note_written(self.plan.target, rows, cx)
    }

    /// Inserts a row that no other one is in the way of.
    fn insert(
        &mut self,
        keys: &[(u16, Key)],
        row: Vec<Datum>,
        apart: &[ExclusionCheck],
        changes: &mut Changes,
        cx: &mut Cx<'_>,
    ) -> ExecResult<Vec<Datum>> {
        changes.insert(self.plan.target, &row, &cx.state.env())?;

        // EXCLUDE constraints look for rows that are written, also by this statement.
        if !apart.is_empty() {
            changes.apply(cx)?;
        }
        // A later row with the same key conflicts with this one.
        self.held.extend(keys.iter().map(|(_, key)| (key.clone(), Held::Own)));
        if self.plan.target.is_watched() {
            self.inserted.push((None, Some(row.clone())));
        }
        Ok(row)
    }

    /// Lets these constraints look at all proposed rows together.
    async fn clear(
        &self,
        apart: &mut [ExclusionCheck],
        rows: &[(usize, Vec<Datum>)],
        keys: &[(u16, Key)],
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        let (mut proposed, mut start) = (Vec::with_capacity(rows.len()), 0);
        let mut seen = std::collections::BTreeSet::new();
        for ((_, row), end) in rows.iter().zip(&self.buffers.ends) {
            // An earlier row of the batch may take one of its keys.
            let own = &keys[start..*end];
            let repeated = own.iter().filter(|(_, key)| !seen.insert(key)).count();
            proposed.push((&row[..], repeated == 0 && self.first_taken(own).is_none()));
            start = *end;
        }
        for constraint in apart {
            constraint.clear(self.plan.target, &proposed, cx).await?;
        }
        Ok(())
    }

    /// Whether the row at a place would break one of these constraints. DO NOTHING then leaves it out.
    async fn is_refused(
        &self,
        apart: &[ExclusionCheck],
        row: (usize, &[Datum]),
        cx: &mut Cx<'_>,
    ) -> ExecResult<bool> {
        for constraint in apart {
            if constraint.refuses(self.plan.target, row, cx).await? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// The row that was just written, with what is wanted behind it: its `xmax`, which is 0 unless it was there before,
    /// and the row that it has replaced.
    fn told(&self, mut row: Vec<Datum>, was_there: bool) -> Vec<Datum> {
        let width = row.len();
        if self.plan.tells_replaced {
            row.push(Datum::Oid(u32::from(was_there)));
        }
        if self.plan.tells_old && was_there {
            let both = &self.buffers.both;
            row.extend(both.get(2 * width).into_iter().chain(&both[..width]).cloned());
        } else if self.plan.tells_old {
            row.resize(row.len() + 1 + width, Datum::Null);
        }
        row
    }
}

// The keys that decide about a row, and the row that is in its way.
//
// The entry of a row in an index is guarded by the lock on the row. The transaction that holds that lock may be
// about to delete the entry, and it could not commit if the entry were locked by another one. So only free
// entries stay locked here. Where one is taken, its row is locked, and has to have the key still.

/// What becomes of a row.
enum Decision {
    Insert,
    /// DO NOTHING: another row is in the way.
    Nothing,
    /// DO UPDATE of the row in the way, which has this key.
    Update(Key, Vec<Datum>),
}

impl Arbitration<'_> {
    /// Decides about a new row by its keys.
    async fn decide(&mut self, keys: &[(u16, Key)], cx: &mut Cx<'_>) -> ExecResult<Decision> {
        let mut seen = None;
        while let Some((index, key, held)) = self.first_taken(keys) {
            let Held::Taken(value) = held else { return self.met_own() };
            if let Some(decision) = self.decided_by(index, &key, &value, cx).await? {
                return Ok(decision);
            }

            // Another transaction has changed the row or deleted it, and the entry with it. So there is something
            // else to be seen now, or the statement begins again.
            let now = Some((key.clone(), value));
            if seen == now {
                return Err(ExecError::Restart);
            }
            seen = now;
            Box::pin(self.look_at(&[(index, key)], LockWait::Block, cx)).await?;
        }
        Ok(Decision::Insert)
    }

    /// The first of a row's keys that is taken.
    fn first_taken(&self, keys: &[(u16, Key)]) -> Option<(u16, Key, Held)> {
        keys.iter().find_map(|(index, key)| match self.held.get(key) {
            Some(Held::Free) | None => None,
            Some(held) => Some((*index, key.clone(), held.clone())),
        })
    }

    /// What a taken key decides, given what stands in its index; `None` if its row is not there any more, or has
    /// another key by now.
    async fn decided_by(
        &mut self,
        index: u16,
        key: &Key,
        value: &Bytes,
        cx: &mut Cx<'_>,
    ) -> ExecResult<Option<Decision>> {
        let is_update = self.conflict.update.is_some();

        // A row that stays as it is need not be known.
        if index == PRIMARY_INDEX && !is_update {
            return Ok(Some(Decision::Nothing));
        }

        let row_key = if index == PRIMARY_INDEX { key.clone() } else { self.row_of(value)? };
        let mut old = take(&mut self.buffers.old);
        match self.held.get(&row_key) {
            // A trigger may have changed the row since it was looked at.
            Some(Held::Taken(row)) if !cx.txn.is_hidden(&row_key) => match has_references(row) {
                true => old = Box::pin(self.read_large(row.clone(), cx)).await?,
                false => self.reader.read_into(row, &mut old)?,
            },
            Some(Held::Own) => return self.met_own().map(Some),
            _ => return Ok(None),
        }

        super::unstored::fill(self.plan.target, &mut old, cx).await?;
        if index != PRIMARY_INDEX {
            know_entries(self.plan.target, &old, cx).await?;
            self.find_keys(&old, cx)?;
            if !self.buffers.own.iter().any(|(_, own)| own == key) {
                return Ok(None);
            }
        }
        Ok(Some(if is_update { Decision::Update(row_key, old) } else { Decision::Nothing }))
    }

    /// Decodes a row with references. DO NOTHING needs only its keys.
    async fn read_large(&self, row: Bytes, cx: &mut Cx<'_>) -> ExecResult<Vec<Datum>> {
        let (target, mut rows) = (self.plan.target, [Some(row)]);
        if self.conflict.update.is_some() {
            let assigned = self.conflict.assigned();
            resolve_replaced(target, (&assigned, self.plan.unread), &mut rows, cx.txn).await?;
        } else {
            resolve_constrained(target, &mut rows, cx.txn).await?;
        }
        Ok(self.reader.read(rows[0].as_deref().unwrap_or_default())?)
    }

    /// The row in the way is one that this statement has written.
    fn met_own(&self) -> ExecResult<Decision> {
        match self.conflict.update {
            None => Ok(Decision::Nothing),
            Some(_) => Err(twice().into()),
        }
    }

    /// The key of the row to which an index entry leads.
    fn row_of(&mut self, entry: &Bytes) -> SqlResult<Key> {
        let Buffers { encoder, old, .. } = &mut *self.buffers;
        self.reader.read_into(entry, old)?;
        encoder.row_key(&self.plan.target.table, old)
    }

    /// Puts the keys that decide about a row into [`Buffers::own`].
    fn find_keys(&mut self, row: &[Datum], cx: &Cx<'_>) -> SqlResult<()> {
        let table = &self.plan.target.table;
        let Buffers { encoder, own, .. } = &mut *self.buffers;
        own.clear();
        for &id in &self.conflict.indexes {
            if id == PRIMARY_INDEX {
                own.push((id, encoder.row_key(table, row)?));
                continue;
            }
            let Some(index) = table.index(id).filter(|index| !index.is_exclusion()) else {
                continue;
            };

            // A partial index decides only about rows that belong to it.
            if !belongs(self.plan.target, index, row, &cx.state.env())? {
                continue;
            }

            let (key, is_unique) = encoder.entry_key(table, index, row)?;
            // An entry with a NULL in its key conflicts with no other one.
            own.extend(is_unique.then_some((id, key)));
        }
        Ok(())
    }

    /// Finds out what keys hold, and what the rows are to which entries lead.
    async fn look_at(
        &mut self,
        keys: &[(u16, Key)],
        wait: LockWait,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        self.buffers.locked.iter_mut().for_each(Vec::clear);
        let [mut rows, mut entries, mut behind] = take(&mut self.buffers.locked);
        for (index, key) in keys {
            let own = if *index == PRIMARY_INDEX { &mut rows } else { &mut entries };
            own.push(key.clone());
        }

        // DO NOTHING leaves the rows that it finds to others.
        if self.conflict.update.is_some() && self.buffers.strength.is_none() {
            self.buffers.strength =
                Some(assigned_strength(&self.plan.target.table, &self.conflict.assigned()));
        }
        let strength = self.buffers.strength;
        self.lock(&mut rows, strength, wait, cx).await?;
        self.lock(&mut entries, None, wait, cx).await?;

        for entry in &entries {
            if let Some(Held::Taken(value)) = self.held.get(entry).cloned() {
                behind.push(self.row_of(&value)?);
            }
        }
        behind.retain(|key| rows.binary_search(key).is_err());
        self.lock(&mut behind, strength, wait, cx).await?;
        self.buffers.locked = [rows, entries, behind];
        Ok(())
    }

    /// Sorts keys, locks them and reads what they hold. Free ones stay locked; `taken` says how strongly the others do.
    async fn lock(
        &mut self,
        keys: &mut Vec<Key>,
        taken: Option<LockStrength>,
        wait: LockWait,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        // The transaction does not have all rows yet that this statement has written.
        keys.retain(|key| !matches!(self.held.get(key), Some(Held::Own)));
        keys.sort_unstable();
        keys.dedup();
        for chunk in keys.chunks(BATCH_ROWS) {
            let locked = cx.txn.lock_rows(RowLockRequest::insertion(chunk, taken, wait)).await?;
            for (key, found) in chunk.iter().zip(locked) {
                let held = match found {
                    // A row that this statement has written must not be changed by it again.
                    TxnLocked::Held { value: Some(_), .. } if cx.txn.is_hidden(key) => Held::Own,
                    TxnLocked::Held { value: Some(value), .. } => Held::Taken(value),
                    _ => Held::Free,
                };
                self.held.insert(key.clone(), held);
            }
        }
        Ok(())
    }
}

fn twice() -> SqlError {
    let hint = "Ensure that no rows proposed for insertion within the same command have duplicate \
                constrained values.";
    second_time("ON CONFLICT DO UPDATE", hint)
}

// DO UPDATE of the row that is in the way.

impl Arbitration<'_> {
    /// DO UPDATE of the row in the way, given by its key and its columns; `None` if it stays as it is.
    async fn update(
        &mut self,
        (row_key, old): (Key, Vec<Datum>),
        mut excluded: Vec<Datum>,
        changes: &mut Changes,
        cx: &mut Cx<'_>,
    ) -> ExecResult<Option<Vec<Datum>>> {
        let Some((assignments, filter)) = &self.conflict.update else { return mismatch() };

        // SET and WHERE read the stored row, the new one as `excluded`, the stamp for `xmin`, and `tableoid`.
        let mut both = take(&mut self.buffers.both);
        both.clone_from(&old);
        both.append(&mut excluded);
        both.push(Datum::Null);
        let mut previous = None;
        if let Some(Held::Taken(stored)) = self.held.get(&row_key) {
            previous = has_references(stored)
                .then(|| PreviousRow::new(cx.txn, &row_key, Some(stored.clone())));
            let last = both.len() - 1;
            types::tuple::read_into(stored, &[(schema::layout::STAMP, last)], &mut both)
                .map_err(|error| SqlError::internal(error.to_string()))?;
        }
        both.push(Datum::Oid(self.plan.target.table.oid));
        if let Some(filter) = filter {
            let passes = |env: &Env<'_>| eval_condition(filter, both.as_slice(), env);
            if !cx.evaluate(passes).await? {
                return Ok(None);
            }
        }

        // A row that the UPDATE policies hide is an error, unlike in a plain UPDATE, which skips
        // it.
        check_policies(self.plan.target, &self.conflict.old_policies, &old, cx).await?;
        let Some(mut new) = self.assigned((&old, excluded), &both, assignments, cx).await? else {
            return Ok(None);
        };

        // A WITH query that SET or WHERE reads may have just written the row. The first write counts.
        spilling::recall(&row_key, cx).await?;
        if cx.txn.is_hidden(&row_key) && !cx.txn.is_changed_by_function(&row_key) {
            self.held.insert(row_key, Held::Own);
            return Ok(None);
        }

        // Unlike UPDATE, DO UPDATE moves no row to another partition.
        if !is_member(self.plan.target, &new, cx).await? {
            return Err(leaves_partition().into());
        }

        if let Err(error) = self.complete(&mut new, cx).await {
            let table = &self.plan.target.table;
            return Err(Box::pin(with_values(error, table, previous.as_ref(), cx)).await?);
        }
        leave_former_key(&self.plan.target.table, &old, &mut new, cx).await?;
        know_replaced(self.plan.target, &old, &new, cx).await?;
        let env = cx.state.env();
        changes.update(self.plan.target, (row_key.clone(), previous.as_ref()), &old, &new, &env)?;
        self.held.insert(row_key, Held::Own);

        // The row leaves its old keys to later rows, and is found by its new ones.
        self.mark(&old, Held::Free, cx)?;
        self.mark(&new, Held::Own, cx)?;
        self.buffers.both = both;
        match self.keeps_changed {
            true => self.changed.push((old, new.clone())),
            false => self.buffers.old = old,
        }
        Ok(Some(new))
    }

    async fn complete(&self, new: &mut [Datum], cx: &mut Cx<'_>) -> ExecResult<()> {
        check_policies(self.plan.target, &self.conflict.new_policies, new, cx).await?;
        complete(self.plan.target, new, cx).await
    }

    /// Notes what the keys of a row hold from now on.
    fn mark(&mut self, row: &[Datum], held: Held, cx: &Cx<'_>) -> SqlResult<()> {
        self.find_keys(row, cx)?;
        self.held.extend(self.buffers.own.drain(..).map(|(_, key)| (key, held.clone())));
        Ok(())
    }

    /// The row as SET and the triggers make it; `None` if a trigger keeps the old one. `both`: the
    /// stored row and the proposed one. `new` is empty.
    async fn assigned(
        &self,
        (old, mut new): (&[Datum], Vec<Datum>),
        both: &[Datum],
        assignments: &[(usize, Expr)],
        cx: &mut Cx<'_>,
    ) -> ExecResult<Option<Vec<Datum>>> {
        new.extend_from_slice(old);
        let assigned = |env: &Env<'_>| -> SqlResult<()> {
            for (position, expr) in assignments {
                new[*position] = eval_row(expr, both, env)?;
            }
            Ok(())
        };

        cx.evaluate(assigned).await?;
        if self.plan.target.triggers.is_some() {
            let assigned = self.conflict.assigned();
            let trigger_op = TriggerOp::update(&assigned);
            let (target, before) = (self.plan.target, Some(old));
            let decided = triggers::before_row(target, trigger_op, before, Some(new), cx).await?;
            let Some(decided) = decided else { return Ok(None) };
            new = decided;
        }
        Ok(Some(new))
    }
}

fn leaves_partition() -> SqlError {
    let detail = "The result tuple would appear in a different partition than the original tuple.";
    SqlError::not_supported("invalid ON UPDATE specification").with_detail(detail)
}
