//! INSERT, UPDATE and DELETE of one row by MERGE, in a table, a partition or a view with INSTEAD OF triggers.

use crate::errors::ExecResult;
use crate::host::{RoutedPartition, TriggerEvent};
use crate::op::mismatch;
use crate::state::Cx;
use crate::write::changes::Changes;
use crate::write::row::{
    check_policies_of, check_shown, complete, is_member, know_entries, know_replaced,
    leave_former_key, with_generated,
};
use crate::write::row_writer::IDS_MAX;
use crate::write::stored_row::with_values;
use crate::write::triggers::{self, TriggerOp, TriggerRow};
use crate::write::update_strength;
use crate::write::{RowChange, foreign, has_triggers_before_rows, routed, second_time, spilling};
use base::Key;
use base::api::lock::LockStrength;
use plan::eval::{self, BatchRow, eval_row};
use plan::expr::Expr;
use plan::logical::{MergeAction, PolicyCheck};
use plan::physical::{MergeNode, WriteTarget};
use plan::routes::{PlaceInNamed, RoutesNode};
use rustc_hash::{FxHashMap, FxHashSet};
use schema::TableKind;
use std::borrow::Cow;
use std::ops::Range;
use std::sync::Arc;
use txn::PreviousRow;
use types::{Datum, Oid};

/// What a MERGE has done so far.
pub(super) struct MergeWriter<'p> {
    pub(super) plan: &'p MergeNode,
    pub(super) routes: Option<&'p RoutesNode>,
    /// The positions in the named table of all columns that the clauses assign to.
    pub(super) assigned: Vec<usize>,
    /// The tables that hold rows, and their places by OID.
    pub(super) tables: Vec<TableChanges<'p>>,
    pub(super) places: FxHashMap<Oid, usize>,
    /// The new rows of all tables. They are written last, so that they may take keys which other rows leave.
    pub(super) inserts: Changes,
    /// The rows for AFTER triggers in their order, each behind the place of its table.
    pub(super) events: Vec<(usize, TriggerEvent, TriggerRow)>,
    /// Rows that were updated or deleted, or would have been but for a trigger.
    pub(super) touched: FxHashSet<Key>,
    pub(super) affected: u64,
    pub(super) has_triggers_before: bool,
    /// False for a view, whose triggers do the work.
    is_stored: bool,
    /// RETURNING, views or other tables ask for the written rows.
    tells_rows: bool,
}

/// What happens to the rows of one table.
pub(super) struct TableChanges<'p> {
    pub(super) target: Arc<WriteTarget>,
    /// How its rows look in the named table, if several hold rows.
    place: Option<Cow<'p, PlaceInNamed>>,
    pub(super) assigned: Vec<usize>,
    /// Updates and deletions.
    pub(super) changes: Changes,
    pub(super) unchecked: UncheckedRows,
    /// The row ids that are left, and how many were drawn.
    ids: Range<i64>,
    drawn: u64,
}

/// Written rows that constraints between rows have not heard of.
#[derive(Default)]
pub(super) struct UncheckedRows {
    pub(super) inserted: Vec<Vec<Datum>>,
    pub(super) updated: Vec<RowChange>,
    pub(super) deleted: Vec<Vec<Datum>>,
    /// To another partition.
    pub(super) moved: Vec<RowChange>,
}

/// A row of the target, as the table at this place holds it.
pub(super) struct MatchedRow {
    pub(super) key: Key,
    pub(super) old: Vec<Datum>,
    pub(super) previous: Option<PreviousRow>,
    pub(super) table: usize,
}

/// The place of a table, and a row of it with the columns of the named one; with none if nothing asks for them.
type WrittenRow = (usize, Vec<Datum>);

impl<'p> TableChanges<'p> {
    fn new(
        target: &Arc<WriteTarget>,
        place: Option<Cow<'p, PlaceInNamed>>,
        assigned: &[usize],
    ) -> Self {
        let assigned =
            assigned.iter().filter_map(|named| position(place.as_deref(), *named)).collect();
        let (changes, unchecked) = Default::default();
        TableChanges {
            target: target.clone(),
            place,
            assigned,
            changes,
            unchecked,
            ids: 0..0,
            drawn: 0,
        }
    }

