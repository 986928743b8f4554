//! Puts earlier rows back in the place of present ones, for `sharddb.undo` (`docs/design/undo.md#writes`).
//!
//! What triggers and the actions of foreign keys have done is among the rows, so neither runs. All constraints are checked.
//! Those between rows wait for the last table, since rows come in the order of their keys and not in that of their statements.

use super::changes::{Changes, is_untouched};
use super::row::{complete, know_entries, know_replaced};
use super::{check_references, foreign, spilling, unstored};
use crate::errors::{ExecResult, wrong_node};
use crate::owner::TxnOwner;
use crate::spill::ResultRows;
use crate::state::{Cx, State};
use crate::{Context, Deferred};
use base::Key;
use plan::Plan;
use plan::batch::BATCH_ROWS;
use plan::physical::{Op, WriteTarget};
use schema::Table;
use schema::layout::is_stored_alike;
use std::sync::Arc;
use txn::PreviousRow;
use types::Datum;

/// The change of one row. Rows have a datum for each of the table's columns.
pub struct Restoration {
    /// The row that goes. It is locked.
    pub present: Option<(Key, PreviousRow, Vec<Datum>)>,
    /// The row that comes, and the stamp that it has had, or NULL.
    pub earlier: Option<(Vec<Datum>, Datum)>,
}

/// Writes to one table after the other.
pub struct RestoreWriter {
    target: Arc<WriteTarget>,
    state: State,
    /// Rows that wait for the end of their table, each followed by its stamp: a later row may still have their unique keys.
    displaced: ResultRows,
}

impl RestoreWriter {
    /// `plan` is an INSERT into the first table, which holds rows itself.
    pub fn new(plan: &Arc<Plan>, context: Context) -> ExecResult<RestoreWriter> {
        let state = State::new(plan, Arc::new([]), context);
        Ok(RestoreWriter { target: target_of(plan)?, state, displaced: ResultRows::default() })
    }

    /// After [`RestoreWriter::end_table`]: the same for the next table.
    pub fn begin_table(&mut self, plan: &Arc<Plan>) -> ExecResult<()> {
        self.target = target_of(plan)?;
        self.state.switch_plan(plan, self.state.context());
        Ok(())
    }

    pub async fn write(
        &mut self,
        mut rows: Vec<Restoration>,
        txn: &mut dyn TxnOwner,
    ) -> ExecResult<()> {
        let (target, cx) = (&self.target, &mut Cx { txn, state: &mut self.state });
        let mut changes = encode(target, &mut rows, cx).await?;
        if !changes.has_free_keys(target, cx).await? {
            let (table, limits) = (&target.table, cx.state.limits().clone());
            let waiting = rows.iter_mut().filter(|row| takes_keys(table, row));
            let waiting: Vec<Vec<Datum>> = waiting.filter_map(displace).collect();
            self.displaced.extend(waiting, || limits.clone()).await?;
            changes = encode(target, &mut rows, cx).await?;
        }
        apply(target, changes, &rows, cx).await
    }

    /// Writes the rows that have waited. A key that is still taken is a duplicate.
    pub async fn end_table(&mut self, txn: &mut dyn TxnOwner) -> ExecResult<()> {
        let (target, cx) = (&self.target, &mut Cx { txn, state: &mut self.state });
        let mut displaced = std::mem::take(&mut self.displaced);
        loop {
            let mut part = displaced.take_part().await?.into_iter();
            if part.len() == 0 {
                return Ok(());
            }

            while part.len() > 0 {
                let inserted = part.by_ref().take(BATCH_ROWS).map(|mut row| {
                    let stamp = row.pop().unwrap_or(Datum::Null);
                    Restoration { present: None, earlier: Some((row, stamp)) }
                });
                let mut rows: Vec<Restoration> = inserted.collect();
                let changes = encode(target, &mut rows, cx).await?;
                apply(target, changes, &rows, cx).await?;
            }
        }
    }

