//! How new rows are written: numbers, triggers, checks, conflicts.

use super::changes::Changes;
use super::conflict::Arbiter;
use super::insert_rows::Rows;
use super::row::{check_policies, complete, complete_proposed};
use super::row_ids::RowIds;
use super::spread::tell;
use super::triggers::{self, Doing, Written};
use super::written::borrowed;
use super::{foreign, has_triggers_before_rows, is_instead};
use crate::exec::errors::ExecResult;
use crate::exec::host::TriggerEvent;
use crate::exec::state::Cx;
use crate::plan::physical::{ConflictNode, InsertNode, WriteTarget};
use std::sync::Arc;
use types::Datum;

/// How rows get into one table.
pub(super) struct Way<'a> {
    pub(super) target: &'a Arc<WriteTarget>,
    pub(super) conflict: Option<&'a ConflictNode>,
    /// Behind each row stands its `xmax`.
    pub(super) tells_replaced: bool,
}

impl<'a> Way<'a> {
    pub(super) fn new(
        target: &'a Arc<WriteTarget>,
        conflict: Option<&'a ConflictNode>,
        tells_replaced: bool,
    ) -> Way<'a> {
        Way { target, conflict, tells_replaced }
    }

    /// The way into the table that an INSERT names.
    pub(super) fn of(plan: &'a InsertNode) -> Way<'a> {
        Way::new(&plan.target, plan.conflict.as_ref(), plan.tells_replaced)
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
        mut inserted: Vec<Written>,
        updated: &[Written],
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
            let decided = triggers::before_row(target, Doing::INSERT, None, Some(row), cx).await?;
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
        inserted: &[Written],
        updated: &[Written],
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        if let Some(conflict) = self.conflict.filter(|c| c.update.is_some()) {
            let assigned = conflict.assigned();
            let doing = Doing::update(&assigned);

            // As in PostgreSQL, the triggers for UPDATE run first.
            let changes = [(doing, updated), (Doing::INSERT, inserted)];
            return triggers::note_after(self.target, &changes, cx).await;
        }
        triggers::note_after(self.target, &[(Doing::INSERT, inserted)], cx).await
    }
}
