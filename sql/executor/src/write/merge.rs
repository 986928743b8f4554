//! MERGE.

use super::changes::Changes;
use super::inherited_write::{InheritedRows, tell};
use super::inserter::{Inserter, RowIds};
use super::row::{
    check_policies, check_policies_of, complete, is_member, know_entries, know_replaced,
};
use super::target_rows::{Locks, TargetRows};
use super::triggers::{self, TriggerOp, TriggerRow};
use super::{
    RowChange, borrowed, deleted, foreign, old_row, replacements, routed, second_time, spilling,
    written,
};
use crate::errors::ExecResult;
use crate::host::TriggerEvent;
use crate::op::{Operator, Step, mismatch};
use crate::spill::shared_file::row_memory;
use crate::state::Cx;
use base::Key;
use base::api::lock::LockStrength;
use plan::batch::{BATCH_ROWS, Batch};
use plan::eval::{self, BatchRow, Env, eval_condition, eval_row};
use plan::expr::Expr;
use plan::logical::MergeAction;
use plan::physical::{InheritedMerge, MergeNode, MergeStep, Op, PhysicalPlan, WriteTarget};
use plan::routes::PlaceInNamed;
use schema::layout::RowReader;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use types::{Datum, SqlResult};

/// A running MERGE.
pub(crate) struct MergeOp {
    input: Box<dyn Operator>,
    is_done: bool,
}

impl MergeOp {
    pub(crate) fn new(input: Box<dyn Operator>) -> MergeOp {
        MergeOp { input, is_done: false }
    }
}

impl Step for MergeOp {
    async fn step(&mut self, node: &PhysicalPlan, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        let Op::Merge(plan) = &node.op else { return mismatch() };
        if self.is_done {
            return Ok(None);
        }
        self.is_done = true;

        // As in PostgreSQL, triggers for the statement run for each kind of clause, even if it
        // changes no row.
        let assigned = assigned(plan);
        for trigger_op in trigger_ops(plan, &assigned) {
            triggers::before_statement(&plan.target, trigger_op, cx).await?;
        }

        let locks = Locks { strength: Some(LockStrength::Exclusive), row_key: plan.row_key };
        let mut known = VecDeque::new();
        let mut found =
            TargetRows::new((&mut self.input, &mut known), (node, &plan.input), locks, cx).await?;

        let mut work = Work::new(plan);
        while let Some(batch) = &found.next(cx).await? {
            // The input has the columns of the named table. Tables that inherit from it may have more.
            let held = match &plan.spread {
                Some(spread) => held_rows(spread, plan.row_key, batch, cx).await?,
                None => BTreeMap::new(),
            };
            for at in 0..batch.rows {
                cx.state.env().go_on(at)?;
                let here = BatchRow { batch, row: at };
                let matched = matched_row(plan, &held, batch, at);

                // Only the first clause that fits a row is carried out.
                if let Some(step) = fitting(plan, matched.is_some(), &here, cx).await? {
                    work.apply(plan, &step.action, matched, &here, cx).await?;

                    // Functions that make the next row may look for this one.
                    if cx.state.plan.row_by_row
                        && !work.parts.iter().any(|part| part.changes.is_held)
                    {
                        Box::pin(work.write(plan, cx)).await?;
                    }
                }
            }
            if found.are_stored() || spilling::is_due(work.pending_bytes(), cx) {
                Box::pin(work.end_portion(plan, trigger_ops(plan, &assigned), cx)).await?;
            }
        }

        work.finish(plan, trigger_ops(plan, &assigned), cx).await?;
        Ok(None)
    }
}

/// The row of the table that a row of the input has found.
fn matched_row(
    plan: &MergeNode,
    held: &BTreeMap<Key, (usize, Vec<Datum>)>,
    batch: &Batch,
    at: usize,
) -> Option<MatchedRow> {
    let key = batch.key_at(plan.row_key, at)?;
    let (holder, old) = match held.get(&key) {
        Some(held) => held.clone(),
        None => (0, old_row(&plan.old, batch, at)),
    };
    Some(MatchedRow { key, old, holder })
}

/// The positions of all columns that the clauses assign to.
fn assigned(plan: &MergeNode) -> Vec<usize> {
    let updates = plan.steps.iter().filter_map(|step| match &step.action {
        MergeAction::Update(assignments) => Some(assignments),
        _ => None,
    });
    updates.flatten().map(|(position, _)| *position).collect()
}

