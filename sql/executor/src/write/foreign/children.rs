//! Rows that reference others: those have to exist.

use super::keys::{has_values, parent_row_key, same, shown_values, values_of};
use super::{Event, QueueRun};
use crate::errors::ExecResult;
use crate::state::Cx;
use crate::write::table_error;
use base::Key;
use plan::batch::BATCH_ROWS;
use plan::physical::WriteTarget;
use plan::references::ParentKey;
use schema::descriptor::{ForeignKey, Table};
use schema::layout::{self, RowReader};
use std::collections::BTreeMap;
use std::sync::Arc;
use txn::TxnLocked;
use types::{Datum, Settings, SqlError, SqlResult, sqlstate};

/// Notes what rows reference. Each comes with the row that it replaces, if there is one: a reference
/// that stays as it was has nothing to answer for.
pub(super) fn note_parents<'r>(
    target: &Arc<WriteTarget>,
    rows: impl Iterator<Item = (Option<&'r [Datum]>, &'r [Datum])> + Clone,
    cx: &mut Cx<'_>,
) -> ExecResult<()> {
    if target.parents.is_empty() || cx.state.host.is_replica() {
        return Ok(());
    }

    for (number, parent) in target.parents.iter().enumerate() {
        note_parent(target, (number, parent), rows.clone(), cx)?;
    }
    Ok(())
}

/// The same for one foreign key.
fn note_parent<'r>(
    target: &Arc<WriteTarget>,
    (number, parent): (usize, &ParentKey),
    rows: impl Iterator<Item = (Option<&'r [Datum]>, &'r [Datum])>,
    cx: &mut Cx<'_>,
) -> ExecResult<()> {
    let key = &parent.key;
    let is_deferred = cx.state.host.is_deferred(key.timing());
    let (mut wanted, mut written) = (BTreeMap::new(), Vec::new());
    for (old, row) in rows {
        let values = values_of(&target.table, &key.columns, row);
        if let Some(old) = old.filter(|old| has_values(&target.table, &key.columns, old, &values)) {
            // What is noted of a row of this transaction is found by the row's key.
            let table = &target.table;
            if !is_deferred || layout::row_key(table, old)? == layout::row_key(table, row)? {
                continue;
            }
        }

        if !refers(target, key, &values)? {
            continue;
        }

        // A deferred check reads the row again, as it may be gone or changed by then.
        if is_deferred {
            written.push((layout::row_key(&target.table, row)?, values));
        } else {
            let settings = &cx.state.settings;
            let at = parent_row_key(parent, &target.table, &values, settings, Arc::clone)?;
            wanted.entry(at).or_insert(values);
        }
    }

    let target = target.clone();
    if !wanted.is_empty() {
        cx.state.references.now(Event::Wanted { target, number, wanted });
    } else if !written.is_empty() {
        cx.state.references.later(Event::Written { target, number, written });
    }
    Ok(())
}

/// A key with a NULL references nothing. With MATCH FULL, all its columns must be NULL then.
pub(super) fn refers(target: &WriteTarget, key: &ForeignKey, values: &[Datum]) -> SqlResult<bool> {
    let nulls = values.iter().filter(|value| matches!(value, Datum::Null)).count();
    if key.match_full && nulls > 0 && nulls < values.len() {
        return Err(mixed_nulls(target, key));
    }
    Ok(nulls == 0)
}

/// The keys that must exist for one foreign key of a table, and the values they stand for.
pub(super) struct WantedKeys {
    pub(super) target: Arc<WriteTarget>,
    pub(super) number: usize,
    pub(super) keys: BTreeMap<Key, Vec<Datum>>,
}

impl QueueRun<'_> {
    /// Every row that is referenced has to exist, and stays locked against removal.
    pub(super) async fn check_wanted(&mut self, wanted: &[WantedKeys]) -> ExecResult<()> {
        let mut all: Vec<(&WantedKeys, &Key)> =
            wanted.iter().flat_map(|of| of.keys.keys().map(move |key| (of, key))).collect();
        all.retain(|(_, key)| !self.txn.holds_row(key));
        for chunk in all.chunks(BATCH_ROWS) {
            let keys = chunk.iter().map(|(_, key)| (*key).clone()).collect();
            let locked = self.txn.lock_parents(keys).await?;

            for (&(of, key), found) in chunk.iter().zip(locked) {
                let parent = &of.target.parents[of.number];
                let is_there = match found {
                    TxnLocked::Held { value, .. } => value.is_some(),
                    // REPEATABLE READ has one snapshot. As in PostgreSQL a row that it does not show is not
                    // there, unless partitions hold it: those are looked up in the newest state.
                    TxnLocked::Younger => parent.partitions.is_some(),
                    TxnLocked::Skipped => false,
                };
                if !is_there {
                    return Err(
                        missing_parent(&of.target, parent, &of.keys[key], &self.settings).into()
                    );
                }
            }
        }

        Ok(())
    }

    /// What rows refer to that were written earlier in the transaction. Those that are gone by now, or reference
    /// something else, have nothing to answer for.
    pub(super) async fn still_wanted(
        &mut self,
        target: &WriteTarget,
        number: usize,
        written: Vec<(Key, Vec<Datum>)>,
    ) -> ExecResult<BTreeMap<Key, Vec<Datum>>> {
        let parent = &target.parents[number];
        let key = &parent.key;
        let reader = RowReader::new(&target.table)?;
        let mut wanted = BTreeMap::new();

        for chunk in written.chunks(BATCH_ROWS) {
            let keys: Vec<Key> = chunk.iter().map(|(key, _)| key.clone()).collect();
            let rows = self.txn.get(&keys).await?;
            for ((_, values), row) in chunk.iter().zip(rows) {
                let Some(row) = row else { continue };
                let now = values_of(&target.table, &key.columns, &reader.read(&row)?);

                // A row that has changed since then has a later note of its own.
                if same(&now, values) {
                    wanted.entry(self.key_by_now(target, parent, values)?).or_insert(now);
                }
            }
        }

        Ok(wanted)
    }

    /// The key of the row that values refer to, in the tables as the transaction has made them meanwhile.
    fn key_by_now(
        &self,
        target: &WriteTarget,
        parent: &ParentKey,
        values: &[Datum],
    ) -> SqlResult<Key> {
        let now = |table: &Arc<Table>| self.host.table_now(table).unwrap_or_else(|| table.clone());
        parent_row_key(parent, &target.table, values, &self.settings, now)
    }
}

fn violation(target: &WriteTarget, key: &ForeignKey, detail: String) -> SqlError {
    let (table, key) = (&target.table.name, &key.name);
    let message =
        format!("insert or update on table \"{table}\" violates foreign key constraint \"{key}\"");
    let error = table_error(target, sqlstate::FOREIGN_KEY_VIOLATION, message);
    error.with_detail(detail).with_constraint(key)
}

fn mixed_nulls(target: &WriteTarget, key: &ForeignKey) -> SqlError {
    let detail = "MATCH FULL does not allow mixing of null and nonnull key values.";
    violation(target, key, detail.to_owned())
}

fn missing_parent(
    target: &WriteTarget,
    parent: &ParentKey,
    values: &[Datum],
    settings: &Settings,
) -> SqlError {
    let shown = shown_values(&target.table, &parent.key.columns, values, settings);
    let detail = format!("Key {shown} is not present in table \"{}\".", parent.table.name);
    violation(target, &parent.key, detail)
}
