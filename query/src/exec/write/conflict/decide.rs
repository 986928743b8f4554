//! The keys that decide about a row, and the row that is in its way.
//!
//! The entry of a row in an index is guarded by the lock on the row. The transaction that holds that lock may be
//! about to delete the entry, and it could not commit if the entry were locked by another one. So only free
//! entries stay locked here. Where one is taken, its row is locked, and has to have the key still.

use super::{Arbiter, Held};
use crate::exec::batch::BATCH_ROWS;
use crate::exec::errors::{ExecError, ExecResult};
use crate::exec::state::Cx;
use crate::exec::write::errors::second_time;
use crate::exec::write::row::{belongs, know_entries};
use crate::plan::strength::update_strength;
use base::Key;
use base::api::lock::LockStrength;
use base::layout::PRIMARY_INDEX;
use bytes::Bytes;
use catalog::layout;
use std::collections::BTreeSet;
use txn::TxnLocked;
use types::{Datum, SqlError, SqlResult};

/// What becomes of a row.
pub(super) enum Decision {
    Insert,
    /// DO NOTHING: another row is in the way.
    Nothing,
    /// DO UPDATE of the row in the way, which has this key.
    Update(Key, Vec<Datum>),
}

impl Arbiter<'_> {
    /// Decides about a new row by its keys.
    pub(super) async fn decide(
        &mut self,
        keys: &[(u16, Key)],
        cx: &mut Cx<'_>,
    ) -> ExecResult<Decision> {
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
            self.look_at(vec![(index, key)], cx).await?;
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
        &self,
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
        let old = match self.held.get(&row_key) {
            // A trigger may have changed the row since it was looked at.
            Some(Held::Taken(row)) if !cx.txn.is_hidden(&row_key) => self.reader.read(row)?,
            Some(Held::Own) => return self.met_own().map(Some),
            _ => return Ok(None),
        };

        if index != PRIMARY_INDEX {
            know_entries(self.plan.target, &old, cx).await?;
            if !self.keys(&old, cx)?.iter().any(|(_, own)| own == key) {
                return Ok(None);
            }
        }
        Ok(Some(if is_update { Decision::Update(row_key, old) } else { Decision::Nothing }))
    }

    /// The row in the way is one that this statement has written.
    fn met_own(&self) -> ExecResult<Decision> {
        match self.conflict.update {
            None => Ok(Decision::Nothing),
            Some(_) => Err(twice().into()),
        }
    }

    /// The key of the row to which an index entry leads.
    fn row_of(&self, entry: &Bytes) -> SqlResult<Key> {
        layout::row_key(&self.plan.target.table, &self.reader.read(entry)?)
    }

    /// The keys that decide about a row, with the index of each.
    pub(super) fn keys(&self, row: &[Datum], cx: &Cx<'_>) -> SqlResult<Vec<(u16, Key)>> {
        let table = &self.plan.target.table;
        let mut out = Vec::with_capacity(self.conflict.indexes.len());
        for &id in &self.conflict.indexes {
            if id == PRIMARY_INDEX {
                out.push((id, layout::row_key(table, row)?));
                continue;
            }
            let Some(index) = table.index(id).filter(|index| !index.is_exclusion()) else {
                continue;
            };

            // A partial index decides only about rows that belong to it.
            if !belongs(self.plan.target, index, row, &cx.state.env())? {
                continue;
            }

            let entry = layout::index_entry(table, index, row)?;
            // An entry with a NULL in its key conflicts with no other one.
            if entry.is_unique {
                out.push((id, entry.key));
            }
        }
        Ok(out)
    }

    /// Finds out what keys hold, and what the rows are to which entries lead.
    pub(super) async fn look_at(
        &mut self,
        keys: Vec<(u16, Key)>,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        let (mut rows, mut entries) = (BTreeSet::new(), BTreeSet::new());
        for (index, key) in keys {
            let own = if index == PRIMARY_INDEX { &mut rows } else { &mut entries };
            own.insert(key);
        }

        // DO NOTHING leaves the rows that it finds to others.
        let table = &self.plan.target.table;
        let strength = self.conflict.update.as_ref();
        let strength = strength.map(|_| update_strength(table, &self.conflict.assigned()));
        self.lock(rows.iter().cloned().collect(), strength, cx).await?;

        let entries: Vec<Key> = entries.into_iter().collect();
        self.lock(entries.clone(), None, cx).await?;

        let mut behind = BTreeSet::new();
        for entry in &entries {
            if let Some(Held::Taken(value)) = self.held.get(entry) {
                behind.insert(self.row_of(value)?);
            }
        }
        self.lock(behind.difference(&rows).cloned().collect(), strength, cx).await
    }

    /// Locks sorted keys and reads what they hold. Free ones stay locked; `taken` says how strongly the others do.
    async fn lock(
        &mut self,
        mut keys: Vec<Key>,
        taken: Option<LockStrength>,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        // The transaction does not have all rows yet that this statement has written.
        keys.retain(|key| !matches!(self.held.get(key), Some(Held::Own)));
        for chunk in keys.chunks(BATCH_ROWS) {
            let locked = cx.txn.lock_free(chunk.to_vec(), taken).await?;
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