/// What the clauses do, for triggers.
fn trigger_ops<'a>(plan: &MergeNode, assigned: &'a [usize]) -> Vec<TriggerOp<'a>> {
    let has = |is_meant: fn(&MergeAction) -> bool| {
        plan.target.triggers.is_some() && plan.steps.iter().any(|step| is_meant(&step.action))
    };

    let mut out = Vec::new();
    if has(|action| matches!(action, MergeAction::Insert(_))) {
        out.push(TriggerOp::INSERT);
    }
    if has(|action| matches!(action, MergeAction::Update(_))) {
        out.push(TriggerOp::update(assigned));
    }
    if has(|action| matches!(action, MergeAction::Delete)) {
        out.push(TriggerOp::DELETE);
    }
    out
}

/// The first clause that fits a row.
async fn fitting<'p>(
    plan: &'p MergeNode,
    is_matched: bool,
    row: &BatchRow<'_>,
    cx: &mut Cx<'_>,
) -> ExecResult<Option<&'p MergeStep>> {
    for step in plan.steps.iter().filter(|step| step.matched == is_matched) {
        // A clause without AND fits every row of its kind.
        let Some(condition) = &step.condition else { return Ok(Some(step)) };
        if cx.evaluate(|env| eval_condition(condition, row, env)).await? {
            return Ok(Some(step));
        }
    }
    Ok(None)
}

/// The rows as they are that several tables hold, by their keys.
async fn held_rows(
    spread: &InheritedMerge,
    row_key: usize,
    batch: &Batch,
    cx: &mut Cx<'_>,
) -> ExecResult<BTreeMap<Key, (usize, Vec<Datum>)>> {
    let mut out = BTreeMap::new();
    for (at, holder) in spread.holders.iter().enumerate() {
        // Each table has its own columns, so a row is read by the table that holds it.
        let table = Datum::Oid(holder.target.table.oid);
        let rows = (0..batch.rows).filter(|row| batch.get(spread.table_oid, *row) == table);
        let keys: BTreeSet<Key> = rows.filter_map(|row| batch.key_at(row_key, row)).collect();

        let keys: Vec<Key> = keys.into_iter().collect();
        let reader = RowReader::new(&holder.target.table)?;
        for chunk in keys.chunks(BATCH_ROWS) {
            let rows = cx.txn.get(chunk).await?;
            for (key, row) in chunk.iter().zip(rows) {
                if let Some(row) = row {
                    out.insert(key.clone(), (at, reader.read(&row)?));
                }
            }
        }
    }
    Ok(out)
}

// What a MERGE does to the rows that it has matched, and to those that it adds.

/// What happens to the rows of one table.
#[derive(Default)]
struct Part {
    changes: Changes,
    gone: Vec<Vec<Datum>>,
    changed: Vec<RowChange>,
    /// Rows that go to another partition: as this one has them, and as the named table has them.
    moved: Vec<(RowChange, RowChange)>,
}

/// What a MERGE does.
pub(super) struct Work {
    /// By the place of the table among those that hold rows.
    parts: Vec<Part>,
    /// Rows to add, as the named table has them.
    new: Vec<Vec<Datum>>,
    /// Those that were added to a single table.
    added: Vec<Vec<Datum>>,
    /// What was written to several tables, for the triggers of the named one.
    seen: InheritedRows,
    /// Rows that were updated or deleted, or would have been but for a trigger.
    touched: BTreeSet<Key>,
    /// How many were.
    affected: u64,
    /// Only the transaction knows the earlier ones.
    has_forgotten: bool,
}

/// A table that holds rows, and how they look in the named one if that is another.
#[derive(Clone, Copy)]
struct Holder<'p> {
    target: &'p Arc<WriteTarget>,
    place: Option<&'p PlaceInNamed>,
}

/// A row that a clause is carried out for.
pub(super) struct MatchedRow {
    pub(super) key: Key,
    pub(super) old: Vec<Datum>,
    /// The place of its table among those that hold rows.
    pub(super) holder: usize,
}

impl Holder<'_> {
    /// The position here of a column of the named table.
    fn position(&self, named: usize) -> Option<usize> {
        match self.place {
            None => Some(named),
            Some(place) => place.positions.iter().position(|at| *at == Some(named)),
        }
    }
}

