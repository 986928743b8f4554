//! Rows that reference others: those have to exist.

use super::keys::{key_to_check, same, shown_values};
use super::wanted::{ParentChecks, refers};
use super::{Event, QueueRun, has_index_checks};
use crate::errors::ExecResult;
use crate::large_values::resolve_constrained;
use crate::state::Cx;
use crate::write::table_error;
use base::Key;
use plan::batch::BATCH_ROWS;
use plan::physical::WriteTarget;
use plan::references::ParentKey;
use schema::RowEncoder;
use schema::descriptor::{ForeignKey, Table};
use schema::layout::RowReader;
use std::sync::Arc;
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

    let mut reread = Vec::new();
    for (number, parent) in target.parents.iter().enumerate() {
        let is_deferred = cx.state.host.is_deferred(parent.key.timing());
        if is_deferred || parent.key.has_period {
            reread.push(number);
            let written = referring_rows(target, number, rows.clone())?;
            if written.is_empty() {
                continue;
            }

            let event = Event::Written { target: target.clone(), number, written };
            cx.state.references.note(event, is_deferred);
        }
    }

    // The triggers of another write may make the parents, and other constraints of the same rows come first.
    let state = &mut *cx.state;
    let references = &mut state.references;
    let is_queued =
        (state.plan.writes_aside || has_index_checks(target)) && !references.now.is_empty();
    let mut queued = is_queued.then(Box::<ParentChecks>::default);
    let checks = queued.as_mut().unwrap_or_else(|| references.parents.get_or_insert_default());
    for (old, row) in rows {
        for (number, parent) in target.parents.iter().enumerate() {
            let is_kept =
                old.is_some_and(|old| keeps_reference(&target.table, &parent.key, old, row));
            if !is_kept && !reread.contains(&number) {
                checks.add((target, number), row, &state.settings, |_| None)?;
            }
        }
    }
    queued
        .and_then(|checks| Event::wanted(checks.wanted))
        .into_iter()
        .for_each(|event| references.now(event));
    Ok(())
}

/// The keys of the rows that a deferred check reads again, as they may be gone or changed by then.
fn referring_rows<'r>(
    target: &WriteTarget,
    number: usize,
    rows: impl Iterator<Item = (Option<&'r [Datum]>, &'r [Datum])>,
) -> SqlResult<Vec<Key>> {
    let (table, mut encoder, mut keys) = (&target.table, RowEncoder::default(), Vec::new());
    for (old, row) in rows {
        let unchanged =
            old.filter(|old| keeps_reference(table, &target.parents[number].key, old, row));
        let Some(key) = key_to_check(&mut encoder, table, unchanged, row)? else { continue };
        keys.extend(refers(target, number, row)?.then_some(key));
    }
    Ok(keys)
}

fn keeps_reference(table: &Table, key: &ForeignKey, old: &[Datum], new: &[Datum]) -> bool {
    let mut positions = key.columns.iter().filter_map(|id| table.position(*id));
    positions.all(|at| same(&old[at..=at], &new[at..=at]))
}

impl QueueRun<'_> {
    /// Adds what rows refer to by now that were written earlier in the transaction, unless they are gone.
    pub(super) async fn add_still_wanted(
        &mut self,
        (target, number): (&Arc<WriteTarget>, usize),
        written: &[Key],
        checks: &mut ParentChecks,
    ) -> ExecResult<()> {
        let (reader, mut row) = (RowReader::new(&target.table)?, Vec::new());
        for keys in written.chunks(BATCH_ROWS) {
            let mut rows = self.txn.get(keys).await?;
            resolve_constrained(target, &mut rows, self.txn).await?;
            for value in rows.into_iter().flatten() {
                reader.read_into(&value, &mut row)?;
                checks.add((target, number), &row, &self.settings, |table| {
                    self.host.table_now(table)
                })?;
            }
        }
        Ok(())
    }
}

fn violation(target: &WriteTarget, key: &ForeignKey, detail: String) -> SqlError {
    let (table, key) = (&target.table.name, &key.name);
    let message =
        format!("insert or update on table \"{table}\" violates foreign key constraint \"{key}\"");
    let error = table_error(target, sqlstate::FOREIGN_KEY_VIOLATION, message);
    error.with_detail(detail).with_constraint(key)
}

pub(super) fn mixed_nulls(target: &WriteTarget, key: &ForeignKey) -> SqlError {
    let detail = "MATCH FULL does not allow mixing of null and nonnull key values.";
    violation(target, key, detail.to_owned())
}

pub(super) fn missing_parent(
    target: &WriteTarget,
    parent: &ParentKey,
    values: &[Datum],
    settings: &Settings,
) -> SqlError {
    let shown = shown_values(&target.table, &parent.key.columns, values, settings);
    let detail = format!("Key {shown} is not present in table \"{}\".", parent.table.name);
    violation(target, &parent.key, detail)
}
