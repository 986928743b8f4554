//! How new rows are written: numbers, triggers, checks, conflicts.

use super::changes::Changes;
use super::conflict::Arbiter;
use super::inherited_write::tell;
use super::insert::Rows;
use super::row::{check_policies, complete, complete_proposed};
use super::triggers::{self, TriggerOp, TriggerRow};
use super::{borrowed, foreign, has_triggers_before_rows, is_instead};
use crate::errors::ExecResult;
use crate::host::TriggerEvent;
use crate::state::Cx;
use plan::physical::{ConflictNode, InsertNode, WriteTarget};
use schema::Table;
use std::sync::Arc;
use types::Datum;

/// How rows get into one table.
pub(super) struct Inserter<'a> {
    pub(super) target: &'a Arc<WriteTarget>,
    pub(super) conflict: Option<&'a ConflictNode>,
    /// Behind each row stands its `xmax`.
    pub(super) tells_replaced: bool,
}

impl<'a> Inserter<'a> {
    pub(super) fn new(
        target: &'a Arc<WriteTarget>,
        conflict: Option<&'a ConflictNode>,
        tells_replaced: bool,
    ) -> Inserter<'a> {
        Inserter { target, conflict, tells_replaced }
    }

    /// The way into the table that an INSERT names.
    pub(super) fn of(plan: &'a InsertNode) -> Inserter<'a> {
        Inserter::new(&plan.target, plan.conflict.as_ref(), plan.tells_replaced)
    }

    /// Writes rows, given by their values; answers those that were inserted or updated, each with its
    /// place among the given ones.
    pub(super) async fn write(
        &self,
        rows: Vec<Vec<Datum>>,
        cx: &mut Cx<'_>,
    ) -> ExecResult<Vec<(usize, Vec<Datum>)>> {
        self.write_all(Rows::Known(rows.into_iter()), cx).await
    }

    pub(super) async fn write_all(
        &self,
        rows: Rows<'_>,
        cx: &mut Cx<'_>,
    ) -> ExecResult<Vec<(usize, Vec<Datum>)>> {
        let mut arbiter = self.conflict.map(|conflict| Arbiter::new(self, conflict)).transpose()?;
        let written = match self.goes_row_by_row(&rows) {
            true => self.write_each(rows, arbiter.as_mut(), cx).await?,
            false => self.write_together(rows, arbiter.as_mut(), cx).await?,
        };

        // Constraints between rows are checked once all of them are written. The arbiter has noted its rows.
        if arbiter.is_none() {
            let rows = written.iter().map(|(_, row)| (None, row.as_slice()));
            foreign::note_written(self.target, rows, cx)?;
        }

        let (inserted, updated) = arbiter.map(Arbiter::written).unwrap_or_default();
        if self.target.triggers.is_some() || self.target.seen_by.is_some() {
            self.note_rows(&written, inserted, &updated, cx).await?;
        }
        Ok(written)
    }

    /// Notes what was written for triggers, also for those of the table that the statement names.
    async fn note_rows(
        &self,
        written: &[(usize, Vec<Datum>)],
        mut inserted: Vec<TriggerRow>,
        updated: &[TriggerRow],
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        // Without ON CONFLICT all written rows are new.
        if self.conflict.is_none() {
            inserted = written.iter().map(|(_, row)| (None, Some(row.clone()))).collect();
        }
        for (event, rows) in
            [(TriggerEvent::Insert, &inserted[..]), (TriggerEvent::Update, updated)]
        {
            tell(self.target, event, borrowed(rows), cx);
        }
        self.note_triggers(&inserted, updated, cx).await
    }

    /// Triggers that run before a row see those that were written before it, and so do functions that
    /// make the rows.
    fn goes_row_by_row(&self, rows: &Rows<'_>) -> bool {
        rows.count().is_none() || has_triggers_before_rows(self.target)
    }

    /// Completes all rows, then writes them.
    async fn write_together(
        &self,
        mut rows: Rows<'_>,
        arbiter: Option<&mut Arbiter<'_>>,
        cx: &mut Cx<'_>,
    ) -> ExecResult<Vec<(usize, Vec<Datum>)>> {
        let count = rows.count().unwrap_or_default();
        let mut ids = RowIds::of(&self.target.table, count, cx).await?;
        let (mut out, mut places) = (Vec::with_capacity(count), 0..);
        while let (Some(mut row), Some(place)) = (rows.next(cx).await?, places.next()) {
            cx.state.env().go_on(place)?;
            ids.number(&mut row);
            out.extend(self.completed(row, cx).await?.map(|row| (place, row)));
        }

        match arbiter {
            Some(arbiter) => arbiter.run(out, cx).await,
            None => self.insert_all(out, cx),
        }
    }

    /// Writes each row before it asks for the next one.
    async fn write_each(
        &self,
        mut rows: Rows<'_>,
        mut arbiter: Option<&mut Arbiter<'_>>,
        cx: &mut Cx<'_>,
    ) -> ExecResult<Vec<(usize, Vec<Datum>)>> {
        let (table, count) = (&self.target.table, rows.count());
        let mut ids = RowIds::of(table, count.unwrap_or_default(), cx).await?;
        let (mut out, mut places) = (Vec::new(), 0..);
        while let (Some(mut row), Some(place)) = (rows.next(cx).await?, places.next()) {
            cx.state.env().go_on(place)?;

            // The number of rows is not known before, so each one asks for its own id.
            if count.is_none() {
                ids = RowIds::of(table, 1, cx).await?;
            }
            ids.number(&mut row);

            let Some(row) = self.completed(row, cx).await? else { continue };
            let one = vec![(place, row)];
            out.extend(match &mut arbiter {
                Some(arbiter) => arbiter.run(one, cx).await?,
                // The trigger has done the work.
                None if is_instead(self.target) => one,
                None => self.insert_all(one, cx)?,
            });
        }
        Ok(out)
    }

    /// A row as it is kept, checked. `None` if a trigger leaves it out.
    async fn completed(
        &self,
        mut row: Vec<Datum>,
        cx: &mut Cx<'_>,
    ) -> ExecResult<Option<Vec<Datum>>> {
        let target = self.target;
        if target.triggers.is_some() {
            let decided =
                triggers::before_row(target, TriggerOp::INSERT, None, Some(row), cx).await?;
            let Some(decided) = decided else { return Ok(None) };
            row = decided;
        }

        // Policies are about the row that the triggers have made.
        check_policies(target, &target.policy_checks, &row, cx).await?;
        match self.conflict {
            None => complete(target, &mut row, cx).await?,
            Some(_) => complete_proposed(target, &mut row, cx).await?,
        }
        Ok(Some(row))
    }

    fn insert_all(
        &self,
        rows: Vec<(usize, Vec<Datum>)>,
        cx: &mut Cx<'_>,
    ) -> ExecResult<Vec<(usize, Vec<Datum>)>> {
        let mut changes = Changes::default();
        for (at, (_, row)) in rows.iter().enumerate() {
            let env = cx.state.env();
            env.go_on(at)?;
            changes.insert(self.target, row, &env)?;
            changes.check_size(cx)?;
        }
        changes.apply(cx)?;
        Ok(rows)
    }

    /// Notes the triggers that run afterwards, for rows that were inserted and those that were updated
    /// instead.
    pub(super) async fn note_triggers(
        &self,
        inserted: &[TriggerRow],
        updated: &[TriggerRow],
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        if let Some(conflict) = self.conflict.filter(|c| c.update.is_some()) {
            let assigned = conflict.assigned();
            let trigger_op = TriggerOp::update(&assigned);

            // As in PostgreSQL, the triggers for UPDATE run first.
            let changes = [(trigger_op, updated), (TriggerOp::INSERT, inserted)];
            return triggers::note_after(self.target, &changes, cx).await;
        }
        triggers::note_after(self.target, &[(TriggerOp::INSERT, inserted)], cx).await
    }
}

// The hidden key of a table without a primary key.

/// Numbers for the hidden key of a table without a primary key.
pub(super) struct RowIds {
    position: Option<usize>,
    next: i64,
}

impl RowIds {
    /// Fresh ones for so many rows.
    pub(super) async fn of(table: &Table, count: usize, cx: &mut Cx<'_>) -> ExecResult<RowIds> {
        let position = table.row_id().and_then(|column| table.position(column.id));
        let next = match position {
            // Only a table without a primary key numbers its rows.
            Some(_) if count > 0 => {
                let host = cx.state.host.clone();
                host.row_ids(table, count as u64).await?
            }
            _ => 0,
        };
        Ok(RowIds { position, next })
    }

    /// Gives a row its number, if it needs one.
    pub(super) fn number(&mut self, row: &mut [Datum]) {
        if let Some(position) = self.position {
            row[position] = Datum::Int8(self.next);
            self.next += 1;
        }
    }
}