fn holder(plan: &MergeNode, at: usize) -> Holder<'_> {
    match &plan.spread {
        None => Holder { target: &plan.target, place: None },
        Some(spread) => {
            let found = &spread.holders[at];
            Holder { target: &found.target, place: Some(&found.place) }
        }
    }
}

impl Work {
    pub(super) fn new(plan: &MergeNode) -> Work {
        let count = plan.spread.as_ref().map_or(1, |spread| spread.holders.len());
        let parts = std::iter::repeat_with(Part::default).take(count).collect();
        Work {
            parts,
            new: Vec::new(),
            added: Vec::new(),
            seen: InheritedRows::new(&plan.target),
            touched: BTreeSet::new(),
            affected: 0,
            has_forgotten: false,
        }
    }

    pub(super) async fn apply(
        &mut self,
        plan: &MergeNode,
        action: &MergeAction,
        matched: Option<MatchedRow>,
        row: &BatchRow<'_>,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        match (action, matched) {
            (MergeAction::Insert(values), None) => {
                let new = cx.evaluate(|env| eval::values(values, row, env)).await?;
                self.new.push(new);
            }
            (MergeAction::Delete, Some(matched)) => {
                self.delete(plan, matched, cx).await?;
            }
            (MergeAction::Update(assignments), Some(matched)) => {
                self.assign(plan, matched, assignments, row, cx).await?;
            }
            // `DO NOTHING`.
            _ => {}
        }

        Ok(())
    }

    /// Carries out `UPDATE SET`.
    async fn assign(
        &mut self,
        plan: &MergeNode,
        matched: MatchedRow,
        assignments: &[(usize, Expr)],
        row: &BatchRow<'_>,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        let checks = &plan.policies.updated;
        check_policies_of("target", &plan.target, checks, &matched.old, cx).await?;

        // PostgreSQL has an error for this: `MERGE command cannot affect row a second time`.
        self.touch(&matched.key, cx).await?;
        let holder = holder(plan, matched.holder);
        let assigned = |env: &Env<'_>| -> SqlResult<Vec<Datum>> {
            let mut new = matched.old.clone();
            for (position, expr) in assignments {
                // Partitions may have their columns in another order.
                if let Some(here) = holder.position(*position) {
                    new[here] = eval_row(expr, row, env)?;
                }
            }
            Ok(new)
        };
        let new = cx.evaluate(assigned).await?;
        let positions = assignments.iter().filter_map(|(at, _)| holder.position(*at));
        let positions: Vec<usize> = positions.collect();
        self.update(plan, matched, new, &positions, cx).await
    }

    async fn delete(
        &mut self,
        plan: &MergeNode,
        matched: MatchedRow,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        let checks = &plan.policies.deleted;
        check_policies_of("target", &plan.target, checks, &matched.old, cx).await?;

        // The row counts as changed even if a trigger prevents the change.
        self.touch(&matched.key, cx).await?;
        let MatchedRow { key, old, holder: at } = matched;
        let target = holder(plan, at).target;
        let decided = triggers::before_row(target, TriggerOp::DELETE, Some(&old), None, cx).await?;
        if decided.is_none() {
            return Ok(());
        }

        // The triggers may have changed the row themselves.
        spilling::recall(&key, cx).await?;
        triggers::check_untouched(&key, TriggerOp::DELETE, cx)?;
        self.affected += 1;
        know_entries(target, &old, cx).await?;
        self.parts[at].changes.delete(target, key, &old, &cx.state.env())?;
        self.parts[at].gone.push(old);
        Ok(())
    }

    /// Replaces a row, which may belong to another partition then.
    async fn update(
        &mut self,
        plan: &MergeNode,
        matched: MatchedRow,
        new: Vec<Datum>,
        assigned: &[usize],
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        let MatchedRow { key, old, holder: at } = matched;
        let Holder { target, place } = holder(plan, at);
        let trigger_op = TriggerOp::update(assigned);
        let row = triggers::before_row(target, trigger_op, Some(&old), Some(new), cx).await?;

        // A trigger that returns NULL keeps the old row.
        let Some(mut new) = row else { return Ok(()) };
        spilling::recall(&key, cx).await?;
        triggers::check_untouched(&key, trigger_op, cx)?;

        let part = &mut self.parts[at];
        let routes = plan.spread.as_ref().and_then(|spread| spread.routes.as_ref());

        // A row that no longer fits its partition is deleted here, and inserted through the routes
        // at the end.
        if let (Some(place), Some(_)) = (place, routes)
            && !is_member(target, &new, cx).await?
        {
            // For triggers, the row is deleted here and inserted into the other partition.
            let kept =
                triggers::before_row(target, TriggerOp::DELETE, Some(&old), None, cx).await?;
            if kept.is_some() {
                self.affected += 1;
                know_entries(target, &old, cx).await?;
                part.changes.move_out(target, key, &old, &cx.state.env())?;
                let shown = (place.row(&old), place.row(&new));
                part.moved.push(((old, new), shown));
            }
            return Ok(());
        }

        self.affected += 1;
        check_policies(target, &plan.policies.changed, &new, cx).await?;
        complete(target, &mut new, cx).await?;
        know_replaced(target, &old, &new, cx).await?;
        let env = cx.state.env();
        part.changes.update(target, key, &old, &new, &env)?;
        if cx.state.plan.row_by_row {
            part.changes.hold_if_excluded(target, (&old[..], &new[..]), cx).await?;
        }
        part.changed.push((old, new));
        Ok(())
    }

    async fn touch(&mut self, key: &Key, cx: &mut Cx<'_>) -> ExecResult<()> {
        spilling::recall(key, cx).await?;
        let is_written =
            self.has_forgotten && cx.txn.is_hidden(key) && !cx.txn.is_changed_by_function(key);
        if !is_written && self.touched.insert(key.clone()) {
            return Ok(());
        }
        let hint = "Ensure that not more than one source row matches any one target row.";
        Err(second_time("MERGE", hint).into())
    }
}