    fn as_named(&self, row: &[Datum]) -> Vec<Datum> {
        self.place.as_ref().map_or_else(|| row.to_vec(), |place| place.row(row))
    }

    /// A new row of the named table with the columns of this one, and its row id.
    async fn own_row(&mut self, mut row: Vec<Datum>, cx: &mut Cx<'_>) -> ExecResult<Vec<Datum>> {
        if let Some(place) = &self.place {
            row = place
                .positions
                .iter()
                .map(|at| at.map_or(Datum::Null, |at| row[at].clone()))
                .collect();
        }
        let table = &self.target.table;
        let Some(at) = table.row_id().and_then(|id| table.position(id.id)) else { return Ok(row) };

        if self.ids.is_empty() {
            let count = self.drawn.clamp(1, IDS_MAX);
            let first = cx.state.host.row_ids(table, count).await?;
            (self.ids, self.drawn) = (first..first + count as i64, self.drawn + count);
        }
        row[at] = self.ids.next().map_or(Datum::Null, Datum::Int8);
        Ok(row)
    }
}

/// Where a table has a column of the named one.
fn position(place: Option<&PlaceInNamed>, named: usize) -> Option<usize> {
    place.map_or(Some(named), |place| place.positions.iter().position(|at| *at == Some(named)))
}

impl<'p> MergeWriter<'p> {
    pub(super) fn new(plan: &'p MergeNode, returns_rows: bool) -> Self {
        let updates = plan.clauses.iter().filter_map(|clause| match &clause.action {
            MergeAction::Update(assignments) => Some(assignments),
            _ => None,
        });
        let assigned: Vec<usize> = updates.flatten().map(|(position, _)| *position).collect();
        let tables: Vec<TableChanges<'p>> = match &plan.spread {
            None => vec![TableChanges::new(&plan.target, None, &assigned)],
            Some(spread) => spread
                .holders
                .iter()
                .map(|own| {
                    TableChanges::new(&own.target, Some(Cow::Borrowed(&own.place)), &assigned)
                })
                .collect(),
        };

