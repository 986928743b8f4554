//! The end of a MERGE: new rows are added, and foreign keys and triggers hear of all changes.

use super::{Part, Work};
use crate::exec::errors::ExecResult;
use crate::exec::host::TriggerEvent;
use crate::exec::state::Cx;
use crate::exec::write::row::{check_policies, complete};
use crate::exec::write::row_ids::RowIds;
use crate::exec::write::spread::{Seen, tell};
use crate::exec::write::triggers::{self, Doing, Written};
use crate::exec::write::way::Way;
use crate::exec::write::written::{Changed, borrowed, deleted, replacements, written};
use crate::exec::write::{foreign, routed};
use crate::plan::physical::{MergeNode, MergeSpread, WriteTarget};
use std::sync::Arc;

impl Work {
    /// Writes everything and notes what it means for foreign keys and triggers. `doings`: what the clauses do,
    /// for triggers.
    pub(in crate::exec::write) async fn finish(
        self,
        plan: &MergeNode,
        doings: Vec<Doing<'_>>,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        let Some(spread) = &plan.spread else { return self.finish_one(plan, doings, cx).await };
        let outer = std::mem::take(&mut cx.state.seen);
        self.finish_spread(spread, &plan.target, cx).await?;
        let seen = std::mem::replace(&mut cx.state.seen, outer);

        // Triggers for rows ran with the tables that hold them.
        triggers::note_after(&plan.target, &last_first(doings, &seen), cx).await
    }

    async fn finish_one(
        mut self,
        plan: &MergeNode,
        doings: Vec<Doing<'_>>,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        let target = &plan.target;
        let mut ids = RowIds::of(&target.table, self.new.len(), cx).await?;
        let mut part = self.parts.pop().unwrap_or_default();
        let mut new = Vec::with_capacity(self.new.len());
        for mut row in self.new {
            ids.number(&mut row);
            let row = triggers::before_row(target, Doing::INSERT, None, Some(row), cx).await?;

            // A trigger has returned NULL, so the row is not inserted.
            let Some(mut row) = row else { continue };
            check_policies(target, &plan.policies.inserted, &row, cx).await?;
            complete(target, &mut row, cx).await?;
            let env = cx.state.env();
            part.changes.insert(target, &row, &env)?;
            new.push(row);
        }

        cx.state.affected += self.affected + new.len() as u64;
        part.changes.lock_freed(cx).await?;
        part.changes.apply(cx)?;

        // Constraints between rows are checked once all changes are applied.
        let added = new.iter().map(|row| (None, row.as_slice()));
        foreign::note_written(target, replacements(&part.changed).chain(added), cx)?;
        foreign::note_changed(target, &part.changed, cx);
        foreign::note_deleted(target, &part.gone, cx);
        if target.triggers.is_none() {
            return Ok(());
        }

        let seen = Seen {
            inserted: new.into_iter().map(|new| (None, Some(new))).collect(),
            updated: written(part.changed),
            deleted: deleted(part.gone),
        };
        triggers::note_after(target, &last_first(doings, &seen), cx).await
    }

    async fn finish_spread(
        mut self,
        spread: &MergeSpread,
        named: &Arc<WriteTarget>,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        // New rows may take keys that these changes set free.
        for part in &mut self.parts {
            part.changes.lock_freed(cx).await?;
            std::mem::take(&mut part.changes).apply(cx)?;
        }

        let mut moving = Vec::new();
        for (part, holder) in self.parts.into_iter().zip(&spread.holders) {
            moving.extend(part.moved.iter().map(|(_, shown)| shown.clone()));
            part.note(&holder.target, spread, cx).await?;
        }
        cx.state.affected += self.affected;

        // A row that has moved was updated, for the triggers of the statement.
        if let Some(routes) = &spread.routes {
            let seen = std::mem::take(&mut cx.state.seen);
            let (old, new): (Vec<_>, Vec<_>) = moving.into_iter().unzip();
            let moved = routed::insert(routes, new, (false, false), cx).await?;
            cx.state.seen = seen;
            let pairs = moved.into_iter().map(|(at, new)| (Some(old[at].clone()), Some(new)));
            cx.state.seen.updated.extend(pairs);

            let added = routed::insert(routes, self.new, (false, false), cx).await?;
            cx.state.affected += added.len() as u64;
            return Ok(());
        }

        // Without partitions, new rows go to the named table itself.
        let own = spread.holders.iter().find(|own| own.target.table.oid == named.table.oid);
        if let Some(own) = own.filter(|_| !self.new.is_empty()) {
            let added = Way::new(&own.target, None, false).write(self.new, cx).await?;
            cx.state.affected += added.len() as u64;
        }
        Ok(())
    }
}

impl Part {
    /// Notes what the changes of one of several tables mean.
    async fn note(
        self,
        target: &Arc<WriteTarget>,
        spread: &MergeSpread,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        foreign::note_written(target, replacements(&self.changed), cx)?;
        foreign::note_changed(target, &self.changed, cx);
        foreign::note_deleted(target, &self.gone, cx);
        let moved: Vec<Changed> = self.moved.into_iter().map(|(own, _)| own).collect();
        if let Some(routes) = &spread.routes {
            foreign::note_moved(target, routes, &moved, cx)?;
        }

        let updated = written(self.changed);
        let deleted = deleted(self.gone);

        // The triggers of the named table may want to see these rows.
        for (event, rows) in [(TriggerEvent::Update, &updated), (TriggerEvent::Delete, &deleted)] {
            tell(target, event, borrowed(rows), cx);
        }

        // For the triggers of the partition, a row that has moved away was deleted.
        let left = moved.into_iter().map(|(old, _)| (Some(old), None));
        let deleted: Vec<Written> = deleted.into_iter().chain(left).collect();
        let changes = [(Doing::DELETE, &deleted[..]), (Doing::UPDATE, &updated[..])];
        triggers::note_after(target, &changes, cx).await
    }
}

/// Each kind of change with its rows, in the order in which their triggers run.
fn last_first<'a>(doings: Vec<Doing<'a>>, seen: &'a Seen) -> Vec<(Doing<'a>, &'a [Written])> {
    // The last kind of change first, as PostgreSQL has it.
    doings.into_iter().rev().map(|doing| (doing, seen.of(doing.event))).collect()
}