// The end of a MERGE: new rows are added, and foreign keys and triggers hear of all changes.

impl Work {
    /// Writes everything and notes what it means for foreign keys and triggers. `trigger_ops`: what the clauses do,
    /// for triggers.
    pub(super) async fn finish(
        mut self,
        plan: &MergeNode,
        trigger_ops: Vec<TriggerOp<'_>>,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        self.write(plan, cx).await?;
        if plan.spread.is_none() {
            self.seen = self.note_one(plan, cx)?;
        }

        // If several tables hold the rows, the triggers for rows ran with those.
        triggers::note_after(&plan.target, &last_first(trigger_ops, &self.seen), cx).await
    }

    fn pending_bytes(&self) -> usize {
        let new = self.new.last().map_or(0, |row| row_memory(row)) * self.new.len();
        new + self.parts.iter().map(|part| part.changes.memory()).sum::<usize>()
    }

    /// Lets the rows so far leave memory.
    async fn end_portion(
        &mut self,
        plan: &MergeNode,
        trigger_ops: Vec<TriggerOp<'_>>,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        spilling::track_writes(cx);
        for (at, part) in self.parts.iter_mut().enumerate() {
            if !part.changes.can_go_ahead(holder(plan, at).target, cx).await? {
                return Ok(());
            }
        }
        self.write(plan, cx).await?;

        self.seen.hand_over(&mut cx.state.references);
        if plan.spread.is_none() {
            let seen = self.note_one(plan, cx)?;
            for (trigger_op, rows) in last_first(trigger_ops, &seen) {
                triggers::note_rows(&plan.target, trigger_op, rows, cx).await?;
            }
        }
        foreign::bound(cx).await?;

        if spilling::may_forget(self.touched.len(), cx) {
            (self.touched, self.has_forgotten) = (BTreeSet::new(), true);
        }
        if cx.txn.is_buffer_full() { spilling::spill(cx).await } else { Ok(()) }
    }

    /// Hands the changes so far to the transaction.
    async fn write(&mut self, plan: &MergeNode, cx: &mut Cx<'_>) -> ExecResult<()> {
        let Some(spread) = &plan.spread else { return self.write_one(plan, cx).await };
        std::mem::swap(&mut cx.state.seen, &mut self.seen);
        let written = self.write_inherited(spread, &plan.target, cx).await;
        std::mem::swap(&mut cx.state.seen, &mut self.seen);
        written
    }