        let routes = plan.spread.as_ref().and_then(|spread| spread.routes.as_deref());
        let samples =
            routes.into_iter().flat_map(|routes| &routes.samples).map(|leaf| &leaf.target);
        let has_triggers_before = samples
            .chain(tables.iter().map(|own| &own.target))
            .any(|target| has_triggers_before_rows(target));
        MergeWriter {
            plan,
            routes,
            assigned,
            places: tables.iter().map(|own| own.target.table.oid).zip(0..).collect(),
            has_triggers_before,
            tables,
            inserts: Changes::default(),
            events: Vec::new(),
            touched: FxHashSet::default(),
            affected: 0,
            is_stored: plan.target.table.kind != TableKind::Virtual,
            tells_rows: returns_rows
                || plan.spread.is_some()
                || plan.target.seen_by.is_some()
                || !plan.target.view_checks.is_empty(),
        }
    }

    /// How rows are locked before their clauses are known. The rows of a view take none.
    pub(super) fn lock_strength(&self) -> Option<LockStrength> {
        let changes_key = |own: &TableChanges<'_>| {
            update_strength(&own.target, &own.assigned) == LockStrength::Exclusive
        };
        let is_exclusive =
            !self.has_clause(TriggerEvent::Update) || self.tables.iter().any(changes_key);
        self.is_stored.then_some(if is_exclusive {
            LockStrength::Exclusive
        } else {
            LockStrength::NoKeyExclusive
        })
    }

    pub(super) fn has_clause(&self, event: TriggerEvent) -> bool {
        self.plan.clauses.iter().any(|clause| match clause.action {
            MergeAction::Insert(_) => event == TriggerEvent::Insert,
            MergeAction::Update(_) => event == TriggerEvent::Update,
            MergeAction::Delete => event == TriggerEvent::Delete,
            MergeAction::Nothing => false,
        })
    }

    /// Carries out an action. Answers the written row and its outcome, unless a trigger has prevented it.
    pub(super) async fn apply(
        &mut self,
        action: &MergeAction,
        matched: Option<MatchedRow>,
        here: &BatchRow<'_>,
        cx: &mut Cx<'_>,
    ) -> ExecResult<Option<std::vec::IntoIter<Datum>>> {
        let (plan, found_in) = (self.plan, matched.as_ref().map(|row| row.table));
        let (name, event, written) = match (action, &matched) {
            (MergeAction::Insert(values), None) => {
                let new = cx.evaluate(|env| eval::values(values, here, env)).await?;
                (
                    "INSERT",
                    TriggerEvent::Insert,
                    self.insert(new, &plan.policies.inserted, cx).await?,
                )
            }
            (MergeAction::Update(assignments), Some(row)) => {
                self.touch(row, TriggerOp::UPDATE, &plan.policies.updated, cx).await?;
                let new = self.assign(row, assignments, here, cx).await?;
                ("UPDATE", TriggerEvent::Update, self.update(row, new, cx).await?)
            }
            (MergeAction::Delete, Some(row)) => {
                self.touch(row, TriggerOp::DELETE, &plan.policies.deleted, cx).await?;
                ("DELETE", TriggerEvent::Delete, self.delete(row, false, cx).await?)
            }
            _ => return mismatch(),
        };
        self.show_changes(cx).await?;

        let Some((at, mut row)) = written else { return Ok(None) };
        if event != TriggerEvent::Delete && !plan.target.view_checks.is_empty() {
            Box::pin(self.check_shown(at, row.clone(), matched.as_ref(), cx)).await?;
        }
        self.affected += 1;
        if !self.tells_rows {
            return Ok(Some(row.into_iter()));
        }
        let target = &self.tables[at].target;
        if target.seen_by.is_some() {
            let old = matched.map(|row| self.tables[row.table].as_named(&row.old));
            let new = (event != TriggerEvent::Delete).then(|| row.clone());
            triggers::gather(&plan.target, event, &[(old, new)], &mut cx.state.references);
        }

        let is_replaced = event == TriggerEvent::Update && found_in == Some(at);
        row.extend([
            Datum::Text(name.into()),
            Datum::Oid(target.table.oid),
            Datum::Oid(is_replaced.into()),
        ]);
        Ok(Some(row.into_iter()))
    }

    /// Asks views about a row that the table at this place has got, in place of the `matched` one.
    async fn check_shown(
        &mut self,
        at: usize,
        row: Vec<Datum>,
        matched: Option<&MatchedRow>,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        let holder = self.tables[at].target.table.oid;
        match (check_shown(&self.plan.target, row, holder, cx).await, matched) {
            (Err(error), Some(old)) => {
                let table = &self.tables[old.table].target.table;
                Err(with_values(error, table, old.previous.as_ref(), cx).await?)
            }
            (result, _) => result,
        }
    }

    /// Fails if the statement has written the row already, or if policies do not let it.
    async fn touch(
        &mut self,
        row: &MatchedRow,
        op: TriggerOp<'_>,
        checks: &[PolicyCheck],
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        if !self.is_stored {
            return Ok(());
        }
        self.check_untouched(&row.key, op, cx).await?;
        if cx.txn.is_hidden(&row.key) || !self.touched.insert(row.key.clone()) {
            let hint = "Ensure that not more than one source row matches any one target row.";
            return Err(second_time("MERGE", hint).into());
        }

        if row.old.is_empty() {
            return mismatch();
        }
        self.check_policies("target", checks, row.table, &row.old, cx).await
    }

    async fn check_untouched(
        &mut self,
        key: &Key,
        op: TriggerOp<'_>,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        spilling::recall(key, cx).await?;
        triggers::check_untouched(key, op, cx)
    }

    /// Policies are those of the named table, whichever holds the row.
    async fn check_policies(
        &mut self,
        word: &str,
        checks: &[PolicyCheck],
        at: usize,
        row: &[Datum],
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        if checks.is_empty() {
            return Ok(());
        }
        let row = with_generated(&self.tables[at].target, row, cx).await?;
        let row = (self.tables[at].as_named(&row), self.tables[at].target.table.oid);
        check_policies_of(word, checks, row, cx).await
    }

    /// Completes and checks a new row of the table at this place.
    async fn complete(
        &mut self,
        checks: &[PolicyCheck],
        at: usize,
        row: &mut [Datum],
        cx: &mut Cx<'_>,
    ) -> ExecResult<WrittenRow> {
        self.check_policies("new", checks, at, row, cx).await?;
        complete(&self.tables[at].target, row, cx).await?;
        Ok(self.written(at, row))
    }

    fn written(&self, at: usize, row: &[Datum]) -> WrittenRow {
        (at, if self.tells_rows { self.tables[at].as_named(row) } else { Vec::new() })
    }

    fn note_event(
        &mut self,
        at: usize,
        event: TriggerEvent,
        old: Option<&[Datum]>,
        new: Option<&[Datum]>,
    ) {
        if self.tables[at].target.triggers.is_some() {
            self.events.push((at, event, (old.map(<[Datum]>::to_vec), new.map(<[Datum]>::to_vec))));
        }
    }

    /// `new` has the columns of the named table.
    async fn insert(
        &mut self,
        new: Vec<Datum>,
        checks: &[PolicyCheck],
        cx: &mut Cx<'_>,
    ) -> ExecResult<Option<WrittenRow>> {
        let mut table = self.plan.target.table.oid;
        if let Some(routes) = self.routes {
            let leaf = routed::route(routes, &new, &mut Vec::new(), cx).await?;
            table = routes.tree.nodes[leaf].table.oid;
            if !self.places.contains_key(&table) {
                self.open_partition(routes, leaf, cx).await?;
            }
        }
        let Some(&at) = self.places.get(&table) else { return mismatch() };

        let (target, new) =
            (&self.tables[at].target.clone(), self.tables[at].own_row(new, cx).await?);
        let new = triggers::before_row(target, TriggerOp::INSERT, None, Some(new), cx).await?;
        let Some(mut new) = new else { return Ok(None) };
        let written = self.complete(checks, at, &mut new, cx).await?;

        if self.is_stored {
            know_entries(target, &new, cx).await?;
            self.inserts.insert(target, &new, &cx.state.env())?;
            self.note_event(at, TriggerEvent::Insert, None, Some(&new));
            self.tables[at].unchecked.inserted.extend(target.compares_rows().then_some(new));
        }
        Ok(Some(written))
    }

    /// Adds a partition that the statement does not read.
    async fn open_partition(
        &mut self,
        routes: &RoutesNode,
        node: usize,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        let partition = RoutedPartition { plan: &cx.state.plan, routes, node };
        let leaf = cx.state.host.open_partition(partition, &mut *cx.txn).await?;
        self.places.insert(leaf.target.table.oid, self.tables.len());
        let place = Some(Cow::Owned(leaf.from.clone()));
        self.tables.push(TableChanges::new(&leaf.target, place, &self.assigned));
        Ok(())
    }

    /// The row that SET makes of a matched one.
    async fn assign(
        &mut self,
        row: &MatchedRow,
        assignments: &[(usize, Expr)],
        here: &BatchRow<'_>,
        cx: &mut Cx<'_>,
    ) -> ExecResult<Vec<Datum>> {
        let place = self.tables[row.table].place.as_deref();
        cx.evaluate(|env| {
            let mut new = row.old.clone();
            for (named, expr) in assignments {
                if let Some(at) = position(place, *named) {
                    new[at] = eval_row(expr, here, env)?;
                }
            }
            Ok(new)
        })
        .await
    }

    async fn update(
        &mut self,
        row: &MatchedRow,
        new: Vec<Datum>,
        cx: &mut Cx<'_>,
    ) -> ExecResult<Option<WrittenRow>> {
        let (plan, at, old) = (self.plan, row.table, &row.old[..]);
        let (target, op) =
            (&self.tables[at].target.clone(), TriggerOp::update(&self.tables[at].assigned));
        let new = triggers::before_row(target, op, Some(old), Some(new), cx).await?;
        let Some(mut new) = new else { return Ok(None) };

        // For the triggers of partitions, a row that moves is deleted and inserted.
        if self.routes.is_some() && !is_member(target, &new, cx).await? {
            return Box::pin(self.move_row(row, &new, cx)).await;
        }

        // RETURNING needs the id before the row is complete, and a generated key column changes only then.
        leave_former_key(&target.table, old, &mut new, cx).await?;
        let written = match self.complete(&plan.policies.changed, at, &mut new, cx).await {
            Ok(written) => written,
            Err(error) => {
                let previous = row.previous.as_ref();
                return Err(Box::pin(with_values(error, &target.table, previous, cx)).await?);
            }
        };
        if self.is_stored {
            self.check_untouched(&row.key, TriggerOp::UPDATE, cx).await?;
            leave_former_key(&target.table, old, &mut new, cx).await?;
            know_replaced(target, old, &new, cx).await?;
            let changes = &mut self.tables[at].changes;
            changes.update(
                target,
                (row.key.clone(), row.previous.as_ref()),
                old,
                &new,
                &cx.state.env(),
            )?;
            if cx.state.plan.row_by_row || self.has_triggers_before {
                changes.hold_if_excluded(target, (old, &new[..]), cx).await?;
            }
            self.note_event(at, TriggerEvent::Update, Some(old), Some(&new));
            if target.triggers.is_some() || foreign::may_concern(target, old, &new) {
                self.tables[at].unchecked.updated.push((old.to_vec(), new));
            }
        }
        Ok(Some(written))
    }

    /// Takes a row to another partition. `new` has the columns of the one that it leaves.
    async fn move_row(
        &mut self,
        row: &MatchedRow,
        new: &[Datum],
        cx: &mut Cx<'_>,
    ) -> ExecResult<Option<WrittenRow>> {
        let (plan, named) = (self.plan, self.tables[row.table].as_named(new));
        if self.delete(row, true, cx).await?.is_none() {
            return Ok(None);
        }
        let written = self.insert(named, &plan.policies.changed, cx).await?;

        // Triggers and generated columns of the new partition have a say in the key that children follow.
        let TableChanges { place, unchecked, .. } = &mut self.tables[row.table];
        match (&written, place) {
            (Some((_, named)), Some(place)) => {
                unchecked.moved.push((row.old.clone(), routed::from_root(&place.positions, named)));
            }
            (Some(_), None) => return mismatch(),
            (None, _) => unchecked.deleted.push(row.old.clone()),
        }
        Ok(written)
    }

    /// `is_moved`: the row goes to another partition.
    async fn delete(
        &mut self,
        row: &MatchedRow,
        is_moved: bool,
        cx: &mut Cx<'_>,
    ) -> ExecResult<Option<WrittenRow>> {
        let (at, old, target) = (row.table, &row.old[..], &self.tables[row.table].target.clone());
        if triggers::before_row(target, TriggerOp::DELETE, Some(old), None, cx).await?.is_none() {
            return Ok(None);
        }

        if self.is_stored {
            self.check_untouched(&row.key, TriggerOp::DELETE, cx).await?;
            know_entries(target, old, cx).await?;
            self.note_event(at, TriggerEvent::Delete, Some(old), None);
            let TableChanges { changes, unchecked, .. } = &mut self.tables[at];
            if is_moved {
                changes.move_out(
                    target,
                    (row.key.clone(), row.previous.as_ref()),
                    old,
                    &cx.state.env(),
                )?;
            } else {
                changes.note_upgrade(row.key.clone());
                changes.delete(
                    target,
                    (row.key.clone(), row.previous.as_ref()),
                    old,
                    &cx.state.env(),
                )?;
                unchecked.deleted.extend((!target.children.is_empty()).then(|| old.to_vec()));
            }
        }
        Ok(Some(self.written(at, old)))
    }
}