    /// Checks the constraints between the rows of all tables. Answers what waits for the commit.
    pub async fn finish(&mut self, txn: &mut dyn TxnOwner) -> ExecResult<Deferred> {
        let cx = &mut Cx { txn, state: &mut self.state };
        spilling::settle(cx).await?;
        cx.txn.check_inserts().await?;
        check_references(cx).await?;
        Ok(self.state.references.take_deferred())
    }
}

fn target_of(plan: &Plan) -> ExecResult<Arc<WriteTarget>> {
    plan.fails.clone().map_or(Ok(()), Err)?;
    match &plan.root.op {
        Op::Insert(insert) => Ok(insert.target.clone()),
        _ => Err(wrong_node()),
    }
}

/// Leaves only the deletion of the present row.
fn displace(row: &mut Restoration) -> Option<Vec<Datum>> {
    let (mut values, stamp) = row.earlier.take()?;
    values.push(stamp);
    Some(values)
}

/// False if the earlier row cannot meet another one under a unique or exclusion constraint, since the present one does not.
fn takes_keys(table: &Table, row: &Restoration) -> bool {
    let (Some((_, _, old)), Some((new, _))) = (&row.present, &row.earlier) else { return true };
    let mut indexes = table.indexes.iter().filter(|index| index.is_unique || index.is_exclusion());
    let keys = indexes.clone().flat_map(|index| &index.columns).chain(&table.key);

    let mut places = keys.filter_map(|key| table.position(key.column));
    indexes.any(|index| index.predicate.is_some())
        || places
            .any(|at| !is_untouched(&old[at], &new[at]) && !is_stored_alike(&old[at], &new[at]))
}

/// Completes and checks each row by itself.
async fn encode(
    target: &WriteTarget,
    rows: &mut [Restoration],
    cx: &mut Cx<'_>,
) -> ExecResult<Changes> {
    let mut changes = Changes::default();
    for Restoration { present, earlier } in rows {
        if let Some((new, stamp)) = earlier {
            complete(target, new, cx).await?;
            changes.restored_stamp = Some(stamp.clone());
        }

        match (present, earlier) {
            (Some((key, previous, old)), Some((new, _))) => {
                unstored::copy_unchanged(target, old, new);
                unstored::fill(target, old, cx).await?;
                know_replaced(target, old, new, cx).await?;
                changes.update(
                    target,
                    (key.clone(), Some(&*previous)),
                    old,
                    new,
                    &cx.state.env(),
                )?;
            }
            (Some((key, previous, old)), None) => {
                know_entries(target, old, cx).await?;
                changes.note_upgrade(key.clone());
                changes.delete(target, (key.clone(), Some(&*previous)), old, &cx.state.env())?;
            }
            (None, Some((new, _))) => changes.insert(target, new, &cx.state.env())?,
            (None, None) => {}
        }
    }
    Ok(changes)
}

/// Hands the changes to the transaction, and notes the rows for the constraints between them.
async fn apply(
    target: &Arc<WriteTarget>,
    mut changes: Changes,
    rows: &[Restoration],
    cx: &mut Cx<'_>,
) -> ExecResult<()> {
    changes.lock_freed(cx).await?;
    changes.apply(cx)?;

    let pairs: Vec<(Option<&[Datum]>, Option<&[Datum]>)> = rows.iter().map(values_of).collect();
    let written: Vec<(Option<&[Datum]>, &[Datum])> =
        pairs.iter().filter_map(|(old, new)| Some((*old, (*new)?))).collect();
    foreign::note_written(target, written.iter().copied(), cx)?;
    foreign::note_unreferenced(target, &pairs, cx);
    foreign::bound(cx).await?;

    if spilling::is_due(0, cx) {
        spilling::spill(cx).await?;
    }
    cx.state.pause().await
}

fn values_of(row: &Restoration) -> (Option<&[Datum]>, Option<&[Datum]>) {
    (
        row.present.as_ref().map(|(_, _, old)| &old[..]),
        row.earlier.as_ref().map(|(new, _)| &new[..]),
    )
}