    async fn write_one(&mut self, plan: &MergeNode, cx: &mut Cx<'_>) -> ExecResult<()> {
        let target = &plan.target;
        let mut ids = RowIds::of(&target.table, self.new.len(), cx).await?;
        let mut changes = std::mem::take(&mut self.parts[0].changes);
        for mut row in std::mem::take(&mut self.new) {
            ids.number(&mut row);
            let row = triggers::before_row(target, TriggerOp::INSERT, None, Some(row), cx).await?;

            // A trigger has returned NULL, so the row is not inserted.
            let Some(mut row) = row else { continue };
            check_policies(target, &plan.policies.inserted, &row, cx).await?;
            complete(target, &mut row, cx).await?;
            let env = cx.state.env();
            changes.insert(target, &row, &env)?;
            self.added.push(row);
        }

        changes.lock_freed(cx).await?;
        changes.recall(cx).await?;
        changes.apply(cx)
    }

    /// Notes what the written rows of a single table mean for constraints; answers them for triggers.
    fn note_one(&mut self, plan: &MergeNode, cx: &mut Cx<'_>) -> ExecResult<InheritedRows> {
        let (target, part) = (&plan.target, std::mem::take(&mut self.parts[0]));
        let new = std::mem::take(&mut self.added);
        cx.state.affected += std::mem::take(&mut self.affected) + new.len() as u64;

        // Constraints between rows are checked once all changes are applied.
        let added = new.iter().map(|row| (None, row.as_slice()));
        foreign::note_written(target, replacements(&part.changed).chain(added), cx)?;
        foreign::note_changed(target, &part.changed, cx);
        foreign::note_deleted(target, &part.gone, cx);
        if target.triggers.is_none() {
            return Ok(InheritedRows::default());
        }

        Ok(InheritedRows {
            named: None,
            inserted: new.into_iter().map(|new| (None, Some(new))).collect(),
            updated: written(part.changed),
            deleted: deleted(part.gone),
        })
    }

    async fn write_inherited(
        &mut self,
        spread: &InheritedMerge,
        named: &Arc<WriteTarget>,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        // New rows may take keys that these changes set free.
        for part in &mut self.parts {
            part.changes.lock_freed(cx).await?;
            part.changes.recall(cx).await?;
            std::mem::take(&mut part.changes).apply(cx)?;
        }

        let mut moving = Vec::new();
        for (part, holder) in self.parts.iter_mut().zip(&spread.holders) {
            moving.extend(part.moved.iter().map(|(_, shown)| shown.clone()));
            std::mem::take(part).note(&holder.target, spread, cx).await?;
        }
        cx.state.affected += std::mem::take(&mut self.affected);
        let inserted = std::mem::take(&mut self.new);

        // A row that has moved was updated, for the triggers of the statement.
        if let Some(routes) = &spread.routes {
            let seen = std::mem::take(&mut cx.state.seen);
            let (old, new): (Vec<_>, Vec<_>) = moving.into_iter().unzip();
            let moved = routed::insert(routes, new, false, cx).await?;
            cx.state.seen = seen;
            let pairs = moved.into_iter().map(|(at, new)| (Some(old[at].clone()), Some(new)));
            cx.state.seen.updated.extend(pairs);

            let added = routed::insert(routes, inserted, false, cx).await?;
            cx.state.affected += added.len() as u64;
            return Ok(());
        }

        // Without partitions, new rows go to the named table itself.
        let own = spread.holders.iter().find(|own| own.target.table.oid == named.table.oid);
        if let Some(own) = own.filter(|_| !inserted.is_empty()) {
            let added = Inserter::new(&own.target, None, false).write(inserted, cx).await?;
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
        spread: &InheritedMerge,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        foreign::note_written(target, replacements(&self.changed), cx)?;
        foreign::note_changed(target, &self.changed, cx);
        foreign::note_deleted(target, &self.gone, cx);
        let moved: Vec<RowChange> = self.moved.into_iter().map(|(own, _)| own).collect();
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
        let deleted: Vec<TriggerRow> = deleted.into_iter().chain(left).collect();
        let changes = [(TriggerOp::DELETE, &deleted[..]), (TriggerOp::UPDATE, &updated[..])];
        triggers::note_after(target, &changes, cx).await
    }
}

/// Each kind of change with its rows, in the order in which their triggers run.
fn last_first<'a>(
    trigger_ops: Vec<TriggerOp<'a>>,
    seen: &'a InheritedRows,
) -> Vec<(TriggerOp<'a>, &'a [TriggerRow])> {
    // The last kind of change first, as PostgreSQL has it.
    trigger_ops
        .into_iter()
        .rev()
        .map(|trigger_op| (trigger_op, seen.of(trigger_op.event)))
        .collect()
}
